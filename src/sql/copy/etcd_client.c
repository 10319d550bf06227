/*-------------------------------------------------------------------------
 *
 * etcd_client.c
 *	  A client for another etcd server, over its JSON API.
 *
 * The client sends HTTP/1.1 requests with libcurl, on one connection that stays
 * open.  import_from_etcd() uses it.
 *
 * libcurl is loaded at the first call.  If this library were linked with it,
 * the postmaster would load it and all that it needs, and each new backend
 * would pay for their mappings.
 *
 * Its callbacks must not raise PostgreSQL errors, since an error would jump out
 * of libcurl.  They collect the body in malloc'd memory and record failures in
 * client->wrong.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/etcd_client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dlfcn.h>
#include <signal.h>

#include <curl/curl.h>

#include "json/pbjson.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/builtins.h"
#include "utils/jsonb.h"
#include "utils/numeric.h"
#include "utils/wait_event.h"

#include "etcdserverpb.pb-c.h"
#include "address/url.h"
#include "sql/copy/etcd_client.h"
#include "util/reason.h"

#define LIBCURL				"libcurl.so.4"

/* Time without any data after which the server counts as lost, in s */
#define SILENCE_S			60L

/* Longest wait within libcurl, which does not know the latch, in ms */
#define POLL_MS				100

/* Largest response.  Ranges are read in pages, which stay far below this. */
#define ANSWER_MAX_BYTES	((size_t) 256 * 1024 * 1024)
#define HEADERS_MAX_BYTES	((size_t) 80 * 1024)

/* gRPC status codes that are mapped to a SQLSTATE of their own */
#define CODE_PERMISSION_DENIED		7
#define CODE_UNAUTHENTICATED		16

#define AUTH_NOT_ENABLED	"etcdserver: authentication is not enabled"

struct EtcdClient
{
	MemoryContextCallback closer;
	char	   *url;			/* ends with a slash */
	char	   *host;
	char	   *port;
	CURLM	   *multi;			/* owns the connection */
	CURL	   *easy;
	struct curl_slist *headers;
	char		error[CURL_ERROR_SIZE];

	/* response being read */
	long		status;
	size_t		headers_len;
	char	   *body;			/* malloc'd */
	size_t		body_len;
	size_t		body_size;
	const char *wrong;			/* error from a callback, or NULL */
};

/* ---------- libcurl ---------- */

#define CURL_FUNCTIONS(F) \
	F(easy_cleanup) F(easy_getinfo) F(easy_init) F(easy_setopt) \
	F(easy_strerror) F(free) F(multi_add_handle) F(multi_cleanup) \
	F(multi_info_read) F(multi_init) F(multi_perform) F(multi_poll) \
	F(multi_remove_handle) F(multi_strerror) F(slist_append) \
	F(slist_free_all) F(url) F(url_cleanup) F(url_get) F(url_set)
#define DECLARE(name)	__typeof__(curl_##name) *name;
#define LOOK_UP(name)	curl.name = loaded(dlsym(library, "curl_" #name));

static struct
{
	CURL_FUNCTIONS(DECLARE)
}			curl;

static void *
loaded(void *address)
{
	if (address == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_FILE),
				 errreason("system_error"),
				 errmsg("could not load libcurl: %s", dlerror()),
				 errhint("Install libcurl 7.66 or later on the server.")));
	return address;
}

static void
load_libcurl(void)
{
	void	   *library = loaded(dlopen(LIBCURL, RTLD_NOW | RTLD_LOCAL));

	CURL_FUNCTIONS(LOOK_UP)
}

static void *
allocated(void *address)
{
	if (address == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory")));
	return address;
}

static void
require_set(CURLcode code, const char *option)
{
	if (code != CURLE_OK)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("could not set option %s of libcurl: %s", option,
						curl.easy_strerror(code))));
}

