/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  The revision that a transaction above READ COMMITTED reads.
 *
 * PostgreSQL takes the snapshot of the tables at the first statement.  That of
 * the keys needs a quorum, so it waits for the first read of a key.  It can
 * therefore contain the keys of a transaction of this database whose rows the
 * tables' snapshot does not show.  The revision of those keys is "torn".
 *
 * If that transaction began to commit after our first statement, the snapshot
 * goes back to just before it, and misses no write that had returned by then.
 * Otherwise no revision is right for all keys.  Then a transaction that uses
 * tables fails when it reads a key of a torn revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "utils/memutils.h"

#include "member/shmem/revision.h"
#include "transaction/internal.h"
#include "transaction/open_commits.h"
#include "util/compat.h"
#include "util/reason.h"

/* Of this transaction; all zero before its first statement */
typedef struct SnapshotState
{
	ClockTime	since;			/* it must see what had returned by then */
	int64		reached;		/* a revision that existed at that statement */
	bool		used_table;
	int64		verified;		/* the snapshot that "torn" belongs to */
	List	   *torn;			/* Reads that cover its torn keys */
	bool		read_torn;
} SnapshotState;

static SnapshotState state;
static ChangeFinder find_changes;
static ExecutorCheckPerms_hook_type next_check;

/* ----------------------------------------------------------------
 *	The revision
 * ----------------------------------------------------------------
 */

/* The revision before the first commit that is certain to be later; or 0 */
static int64
before_later_commits(void)
{
	List	   *commits = unseen_commits(false);
	int64		first = PG_INT64_MAX;

	for (int i = 0; i < list_length(commits); i++)
	{
		const OpenCommit *commit = list_nth(commits, i);

		if (commit->began > state.since && commit->after + 1 == commit->until)
			first = Min(first, commit->until);
	}
	list_free_deep(commits);
	return first == PG_INT64_MAX ? 0 : first - 1;
}

int64
snapshot_revision(void)
{
	if (!IsolationUsesXactSnapshot())
		return reads_in_use() ? reads_current()->snapshot : 0;
	reads_leave_proxy();
	if (read_set.snapshot == 0 && state.used_table)
		read_set.snapshot = before_later_commits();
	return read_set.snapshot;
}

/* Does a statement without relations name this call itself? */
static bool
is_plain_call(FunctionCallInfo fcinfo)
{
	const QueryDesc *query = ActivePortal ? ActivePortal->queryDesc : NULL;

	return query != NULL && query->estate != NULL &&
		query->plannedstmt->relationOids == NIL &&
		fcinfo->flinfo->fn_mcxt == query->estate->es_query_cxt;
}

/*
 * A user can imitate a proxy.  That must not make a function, a view or a
 * policy read an old state.
 */
int64
snapshot_revision_for(FunctionCallInfo fcinfo)
{
	int64		revision;

	if (!snapshot_is_needed())
		return 0;
	revision = snapshot_revision();
	return read_set.of_proxy && !is_plain_call(fcinfo) ? 0 : revision;
}

void
snapshot_keep(int64 revision)
{
	if (!IsolationUsesXactSnapshot() || read_set.snapshot != 0)
		return;
	reads_leave_proxy();
	read_set.snapshot = revision;
	open_commits_note_revision(revision);
}

void
snapshot_release(void)
{
	if (reads_current()->of_proxy)
		reads_report(QUORUM__READ_REPORT__EVENT_RELEASE_SNAPSHOT, NULL, 0);
	read_set.snapshot = 0;
	if (state.since != 0)
		state.since = clock_now();
}

/* ----------------------------------------------------------------
 *	Keys that are ahead of the tables
 * ----------------------------------------------------------------
 */

static bool
overlaps(const List *reads, const Quorum__Span *span)
{
	for (int i = 0; i < list_length(reads); i++)
	{
		const Quorum__Span *other = &((Read *) list_nth(reads, i))->span;

		if (span_contains(span, other->start) ||
			span_contains(other, span->start))
			return true;
	}
	return false;
}

