/*-------------------------------------------------------------------------
 *
 * tls.c
 *	  TLS for client connections.
 *
 * Certificates are loaded when the worker starts, and again when their files
 * change or the configuration is reloaded.  Existing connections keep the
 * certificate that they started with.
 *
 * As in etcd, if pg_quorum.trusted_ca_file is set, clients must present a
 * certificate signed by one of these authorities, which is not in the list of
 * pg_quorum.client_crl_file.  If pg_quorum.client_cert_auth is on, the
 * certificate's common name is the name of the user.
 *
 * The gateway also serves with a certificate that has expired, because it is
 * the client that decides about that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/tls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "gateway/transport/file_stamp.h"
#include "gateway/transport/pem.h"
#include "gateway/transport/timer.h"
#include "gateway/transport/tls.h"
#include "member/process/launcher.h"
#include "member/registry/registry.h"
#include "member/trust/client_identity.h"
#include "member/trust/crl.h"
#include "member/trust/revocations.h"
#include "settings/cipher_suites.h"
#include "settings/settings.h"
#include "address/url.h"
#include "util/ssl_reason.h"

/*
 * Memory of OpenSSL 3.0 for a connection, in bytes, as measured: before the
 * handshake, during it, and after it.  A message of the handshake that is being
 * received takes what its head announces; a client can announce 128 kB.  A
 * record that was not read or written completely has a buffer.
 */
#define NEW_BYTES			(9 * 1024)
#define HANDSHAKE_BYTES		(72 * 1024)
#define MESSAGE_BYTES		(160 * 1024)
#define IDLE_BYTES			(17 * 1024)
#define RECORD_BYTES		(17 * 1024)

/* Longest common name, in bytes */
#define COMMON_NAME_MAX		256

#define SEPARATORS			",; \t\r\n"

/* So many causes of failed handshakes are logged in a minute, each once */
#define CAUSES_PER_MINUTE	8

static List *revocations = NIL;
static const Quorum__Registry *registry = NULL;
static CrlFile *crl_file;		/* in etcd's place; else OpenSSL has the lists */
static SSL_CTX *context;
static KnownClient refused;		/* by the present step of a handshake */
static bool load_failed;		/* do the settings name files that could not be
								 * loaded? */
static char load_cause[256];	/* then the setting and the cause; no paths, since
								 * /health shows it to everybody */

/*
 * A Tls is OpenSSL's SSL.  The rest of the transport does not need to know
 * that, so this is not in the header.
 */
static inline SSL *
ssl_of(const Tls *tls)
{
	return (SSL *) tls;
}

/* ---------- files ---------- */

static const char *
ssl_error(void)
{
	return ssl_reason("unknown error");
}

static bool
complain(const char *setting, const char *what, const char *file,
		 const char *why)
{
	snprintf(load_cause, sizeof(load_cause), "pg_quorum.%s: %s", setting, why);
	ereport(LOG,
			(errmsg("gateway could not load %s \"%s\": %s", what, file, why)));
	return false;
}

/* After OpenSSL has refused a file in PEM format */
static bool
complain_of_pem(const char *setting, const char *what, const char *file)
{
	const char *reason = ssl_error();
	const char *problem = pem_problem(file);

	return complain(setting, what, file, problem != NULL ? problem : reason);
}

/* Settings that are valid, but not together */
static bool
contradict(const char *why)
{
	strlcpy(load_cause, why, sizeof(load_cause));
	ereport(LOG, (errmsg("gateway could not set up TLS: %s", why)));
	return false;
}

/*
 * PostgreSQL's own rule for private keys: the file belongs to the server's
 * user and nobody else may read it, or it belongs to root and the group may
 * read it.
 */
