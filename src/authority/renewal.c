/*-------------------------------------------------------------------------
 *
 * renewal.c
 *	  Renewing the certificates that the command has made.
 *
 * The server makes no certificate of its own design: it signs the command's
 * again, with a later end.  The key and the names stay.
 *
 * It does the same with its copy of an authority that nobody has replaced in
 * time, a week at a time.  Otherwise the members would lose each other, and no
 * command could reach them to bring a new one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/renewal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include <openssl/x509v3.h>

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "authority/authority.h"
#include "authority/folder.h"
#include "util/ssl_reason.h"

#define LOOK_SECONDS		10

/* How many hours before its end each is renewed, and for how many days */
#define MEMBER_DUE_HOURS	(60 * HOURS_PER_DAY)
#define MEMBER_DAYS			3650
#define AUTHORITY_DUE_HOURS	12
#define AUTHORITY_DAYS		7

/* The comment of an extended authority, which the time of its end follows */
#define EXTENDED			"extended beyond "

typedef struct Renewal
{
	List	   *chain;			/* member.crt */
	List	   *trusted;		/* ca.crt */
	X509	   *member;			/* the first of each, if it is due */
	X509	   *authority;
	EVP_PKEY   *key;
} Renewal;

/* The first certificate, if the command has made it, and it ends so soon */
static X509 *
first_if_due(List *certificates, TlsFile file, int hours)
{
	X509	   *first = certificates != NIL ? linitial(certificates) : NULL;
	time_t		limit = time(NULL) + (time_t) hours * SECS_PER_HOUR;
	char		issuer[128] = "";
	char		subject[128] = "";

	if (first == NULL || folder_is_link(file) ||
		X509_cmp_time(X509_get0_notAfter(first), &limit) >= 0)
		return NULL;
	X509_NAME_oneline(X509_get_issuer_name(first), issuer, sizeof(issuer));
	X509_NAME_oneline(X509_get_subject_name(first), subject, sizeof(subject));
	if (strncmp(issuer, AUTHORITY_SUBJECT, strlen(AUTHORITY_SUBJECT)) != 0 ||
		strcmp(subject,
			   file == MEMBER_CERTIFICATES ? MEMBER_SUBJECT : issuer) != 0)
		return NULL;
	return first;
}

/* Find what is due.  Returns why it cannot be renewed, or NULL. */
static const char *
plan_renewal(Renewal *r)
{
	r->chain = pem_certificates(folder_read(MEMBER_CERTIFICATES));
	r->trusted = pem_certificates(folder_read(AUTHORITY_CERTIFICATES));
	r->member = first_if_due(r->chain, MEMBER_CERTIFICATES, MEMBER_DUE_HOURS);
	r->authority = first_if_due(r->trusted, AUTHORITY_CERTIFICATES,
								AUTHORITY_DUE_HOURS);
	if (r->member == NULL && r->authority == NULL)
		return NULL;
	r->key = pem_key(folder_read(AUTHORITY_KEY));
	if (r->key == NULL)
		return "ca.key cannot be read";
	if ((r->member != NULL && X509_verify(r->member, r->key) != 1) ||
		(r->authority != NULL && X509_verify(r->authority, r->key) != 1))
	{
		ERR_clear_error();
		return "ca.key is the key of another authority";
	}
	return folder_obstacle();
}

const char *
authority_renewal_obstacle(void)
{
	Renewal		r = {0};

	return folder_is_used() ? plan_renewal(&r) : NULL;
}

static void
require_signed(bool done)
{
	if (!done)
		ereport(ERROR,
				(errmsg("could not sign: %s", ssl_reason("unknown error"))));
}

static void
extend(X509 *certificate, int days, EVP_PKEY *key)
{
	uint64		serial;

	require_signed(pg_strong_random(&serial, sizeof(serial)) &&
				   ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate),
										   serial | 1) &&
				   X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0,
									NULL) != NULL &&
				   X509_sign(certificate, key, EVP_sha256()) > 0);
}

static char *
string_of(const ASN1_STRING *string)
{
	return pnstrdup((const char *) ASN1_STRING_get0_data(string),
					ASN1_STRING_length(string));
}