#define SET(client, option, value) \
	require_set(curl.easy_setopt((client)->easy, CURLOPT_##option, value), \
				#option)

static size_t
on_header(char *bytes, size_t one, size_t len, void *arg)
{
	EtcdClient *client = arg;

	client->headers_len += len;
	if (client->headers_len <= HEADERS_MAX_BYTES)
		return len;
	client->wrong = "its headers are too long";
	return 0;
}

static size_t
on_body(char *bytes, size_t one, size_t len, void *arg)
{
	EtcdClient *client = arg;

	if (len > ANSWER_MAX_BYTES - client->body_len)
	{
		client->wrong = "its answer is too long";
		return 0;
	}
	if (client->body_len + len > client->body_size)
	{
		size_t		size = Max(client->body_len + len,
							   Min(client->body_size * 2, ANSWER_MAX_BYTES));
		char	   *larger = realloc(client->body, size);

		if (larger == NULL)
		{
			client->wrong = "out of memory";
			return 0;
		}
		client->body = larger;
		client->body_size = size;
	}
	memcpy(client->body + client->body_len, bytes, len);
	client->body_len += len;
	return len;
}

/* ---------- connection ---------- */

/* Memory context callback; libcurl accepts NULL for each of these */
static void
close_client(void *arg)
{
	EtcdClient *client = arg;

	(void) curl.multi_remove_handle(client->multi, client->easy);
	curl.easy_cleanup(client->easy);
	(void) curl.multi_cleanup(client->multi);
	curl.slist_free_all(client->headers);
	free(client->body);
	ReleaseExternalFD();
}

/* A part of a URL, palloc'd; "" if it has none */
static char *
url_part(CURLU *url, CURLUPart which)
{
	char	   *part = NULL;
	char	   *copy;

	(void) curl.url_get(url, which, &part, 0);
	copy = pstrdup(part != NULL ? part : "");
	curl.free(part);
	return copy;
}

/* No error shows the URL, because it may contain a password */
static void
parse_url(EtcdClient *client, const char *text)
{
	CURLU	   *url = allocated(curl.url());
	bool		valid;

	valid = curl.url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
		url_is_http(text) && strpbrk(text, "@?#") == NULL &&
		strcmp(url_part(url, CURLUPART_PATH), "/") == 0;
	if (url_part(url, CURLUPART_PORT)[0] == '\0')
		(void) curl.url_set(url, CURLUPART_PORT, "2379", 0);
	client->url = url_part(url, CURLUPART_URL);
	client->host = url_part(url, CURLUPART_HOST);
	client->port = url_part(url, CURLUPART_PORT);
	curl.url_cleanup(url);
	if (!valid)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid endpoint of an etcd"),
				 errhint("Write it as http://host:port or https://host:port.")));
}

static void
add_header(EtcdClient *client, const char *line)
{
	client->headers = allocated(curl.slist_append(client->headers, line));
	SET(client, HTTPHEADER, client->headers);
}

static void
set_up_tls(EtcdClient *client, const EtcdEndpoint *endpoint)
{
	const char *ca_file = endpoint->ca_file;
	const char *ca_folder = NULL;

	/* OpenSSL's variables; libcurl has defaults of its own */
	if (ca_file == NULL)
	{
		ca_file = getenv("SSL_CERT_FILE");
		ca_folder = getenv("SSL_CERT_DIR");
	}
	if (ca_file != NULL)
		SET(client, CAINFO, ca_file);
	if (ca_folder != NULL || endpoint->ca_file != NULL)
		SET(client, CAPATH, ca_folder);
	SET(client, SSLVERSION, (long) CURL_SSLVERSION_TLSv1_2);
	SET(client, SSLCERT, endpoint->cert_file);
	SET(client, SSLKEY, endpoint->key_file);
	SET(client, KEYPASSWD, "");	/* OpenSSL would ask on the terminal */
}

/*
 * etcd_client_open() -- see etcd_client.h.
 */
