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
#include "reads/reads.h"

bool		proxy_takes_reports = false;

/*
 * The subquery makes this a condition that is evaluated before all else.  An
 * older member lacks the setting.
 */
char *
proxy_with_read_set(const char *select, int parameter)
{
	return psprintf("%s WHERE (SELECT CASE"
					" WHEN current_setting('" READS_SETTING "', true) IS NULL THEN true"
					" ELSE set_config('" READS_SETTING "', $%d, true) <> '' END)",
					select, parameter);
}

static void
warn_of_older_member(void)
{
	static uint64 asked_on = 0;
	static int64 has_setting = 0;

	if (read_set.reads == NIL && !read_set.asked)
		return;
	if (asked_on != proxy_connection_number())
	{
		proxy_execute("SELECT count(current_setting('" READS_SETTING "', true))",
					  0, NULL, PROXY_READ, proxy_take_bigint, &has_setting);
		asked_on = proxy_connection_number();
	}
	if (has_setting == 0)
	{
		reads_warn_of_release();
		/* it will not report the write, which later queries must see */
		reads_release_snapshot();
	}
}

const char *
proxy_read_set_for(ProxyStatement kind)
{
	if (likely(!reads_in_use() && !IsolationUsesXactSnapshot()))
		return NULL;
	if (kind == PROXY_WRITE)
		warn_of_older_member();
	else if (kind <= PROXY_FENCE && reads_count())
		reads_expect_report();
	return reads_export(kind == PROXY_WRITE &&
						setting_commit_mode == COMMIT_IMMEDIATE,
						false, proxy_loopback);
}

void
proxy_send_read_set(bool check)
{
	const char *set = reads_export(true, check, proxy_loopback);

	warn_of_older_member();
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
