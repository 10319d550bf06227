/*-------------------------------------------------------------------------
 *
 * for_update.c
 *	  The row locks of a proxy's FOR UPDATE.
 *
 * The member's session may have no transaction that ends with the local one.
 * So it keeps the locks until it is told, or until the connection ends.  Then
 * they are lost, and the transaction cannot go on with another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/for_update.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"

#include "member/leases/client_watch.h"
#include "member/process/sent_write.h"
#include "member/process/session.h"
#include "member/rows/row_lock_cycle.h"
#include "member/rows/row_locks.h"
#include "proxy/internal.h"
#include "settings/settings.h"

bool		proxy_has_locked_rows = false;

/* The connection whose session has the marked claims */
static uint64 locked_on = 0;

/* This transaction has called lock_row(), if only to be interrupted */
static bool asked_for_rows = false;

/* The claim of the last lock_row(), or 0 */
static int64 last_claim = 0;

static void
require_same_connection(void)
{
	if (row_locks_are_marked() && locked_on != proxy_connection_number())
		row_locks_raise_lost();
}

void
proxy_expect_row_locks(void)
{
	proxy_has_locked_rows = true;
	row_lock_cycle_note_holder();
	client_watch_rows(true);
}

/* The claim of a statement that has failed must end with its subtransaction */
static void
note_claim(int64 claim)
{
	last_claim = 0;
	if (claim <= 0 ||
		(row_locks_are_marked() && locked_on != proxy_connection_number()))
		return;
	locked_on = proxy_connection_number();
	row_locks_mark(claim);
	last_claim = claim;
}

void
proxy_fetch_locked(const char *sql, int nparams, const char *const *values,
				   ProxyResultVisit visit, void *arg, const int64 *claim)
{
	proxy_expect_row_locks();
	asked_for_rows = true;
	PG_TRY();
	{
		proxy_fetch(sql, nparams, values, visit, arg);
	}
	PG_FINALLY();
	{
		note_claim(*claim);
	}
	PG_END_TRY();
	require_same_connection();
}

/* A connection begins with 0 */
static bool
send_lock_timeout(void)
{
	static uint64 sent_on = 0;
	static int	sent;			/* -1: unknown */

	if (sent_on != proxy_connection_number())
		sent = 0;
	sent_on = proxy_connection_number();
	if (likely(sent == LockTimeout))
		return true;
	/* a rollback would undo it */
	sent = proxy_is_open() ? -1 : LockTimeout;
	return proxy_execute_quietly(psprintf("SET " PROXY_LOCK_TIMEOUT_SETTING " = %d",
										  LockTimeout));
}

bool
proxy_ready_row_locks(ProxyStatement kind)
{
	if (kind == PROXY_WRITE)
		require_same_connection();
	return send_lock_timeout();
}

void
proxy_attend_row_lock_wait(void)
{
	static long seen_ms = 0;
	const char *value = PQparameterStatus(proxy_connection.conn,
										  ROW_LOCK_WAIT_PARAMETER);
	long		waited_ms = value != NULL ? strtol(value, NULL, 10) : 0;

	if (waited_ms == seen_ms)
		return;
	seen_ms = waited_ms;
	if (waited_ms < DeadlockTimeout ||
		!(INTERRUPTS_CAN_BE_PROCESSED() || sent_write_exists()))
		return;
	session_check_client();
	row_lock_cycle_give_way();
}

void
proxy_check_row_locks(XactEvent event)
{
	static ProxyPrepared prepared;

	/* it keeps the last role, since a SECURITY DEFINER may have locked them */
	ProxyRequest request = {
		.sql = "SELECT quorum.unlock_rows(0)",
		.prepared = &prepared,
		.kind = PROXY_READ,
		.brief = true,
		.of_relay = true
	};

	if (!row_locks_are_marked())
		return;
	if (event == XACT_EVENT_PRE_PREPARE)
		row_locks_refuse_prepare();
	proxy_check_connection();
	require_same_connection();
	proxy_run(&request);
	require_same_connection();
}

/* If the member is not told, only the end of its session ends the locks */
static void
unlock_from(int64 claim)
{
	char		sql[64];

	if (proxy_connection.conn == NULL)
		return;
	snprintf(sql, sizeof(sql), "SELECT quorum.unlock_rows(" INT64_FORMAT ")",
			 claim);
	if (!proxy_execute_quietly(sql))
		proxy_disconnect();
}

void
proxy_unlock_last_row(void)
{
	if (last_claim != 0 && locked_on == proxy_connection_number())
		unlock_from(last_claim);
}

void
proxy_unlock_rows(SubTransactionId id)
{
	int64		claim = row_locks_unmark(id);

	if (id != TopSubTransactionId)
	{
		/* the numbers begin anew with each connection */
		if (claim != 0 && locked_on == proxy_connection_number())
			unlock_from(claim);
		return;
	}
	if (asked_for_rows)
		unlock_from(1);
	asked_for_rows = false;
	proxy_has_locked_rows = false;
	client_watch_rows(false);
}
