/*-------------------------------------------------------------------------
 *
 * route.c
 *	  Reads the headers of a request, and finds its method or page.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/route.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "datatype/timestamp.h"

#include "util/bytes.h"
#include "gateway/http/gzip.h"
#include "gateway/call/origin.h"
#include "gateway/call/server_call.h"
#include "member/process/launcher.h"
#include "settings/settings.h"

#define TEXT_PLAIN	"text/plain; charset=utf-8"

#define TOKEN_MAX_BYTES		8192

/* ---------- headers ---------- */

static bool
begins_with(const char *value, size_t len, const char *expected)
{
	return len >= strlen(expected) &&
		pg_strncasecmp(value, expected, strlen(expected)) == 0;
}

/*
 * Copy a header's value.  NULL if there is no memory.
 */
static char *
keep(ServerCall *sc, const char *bytes, size_t len)
{
	char	   *copy = malloc(len + 1);

	if (copy == NULL)
	{
		sc->stream.head_too_large = true;
		return NULL;
	}
	memcpy(copy, bytes, len);
	copy[len] = '\0';
	stream_keep(&sc->stream, len);
	return copy;
}

/*
 * Parse grpc-timeout: up to eight digits and a unit.  Returns microseconds, or
 * -1 if it is invalid, which is ignored.
 */
static int64
parse_timeout(const char *value, size_t len)
{
	int64		n = 0;
	size_t		i;

	if (len < 2 || len > 9)
		return -1;
	for (i = 0; i < len - 1; i++)
	{
		if (value[i] < '0' || value[i] > '9')
			return -1;
		n = n * 10 + (value[i] - '0');
	}
	switch (value[len - 1])
	{
		case 'H':
			return n * USECS_PER_HOUR;
		case 'M':
			return n * USECS_PER_MINUTE;
		case 'S':
			return n * USECS_PER_SEC;
		case 'm':
			return n * 1000;
		case 'u':
			return n;
		case 'n':
			return n / 1000;
		default:
			return -1;
	}
}

static void
set_token(ServerCall *sc, const char *value, size_t len, bool is_token)
{
	if (len > TOKEN_MAX_BYTES)
	{
		sc->stream.head_too_large = true;
		return;
	}
	if (sc->call.token != NULL && (sc->is_token || !is_token))
		return;
	free((char *) sc->call.token);
	sc->call.token = keep(sc, value, len);
	sc->is_token = is_token;
}

/*
 * Store the path.  For a gRPC method the pointer to the method is enough.
 */
static void
set_path(ServerCall *sc, const char *path, size_t len)
{
	if (sc->path != NULL || sc->call.method != NULL)
		return;
	if (len > PATH_MAX_BYTES)
	{
		sc->stream.head_too_large = true;
		return;
	}
	sc->call.method = method_by_path(path, len);
	if (sc->call.method == NULL)
		sc->path = keep(sc, path, len);
}

/*
 * etcd's JSON gateway passes HTTP headers with this prefix on as gRPC
 * metadata.
 */
static void
strip_metadata_prefix(const char **name, size_t *len)
{
	static const char prefix[] = "grpc-metadata-";

	if (*len > sizeof(prefix) - 1 &&
		memcmp(*name, prefix, sizeof(prefix) - 1) == 0)
	{
		*name += sizeof(prefix) - 1;
		*len -= sizeof(prefix) - 1;
	}
}

/*
 * Store grpc-encoding, in a form that is fit for an error text.
 */
static void
set_encoding(ServerCall *sc, const char *value, size_t len)
{
	size_t		i;

	if (bytes_are(value, len, "identity"))
		len = 0;
	len = Min(len, sizeof(sc->encoding) - 1);
	for (i = 0; i < len; i++)
		sc->encoding[i] = isalnum((unsigned char) value[i]) ||
			value[i] == '-' ? value[i] : '?';
	sc->encoding[len] = '\0';
}

/*
 * Note whether the request may be served.  A host name is checked only without
 * TLS, as in etcd: with TLS, the certificate proves the name.  A URL for
 * metrics accepts all names, as there.  So does a Unix socket, which has no
 * name, and which no web page can reach.
 */
static void
set_host(ServerCall *sc, const char *value, size_t len)
{
	if (!stream_is_encrypted(&sc->stream) && !stream_is_unix(&sc->stream) &&
		stream_purpose(&sc->stream) != PURPOSE_METRICS &&
		!host_is_allowed(value, len))
		sc->foreign_host = true;
	else if (setting_console != CONSOLE_OFF && sc->call.method == NULL &&
			 sc->host == NULL && len <= ORIGIN_MAX_BYTES)
		sc->host = keep(sc, value, len);
}

static void
set_origin(ServerCall *sc, const char *value, size_t len)
{
	if (len > ORIGIN_MAX_BYTES || sc->stream.allow_origin != NULL ||
		sc->origin != NULL)
		sc->foreign = true;
	else if (origin_is_allowed(value, len))
		sc->stream.allow_origin = keep(sc, value, len);
	else
		sc->origin = keep(sc, value, len);
}

