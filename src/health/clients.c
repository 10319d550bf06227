/*-------------------------------------------------------------------------
 *
 * clients.c
 *	  Findings about the certificates of clients, and the list of clients.
 *
 * Each member reports the most urgent of its own.  Whoever reaches a port can
 * be refused there, so a stranger gets only advice, and no command is made of
 * the name that it claims.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/json.h"
#include "utils/timestamp.h"

#include "health/diagnosis.h"
#include "member/shmem/clients.h"

/* A troubled client, and the members that say the same of it */
typedef struct Trouble
{
	const KnownClient *client;
	const char *members;
} Trouble;

static const char *const causes[REFUSAL_KINDS] = {
	[REFUSAL_OTHER] = "its certificate is not valid here, and the log there says why",
	[REFUSAL_EXPIRED] = "its certificate has expired",
	[REFUSAL_NOT_YET_VALID] = "its certificate is not valid yet",
	[REFUSAL_REVOKED] = "its certificate is revoked",
	[REFUSAL_UNKNOWN_AUTHORITY] = "the issuer of its certificate is not trusted",
	[REFUSAL_NO_CERTIFICATE] = "it shows no certificate, perhaps because it has none from a trusted issuer",
	[REFUSAL_UNRECORDED] = "the cluster has no record of its certificate"
};

/* As pg_stat_ssl, which does not show others' certificates to every role */
bool
may_see_clients(void)
{
	Oid			admin = get_role_oid("quorum_admin", true);

	return has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_STATS) ||
		(OidIsValid(admin) && has_privs_of_role(GetUserId(), admin));
}

/* In UTC, as in JSON */
static const char *
time_text(pg_time_t time)
{
	const struct pg_tm *tm = pg_gmtime(&time);

	if (tm == NULL)
		return "an unknown time";
	return psprintf("%04d-%02d-%02dT%02d:%02d:%02dZ", tm->tm_year + 1900,
					tm->tm_mon + 1, tm->tm_mday, tm->tm_hour, tm->tm_min,
					tm->tm_sec);
}

/* ---------- the findings ---------- */

/* The command makes certificates only for the names of Roles::check_name() */
static void
advise_renewal(const Diagnosis *d, Finding *finding, const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyz"
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.@-";
	size_t		len = strspn(name, allowed);

	if (name[len] != '\0' || len == 0 || len >= NAMEDATALEN ||
		strchr(".@-", name[0]) != NULL || strcmp(name, "ca") == 0 ||
		pg_strncasecmp(name, "quorum_", strlen("quorum_")) == 0 ||
		pg_strncasecmp(name, "pg_", strlen("pg_")) == 0)
		return;
	finding_mend(d, finding, NULL,
				 psprintf("pg_quorum client-certificate %s", name), NULL);
}

static void
report_expiry(Diagnosis *d, const Trouble *trouble)
{
	const KnownClient *client = trouble->client;
	bool		is_over =
		client->expires < timestamptz_to_time_t(GetCurrentTimestamp());
	Finding    *finding;

	finding = finding_add(d, "client-certificate", SEVERITY_WARNING,
						  "The certificate of client \"%s\" at %s %s at %s.  The client uses %s, and cannot connect again after that time.  Give it a new one.",
						  client->name, client->address,
						  is_over ? "has expired" : "expires",
						  time_text(client->expires), trouble->members);
	advise_renewal(d, finding, client->name);
}

static void
report_refusal(Diagnosis *d, const Trouble *trouble)
{
	const KnownClient *client = trouble->client;
	bool		is_fault = client->is_proven &&
		client->refusal != REFUSAL_REVOKED;
	bool		needs_new = client->refusal == REFUSAL_EXPIRED ||
		client->refusal == REFUSAL_UNKNOWN_AUTHORITY ||
		client->refusal == REFUSAL_UNRECORDED;
	const char *subject = client->name[0] == '\0' ? "A client" :
		psprintf(client->is_proven ? "Client \"%s\"" :
				 "A client that calls itself \"%s\"", client->name);
	const char *advice = "";
	Finding    *finding;

	if (!is_fault)
		advice = "  If it is to be served, give it a new certificate.";
	else if (needs_new)
		advice = "  Give it a new one.";
	else if (client->refusal == REFUSAL_NOT_YET_VALID)
		advice = "  Check the clocks.";
	finding = finding_add(d, "client-refused",
						  is_fault ? SEVERITY_WARNING : SEVERITY_ADVICE,
						  "%s at %s is refused by %s: %s.%s", subject,
						  client->address, trouble->members,
						  causes[client->refusal], advice);
	if (is_fault && needs_new)
		advise_renewal(d, finding, client->name);
}