EtcdClient *
etcd_client_open(const EtcdEndpoint *endpoint)
{
	EtcdClient *client = palloc0(sizeof(EtcdClient));

	load_libcurl();
	parse_url(client, endpoint->url);
	ReserveExternalFD();
	client->closer.func = close_client;
	client->closer.arg = client;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &client->closer);
	client->easy = allocated(curl.easy_init());
	client->multi = allocated(curl.multi_init());

	SET(client, NOSIGNAL, 1L);
	SET(client, PROXY, "");		/* whatever the environment says */
	SET(client, HTTP_VERSION, (long) CURL_HTTP_VERSION_1_1);
	SET(client, CONNECTTIMEOUT, SILENCE_S);
	SET(client, LOW_SPEED_LIMIT, 1L);
	SET(client, LOW_SPEED_TIME, SILENCE_S);
	SET(client, ERRORBUFFER, client->error);
	SET(client, HEADERFUNCTION, on_header);
	SET(client, HEADERDATA, client);
	SET(client, WRITEFUNCTION, on_body);
	SET(client, WRITEDATA, client);
	add_header(client, "Content-Type: application/json");
	add_header(client, "Expect:");	/* saves a round trip */
	set_up_tls(client, endpoint);
	return client;
}

/* ---------- calls ---------- */

static void
fail_connection(const EtcdClient *client, int sqlstate, const char *why)
{
	ereport(ERROR,
			(errcode(sqlstate),
			 errreason("etcd_unreachable"),
			 errmsg("could not talk to etcd at \"%s\" port %s: %s",
					client->host, client->port, why)));
}

static void
raise_failure(const EtcdClient *client, CURLcode code)
{
	const char *why = client->error[0] != '\0' ? client->error :
		curl.easy_strerror(code);
	int			sqlstate = ERRCODE_CONNECTION_FAILURE;
	long		os_error = 0;

	if (client->wrong != NULL)
		fail_connection(client, ERRCODE_PROTOCOL_VIOLATION, client->wrong);
	switch (code)
	{
		case CURLE_COULDNT_CONNECT:
		case CURLE_COULDNT_RESOLVE_HOST:
			sqlstate = ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
			(void) curl.easy_getinfo(client->easy, CURLINFO_OS_ERRNO,
									 &os_error);
			break;
		case CURLE_SSL_CACERT_BADFILE:
		case CURLE_SSL_CERTPROBLEM:
			sqlstate = ERRCODE_IO_ERROR;
			break;
		case CURLE_UNSUPPORTED_PROTOCOL:
		case CURLE_WEIRD_SERVER_REPLY:
			sqlstate = ERRCODE_PROTOCOL_VIOLATION;
			why = "its answer is not valid HTTP/1.1";
			break;
		default:
			break;
	}
	fail_connection(client, sqlstate,
					os_error != 0 ? strerror((int) os_error) : why);
}

static void
require_ok(const EtcdClient *client, CURLMcode code)
{
	if (code != CURLM_OK)
		fail_connection(client, ERRCODE_CONNECTION_FAILURE,
						curl.multi_strerror(code));
}

/*
 * Go on as far as possible without waiting; false when the transfer has ended.
 * libcurl starts a thread to look up a name, which must take no signals.
 */
static bool
advance(EtcdClient *client)
{
	sigset_t	all;
	sigset_t	before;
	CURLMcode	code;
	int			running;

	sigfillset(&all);
	(void) pthread_sigmask(SIG_SETMASK, &all, &before);
	code = curl.multi_perform(client->multi, &running);
	(void) pthread_sigmask(SIG_SETMASK, &before, NULL);
	require_ok(client, code);
	return running > 0;
}

/* Send a request, and read the response into client->body */
static void
transfer(EtcdClient *client, const char *path, const ProtobufCMessage *request)
{
	StringInfoData body;
	char	   *utf8;
	CURLcode	result;
	int			more;

	initStringInfo(&body);
	pbjson_append(&body, request, PBJSON_WIRE);
	utf8 = pg_server_to_any(body.data, body.len, PG_UTF8);
	SET(client, URL, psprintf("%sv3%s", client->url, path));
	SET(client, POSTFIELDS, utf8);
	client->headers_len = client->body_len = 0;
	require_ok(client, curl.multi_add_handle(client->multi, client->easy));
	while (advance(client))
	{
		pgstat_report_wait_start(PG_WAIT_EXTENSION);
		require_ok(client,
				   curl.multi_poll(client->multi, NULL, 0, POLL_MS, NULL));
		pgstat_report_wait_end();
		if (!PostmasterIsAlive())
			proc_exit(1);
		CHECK_FOR_INTERRUPTS();
	}
	result = curl.multi_info_read(client->multi, &more)->data.result;
	require_ok(client, curl.multi_remove_handle(client->multi, client->easy));

	/* the request may have contained a password */
	explicit_bzero(utf8, strlen(utf8));
	explicit_bzero(body.data, body.len);
	if (result != CURLE_OK)
		raise_failure(client, result);
	(void) curl.easy_getinfo(client->easy, CURLINFO_RESPONSE_CODE,
							 &client->status);
}

