/*-------------------------------------------------------------------------
 *
 * transaction.c
 *	  Writes of a proxy that are sent when the SQL transaction commits.
 *
 * The session on the member has a transaction of its own, which begins with the
 * first call that leaves something to the commit, and ends with the local one.
 * Subtransactions are savepoints there.  So the member collects the writes, as
 * for a session of its own.
 *
 * The member commits first.  The locks that the transaction has given up must
 * stay until the rows are visible here too.  So COMMIT AND CHAIN hands them to
 * an empty transaction, which ends after the local commit.
 *
 * Nothing is sent when a subtransaction commits.  An error during that wait
 * would abort it here, while the member keeps its writes.  Its savepoint stays
 * until the next one is made, which does no harm.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/transaction.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"

#include "member/process/sent_write.h"
#include "util/fault.h"
#include "transaction/local_commit.h"
#include "transaction/open_commits.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "transaction/reads.h"
#include "util/reason.h"

static int	depth = 0;			/* of the member's transaction; 0: none */
static bool unreleased = false; /* it still has savepoint depth + 1 */
static bool lost = false;		/* its connection has failed */
static ProxyJoin joined;		/* the most that a statement has left to it */
static bool gave_up;			/* it may have locks that go at its end */
static int	mode;				/* commit_mode there; -1: unknown */

void
proxy_transaction_lost(void)
{
	lost = depth > 0;
}

void
proxy_require_transaction(void)
{
	if (lost)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("connection_lost"),
				 errmsg("connection to the member has been lost"),
				 errdetail("The writes of this transaction have not been sent."),
				 errhint("Run the transaction again.")));
}

static void
execute(const char *sql)
{
	if (!proxy_execute_quietly(sql))
	{
		proxy_disconnect();
		lost = true;
	}
	proxy_require_transaction();
}

static void
add_savepoint(void)
{
	char		sql[96];

	depth++;
	if (unreleased)
		snprintf(sql, sizeof(sql), "RELEASE SAVEPOINT s%d; SAVEPOINT s%d",
				 depth, depth);
	else
		snprintf(sql, sizeof(sql), "SAVEPOINT s%d", depth);
	unreleased = false;
	execute(sql);
}

/* see connection.h */
bool
proxy_in_transaction(void)
{
	return depth > 0;
}

void
proxy_join_transaction(ProxyJoin join)
{
	int			wanted = join == JOIN_FENCE ? COMMIT_ON_COMMIT :
		setting_commit_mode;

	if (join == JOIN_NOTHING && depth == 0)
		return;
	proxy_require_transaction();
	if (depth == 0)
	{
		depth = 1;
		joined = join;
		gave_up = false;
		unreleased = false;
		mode = COMMIT_ON_COMMIT;
		execute("BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit");
	}
	joined = Max(joined, join);
	while (depth < GetCurrentTransactionNestLevel())
		add_savepoint();
	if (mode != wanted)
	{
		execute(wanted == COMMIT_IMMEDIATE ?
				"SET LOCAL pg_quorum.commit_mode = immediate" :
				"SET LOCAL pg_quorum.commit_mode = on_commit");
		mode = wanted;
	}
}

/* A member that sends no reports would free the lock before the writes */
void
proxy_expect_give_up(void)
{
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		proxy_join_transaction(JOIN_CONDITIONS);
	if (depth == 0)
		return;
	proxy_require_transaction();
	if (joined != JOIN_CONDITIONS && !proxy_connection.reports)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("version_mismatch"),
				 errmsg("the member cannot give up a lock or lease after the writes of this transaction"),
				 errhint("Upgrade the member, or make the call after COMMIT.")));
	gave_up = true;
}

/* End the transaction of the member's session, if it has one */
static void
roll_back(void)
{
	depth = 0;
	if (!lost && proxy_is_open() && !proxy_execute_quietly("ROLLBACK"))
		proxy_disconnect();
	lost = false;
}

static pg_noinline void
end_transaction(XactEvent event)
{
	/* a transaction that has only read must not fail for its conditions */
	if (event == XACT_EVENT_PRE_COMMIT && depth > 0 &&
		joined == JOIN_CONDITIONS &&
		!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		roll_back();
	if (event == XACT_EVENT_PRE_COMMIT)
		reads_check_locks_at_commit(depth > 0 && joined == JOIN_WRITES);
	if (event == XACT_EVENT_PRE_COMMIT &&
		(read_set.reads != NIL || read_set.exported) &&
		(depth > 0 || reads_decide_commit()))
		proxy_send_read_set(reads_decide_commit());
	if (depth == 0)
		return;
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
			proxy_check_connection();
			proxy_require_transaction();
			local_commit_check();
			if (joined == JOIN_WRITES)
			{
				local_commit_begin();
				sent_write_expect();
			}
			proxy_commit(gave_up &&
						 TransactionIdIsValid(GetTopTransactionIdIfAny()));
			open_commit_applied(0, 0);	/* unless the member has reported it */
			FAULT_POINT("member_committed");
			break;
		case XACT_EVENT_PRE_PREPARE:
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot PREPARE a transaction that has written to pg_quorum or relies on its keys")));
			break;
		case XACT_EVENT_COMMIT:
		case XACT_EVENT_ABORT:
			roll_back();
			break;
		default:
			break;
	}
}

/* Every transaction of every session comes here */
static void
on_transaction(XactEvent event, void *arg)
{
	bool		is_over = event != XACT_EVENT_PRE_COMMIT &&
		event != XACT_EVENT_PRE_PREPARE;

	/* a lone write has checked all that it depends on, and cannot be undone */
	if (!is_over && sent_write_exists())
		return;
	if (!is_over)
		proxy_lease_check_commit();
	if (unlikely(proxy_has_locked_rows) && !is_over)
		proxy_check_row_locks(event);
	if (unlikely(depth > 0 || read_set.context != NULL))
		end_transaction(event);
	if (unlikely(proxy_has_locked_rows) && is_over)
		proxy_unlock_rows(TopSubTransactionId);
	if (is_over)
		proxy_lease_end_transaction();
}

static void
end_subtransaction(SubXactEvent event)
{
	int			level = GetCurrentTransactionNestLevel();
	char		sql[96];

	if (likely(depth < level) || lost)
		return;
	if (event == SUBXACT_EVENT_ABORT_SUB)
	{
		snprintf(sql, sizeof(sql),
				 "ROLLBACK TO SAVEPOINT s%d; RELEASE SAVEPOINT s%d", level,
				 level);
		depth = level - 1;
		unreleased = false;
		mode = -1;				/* as it was at the savepoint */
		if (!proxy_execute_quietly(sql))
			proxy_disconnect();
	}
	else if (event == SUBXACT_EVENT_COMMIT_SUB)
	{
		depth = level - 1;
		unreleased = true;
	}
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	end_subtransaction(event);
	if (event == SUBXACT_EVENT_ABORT_SUB)
		proxy_unlock_rows(id);
}

void
proxy_init(void)
{
	if (setting_is_proxy)
		prefix_hook = proxy_whole_prefix;
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}
