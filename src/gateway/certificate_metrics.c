/*-------------------------------------------------------------------------
 *
 * certificate_metrics.c
 *	  The metrics about the certificates of clients.
 *
 * /metrics asks for no login.  So it names only the clients that need a new
 * certificate, and no address.  It has no name that a stranger has chosen,
 * since each would cost Prometheus a series.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/certificate_metrics.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/certificate_metrics.h"
#include "member/shmem/clients.h"

#define EXPIRY		"pg_quorum_client_certificate_expiry_timestamp_seconds"
#define REFUSED		"pg_quorum_client_certificate_refused"
#define REFUSALS	"pg_quorum_client_certificate_refusals_total"

/* Those with the same labels become neighbours, and the first to end leads */
static int
compare_clients(const ListCell *first, const ListCell *second)
{
	const KnownClient *a = lfirst(first);
	const KnownClient *b = lfirst(second);
	int			order = strcmp(a->name, b->name);

	if (order != 0)
		return order;
	if (a->refusal != b->refusal)
		return a->refusal < b->refusal ? -1 : 1;
	return (a->expires > b->expires) - (a->expires < b->expires);
}

/* The clients that pass a test, and only one for each set of labels */
static List *
choose(List *sorted, bool (*passes) (const KnownClient *))
{
	List	   *chosen = NIL;
	const KnownClient *last = NULL;
	ListCell   *cell;

	foreach(cell, sorted)
	{
		KnownClient *client = lfirst(cell);

		if (!passes(client) ||
			(last != NULL && last->refusal == client->refusal &&
			 strcmp(last->name, client->name) == 0))
			continue;
		chosen = lappend(chosen, client);
		last = client;
	}
	return chosen;
}

static bool
is_refused_by_name(const KnownClient *client)
{
	return client->is_proven && client->refusal != REFUSAL_NONE;
}

/* Of the characters that a label must escape, a name has only the backslash */
static void
begin_sample(StringInfo text, const char *metric, const KnownClient *client)
{
	appendStringInfo(text, "%s{name=\"", metric);
	for (const char *c = client->name; *c != '\0'; c++)
	{
		if (*c == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *c);
	}
	appendStringInfoChar(text, '"');
}

void
certificate_metrics(StringInfo text)
{
	List	   *clients = clients_list();
	ClientCounts counts = clients_get_counts();
	ListCell   *cell;

	list_sort(clients, compare_clients);
	appendStringInfoString(text,
						   "# HELP " EXPIRY " End of a client's certificate, if that is near.\n"
						   "# TYPE " EXPIRY " gauge\n");
	foreach(cell, choose(clients, client_expires_soon))
	{
		const KnownClient *client = lfirst(cell);

		begin_sample(text, EXPIRY, client);
		appendStringInfo(text, "} %lld\n", (long long) client->expires);
	}

	appendStringInfoString(text,
						   "# HELP " REFUSED " A known client was refused in the last ten minutes.\n"
						   "# TYPE " REFUSED " gauge\n");
	foreach(cell, choose(clients, is_refused_by_name))
	{
		const KnownClient *client = lfirst(cell);

		begin_sample(text, REFUSED, client);
		appendStringInfo(text, ",reason=\"%s\"} 1\n",
						 refusal_name(client->refusal));
	}

	appendStringInfoString(text,
						   "# HELP " REFUSALS " Connections that were refused for their certificate.\n"
						   "# TYPE " REFUSALS " counter\n");
	for (int kind = REFUSAL_NONE + 1; kind < REFUSAL_KINDS; kind++)
		appendStringInfo(text, REFUSALS "{reason=\"%s\"} " UINT64_FORMAT "\n",
						 refusal_name(kind), counts.refusals[kind]);
}