static bool
key_is_private(const char *file)
{
	struct stat st;

	if (stat(file, &st) != 0)
		return complain("key_file", "private key file", file, strerror(errno));
	if (!S_ISREG(st.st_mode))
		return complain("key_file", "private key file", file,
						"it is not a regular file");
	if (st.st_uid != geteuid() && st.st_uid != 0)
		return complain("key_file", "private key file", file,
						"it must be owned by the database user or root");
	if ((st.st_uid == geteuid() && st.st_mode & (S_IRWXG | S_IRWXO)) ||
		(st.st_uid == 0 && st.st_mode & (S_IWGRP | S_IXGRP | S_IRWXO)))
		return complain("key_file", "private key file", file,
						"it has group or world access; run \"chmod 600\" on it");
	return true;
}

/* The worker cannot ask anybody for a passphrase */
static int
no_passphrase(char *buf, int size, int writing, void *arg)
{
	return 0;
}

static int
choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
				const unsigned char *in, unsigned int in_len, void *arg)
{
	static const unsigned char ours[] = "\x02h2\x08http/1.1";

	if (SSL_select_next_proto((unsigned char **) out, out_len, ours,
							  sizeof(ours) - 1,
							  in, in_len) == OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_OK;
	return SSL_TLSEXT_ERR_NOACK;
}

/*
 * Is the certificate for one of pg_quorum.client_cert_allowed_hostname?  As in
 * etcd, only its alternative names count.
 */
static bool
has_allowed_host(X509 *certificate)
{
	const char *list = setting_client_cert_allowed_hostname;

	if (*list == '\0')
		return true;
	while (*list != '\0')
	{
		size_t		len = strcspn(list, SEPARATORS);
		char		host[URL_MAX_BYTES];

		/* for OpenSSL, a leading dot would mean all names of the domain */
		if (len > 0 && len < sizeof(host) && *list != '.')
		{
			int			rc;

			strlcpy(host, list, len + 1);
			rc = X509_check_ip_asc(certificate, host, 0);
			if (rc == -2)		/* not an address */
				rc = X509_check_host(certificate, host, len,
									 X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
									 X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL);
			if (rc == 1)
				return true;
		}
		list += len;
		list += strspn(list, SEPARATORS);
	}
	return false;
}

void
tls_set_revocations(List *list, const Quorum__Registry *records)
{
	revocations = list;
	registry = records;
}

static RegistryVerdict
consult_registry(const STACK_OF(X509) *chain)
{
	Credential	credential = credential_of_chain(chain);

	return registry != NULL ? registry_judge(registry, &credential) :
		REGISTRY_ACCEPTS;
}

static bool
is_revoked(X509 *certificate)
{
	ClientCertificate client = revocations_identify(certificate);

	return revocations_refuse(revocations, &client);
}

bool
tls_is_revoked(const Tls *tls)
{
	X509	   *certificate = SSL_get_peer_certificate(ssl_of(tls));
	bool		revoked = is_revoked(certificate);

	X509_free(certificate);
	return revoked ||
		consult_registry(SSL_get0_verified_chain(ssl_of(tls))) != REGISTRY_ACCEPTS;
}

/* Why we refuse a chain that OpenSSL has verified, or X509_V_OK */
static int
objection_to_chain(X509_STORE_CTX *ctx)
{
	RegistryVerdict verdict = consult_registry(X509_STORE_CTX_get0_chain(ctx));

	if (verdict == REGISTRY_REMOVED ||
		is_revoked(X509_STORE_CTX_get0_cert(ctx)) ||
		(crl_file != NULL &&
		 crl_revokes(crl_file, X509_STORE_CTX_get0_chain(ctx),
					 X509_STORE_CTX_get0_untrusted(ctx))))
		return X509_V_ERR_CERT_REVOKED;
	if (verdict == REGISTRY_UNRECORDED)
		return X509_V_ERR_APPLICATION_VERIFICATION;
	return has_allowed_host(X509_STORE_CTX_get0_cert(ctx)) ? X509_V_OK :
		X509_V_ERR_HOSTNAME_MISMATCH;
}

/*
 * OpenSSL's verdict on a certificate of a client's chain, as we change it.
 */
static int
judge_chain(int ok, X509_STORE_CTX *ctx)
{
	int			depth = X509_STORE_CTX_get_error_depth(ctx);

	if (ok)
	{
		int			objection = depth > 0 ? X509_V_OK : objection_to_chain(ctx);

		if (objection != X509_V_OK)
			X509_STORE_CTX_set_error(ctx, objection);
		return objection == X509_V_OK;
	}
	switch (X509_STORE_CTX_get_error(ctx))
	{
		case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:

			/*
			 * The chain ends at a trusted authority that is no root, which is
			 * enough, as in etcd.  With this flag from the beginning, it would
			 * end there even if the root is trusted too, and the root could
			 * not revoke the authority.
			 */
			X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN);
			break;
		case X509_V_ERR_CRL_HAS_EXPIRED:
			/* as in etcd, the list still counts */
			break;
		case X509_V_ERR_UNABLE_TO_GET_CRL:
			/* only the authority that has signed for the client needs one */
			if (depth == 0)
				return 0;
			break;
		default:
			return 0;
	}
	X509_STORE_CTX_set_error(ctx, X509_V_OK);
	return 1;
}

