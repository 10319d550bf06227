/*-------------------------------------------------------------------------
 *
 * xact_end.c
 *	  The steps at the end of an SQL transaction, in their order.
 *
 * First come the reads, then the pending writes, and last the changes of roles
 * and of named watches.
 *
 * PostgreSQL calls the newest transaction callback first.  So a library that a
 * session loads, such as postgres_fdw, has committed its work before this.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/xact_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/process/sent_write.h"
#include "proxy/proxy.h"
#include "sql/commit/guarded.h"
#include "sql/commit/pending.h"
#include "sql/commit/xact_end.h"
#include "transaction/reads.h"

/* See xact_end_call_last() */
static XactCallback last_callbacks[2];
static int	n_last = 0;

void
xact_end_call_last(XactCallback callback)
{
	for (int i = 0; i < n_last; i++)
	{
		if (last_callbacks[i] == callback)
			return;
	}
	Assert(n_last < (int) lengthof(last_callbacks));
	last_callbacks[n_last++] = callback;
}

static pg_noinline void
end_transaction(XactEvent event)
{
	if (event == XACT_EVENT_PRE_COMMIT && !pending_exist() && !proxy_is_on() &&
		!sent_write_exists())
	{
		reads_check_locks_at_commit(false);
		if (reads_decide_commit())
			guarded_check();
	}
	reads_end_transaction(event);
	pending_end_transaction(event);
	for (int i = 0; i < n_last; i++)
		last_callbacks[i] (event, NULL);
	if (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE)
		n_last = 0;
}

/* Every transaction of every session comes here */
static void
on_transaction(XactEvent event, void *arg)
{
	if (unlikely(n_last > 0) || pending_exist() || reads_in_use())
		end_transaction(event);
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB && reads_in_use())
		reads_abort_subtransaction(id);
	pending_end_subtransaction(event, id, parent);
}

void
xact_end_init(void)
{
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}