/*
 * StreamHandler.header.
 */
void
route_header(Stream *stream, const char *name, size_t name_len,
			 const char *value, size_t value_len)
{
	ServerCall *sc = server_call_of_stream(stream);

	strip_metadata_prefix(&name, &name_len);
	switch (name_len)
	{
		case 4:
			if (bytes_are(name, name_len, "host"))
				set_host(sc, value, value_len);
			break;
		case 6:
			if (bytes_are(name, name_len, "origin"))
				set_origin(sc, value, value_len);
			break;
		case 10:
			if (bytes_are(name, name_len, ":authority"))
				set_host(sc, value, value_len);
			break;
		case 5:
			if (bytes_are(name, name_len, ":path"))
				set_path(sc, value, value_len);
			else if (bytes_are(name, name_len, "token"))
				set_token(sc, value, value_len, true);
			break;
		case 9:
			if (bytes_are(name, name_len, "hasleader"))
				sc->call.has_leader = value_len == 4 &&
					begins_with(value, value_len, "true");
			break;
		case 12:
			if (bytes_are(name, name_len, "content-type"))
				sc->is_grpc =
					begins_with(value, value_len, "application/grpc") &&
					(value_len == 16 || value[16] == '+' || value[16] == ';');
			else if (bytes_are(name, name_len, "grpc-timeout"))
			{
				sc->timeout_us = parse_timeout(value, value_len);
				sc->has_timeout = sc->timeout_us >= 0;
			}
			break;
		case 13:
			if (bytes_are(name, name_len, "authorization"))
				set_token(sc, value, value_len, false);
			else if (bytes_are(name, name_len, "grpc-encoding"))
				set_encoding(sc, value, value_len);
			break;
		case 15:
			if (bytes_are(name, name_len, "accept-encoding"))
				sc->accepts_gzip |= gzip_is_accepted(value, value_len);
			break;
		case 17:
			if (bytes_are(name, name_len, "pg-quorum-console"))
				sc->call.for_console = setting_console != CONSOLE_OFF;
			break;
		case 18:
			if (bytes_are(name, name_len, "client-api-version"))
				sc->version = client_version_find(value, value_len);
			break;
		default:
			break;
	}
}

/* ---------- where to ---------- */

static void
answer_text(ServerCall *sc, int status, const char *text)
{
	stream_answer(&sc->stream, status, TEXT_PLAIN, text, strlen(text));
}

static void
refuse_http_method(ServerCall *sc, const char *allow)
{
	sc->stream.allow = allow;
	answer_text(sc, 405, "Method Not Allowed\n");
}

/*
 * There is no such method.  The error text, which is that of gRPC servers,
 * tells whether the service exists.
 */
static void
refuse_unknown(ServerCall *sc)
{
	const char *path = sc->path != NULL ? sc->path : "";
	const char *slash = strrchr(path, '/');
	char		text[512];
	int			i;

	if (path[0] != '/' || slash == path)
	{
		snprintf(text, sizeof(text), "malformed method name: \"%.200s\"", path);
		server_call_finish(sc, GRPC_UNIMPLEMENTED, text);
		return;
	}
	for (i = 0; i < method_count(); i++)
	{
		if (strncmp(method_at(i)->path, path, slash - path + 1) == 0)
		{
			snprintf(text, sizeof(text),
					 "unknown method %.200s for service %.*s", slash + 1,
					 (int) Min(slash - path - 1, 200), path + 1);
			server_call_finish(sc, GRPC_UNIMPLEMENTED, text);
			return;
		}
	}
	snprintf(text, sizeof(text), "unknown service %.*s",
			 (int) Min(slash - path - 1, 200), path + 1);
	server_call_finish(sc, GRPC_UNIMPLEMENTED, text);
}

/*
 * Like etcd, we know only gzip, and refuse calls that may need something else.
 */
static void
refuse_encoding(ServerCall *sc)
{
	char		text[128];

	snprintf(text, sizeof(text),
			 "grpc: Decompressor is not installed for grpc-encoding \"%s\"",
			 sc->encoding);
	server_call_finish(sc, GRPC_UNIMPLEMENTED, text);
}

static void
route_grpc(ServerCall *sc)
{
	const Method *method = sc->call.method;

	if (sc->stream.http_method != HTTP_METHOD_POST)
	{
		refuse_http_method(sc, "POST");
		return;
	}
	sc->stream.trailers = true;
	sc->stream.gzip = strcmp(sc->encoding, "gzip") == 0;
	server_call_begin(sc, method, &grpc_codec);
	if (method == NULL)
		refuse_unknown(sc);
	else if (sc->encoding[0] != '\0' && !sc->stream.gzip)
		refuse_encoding(sc);
	else if (sc->has_timeout && sc->timeout_us == 0)
		server_call_finish(sc, GRPC_DEADLINE_EXCEEDED,
						   "context deadline exceeded");
}