/*
 * Verification callback.  OpenSSL keeps nothing of a chain that is refused, so
 * this notes whose it is.  It checks the signatures from the root downward,
 * each before the times of that certificate.
 */
static int
verify_client(int ok, X509_STORE_CTX *ctx)
{
	int			error = X509_STORE_CTX_get_error(ctx);
	bool		is_proven = X509_STORE_CTX_get_error_depth(ctx) == 0 &&
		(ok || error == X509_V_ERR_CERT_HAS_EXPIRED ||
		 error == X509_V_ERR_CERT_NOT_YET_VALID);
	const SSL  *ssl =
		X509_STORE_CTX_get_ex_data(ctx, SSL_get_ex_data_X509_STORE_CTX_idx());

	if (judge_chain(ok, ctx))
		return 1;
	refused = client_identify(SSL_get_fd(ssl), X509_STORE_CTX_get0_chain(ctx),
							  is_proven);
	return 0;
}

/*
 * Load revocation lists, in PEM or, as etcd has them, one in DER.  Unlike
 * SSL_CTX_load_verify_locations(), this does not trust certificates in the
 * file.
 */
static bool
load_crl(SSL_CTX *ctx)
{
	X509_STORE *store = SSL_CTX_get_cert_store(ctx);
	X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());

	if (lookup == NULL ||
		(X509_load_crl_file(lookup, setting_client_crl_file,
							X509_FILETYPE_PEM) <= 0 &&
		 X509_load_crl_file(lookup, setting_client_crl_file,
							X509_FILETYPE_ASN1) <= 0))
		return complain("client_crl_file", "certificate revocation list file",
						setting_client_crl_file, ssl_error());
	ERR_clear_error();
	X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK |
						 X509_V_FLAG_CRL_CHECK_ALL);
	return true;
}

/* This takes effect at once, so it must be the last step of a load */
static bool
load_crl_as_etcd(void)
{
	CrlFile    *file = NULL;

	if (setting_client_crl_file[0] != '\0')
	{
		file = crl_read(setting_client_crl_file);
		if (file == NULL)
			return complain("client_crl_file",
							"certificate revocation list file",
							setting_client_crl_file,
							"it has no list, or a damaged one");
	}
	crl_free(crl_file);
	crl_file = file;
	return true;
}