/* A field of etcd's JSON error as text; "" if it is missing */
static char *
error_field(Jsonb *json, const char *name)
{
	JsonbValue	value;

	if (json == NULL || !JB_ROOT_IS_OBJECT(json) ||
		getKeyJsonValueFromContainer(&json->root, name, strlen(name),
									 &value) == NULL)
		return "";
	if (value.type == jbvString)
		return pnstrdup(value.val.string.val, value.val.string.len);
	if (value.type == jbvNumeric)
		return DatumGetCString(
			DirectFunctionCall1(numeric_out,
								NumericGetDatum(value.val.numeric)));
	return "";
}

static void
raise_refusal(const EtcdClient *client, const char *text, size_t len)
{
	Jsonb	   *json = json_try_parse(text, len);
	char	   *message = error_field(json, "message");
	int			code = atoi(error_field(json, "code"));

	ereport(ERROR,
			(errcode(code == CODE_UNAUTHENTICATED ? ERRCODE_INVALID_PASSWORD :
					 code == CODE_PERMISSION_DENIED ?
					 ERRCODE_INSUFFICIENT_PRIVILEGE :
					 ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("etcd_refused"),
			 errmsg("etcd at \"%s\" port %s refused a request", client->host,
					client->port),
			 message[0] != '\0' ? errdetail("It says \"%s\".", message) :
			 errdetail("It answered with HTTP status %ld.", client->status)));
}

/*
 * Send a request and read the response.  Returns false if the server refuses
 * with the message expected_refusal; raises an error for any other refusal.
 */
static bool
exchange(EtcdClient *client, const char *path, const ProtobufCMessage *request,
		 const char *expected_refusal, char **text, size_t *len)
{
	StringInfoData body;

	transfer(client, path, request);
	/* copy zero bytes too: the conversion reads all bytes, and refuses them */
	initStringInfo(&body);
	if (client->body_len > 0)
		appendBinaryStringInfo(&body, client->body, (int) client->body_len);
	*text = pg_any_to_server(body.data, body.len, PG_UTF8);
	*len = strlen(*text);
	if (client->status == 200)
		return true;
	if (expected_refusal != NULL &&
		strcmp(error_field(json_try_parse(*text, *len), "message"),
			   expected_refusal) == 0)
		return false;
	raise_refusal(client, *text, *len);
	return false;
}

/*
 * etcd_client_login() -- see etcd_client.h.
 */
bool
etcd_client_login(EtcdClient *client, const char *user, const char *password)
{
	Etcdserverpb__AuthenticateRequest request =
		ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	Etcdserverpb__AuthenticateResponse *response;
	char	   *text;
	size_t		len;
	char	   *c;

	request.name = unconstify(char *, user);
	request.password = unconstify(char *, password);
	if (!exchange(client, "/auth/authenticate", &request.base, AUTH_NOT_ENABLED,
				  &text, &len))
		return false;
	response = (Etcdserverpb__AuthenticateResponse *)
		pbjson_from_text(&etcdserverpb__authenticate_response__descriptor, text,
						 len, PBJSON_WIRE);
	for (c = response->token; *c != '\0'; c++)
		if ((unsigned char) *c <= ' ' || (unsigned char) *c >= 0x7f)
			fail_connection(client, ERRCODE_PROTOCOL_VIOLATION,
							"invalid authentication token in the response");
	add_header(client, psprintf("Authorization: %s", response->token));
	return true;
}

/*
 * etcd_client_call() -- see etcd_client.h.
 */
ProtobufCMessage *
etcd_client_call(EtcdClient *client, const char *path,
				 const ProtobufCMessage *request,
				 const ProtobufCMessageDescriptor *response)
{
	char	   *text;
	size_t		len;

	(void) exchange(client, path, request, NULL, &text, &len);
	return pbjson_from_text(response, text, len, PBJSON_WIRE);
}
