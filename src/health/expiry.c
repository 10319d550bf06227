/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Findings about certificates that expire soon.
 *
 * The raft worker and the gateway notice those that have expired.  This warns
 * before, about the files as they are now: the next reload reads them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/expiry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "utils/guc.h"

#include "health/diagnosis.h"
#include "settings/settings.h"

#define WARN_DAYS		30

/* A file of certificates.  It is kept, because a long one takes time to read */
typedef struct Certificates
{
	STACK_OF(X509) *list;		/* NULL: it cannot be read */
	struct stat read_from;
} Certificates;

static void
load(Certificates *file, const char *path)
{
	struct stat st;
	bool		exists = path != NULL && stat(path, &st) == 0 &&
		S_ISREG(st.st_mode);
	BIO		   *in;
	X509	   *certificate;

	if (exists && file->list != NULL && st.st_dev == file->read_from.st_dev &&
		st.st_ino == file->read_from.st_ino &&
		st.st_ctim.tv_sec == file->read_from.st_ctim.tv_sec &&
		st.st_ctim.tv_nsec == file->read_from.st_ctim.tv_nsec)
		return;
	sk_X509_pop_free(file->list, X509_free);
	in = exists ? BIO_new_file(path, "r") : NULL;
	file->list = in != NULL ? sk_X509_new_null() : NULL;
	if (file->list != NULL)
	{
		file->read_from = st;
		while ((certificate = PEM_read_bio_X509(in, NULL, NULL, "")) != NULL)
			if (sk_X509_push(file->list, certificate) <= 0)
				X509_free(certificate);
	}
	BIO_free(in);
	ERR_clear_error();
}

/* Whole days until the end of a certificate; negative after it */
static int
days_left(const X509 *certificate)
{
	int			days;
	int			seconds;

	if (!ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate)))
		return INT_MAX;
	return seconds < 0 ? days - 1 : days;
}

static int
days_of_first(const Certificates *file)
{
	return sk_X509_num(file->list) > 0 ?
		days_left(sk_X509_value(file->list, 0)) : INT_MAX;
}

/* The same for its issuer; the file may also have an earlier edition of it */
static int
days_of_issuer(const Certificates *file, const Certificates *authorities)
{
	int			days = INT_MIN;

	if (sk_X509_num(file->list) <= 0)
		return INT_MAX;
	for (int i = 0; i < sk_X509_num(authorities->list); i++)
	{
		X509	   *authority = sk_X509_value(authorities->list, i);

		if (X509_check_issued(authority, sk_X509_value(file->list, 0)) ==
			X509_V_OK)
			days = Max(days, days_left(authority));
	}
	ERR_clear_error();
	return days == INT_MIN ? INT_MAX : days;
}

/* Warn if so few days are left; returns whether they are */
static bool
warn(Diagnosis *d, const char *id, const char *subject, int days,
	 const char *command)
{
	Finding    *finding;

	if (days >= WARN_DAYS)
		return false;
	if (days < 0 && d->status.trouble == TROUBLE_CERTIFICATE)
		return true;
	finding = finding_add(d, id, SEVERITY_WARNING, "The %s %s.  Replace it.",
						  subject,
						  days < 0 ? "has expired" :
						  psprintf("expires within %d %s", days + 1,
								   days == 0 ? "day" : "days"));
	finding_mend_here(d, finding, NULL, command, NULL);
	return true;
}

void
examine_certificates(Diagnosis *d)
{
	static Certificates server;
	static Certificates authorities;
	static Certificates gateway;
	bool		tls = strcmp(GetConfigOption("ssl", false, false), "on") == 0;
	const char *path = GetConfigOption("ssl_cert_file", false, false);

	load(&server, tls ? path : NULL);
	load(&authorities,
		 tls ? GetConfigOption("ssl_ca_file", false, false) : NULL);
	load(&gateway, tls && strcmp(setting_cert_file, path) == 0 ? NULL :
		 setting_cert_file);

	/* a new certificate from the same authority would not help */
	if (!warn(d, "authority", "certificate authority",
			  days_of_issuer(&server, &authorities),
			  "pg_quorum renew --authority"))
		warn(d, "certificate", "certificate of this member",
			 days_of_first(&server), "pg_quorum renew");
	warn(d, "gateway-certificate", "certificate for clients of etcd's API",
		 days_of_first(&gateway), NULL);
}