static bool
load_files(SSL_CTX *ctx)
{
	bool		has_crl = setting_client_crl_file[0] != '\0';

	if (setting_cert_file[0] == '\0' || setting_key_file[0] == '\0')
	{
		ereport(LOG,
				(errmsg("gateway has no certificate"),
				 errhint("Set pg_quorum.cert_file and pg_quorum.key_file.")));
		strlcpy(load_cause,
				"pg_quorum.cert_file and pg_quorum.key_file must both be set",
				sizeof(load_cause));
		return false;
	}
	if (SSL_CTX_use_certificate_chain_file(ctx, setting_cert_file) != 1)
		return complain_of_pem("cert_file", "certificate file",
							   setting_cert_file);
	if (!key_is_private(setting_key_file))
		return false;
	if (SSL_CTX_use_PrivateKey_file(ctx, setting_key_file,
									SSL_FILETYPE_PEM) != 1)
		return complain_of_pem("key_file", "private key file",
							   setting_key_file);
	if (SSL_CTX_check_private_key(ctx) != 1)
		return complain("key_file", "private key file", setting_key_file,
						ssl_error());

	if (setting_trusted_ca_file[0] == '\0')
	{
		if (setting_client_cert_allowed_hostname[0] != '\0')
			return contradict("pg_quorum.client_cert_allowed_hostname needs pg_quorum.trusted_ca_file");
		if (!setting_client_cert_auth && !has_crl)
			return true;
		ereport(LOG,
				(errmsg("gateway cannot verify certificates of clients"),
				 errhint("Set pg_quorum.trusted_ca_file, or neither pg_quorum.client_cert_auth nor pg_quorum.client_crl_file.")));
		strlcpy(load_cause,
				"pg_quorum.client_cert_auth and pg_quorum.client_crl_file need pg_quorum.trusted_ca_file",
				sizeof(load_cause));
		return false;
	}
	if (SSL_CTX_load_verify_locations(ctx, setting_trusted_ca_file, NULL) != 1)
		return complain_of_pem("trusted_ca_file", "file of trusted authorities",
							   setting_trusted_ca_file);
	SSL_CTX_set_client_CA_list(ctx,
							   SSL_load_client_CA_file(setting_trusted_ca_file));
	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
					   verify_client);

	/*
	 * OpenSSL does not verify the certificate of a resumed session, and issues
	 * a new ticket for it.  So a client could outlast its certificate.
	 */
	SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
	SSL_CTX_set_num_tickets(ctx, 0);
	if (launcher_is_present())
		return load_crl_as_etcd();
	return !has_crl || load_crl(ctx);
}

static bool
set_versions_and_ciphers(SSL_CTX *ctx)
{
	int			min = Max(setting_tls_min_version, TLS1_2_VERSION);
	int			max = setting_tls_max_version;
	char		ciphers[CIPHER_LIST_BYTES];

	if (max != 0 && min > max)
		return contradict("pg_quorum.tls_min_version is above pg_quorum.tls_max_version");
	if (setting_cipher_suites[0] != '\0')
	{
		if (min > TLS1_2_VERSION)
			return contradict("pg_quorum.cipher_suites is for TLS 1.2, which pg_quorum.tls_min_version excludes");
		(void) cipher_suites_parse(setting_cipher_suites, ciphers);
		if (SSL_CTX_set_cipher_list(ctx, ciphers) != 1)
		{
			ERR_clear_error();
			if (max == TLS1_2_VERSION)
				return contradict("pg_quorum.cipher_suites has no suite of TLS 1.2 that OpenSSL offers");
			min = TLS1_3_VERSION;
		}
	}
	if (SSL_CTX_set_min_proto_version(ctx, min) != 1 ||
		SSL_CTX_set_max_proto_version(ctx, max) != 1)
		return contradict("OpenSSL does not offer these versions of TLS");
	return true;
}

/* Has one of the files changed since the last call? */
static bool
files_have_changed(void)
{
	const char *files[] = {
		setting_cert_file, setting_key_file, setting_trusted_ca_file,
		setting_client_crl_file
	};
	static FileStamp stamps[lengthof(files)];
	bool		changed = false;

	for (size_t i = 0; i < lengthof(files); i++)
		changed |= file_stamp_renew(&stamps[i], files[i]);
	return changed;
}

