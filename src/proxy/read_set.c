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

/* The last connection that was asked, and the last whose member knows reads */
static uint64 asked_on = 0;
static uint64 known_on = 0;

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

static bool
member_knows_reads(void)
{
	if (asked_on == 0 || asked_on != proxy_connection_number())
	{
		int64		has_setting = 0;

		proxy_execute("SELECT count(current_setting('" READS_SETTING "', true))",
					  0, NULL, PROXY_READ, proxy_take_bigint, &has_setting);
		asked_on = proxy_connection_number();
		if (has_setting != 0)
			known_on = asked_on;
	}
	return known_on == asked_on;
}

static void
warn_of_older_member(void)
{
	if (read_set.unreported || (read_set.reads != NIL && !member_knows_reads()))
		reads_warn_of_release();
}

const char *
proxy_read_set_for(ProxyStatement kind)
{
	if (likely(!reads_in_use() && !IsolationUsesXactSnapshot()))
		return NULL;
	if (kind >= PROXY_WRITE)
		reads_note_write();
	if (kind == PROXY_WRITE)
		warn_of_older_member();
	else if (kind > PROXY_FENCE && read_set.snapshot != 0)
		(void) member_knows_reads();	/* for proxy_after_read_set() */
	return reads_export(kind == PROXY_WRITE &&
						(setting_commit_mode == COMMIT_IMMEDIATE ||
						 reads_only_of_statement()),
						false, proxy_loopback);
}

/* Nothing is asked after a write, because an ERROR would hide its outcome */
void
proxy_after_read_set(ProxyStatement kind)
{
	uint64		served_on = proxy_connection_number();

	if (kind <= PROXY_FENCE && reads_count() &&
		(!member_knows_reads() || known_on != served_on))
		reads_note_unreported();
	/* an older member does not tell of a change or a read barrier either */
	if (known_on != served_on)
		reads_release_snapshot();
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
