/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Findings about certificates that expire soon, and about the authority.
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

#include "authority/authority.h"
#include "health/diagnosis.h"
#include "member/registry/registry_file.h"
#include "settings/settings.h"

#define WARN_DAYS		30

/* Advice must lock no client out.  This also finishes a change that does. */
#define ROUTINE_CHANGE	"pg_quorum renew --authority --keep-clients"

/* The other way to take in a member that was left out of a change */
#define COPY_ADVICE \
	"copy ca.crt and ca.key from the folder \"tls\" of \"%s\" to that of \"%s\", and run \"pg_quorum renew\" there"

/* A file of certificates.  It is kept, because a long one takes time to read */
typedef struct Certificates
{
	STACK_OF(X509) *list;		/* NULL: it cannot be read */
	struct stat read_from;
} Certificates;

static Certificates server;
static Certificates authorities;
static Certificates gateway;

/*
 * Read the certificates of a PEM file, unless it is unchanged since last time
 */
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

static int
days_of_first(const Certificates *file)
{
	return sk_X509_num(file->list) > 0 ?
		authority_days_left(sk_X509_value(file->list, 0)) : INT_MAX;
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
			days = Max(days, authority_days_left(authority));
	}
	ERR_clear_error();
	return days == INT_MIN ? INT_MAX : days;
}

const char *
expiry_remedy(void)
{
	load(&server, GetConfigOption("ssl_cert_file", false, false));
	load(&authorities, GetConfigOption("ssl_ca_file", false, false));
	return days_of_issuer(&server, &authorities) < 0 ?
		ROUTINE_CHANGE : "pg_quorum renew";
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

/* The member whose id a note begins with, or NULL */
static const Known *
member_of_note(const Diagnosis *d, const char *note)
{
	for (int i = 0; i < d->nmembers; i++)
		if (d->members[i].record->id == strtou64(note, NULL, 16))
			return &d->members[i];
	return NULL;
}

static bool
has_note(const char *kind, const char *value)
{
	ListCell   *cell;

	foreach(cell, authority_notes(kind))
	{
		if (strcmp(lfirst(cell), value) == 0)
			return true;
	}
	return false;
}

static bool
was_left_out(const Diagnosis *d, const Known *member)
{
	ListCell   *cell;

	foreach(cell, authority_notes("left-out"))
	{
		if (member_of_note(d, lfirst(cell)) == member)
			return true;
	}
	return false;
}

static void
examine_unfinished_change(Diagnosis *d)
{
	Finding    *finding;

	if (authority_notes("unfinished") == NIL)
		return;
	finding = finding_add(d, "authority-change", SEVERITY_WARNING,
						  "A change of the certificate authority is not finished.  If no command is at work, repeat it.%s",
						  has_note("unfinished", "revoke") ?
						  "  This change ends the old authority, whatever the options are now, so clients with its certificates will be cut off." : "");
	finding_mend(d, finding, NULL, ROUTINE_CHANGE, NULL);
}

/* The note "ID NAME" tells of a removal that has no record (src/migration/) */
static void
examine_lost_machine(Diagnosis *d, const char *note)
{
	const char *name = strchr(note, ' ');
	Finding    *finding;

	if (name == NULL || registry_file_read()->only_recorded)
		return;
	name++;
	finding = finding_add(d, "lost-machine", SEVERITY_ADVICE,
						  "The machine of member \"%s\" was removed before the upgrade, and can still make itself certificates.  Shut it out when all members are upgraded, and each client has connected since.",
						  name);
	finding_mend(d, finding, NULL,
				 psprintf("pg_quorum revoke --member %s", shell_word(name)),
				 NULL);
}

/* What the command has noted beside the authority's key */
static void
examine_notes(Diagnosis *d)
{
	Finding    *finding;
	ListCell   *cell;

	examine_unfinished_change(d);
	foreach(cell, authority_notes("lost"))
	{
		if (d->leader != NULL && member_of_note(d, lfirst(cell)) == NULL)
			examine_lost_machine(d, lfirst(cell));
	}
	for (int i = 0; i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];

		if (member->reachable == ANSWER_YES || !was_left_out(d, member))
			continue;
		finding = finding_add(d, "left-out",
							  d->leader != NULL ? SEVERITY_WARNING :
							  SEVERITY_CRITICAL,
							  "Member \"%s\" was left out when the certificate authority was changed.  When it runs, give it the new one with this command.  Or " COPY_ADVICE ".",
							  member->record->name, d->status.name,
							  member->record->name);
		finding_mend_here(d, finding, NULL, ROUTINE_CHANGE, NULL);
	}
}

/*
 * The other side of that: this member and others reject each other, and those
 * are the majority, or it has no leader without them.
 */
static void
examine_rejections(Diagnosis *d)
{
	const Known *other = NULL;
	int			voters = 0;
	int			rejecting = 0;
	Finding    *finding;

	for (int i = 0; i < d->nmembers; i++)
	{
		if (d->members[i].record->is_learner)
			continue;
		voters++;
		if (d->members[i].contact == CONTACT_CERTIFICATE &&
			!was_left_out(d, &d->members[i]))
		{
			other = &d->members[i];
			rejecting++;
		}
	}
	if (d->tool != TOOL_COMMAND || other == NULL ||
		(2 * rejecting <= voters && d->leader != NULL))
		return;
	finding = finding_add(d, "left-out", SEVERITY_CRITICAL,
						  "%s members seem to have another certificate authority.  If this one was left out of the change, let them take it in.  Or " COPY_ADVICE ".  %s",
						  2 * rejecting > voters ? "Most" : "Some",
						  other->record->name, d->status.name, SHUT_OUT_ADVICE);
	finding->command = ROUTINE_CHANGE;
	finding->run_on = other->record->name;
}

void
examine_certificates(Diagnosis *d)
{
	bool		tls = strcmp(GetConfigOption("ssl", false, false), "on") == 0;
	const char *path = GetConfigOption("ssl_cert_file", false, false);
	const char *obstacle = authority_renewal_obstacle();

	examine_notes(d);
	if (d->status.trouble != TROUBLE_CERTIFICATE)
		examine_rejections(d);
	if (obstacle != NULL)
		finding_add(d, "renewal", SEVERITY_WARNING,
					"This member cannot renew its certificate: %s.", obstacle);
	load(&server, tls ? path : NULL);
	load(&authorities,
		 tls ? GetConfigOption("ssl_ca_file", false, false) : NULL);
	load(&gateway, tls && strcmp(setting_cert_file, path) == 0 ? NULL :
		 setting_cert_file);

	/* a new certificate from the same authority would not help */
	if (!warn(d, "authority", "certificate authority",
			  days_of_issuer(&server, &authorities),
			  ROUTINE_CHANGE))
		warn(d, "certificate", "certificate of this member",
			 days_of_first(&server), "pg_quorum renew");
	warn(d, "gateway-certificate", "certificate for clients of etcd's API",
		 days_of_first(&gateway), NULL);
}