bool
tls_load(void)
{
	static const unsigned char session_id[] = "pg_quorum gateway";
	SSL_CTX    *ctx;

	(void) files_have_changed();
	ERR_clear_error();
	ctx = SSL_CTX_new(TLS_server_method());
	if (ctx == NULL)
		return complain("cert_file", "library", "OpenSSL", ssl_error());
	SSL_CTX_set_default_passwd_cb(ctx, no_passphrase);
	SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
						SSL_OP_CIPHER_SERVER_PREFERENCE);
	SSL_CTX_set_mode(ctx,
					 SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
					 SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);

	/* sessions are resumed by tickets, which need no memory in the server */
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_session_id_context(ctx, session_id, sizeof(session_id) - 1);
	SSL_CTX_set_num_tickets(ctx, 1);
	SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, NULL);
	load_failed = !set_versions_and_ciphers(ctx) || !load_files(ctx);
	if (load_failed)
	{
		SSL_CTX_free(ctx);
		return false;
	}
	if (context != NULL)
		SSL_CTX_free(context);	/* existing connections hold references to it */
	context = ctx;
	return true;
}

bool
tls_follow_files(void)
{
	if (!files_have_changed() || !tls_load())
		return false;
	ereport(LOG, (errmsg("gateway has loaded its changed certificate files")));
	return true;
}

bool
tls_is_loaded(void)
{
	return context != NULL;
}

const char *
tls_problem(void)
{
	static const char *logged = "";
	static char text[512];
	X509	   *certificate = context == NULL ? NULL :
		SSL_CTX_get0_certificate(context);
	const char *problem = "";

	if (certificate == NULL)
		return load_cause;
	if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
		problem = "the certificate of the gateway has expired";
	else if (X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0)
		problem = "the certificate of the gateway is not valid yet";
	if (strcmp(problem, logged) != 0)
	{
		logged = problem;
		if (problem[0] != '\0')
			ereport(LOG,
					(errmsg("%s", problem),
					 errdetail("Clients that use TLS refuse to connect."),
					 errhint("Replace the files of pg_quorum.cert_file and pg_quorum.key_file.")));
	}
	if (problem[0] == '\0' && load_failed)
	{
		snprintf(text, sizeof(text),
				 "%s; new certificate files could not be loaded; the previous ones are in use",
				 load_cause);
		return text;
	}
	return problem;
}

/*
 * The suites are OpenSSL's defaults, so that only the files are judged.  The
 * server has chosen its certificate once it has answered the first message.
 */
const char *
tls_trial(bool as_old_client)
{
	SSL_CTX    *client_context = SSL_CTX_new(TLS_client_method());
	SSL		   *client = SSL_new(client_context);
	SSL		   *server = SSL_new(context);
	BIO		   *client_end;
	BIO		   *server_end;
	const char *cause = NULL;

	if (client != NULL && server != NULL &&
		BIO_new_bio_pair(&client_end, 0, &server_end, 0) == 1)
	{
		SSL_set_bio(client, client_end, client_end);
		SSL_set_bio(server, server_end, server_end);
		SSL_set_cipher_list(server, "DEFAULT");
		if (as_old_client)
			SSL_set_max_proto_version(client,
									  SSL_get_min_proto_version(server));
		(void) SSL_connect(client);
		ERR_clear_error();
		if (SSL_get_error(server, SSL_accept(server)) == SSL_ERROR_SSL)
			cause = ssl_error();
	}
	SSL_free(server);
	SSL_free(client);
	SSL_CTX_free(client_context);
	if (cause == NULL)
		return NULL;
	return psprintf("Clients%s cannot connect with \"%s\" of pg_quorum.cert_file: %s.  Check the type of its key, and that its key usage has digitalSignature.",
					as_old_client ? " without TLS 1.3" : "", setting_cert_file,
					cause);
}

/* ---------- connections ---------- */