/* The time is kept, because a wrong clock can cause an extension too */
static void
note_first_end(X509 *authority)
{
	char	   *words = psprintf(EXTENDED "%s",
								 string_of(X509_get0_notAfter(authority)));
	ASN1_IA5STRING *comment = ASN1_IA5STRING_new();
	bool		done = comment != NULL && ASN1_STRING_set(comment, words, -1) &&
		X509_add1_ext_i2d(authority, NID_netscape_comment, comment, 0,
						  X509V3_ADD_KEEP_EXISTING) == 1;

	ASN1_IA5STRING_free(comment);
	require_signed(done);
}

int
authority_days_left(const X509 *certificate)
{
	ASN1_IA5STRING *comment = X509_get_ext_d2i(certificate,
											   NID_netscape_comment,
											   NULL, NULL);
	const char *words = comment != NULL ? string_of(comment) : "";
	ASN1_TIME  *first_end = ASN1_TIME_new();
	bool		is_extended = first_end != NULL &&
		strncmp(words, EXTENDED, strlen(EXTENDED)) == 0 &&
		ASN1_TIME_set_string(first_end, words + strlen(EXTENDED));
	int			days = INT_MAX;
	int			seconds = 0;

	(void) ASN1_TIME_diff(&days, &seconds, NULL, is_extended ? first_end :
						  X509_get0_notAfter(certificate));
	ASN1_TIME_free(first_end);
	ASN1_IA5STRING_free(comment);
	return seconds < 0 ? days - 1 : days;
}

/* Returns whether the member's chain has the authority too */
static bool
extend_authority(Renewal *r)
{
	bool		is_shown = false;
	ListCell   *cell;

	/* a new member looks there for the bytes that its token names */
	foreach(cell, r->chain)
		if (X509_NAME_cmp(X509_get_subject_name(lfirst(cell)),
						  X509_get_subject_name(r->authority)) == 0 &&
			X509_verify(lfirst(cell), r->key) == 1)
		{
			lfirst(cell) = r->authority;
			is_shown = true;
		}
	ERR_clear_error();
	note_first_end(r->authority);
	extend(r->authority, AUTHORITY_DAYS, r->key);
	return is_shown && !folder_is_link(MEMBER_CERTIFICATES);
}

static void
renew(void)
{
	Renewal		r = {0};
	const char *obstacle = plan_renewal(&r);
	char	   *texts[TLS_FILES] = {0};

	if (obstacle != NULL)
		ereport(ERROR, (errmsg("%s", obstacle)));
	if (r.member == NULL && r.authority == NULL)
		return;
	if (r.member != NULL)
		extend(r.member, MEMBER_DAYS, r.key);
	if ((r.authority != NULL && extend_authority(&r)) || r.member != NULL)
		texts[MEMBER_CERTIFICATES] = pem_text(r.chain);
	if (r.authority != NULL)
		texts[AUTHORITY_CERTIFICATES] = pem_text(r.trusted);
	folder_replace(texts);
	if (r.member != NULL)
		ereport(LOG, (errmsg("member has renewed its certificate")));
	if (r.authority != NULL)
		ereport(WARNING,
				(errmsg("certificate authority has expired or is about to expire"),
				 errdetail("This member has extended its own copy, so that the members can still connect to each other.  The copies that clients have are not extended."),
				 errhint("Run \"pg_quorum renew --authority --keep-clients\".")));
}

/* By the time of day, as certificates go by that, and after each reload */
static bool
is_time_to_look(void)
{
	static time_t period;
	static TimestampTz reload;
	time_t		present = time(NULL) / LOOK_SECONDS;
	bool		due = period != present || reload != PgReloadTime;

	period = present;
	reload = PgReloadTime;
	return due;
}

void
authority_renew(void)
{
	static char logged[256];
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext context;

	if (!is_time_to_look() || !folder_is_used())
		return;
	context = AllocSetContextCreate(caller, "pg_quorum renewal",
									ALLOCSET_SMALL_SIZES);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		if (folder_try_lock())
			renew();
		logged[0] = '\0';
	}
	PG_CATCH();
	{
		const char *cause;

		MemoryContextSwitchTo(context);
		cause = CopyErrorData()->message;
		FlushErrorState();
		if (strncmp(cause, logged, sizeof(logged) - 1) != 0)
			ereport(WARNING,
					(errmsg("could not renew the certificate of the member: %s",
							cause)));
		strlcpy(logged, cause, sizeof(logged));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}
