/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  Noticing that a certificate for the links has expired, or is of no use.
 *
 * TLS checks certificates only when a connection begins.  So open links hide an
 * expired certificate, and the errors of new ones do not say clearly whose it
 * is.  Therefore each member looks at the dates of its own certificates, and
 * of their authorities.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "utils/guc.h"
#include "utils/timestamp.h"

#include "member/trust/certificates.h"
#include "member/network/connection.h"
#include "member/links/peers.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/trust/peer_trial.h"
#include "settings/settings.h"
#include "store/read/meta.h"

typedef struct CertificateFile
{
	STACK_OF(X509) *certificates;	/* NULL if the file does not matter */
	struct stat read_from;
} CertificateFile;

static CertificateFile server;	/* ssl_cert_file */
static CertificateFile server_authorities;	/* sslrootcert */
static CertificateFile client;	/* sslcert */
static CertificateFile client_authorities;	/* ssl_ca_file */

static char problem[128];

/*
 * Read the certificates of a file, unless it is unchanged: a long list of
 * authorities takes time.  The path may be empty.  PostgreSQL and libpq report
 * files that they cannot read.
 */
static void
load(CertificateFile *file, const char *path)
{
	struct stat st;
	bool		exists = stat(path, &st) == 0;
	BIO		   *in;
	X509	   *certificate;

	if (exists && file->certificates != NULL &&
		st.st_dev == file->read_from.st_dev &&
		st.st_ino == file->read_from.st_ino &&
		st.st_size == file->read_from.st_size &&
		st.st_ctim.tv_sec == file->read_from.st_ctim.tv_sec &&
		st.st_ctim.tv_nsec == file->read_from.st_ctim.tv_nsec)
		return;
	sk_X509_pop_free(file->certificates, X509_free);
	in = exists ? BIO_new_file(path, "r") : NULL;
	file->certificates = in != NULL ? sk_X509_new_null() : NULL;
	if (file->certificates != NULL)
	{
		file->read_from = st;
		while ((certificate = PEM_read_bio_X509(in, NULL, NULL, "")) != NULL)
			if (sk_X509_push(file->certificates, certificate) <= 0)
				X509_free(certificate);
	}
	BIO_free(in);
	ERR_clear_error();
}

/* What is wrong with the dates of a file's first certificate, or NULL */
static const char *
flaw(const CertificateFile *file)
{
	const X509 *certificate;

	if (sk_X509_num(file->certificates) <= 0)
		return NULL;
	certificate = sk_X509_value(file->certificates, 0);
	if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
		return "has expired";
	if (X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0)
		return "is not valid yet";
	return NULL;
}

/*
 * The same for the authorities on which that certificate depends.  OpenSSL
 * chooses them, because the files may also have expired ones that do no harm.
 */
static const char *
authority_flaw(const CertificateFile *file, const CertificateFile *trusted)
{
	X509_STORE_CTX *context;
	int			error = X509_V_OK;

	if (sk_X509_num(file->certificates) <= 0 || trusted->certificates == NULL)
		return NULL;
	context = X509_STORE_CTX_new();
	if (context != NULL &&
		X509_STORE_CTX_init(context, NULL, sk_X509_value(file->certificates, 0),
							file->certificates))
	{
		X509_STORE_CTX_set0_trusted_stack(context, trusted->certificates);
		if (X509_verify_cert(context) <= 0 &&
			X509_STORE_CTX_get_error_depth(context) > 0)
			error = X509_STORE_CTX_get_error(context);
	}
	X509_STORE_CTX_free(context);
	ERR_clear_error();
	if (error == X509_V_ERR_CERT_HAS_EXPIRED)
		return "has expired";
	if (error == X509_V_ERR_CERT_NOT_YET_VALID)
		return "is not valid yet";
	return NULL;
}

/*
 * Write a sentence about the first flaw, if there is one.  Authorities come
 * first, because a new certificate from the same authority would not help.
 */
