/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  Noticing that a certificate for the links has expired.
 *
 * TLS checks certificates only when a connection begins.  So open links hide an
 * expired certificate, and the errors of new ones do not say clearly whose it
 * is.  Therefore each member looks at the dates of its own certificates.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "utils/guc.h"
#include "utils/timestamp.h"

#include "member/links/certificates.h"
#include "member/links/connection.h"
#include "member/links/peers.h"

#define CHECK_EVERY_MS			1000

/* NULL if there is none, or it does not matter */
static X509 *server;
static X509 *client;

static char problem[128];

/*
 * Replace *certificate by the first one in a file.  PostgreSQL and libpq report
 * files that they cannot read.
 */
static void
load(X509 **certificate, const char *path)
{
	BIO		   *file = path[0] != '\0' ? BIO_new_file(path, "r") : NULL;

	X509_free(*certificate);
	*certificate = file != NULL ?
		PEM_read_bio_X509(file, NULL, NULL, "") : NULL;
	BIO_free(file);
	ERR_clear_error();
}

/* What is wrong with the dates of a certificate; NULL if nothing is */
static const char *
flaw(const X509 *certificate)
{
	if (certificate == NULL)
		return NULL;
	if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
		return "has expired";
	if (X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0)
		return "is not valid yet";
	return NULL;
}

static const char *
option(const PeerConnection *params, const char *keyword)
{
	int			i;

	for (i = 0; i < params->n; i++)
		if (strcmp(params->keywords[i], keyword) == 0)
			return params->values[i];
	return "";
}

/*
 * Read the files if they may have changed.  The server reads its certificate at
 * a reload, but libpq does so for each connection.
 */
static void
refresh(Peer *peer)
{
	static TimestampTz loaded_for;
	bool		reloaded = loaded_for != PgReloadTime;
	PeerConnection params;
	const char *sslmode;
	bool		tls;
	bool		verifies;

	if (!reloaded && flaw(client) == NULL && peers_connected(peer))
		return;
	if (!peers_connection(peer->name, peer->conninfo, &params))
		return;
	loaded_for = PgReloadTime;
	sslmode = option(&params, "sslmode");
	tls = strcmp(sslmode, "disable") != 0 &&
		strcmp(GetConfigOption("ssl", false, false), "on") == 0;
	load(&client, tls ? option(&params, "sslcert") : "");

	/* assume that the others check this server if this member checks theirs */
	verifies = strncmp(sslmode, "verify-", strlen("verify-")) == 0 ||
		option(&params, "sslrootcert")[0] != '\0';
	if (reloaded)
		load(&server, tls && verifies ?
			 GetConfigOption("ssl_cert_file", false, false) : "");
}

/*
 * certificates_tick() -- see certificates.h.
 */
void
certificates_tick(void)
{
	static ClockTime checked_at;
	ClockTime	now = clock_now();
	char		found[sizeof(problem)] = "";

	if (!clock_exceeds(checked_at, now, CHECK_EVERY_MS))
		return;
	checked_at = now;
	if (worker->npeers > 0)
	{
		const char *of_client;
		const char *of_server;

		refresh(&worker->peers[0]);
		of_client = flaw(client);
		of_server = flaw(server);
		if (of_server != NULL)
			snprintf(found, sizeof(found),
					 "The server certificate of this member (ssl_cert_file) %s.",
					 of_server);
		else if (of_client != NULL)
			snprintf(found, sizeof(found),
					 "The client certificate of this member (sslcert) %s.",
					 of_client);
	}
	if (strcmp(found, problem) == 0)
		return;
	strlcpy(problem, found, sizeof(problem));
	if (problem[0] != '\0')
		ereport(LOG,
				(errmsg("member has no valid certificate for new connections between members"),
				 errdetail("%s", problem),
				 errhint("Replace the certificate, and reload the configuration.")));
	else
		ereport(LOG, (errmsg("certificates of the member are valid again")));
}

/*
 * certificates_problem() -- see certificates.h.
 */
const char *
certificates_problem(void)
{
	return problem;
}