static bool
is_same_trouble(const KnownClient *a, const KnownClient *b)
{
	return a->refusal == b->refusal && a->is_proven == b->is_proven &&
		a->expires == b->expires && strcmp(a->name, b->name) == 0 &&
		strcmp(a->address, b->address) == 0;
}

static List *
add_trouble(List *troubles, const KnownClient *client, const char *member)
{
	const char *quoted = psprintf("\"%s\"", member);
	Trouble    *trouble;
	ListCell   *cell;

	foreach(cell, troubles)
	{
		trouble = lfirst(cell);
		if (!is_same_trouble(trouble->client, client))
			continue;
		/* a member can have it twice: in SQL, and in etcd's API */
		if (strstr(trouble->members, quoted) == NULL)
			trouble->members = psprintf("%s, %s", trouble->members, quoted);
		return troubles;
	}
	trouble = palloc(sizeof(*trouble));
	*trouble = (Trouble) {client, quoted};
	return lappend(troubles, trouble);
}

static void
report_left_off(Diagnosis *d, const char *member, uint32 count)
{
	Finding    *finding;

	finding = finding_add(d, "more-clients", SEVERITY_ADVICE,
						  "Member \"%s\" has more clients that are refused, or whose certificates expire soon: %u.  Its own diagnosis lists all under \"clients\".",
						  member, count);
	finding_mend(d, finding, "SELECT quorum.diagnose() -> 'clients'",
				 "pg_quorum doctor --json", "pg_quorum doctor --json");
	finding->run_on = member;
}

void
examine_clients(Diagnosis *d)
{
	ClientReport own;
	List	   *troubles = NIL;
	ListCell   *cell;

	if (!may_see_clients())
		return;

	/* its own report is as old as the raft worker's last turn */
	clients_get_report(&own);
	for (int i = 0; i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];
		const ClientReport *told = member->is_self ? &own :
			&member->report.client_report;

		if (member->reachable != ANSWER_YES)
			continue;
		for (int k = 0; k < told->ntroubles; k++)
			troubles = add_trouble(troubles, &told->troubles[k],
								   member->record->name);
		if (told->left_off > 0)
			report_left_off(d, member->record->name, told->left_off);
	}
	foreach(cell, troubles)
	{
		const Trouble *trouble = lfirst(cell);

		if (trouble->client->refusal == REFUSAL_NONE)
			report_expiry(d, trouble);
		else
			report_refusal(d, trouble);
	}
}

/* ---------- the list ---------- */

static void
append_text(StringInfo out, const char *field, const char *text)
{
	appendStringInfo(out, ",\"%s\":", field);
	if (text == NULL || text[0] == '\0')
		appendStringInfoString(out, "null");
	else
		escape_json(out, text);
}

const char *
clients_document(void)
{
	StringInfoData out;
	ListCell   *cell;

	if (!may_see_clients())
		return "null";
	initStringInfo(&out);
	appendStringInfo(&out, "{\"unlisted\":%u,\"list\":[",
					 clients_get_counts().unlisted);
	foreach(cell, clients_list())
	{
		const KnownClient *client = lfirst(cell);

		appendStringInfo(&out, "%s{\"connections\":%u,\"proven\":%s",
						 foreach_current_index(cell) > 0 ? "," : "",
						 client->connections,
						 client->is_proven ? "true" : "false");
		append_text(&out, "name", client->name);
		append_text(&out, "address", client->address);
		append_text(&out, "interface", client->uses_sql ? "sql" : "etcd");
		append_text(&out, "issuer", client->issuer);
		append_text(&out, "expires", client->fingerprint != 0 ?
					time_text(client->expires) : NULL);
		append_text(&out, "refused", refusal_name(client->refusal));
		appendStringInfoChar(&out, '}');
	}
	appendStringInfoString(&out, "]}");
	return out.data;
}
