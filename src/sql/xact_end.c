/*-------------------------------------------------------------------------
 *
 * xact_end.c
 *	  The steps at the end of an SQL transaction, in their order.
 *
 * First come the warnings about tokens that the commit does not check, then the
 * reads, then the pending writes, and last the changes of roles.
 *
 * PostgreSQL calls the newest transaction callback first.  So a library that a
 * session loads, such as postgres_fdw, has committed its work before this.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/xact_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/guarded.h"
#include "sql/pending.h"
#include "sql/xact_end.h"
#include "transaction/reads.h"

/* The first subtransaction with a token that the commit will not check */
static SubTransactionId unchecked_in = InvalidSubTransactionId;

/* The first one with a token that it will check */
static SubTransactionId fenced_in = InvalidSubTransactionId;
static bool was_fenced = false; /* even if that was rolled back */

/* See xact_end_call_last() */
static XactCallback last_callback = NULL;

/* Has any of the above been set? */
static bool in_use = false;

void
xact_end_note_token(void)
{
	bool		checked = setting_commit_mode == COMMIT_ON_COMMIT;
	SubTransactionId *first = checked ? &fenced_in : &unchecked_in;

	if (*first == InvalidSubTransactionId)
		*first = GetCurrentSubTransactionId();
	was_fenced |= checked;
	in_use = true;
}

void
xact_end_call_last(XactCallback callback)
{
	Assert(last_callback == NULL || last_callback == callback);
	last_callback = callback;
	in_use = true;
}

/* A transaction that has used on_commit may believe that it is fenced */
static void
end_unchecked(XactEvent event)
{
	unchecked_in = InvalidSubTransactionId;
	if (event == XACT_EVENT_PRE_COMMIT &&
		(setting_commit_mode == COMMIT_ON_COMMIT || pending_exist() ||
		 proxy_in_transaction()))
		ereport(WARNING,
				(errmsg("fencing token is not rechecked at commit"),
				 errdetail("assert_token() was called while \"pg_quorum.commit_mode\" was \"immediate\"."),
				 errhint("Set the mode to \"on_commit\" before you call assert_token().")));
}

/* So may one that was fenced only within a subtransaction that has aborted */
static void
end_fence(XactEvent event)
{
	bool		gone = fenced_in == InvalidSubTransactionId;

	fenced_in = InvalidSubTransactionId;
	was_fenced = false;
	if (gone && event != XACT_EVENT_ABORT)
		ereport(WARNING,
				(errmsg("fencing token is not rechecked at commit"),
				 errdetail("assert_token() was called in a subtransaction that was rolled back."),
				 errhint("Call it before the savepoint, or again after the rollback.")));
}

static pg_noinline void
end_transaction(XactEvent event)
{
	if (was_fenced)
		end_fence(event);
	if (unchecked_in != InvalidSubTransactionId)
		end_unchecked(event);
	if (event == XACT_EVENT_PRE_COMMIT && !pending_exist() && !proxy_is_on() &&
		reads_decide_commit(false))
		guarded_check();
	reads_end_transaction(event, pending_exist() || proxy_in_transaction());
	pending_end_transaction(event);
	if (last_callback != NULL)
		last_callback(event, NULL);
	if (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE)
	{
		last_callback = NULL;
		in_use = false;
	}
}

/* Every transaction of every session comes here */
static void
on_transaction(XactEvent event, void *arg)
{
	if (unlikely(in_use) || pending_exist() || reads_in_use())
		end_transaction(event);
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
	{
		if (unchecked_in >= id)
			unchecked_in = InvalidSubTransactionId;
		if (fenced_in >= id)
			fenced_in = InvalidSubTransactionId;
		if (reads_in_use())
			reads_abort_subtransaction(id);
	}
	pending_end_subtransaction(event, id, parent);
}

void
xact_end_init(void)
{
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}
