/*-------------------------------------------------------------------------
 *
 * read_set.c
 *	  Gives the member the reads on which a call or a commit depends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/read_set.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "transaction/reads.h"

bool		proxy_takes_reports = false;

/* The subquery makes this a condition that is evaluated before all else */
char *
proxy_with_read_set(const char *select, int parameter)
{
	return psprintf("%s WHERE (SELECT set_config('" READS_SETTING "', $%d, true) <> '')",
					select, parameter);
}

const char *
proxy_read_set_for(const ProxyRequest *request)
{
	ProxyStatement kind = request->kind;

	if (likely(!reads_in_use() && !IsolationUsesXactSnapshot()))
		return NULL;
	if (kind >= PROXY_WRITE)
		reads_note_write();
	if (kind == PROXY_WRITE && request->join != JOIN_WRITES)
		serializable_check_write();
	return reads_export(kind == PROXY_WRITE &&
						(request->join != JOIN_WRITES ||
						 reads_only_of_statement()),
						false, proxy_loopback);
}

void
proxy_send_read_set(bool check)
{
	const char *set = reads_export(true, check, proxy_loopback);

	proxy_execute(proxy_with_read_set("SELECT", 1), 1, &set, PROXY_READ, NULL,
				  NULL);
}

void
proxy_check_reads(void)
{
	if (proxy_in_transaction())
		reads_check_at_commit();
	else
		proxy_send_read_set(true);
}

List *
proxy_find_changes(const List *revisions)
{
	const char *set = reads_export_question(revisions, proxy_loopback);

	proxy_execute(proxy_with_read_set("SELECT quorum.read_barrier()", 1), 1,
				  &set, PROXY_READ, NULL, NULL);
	return read_set.changed;
}