/*
 * Return the path after "/v3", or after one of its names in older versions of
 * etcd.  NULL if the path begins with none of these, or the JSON API is off.
 */
static const char *
json_path(const char *path)
{
	static const char *const prefixes[] = {"/v3", "/v3beta", "/v3alpha"};
	size_t		i;

	if (!setting_enable_grpc_gateway)
		return NULL;
	for (i = 0; i < lengthof(prefixes); i++)
	{
		size_t		len = strlen(prefixes[i]);

		if (strncmp(path, prefixes[i], len) == 0 && path[len] == '/')
			return path + len;
	}
	return NULL;
}

/* Does the client's URL serve this protocol, PURPOSE_GRPC or PURPOSE_HTTP? */
static bool
serves(const ServerCall *sc, Purpose protocol)
{
	Purpose		purpose = stream_purpose(&sc->stream);

	return purpose == PURPOSE_ALL || purpose == protocol;
}

/*
 * StreamHandler.websocket.
 *
 * A WebSocket is allowed at any path below those prefixes, whether there is a
 * method or not.
 */
bool
route_websocket(Stream *stream, const char *token)
{
	ServerCall *sc = server_call_of_stream(stream);

	if (sc->foreign || sc->foreign_host || sc->origin != NULL ||
		!serves(sc, PURPOSE_HTTP) ||
		sc->path == NULL || json_path(sc->path) == NULL)
		return false;
	if (token != NULL)
	{
		sc->is_token = false;
		set_token(sc, token, strlen(token), true);
	}
	return true;
}

static void
route_json(ServerCall *sc, const char *path)
{
	const Method *method = method_by_json_path(path, strlen(path));

	if (method == NULL)
		answer_text(sc, 404, "Not Found\n");
	else if (sc->stream.http_method != HTTP_METHOD_POST)
		refuse_http_method(sc, "POST");
	else
	{
		sc->call.json = true;
		sc->stream.wants_body = true;
		server_call_begin(sc, method, &json_codec);
		if (sc->has_timeout && sc->timeout_us == 0)
			server_call_finish(sc, GRPC_DEADLINE_EXCEEDED,
							   "context deadline exceeded");
	}
}

static void
route_page(ServerCall *sc, const char *query)
{
	if (sc->stream.http_method != HTTP_METHOD_GET &&
		sc->stream.http_method != HTTP_METHOD_HEAD)
	{
		refuse_http_method(sc, "GET");
		return;
	}
	sc->is_page = true;
	sc->page.path = sc->path;
	sc->page.query = query;
}

static bool
is_grpc_call(ServerCall *sc)
{
	return sc->is_grpc && stream_has_trailers(&sc->stream) &&
		serves(sc, PURPOSE_GRPC);
}

/*
 * A page whose site is not listed gets an answer only if it is the console.
 *
 * In etcd's place, gRPC may name any host: a list that was written for etcd
 * lacks the names that such clients use, and no browser is among them.
 */
static bool
is_foreign(ServerCall *sc)
{
	if (sc->foreign_host && !(is_grpc_call(sc) && launcher_is_present()))
		return true;
	if (sc->foreign || sc->origin == NULL)
		return sc->foreign;
	return sc->host == NULL || sc->path == NULL ||
		!origin_is_own(sc->origin, sc->host,
					   stream_is_encrypted(&sc->stream)) ||
		!console_may_request(sc->path);
}

/*
 * StreamHandler.head_complete.
 */
void
route_head_complete(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);
	static const char none[] = "";
	const char *query = none;
	const char *below;
	char	   *mark;

	if (sc->stream.head_too_large)
	{
		answer_text(sc, 431, "Request Header Fields Too Large\n");
		return;
	}
	if (is_foreign(sc))
	{
		answer_text(sc, 403, "Forbidden: see pg_quorum.cors and pg_quorum.host_whitelist\n");
		return;
	}
	if (is_grpc_call(sc))
	{
		route_grpc(sc);
		return;
	}
	/* not a gRPC call, although the path is a gRPC method's */
	sc->call.method = NULL;
	if (stream_purpose(stream) == PURPOSE_GRPC)
	{
		answer_text(sc, 404, "Not Found: see pg_quorum.listen_client_http_urls\n");
		return;
	}
	if (sc->stream.http_method == HTTP_METHOD_OPTIONS)
	{
		stream_answer(&sc->stream, 200, NULL, "", 0);
		return;
	}
	if (sc->path == NULL)
	{
		answer_text(sc, 404, "404 page not found\n");
		return;
	}
	mark = strpbrk(sc->path, "?#");
	if (mark != NULL)
	{
		if (*mark == '?')
			query = mark + 1;
		*mark = '\0';
	}
	below = json_path(sc->path);
	if (below != NULL && serves(sc, PURPOSE_HTTP))
		route_json(sc, below);
	else if (serves(sc, PURPOSE_HTTP) ? page_service->exists(sc->path) :
			 page_service->is_for_monitoring(sc->path))
		route_page(sc, query);
	else
		answer_text(sc, 404, "404 page not found\n");
}
