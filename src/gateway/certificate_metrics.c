/*-------------------------------------------------------------------------
 *
 * certificate_metrics.c
 *	  The metrics about the certificates of clients.
 *
 * /metrics asks for no login, and one application must not learn of another.  So
 * it names no client; the diagnosis does, for administrators.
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

void
certificate_metrics(StringInfo text)
{
	ClientCounts counts = clients_get_counts();
	const KnownClient *first_to_end = NULL;
	bool		is_refused[REFUSAL_KINDS] = {false};
	List	   *clients = clients_list();
	ListCell   *cell;

	foreach(cell, clients)
	{
		const KnownClient *client = lfirst(cell);

		if (client_expires_soon(client) &&
			(first_to_end == NULL || client->expires < first_to_end->expires))
			first_to_end = client;
		if (client->is_proven)
			is_refused[client->refusal] = true;
	}

	appendStringInfoString(text,
						   "# HELP " EXPIRY " First end of a client's certificate, if that is near.\n"
						   "# TYPE " EXPIRY " gauge\n");
	if (first_to_end != NULL)
		appendStringInfo(text, EXPIRY " %lld\n",
						 (long long) first_to_end->expires);

	appendStringInfoString(text,
						   "# HELP " REFUSED " A known client was refused in the last ten minutes.\n"
						   "# TYPE " REFUSED " gauge\n");
	for (int kind = REFUSAL_NONE + 1; kind < REFUSAL_KINDS; kind++)
	{
		if (is_refused[kind])
			appendStringInfo(text, REFUSED "{reason=\"%s\"} 1\n",
							 refusal_name(kind));
	}

	appendStringInfoString(text,
						   "# HELP " REFUSALS " Connections that were refused for their certificate.\n"
						   "# TYPE " REFUSALS " counter\n");
	for (int kind = REFUSAL_NONE + 1; kind < REFUSAL_KINDS; kind++)
		appendStringInfo(text, REFUSALS "{reason=\"%s\"} " UINT64_FORMAT "\n",
						 refusal_name(kind), counts.refusals[kind]);
}