Tls *
tls_new(int fd)
{
	SSL		   *ssl;

	/* a few calls of stat() cost little beside a handshake */
	(void) tls_follow_files();
	ssl = context == NULL ? NULL : SSL_new(context);
	if (ssl == NULL)
		return NULL;
	if (SSL_set_fd(ssl, fd) != 1)
	{
		SSL_free(ssl);
		return NULL;
	}
	SSL_set_accept_state(ssl);
	return (Tls *) ssl;
}

void
tls_free(Tls *tls)
{
	SSL_free(ssl_of(tls));
}

static TlsResult
result_of(SSL *ssl, int rc)
{
	int			error = SSL_get_error(ssl, rc);

	ERR_clear_error();
	switch (error)
	{
		case SSL_ERROR_WANT_READ:
			return TLS_WANTS_READ;
		case SSL_ERROR_WANT_WRITE:
			return TLS_WANTS_WRITE;
		case SSL_ERROR_ZERO_RETURN:
			return TLS_CLOSED;
		default:
			return TLS_FAILED;
	}
}

/* May this cause be logged now?  Strangers must not be able to fill the log */
static bool
is_news(const char *cause)
{
	static const char *logged[CAUSES_PER_MINUTE];
	static int	n_logged;
	static ClockTime since;

	if (n_logged == 0 || clock_exceeds(since, gateway_now, 60000))
	{
		n_logged = 0;
		since = gateway_now;
	}
	for (int i = 0; i < n_logged; i++)
	{
		if (logged[i] == cause)
			return false;
	}
	if (n_logged == CAUSES_PER_MINUTE)
		return false;
	logged[n_logged++] = cause;
	return true;
}

/* REFUSAL_NONE if the handshake has not failed for the client's certificate */
static Refusal
refusal_of(long verdict, unsigned long error)
{
	switch (verdict)
	{
		case X509_V_OK:
			return ERR_GET_REASON(error) ==
				SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE ?
				REFUSAL_NO_CERTIFICATE : REFUSAL_NONE;
		case X509_V_ERR_CERT_HAS_EXPIRED:
			return REFUSAL_EXPIRED;
		case X509_V_ERR_CERT_NOT_YET_VALID:
			return REFUSAL_NOT_YET_VALID;
		case X509_V_ERR_CERT_REVOKED:
			return REFUSAL_REVOKED;
		case X509_V_ERR_APPLICATION_VERIFICATION:
			return REFUSAL_UNRECORDED;
		case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
		case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
		case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
		case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
			return REFUSAL_UNKNOWN_AUTHORITY;
		default:
			return REFUSAL_OTHER;
	}
}

