/*-------------------------------------------------------------------------
 *
 * xact_end.c
 *	  The steps at the end of an SQL transaction, in their order.
 *
 * First come the reads, then the pending writes, and last the changes of roles.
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
static XactCallback last_callback = NULL;

void
xact_end_call_last(XactCallback callback)
{
	Assert(last_callback == NULL || last_callback == callback);
	last_callback = callback;
}

static pg_noinline void
end_transaction(XactEvent event)
{
	if (event == XACT_EVENT_PRE_COMMIT && !pending_exist() && !proxy_is_on() &&
		!sent_write_exists() && reads_decide_commit())
		guarded_check();
	reads_end_transaction(event);
	pending_end_transaction(event);
	if (last_callback != NULL)
		last_callback(event, NULL);
	if (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE)
		last_callback = NULL;
}

/* Every transaction of every session comes here */
static void
on_transaction(XactEvent event, void *arg)
{
	if (unlikely(last_callback != NULL) || pending_exist() || reads_in_use())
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