static bool
has_read_any(const List *keys)
{
	for (int i = 0; i < list_length(keys); i++)
	{
		CHECK_FOR_INTERRUPTS();
		if (overlaps(read_set.reads, &((Read *) list_nth(keys, i))->span))
			return true;
	}
	return false;
}

void
snapshot_note_read(const Quorum__Span *span)
{
	if (state.verified == read_set.snapshot)
		state.read_torn |= overlaps(state.torn, span);
}

static List *
find_torn_keys(void)
{
	List	   *commits = unseen_commits(true);
	List	   *torn = NIL;

	for (int i = 0; i < list_length(commits); i++)
	{
		const OpenCommit *commit = list_nth(commits, i);

		if (commit->after >= read_set.snapshot)
			continue;
		torn = lappend(torn, reads_revisions(commit->after,
											 Min(commit->until,
												 read_set.snapshot)));
		state.reached = Min(state.reached, commit->after);
	}
	list_free_deep(commits);
	return torn != NIL ? find_changes(torn) : NIL;
}

void
snapshot_verify(void)
{
	if (likely(!state.used_table) || read_set.snapshot == 0 ||
		read_set.reads == NIL)
		return;
	if (state.verified != read_set.snapshot)
	{
		state.torn = find_torn_keys();
		state.read_torn = has_read_any(state.torn);
		state.verified = read_set.snapshot;
	}
	if (state.read_torn)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errreason("keys_changed"),
				 errmsg("could not serialize access due to concurrent update of rows and keys"),
				 errdetail("The snapshot of this transaction has the keys of another one, but not its rows."),
				 errhint("Run the transaction again.")));
}

bool
snapshot_may_be_ahead(void)
{
	int64		after = Max(state.reached, 1);
	int64		until = read_set.snapshot;

	/* after snapshot_release() */
	for (int i = 0;
		 read_set.snapshot == 0 && i < list_length(read_set.reads); i++)
		until = Max(until, ((Read *) list_nth(read_set.reads, i))->revision);
	return after < until &&
		has_read_any(find_changes(list_make1(reads_revisions(after, until))));
}

/* ----------------------------------------------------------------
 *	The use of tables
 * ----------------------------------------------------------------
 */

bool
snapshot_serializes_tables(void)
{
	return state.used_table && IsolationIsSerializable();
}

/* As in predicate.c, catalogs and materialized views do not count */
static bool
has_table(List *range_table)
{
	for (int i = 0; i < list_length(range_table); i++)
	{
		RangeTblEntry *entry = list_nth(range_table, i);

		if (entry->rtekind == RTE_RELATION &&
			entry->relkind == RELKIND_RELATION &&
			entry->relid >= FirstNormalObjectId)
			return true;
	}
	return false;
}

static void
forget_state(void *arg)
{
	memset(&state, 0, sizeof(state));
}

static void
note_first_statement(void)
{
	static MemoryContextCallback at_end = {.func = forget_state};

	state.since = clock_now();
	state.reached = setting_is_proxy ?
		open_commits_last_revision() : member_published_revision();
	MemoryContextRegisterResetCallback(TopTransactionContext, &at_end);
}

static pg_noinline void
note_statement(List *range_table)
{
	if (state.since == 0)
		note_first_statement();
	if (!has_table(range_table))
		return;
	state.used_table = true;
	if (IsolationIsSerializable())
		serializable_watch_commit();
}

/* Unlike the executor's other hooks, this one also sees COPY */
static bool
check_statement(List *range_table PGQ_SINCE_16(List *permissions), bool report)
{
	if (IsolationUsesXactSnapshot())
	{
		if (!state.used_table)
			note_statement(range_table);
		if (state.used_table && has_table(range_table))
			snapshot_verify();
	}
	return next_check == NULL ||
		next_check(range_table PGQ_SINCE_16(permissions), report);
}

void
snapshot_install_hook(ChangeFinder finder)
{
	find_changes = finder;
	next_check = ExecutorCheckPerms_hook;
	ExecutorCheckPerms_hook = check_statement;
}