/* Note and log why a handshake has failed, unless the client has only gone */
static void
report_handshake(SSL *ssl)
{
	long		verdict = SSL_get_verify_result(ssl);
	unsigned long error = ERR_peek_error();
	const char *cause = verdict != X509_V_OK ?
		X509_verify_cert_error_string(verdict) : ERR_reason_error_string(error);
	Refusal		refusal = refusal_of(verdict, error);
	KnownClient client = refused.fingerprint != 0 ? refused :
		client_identify(SSL_get_fd(ssl), NULL, false);

	if (refusal != REFUSAL_NONE)
		clients_refuse(&client, refusal);
	if (refusal == REFUSAL_UNRECORDED)
		cause = "the cluster has no record of this certificate";
#ifdef SSL_R_UNEXPECTED_EOF_WHILE_READING
	if (ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
		return;
#endif
	if (cause == NULL || !is_news(cause))
		return;
	ereport(LOG,
			(errmsg("TLS handshake of gateway client %s failed: %s",
					client.address, cause),
			 client.name[0] != '\0' ?
			 errdetail("Its certificate has the name \"%s\".", client.name) : 0,
			 verdict != X509_V_OK ?
			 errhint("Certificates of clients are checked against pg_quorum.trusted_ca_file, pg_quorum.client_crl_file and pg_quorum.client_cert_allowed_hostname.") : 0));
}

TlsResult
tls_handshake(Tls *tls)
{
	int			rc;

	ERR_clear_error();
	refused.fingerprint = 0;
	rc = SSL_do_handshake(ssl_of(tls));
	if (rc != 1 && SSL_get_error(ssl_of(tls), rc) == SSL_ERROR_SSL)
	{
		report_handshake(ssl_of(tls));
		ERR_clear_error();
		return TLS_FAILED;
	}
	return rc == 1 ? TLS_DONE : result_of(ssl_of(tls), rc);
}

ClientTicket
tls_count_client(const Tls *tls)
{
	const SSL  *ssl = ssl_of(tls);
	KnownClient client;

	if (SSL_get0_verified_chain(ssl) == NULL)
		return 0;
	client = client_identify(SSL_get_fd(ssl), SSL_get0_verified_chain(ssl),
							 true);
	return clients_enter(&client);
}

bool
tls_is_h2(const Tls *tls)
{
	const unsigned char *name;
	unsigned int len;

	SSL_get0_alpn_selected(ssl_of(tls), &name, &len);
	return len == 2 && memcmp(name, "h2", 2) == 0;
}

/*
 * The common name of the client's verified certificate, malloc'd.  NULL if
 * there is none, or pg_quorum.client_cert_auth is off.  Of several names the
 * last one counts, which is the most specific one, as in etcd.
 */
char *
tls_peer_user(const Tls *tls)
{
	X509	   *certificate;
	const X509_NAME *subject;
	const X509_NAME_ENTRY *entry = NULL;
	unsigned char *name = NULL;
	int			at = -1;
	int			len;
	char	   *result = NULL;

	if (!setting_client_cert_auth ||
		SSL_get_verify_result(ssl_of(tls)) != X509_V_OK)
		return NULL;
	certificate = SSL_get_peer_certificate(ssl_of(tls));
	if (certificate == NULL)
		return NULL;
	subject = X509_get_subject_name(certificate);
	while ((at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0)
		entry = X509_NAME_get_entry(subject, at);

	/*
	 * The bytes of another encoding, or those before a NUL byte, could be the
	 * name of another user.
	 */
	len = entry == NULL ? -1 :
		ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(entry));
	if (len > 0 && len <= COMMON_NAME_MAX && memchr(name, '\0', len) == NULL)
		result = strndup((char *) name, len);
	OPENSSL_free(name);
	X509_free(certificate);
	return result;
}

TlsResult
tls_read(Tls *tls, uint8 *data, size_t size, size_t *len)
{
	int			rc;

	ERR_clear_error();
	rc = SSL_read_ex(ssl_of(tls), data, size, len);
	return rc == 1 ? TLS_DONE : result_of(ssl_of(tls), rc);
}

TlsResult
tls_write(Tls *tls, const uint8 *data, size_t size, size_t *len)
{
	int			rc;

	ERR_clear_error();
	rc = SSL_write_ex(ssl_of(tls), data, size, len);
	return rc == 1 ? TLS_DONE : result_of(ssl_of(tls), rc);
}

/* Is a message of the handshake being received whose size the client chose? */
static bool
receives_message(const SSL *ssl)
{
	switch (SSL_get_state(ssl))
	{
		case TLS_ST_SR_CLNT_HELLO:
		case TLS_ST_SR_CERT:
		case TLS_ST_SR_CERT_VRFY:
			return true;
		default:
			return false;
	}
}

size_t
tls_memory(const Tls *tls)
{
	const SSL  *ssl = ssl_of(tls);

	if (SSL_in_before(ssl))
		return NEW_BYTES;
	if (SSL_is_init_finished(ssl))
		return IDLE_BYTES + (SSL_has_pending(ssl) ? RECORD_BYTES : 0) +
			(SSL_want_write(ssl) ? RECORD_BYTES : 0);
	return HANDSHAKE_BYTES + (receives_message(ssl) ? MESSAGE_BYTES : 0);
}

void
tls_goodbye(Tls *tls)
{
	ERR_clear_error();
	(void) SSL_shutdown(ssl_of(tls));
	ERR_clear_error();
}
