/*-------------------------------------------------------------------------
 *
 * peer_trial.c
 *	  Tries the TLS files for peers, by a connection of a member to itself.
 *
 * No list of rules would foretell all that OpenSSL and libpq refuse.  So libpq
 * connects as for a link, and PostgreSQL's own TLS context answers.  This
 * process plays both sides in turn, on a free port, since etcd may still have
 * the member's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_trial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "libpq/libpq.h"
#include "postmaster/postmaster.h"
#include "utils/wait_event.h"

#include "address/conninfo.h"
#include "connect/dial.h"
#include "member/network/connection.h"
#include "member/trust/etcd_rules.h"
#include "member/trust/peer_certificate.h"
#include "member/trust/peer_trial.h"
#include "settings/settings.h"
#include "util/ssl_reason.h"

#ifdef USE_OPENSSL

#define TIMEOUT_MS			20000

/* The length of the message with which libpq asks for TLS */
#define SSL_REQUEST_BYTES	8

/* The side that answers */
typedef struct Server
{
	int			listener;
	int			port;
	int			socket;
	SSL		   *ssl;
	const char *failure;		/* of its handshake */
} Server;

static openssl_tls_init_hook_typ previous_hook;
static SSL_CTX *server_context; /* belongs to PostgreSQL */

static void
note_context(SSL_CTX *context, bool is_server_start)
{
	previous_hook(context, is_server_start);
	server_context = context;
}

/* Let PostgreSQL load its files again.  It logs why that fails. */
static bool
load_server_context(void)
{
	int			status;

	server_context = NULL;
	previous_hook = openssl_tls_init_hook;
	openssl_tls_init_hook = note_context;
	status = secure_initialize(false);
	openssl_tls_init_hook = previous_hook;
	return status == 0 && server_context != NULL;
}

/* In place of PostgreSQL's callback, which expects a backend */
static int
keep_verdict(int ok, X509_STORE_CTX *verification)
{
	return ok;
}

/* Returns false and sets errno if that fails */
static bool
server_open(Server *server)
{
	struct sockaddr_in address = {.sin_family = AF_INET};
	struct sockaddr *generic = (struct sockaddr *) &address;
	socklen_t	len = sizeof(address);

	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	server->ssl = SSL_new(server_context);
	server->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	if (server->ssl == NULL || server->listener < 0 ||
		bind(server->listener, generic, len) != 0 ||
		listen(server->listener, 1) != 0 ||
		getsockname(server->listener, generic, &len) != 0)
		return false;
	server->port = ntohs(address.sin_port);
	SSL_set_accept_state(server->ssl);

	/* as the launcher's pg_hba.conf does */
	if (ssl_ca_file[0] != '\0')
		SSL_set_verify(server->ssl,
					   SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
					   keep_verdict);
	return true;
}

static void
server_close(Server *server)
{
	SSL_free(server->ssl);
	if (server->socket >= 0)
		close(server->socket);
	if (server->listener >= 0)
		close(server->listener);
}

/*
 * Go on as far as possible without waiting.  Returns true when libpq has begun
 * its login, which shows that both sides are content.
 */
static bool
server_step(Server *server)
{
	char		bytes[SSL_REQUEST_BYTES];
	int			rc;

	if (server->socket < 0)
		server->socket = accept4(server->listener, NULL, NULL, SOCK_NONBLOCK);
	if (server->socket < 0 || server->failure != NULL)
		return false;
	if (SSL_get_fd(server->ssl) < 0)
	{
		if (read(server->socket, bytes, sizeof(bytes)) == sizeof(bytes) &&
			write(server->socket, "S", 1) == 1)
			(void) SSL_set_fd(server->ssl, server->socket);
		return false;
	}
	ERR_clear_error();
	rc = SSL_read(server->ssl, bytes, sizeof(bytes));
	if (SSL_get_error(server->ssl, rc) == SSL_ERROR_SSL)
		server->failure = ssl_reason("unknown error");
	return rc > 0;
}

static PeerTrial
undecided(const char *cause)
{
	PeerTrial	trial = {PEER_TRIAL_UNDECIDED, NULL};

	trial.cause = psprintf("The certificates for peers could not be tried: %s.",
						   cause);
	return trial;
}

static PeerTrial
failed(const char *file, const char *cause)
{
	PeerTrial	trial = {PEER_TRIAL_FAILS, NULL};

	trial.cause = psprintf("Members cannot connect to each other with \"%s\": %s.",
						   file, cause);
	return trial;
}