static void
describe_flaw(char *sentence, size_t size)
{
	const char *subject;
	const char *what;

	if ((what = authority_flaw(&server, &server_authorities)) != NULL)
		subject = "certificate authority for servers (sslrootcert)";
	else if ((what = authority_flaw(&client, &client_authorities)) != NULL)
		subject = "certificate authority for clients (ssl_ca_file)";
	else if ((what = flaw(&server)) != NULL)
		subject = "server certificate of this member (ssl_cert_file)";
	else if ((what = flaw(&client)) != NULL)
		subject = "client certificate of this member (sslcert)";
	else
		return;
	snprintf(sentence, size, "The %s %s.", subject, what);
}

/*
 * Read the files if they may have changed.  The server reads its files at a
 * reload, but libpq does so for each connection.
 */
static void
refresh(Peer *peer)
{
	static TimestampTz loaded_for;
	bool		reloaded = loaded_for != PgReloadTime;
	PeerConnection params;
	const char *sslmode;
	const char *authorities;
	bool		tls;
	bool		verifies;

	if (!reloaded && problem[0] == '\0' && peers_connected(peer))
		return;
	if (!peers_connection(peer->name, peer->conninfo, &params))
		return;
	loaded_for = PgReloadTime;
	sslmode = peers_connection_option(&params, "sslmode");
	authorities = peers_connection_option(&params, "sslrootcert");
	tls = strcmp(sslmode, "disable") != 0 &&
		strcmp(GetConfigOption("ssl", false, false), "on") == 0;
	load(&client, tls ? peers_connection_option(&params, "sslcert") : "");
	load(&server_authorities, tls ? authorities : "");

	/* assume that the others check this server if this member checks theirs */
	verifies = strncmp(sslmode, "verify-", strlen("verify-")) == 0 ||
		authorities[0] != '\0';
	if (reloaded)
	{
		load(&server, tls && verifies ?
			 GetConfigOption("ssl_cert_file", false, false) : "");
		load(&client_authorities,
			 tls ? GetConfigOption("ssl_ca_file", false, false) : "");
	}
}

/*
 * The address of this member, if it must reach another voter before it can
 * take part; else NULL.
 */
static const char *
address_of_newcomer(void)
{
	const char *address = NULL;
	bool		needs_others = false;
	List	   *members = NIL;
	ListCell   *cell;

	if (worker->phase == PHASE_FOUNDING)
		members = store_read_members(worker->tree_rel);
	else if (worker->phase == PHASE_JOINING)
		members = initial_conninfos();
	foreach(cell, members)
	{
		const Quorum__Member *member = lfirst(cell);

		if ((member->id != 0 && member->id == worker->meta.member_id) ||
			strcmp(member->name, setting_member_name) == 0)
			address = member->conninfo;
		else if (!member->is_learner)
			needs_others = true;
	}
	return needs_others ? address : NULL;
}

/*
 * Let the launcher end a new member that would wait for ever.  A member with
 * data goes on, since it can serve reads and takes mended files.  So does one
 * whose clock may be just being set.
 */
static void
try_at_first_start(void)
{
	const char *address = address_of_newcomer();
	PeerTrial	trial;

	if (address == NULL)
		return;
	trial = peer_trial(address);
	if (trial.verdict == PEER_TRIAL_FAILS)
		launcher_tell(worker->takeover != NULL ? "refused" : "failed",
					  trial.cause);
	else if (trial.verdict != PEER_TRIAL_WORKS)
		ereport(WARNING,
				(errmsg("member could not connect to itself with its certificates"),
				 errdetail_internal("%s", trial.cause)));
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

	if (!clock_exceeds(checked_at, now, RECHECK_MS))
		return;
	if (checked_at == 0 && launcher_is_present())
		try_at_first_start();
	checked_at = now;
	if (worker->npeers > 0)
	{
		refresh(&worker->peers[0]);
		describe_flaw(found, sizeof(found));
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