/* Turn OpenSSL's refusal of a certificate chain into a verdict with a cause */
static PeerTrial
judge_refusal(ChainRefusal refusal, const PeerConnection *params)
{
	const char *authorities = peers_connection_option(params, "sslrootcert");
	const char *cause = X509_verify_cert_error_string(refusal.error);
	const char *file = ssl_cert_file;
	PeerTrial	trial;

	if (refusal.of_client)
		file = peers_connection_option(params, "sslcert");
	if (refusal.named_as_issuer)
		return failed(file, "it has the same subject as its authority, so OpenSSL takes it for self-signed");
	trial = failed(file,
				   psprintf("%s, when %s is verified for a %s against \"%s\"",
							cause,
							refusal.of_authority ? "its authority" : "it",
							refusal.of_client ? "client" : "server",
							authorities));
	switch (refusal.error)
	{
		case X509_V_ERR_CERT_HAS_EXPIRED:
		case X509_V_ERR_CERT_NOT_YET_VALID:
			trial.verdict = PEER_TRIAL_OUT_OF_DATE;
			break;
		case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
		case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
		case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
			trial.verdict = PEER_TRIAL_UNDECIDED;
			trial.cause = psprintf("No authority in \"%s\" vouches for \"%s\".  Members can connect to each other only if the others have one that does.",
								   authorities, file);
			break;
		default:
			break;
	}
	return trial;
}

static PeerTrial
judge_failure(const Server *server, const DialFailure *failure,
			  const PeerConnection *params)
{
	static const char address_end[] = " failed: ";
	ChainRefusal refusal = etcd_rules_take_refusal();
	const char *cause = strstr(failure->message, address_end);

	/* libpq begins with the address, which is not the member's */
	cause = cause != NULL ? cause + strlen(address_end) : failure->message;
	if (!failure->bad_tls && strstr(cause, "SSL error") == NULL)
		return undecided(cause);
	if (refusal.error != X509_V_OK && setting_peer_verify_server)
		return judge_refusal(refusal, params);
	return failed(ssl_cert_file,
				  server->failure != NULL ? server->failure : cause);
}

/* Connect to the trial's server as to a peer, driving both ends in turn */
static PeerTrial
shake_hands(Server *server, const char *host, const char *sslmode)
{
	PeerTrial	trial = {PEER_TRIAL_WORKS, NULL};
	DialState	state = DIAL_WAITING;
	const char *revocation;
	StringInfoData address;
	PeerConnection params;
	Dial	   *dial;

	initStringInfo(&address);
	appendStringInfo(&address, "hostaddr=127.0.0.1 port=%d", server->port);
	conninfo_append(&address, "host", host, true);
	conninfo_append(&address, "sslmode", sslmode, true);
	if (!peers_connection(setting_member_name, address.data, &params))
		return undecided(params.problem);

	(void) etcd_rules_take_refusal();
	dial = dial_start(params.keywords, params.values, false, TIMEOUT_MS);
	while (state != DIAL_FAILED && !server_step(server))
		state = dial_wait(dial, 1, PG_WAIT_EXTENSION);
	if (state == DIAL_FAILED)
		trial = judge_failure(server, dial_failure(dial), &params);
	else if ((revocation = peer_certificate_revocation(server->ssl)) != NULL)
		trial = failed(peers_connection_option(&params, "sslcert"), revocation);
	(void) dial_end(dial);
	return trial;
}

static PeerTrial
try_host(const char *host, const char *sslmode)
{
	Server		server = {.listener = -1, .socket = -1};
	PeerTrial	trial;

	if (server_open(&server))
		trial = shake_hands(&server, host, sslmode);
	else
		trial = undecided(psprintf("could not listen on the loopback: %m"));
	server_close(&server);
	return trial;
}

#endif							/* USE_OPENSSL */

PeerTrial
peer_trial(const char *conninfo)
{
	PeerTrial	trial = {PEER_TRIAL_WORKS, NULL};
#ifdef USE_OPENSSL
	PeerConnection params;
	const char *sslmode;
	ListCell   *cell;

	if (!EnableSSL || !peers_connection(setting_member_name, conninfo, &params))
		return trial;
	sslmode = peers_connection_option(&params, "sslmode");
	if (conninfo_sslmode_rank(sslmode) < conninfo_sslmode_rank("require"))
		return trial;
	if (!load_server_context())
		return undecided("PostgreSQL has not loaded them");

	/* the others try each URL, so one is enough */
	foreach(cell, conninfo_items(peers_connection_option(&params, "host")))
	{
		trial = try_host(lfirst(cell), sslmode);
		if (trial.verdict != PEER_TRIAL_FAILS)
			break;
	}
#endif
	return trial;
}
