/*-------------------------------------------------------------------------
 *
 * changes.c
 *	  changes() and wait(): events after a revision.
 *
 * Both are stateless: the caller remembers the revision up to which it has seen
 * events.  A statement that also reads tables keeps its snapshot in wait(),
 * which holds back vacuum.  Therefore wait() lasts for at most 30 seconds.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "miscadmin.h"

#include "util/clock.h"
#include "transaction/local_commit.h"
#include "member/member.h"
#include "member/process/statement_snapshot.h"
#include "sql/notify/arguments.h"
#include "sql/notify/follow.h"
#include "sql/notify/permit.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

#include "sql/commit/pending.h"
#include "util/compat.h"

#define WAIT_MAX_MS				30000

typedef struct Changes
{
	WatchCursor cursor;
	SqlRowSink	sink;
	int64		max_rows;		/* 0: no limit */
	int64		revision;		/* of the last row */
	bool		full;
} Changes;

/* CursorVisit: add a row, unless there are enough and a revision begins */
static bool
add_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	Changes    *changes = arg;

	CHECK_FOR_INTERRUPTS();
	changes->full = changes->max_rows > 0 &&
		changes->sink.rows >= changes->max_rows &&
		event->kv->mod_revision != changes->revision;
	if (changes->full)
		return false;
	changes->revision = event->kv->mod_revision;
	(void) sql_sink_event(event, &changes->sink);
	return true;
}

/* Add the events after the cursor.  ERROR if it cannot go on. */
static void
add_changes(Changes *changes, WatchSource *source)
{
	for (;;)
	{
		CursorStatus status = cursor_read(&changes->cursor, source,
										  sql_caller(source->tree), 0,
										  add_event, changes);

		if (status != CURSOR_OK)
			sql_raise(status == CURSOR_DENIED ? STORE_PERMISSION_DENIED :
					  STORE_COMPACTED, source->revision, source->compacted);
		if (changes->full || cursor_at_end(&changes->cursor, source))
			return;
		watch_source_look(source, source->tree);	/* it was replaced */
	}
}

/* Puts the cursor behind a revision.  ERROR 42501 if its range is denied. */
static void
begin_changes(Changes *changes, const WatchSource *source, int64 since)
{
	permit_require(source->tree, &changes->cursor.range);
	changes->cursor.kinds = WATCH_ALL;
	changes->cursor.prev_kv = true;
	cursor_start(&changes->cursor, source, Min(since, PG_INT64_MAX - 1) + 1);
}

static void
end_changes(Changes *changes)
{
	if (changes->sink.rows > 0)
		local_commit_await();
	sql_sink_end(&changes->sink);
}

/*
 * changes(since, key, range_end, prefix, max_rows)
 *
 * The result ends after max_rows rows, but never within a revision: all events
 * of a revision are returned, or none.  So the caller can continue after the
 * last mod_revision that it received.
 */
static Datum
changes_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Changes		changes = {0};
	WatchSource source;
	int64		since;

	sql_require_argument(fcinfo, 0, "since");
	since = sql_arg_count(fcinfo, 0, "since");
	argument_range(fcinfo, 1, &changes.cursor.range);
	changes.max_rows = sql_arg_count(fcinfo, 4, "max_rows");

	sql_sink_begin(&changes.sink, fcinfo, form);
	watch_source_look(&source, sql_begin_read(false));
	if (since > source.revision)
		sql_raise(STORE_FUTURE_REVISION, source.revision, source.compacted);
	begin_changes(&changes, &source, since);
	add_changes(&changes, &source);
	sql_end_read(source.tree);
	end_changes(&changes);
	return (Datum) 0;
}

SQL_FUNCTION(quorum_changes_text)
{
	return changes_form(fcinfo, SQL_TEXT);
}

SQL_FUNCTION(quorum_changes_bytea)
{
	return changes_form(fcinfo, SQL_BYTES);
}

static int
wait_timeout(FunctionCallInfo fcinfo, int argno)
{
	int			timeout = sql_arg_timeout(fcinfo, argno);

	if (timeout < 0)
		return WAIT_MAX_MS;
	if (timeout > WAIT_MAX_MS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("timeout must not be longer than %d seconds",
						WAIT_MAX_MS / 1000),
				 errhint("Call quorum.wait() again, or use quorum.watch() or quorum.watch_stream().")));
	return timeout;
}

/* FollowEvent: wait() reads the event itself */
static bool
note_event(Follow *follow, const Change *change)
{
	follow->is_done = true;
	return false;
}

/*
 * Sleep until the cursor has an event or cannot go on, or until the deadline.
 * Moves it past the changes of other keys, which may be compacted meanwhile.
 */
static void
await_event(WatchCursor *cursor, ClockTime deadline)
{
	Follow		follow = {.event = note_event, .function = "wait",
	.deadline = deadline};
	WatchSpec	spec = {
		.range = cursor->range,
		.kinds = cursor->kinds,
		.told_revision = cursor->next.revision - 1,
		.history = cursor->history
	};

	follow_watch(&follow, &spec);
	if (follow.status == CURSOR_DENIED)
		sql_raise(STORE_PERMISSION_DENIED, 0, 0);
	if (follow.status == CURSOR_OK)
		cursor->next.revision = follow.next.revision;
}

/*
 * wait(key, range_end, prefix, since, timeout, max_rows)
 *
 * `since` is required: a loop that waited "from now on" would miss the events
 * between its calls.  A revision in the future is allowed.  The store is closed
 * while the session waits, so that the session holds no lock on it.
 */
static Datum
wait_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Changes		changes = {0};
	WatchRange *range = &changes.cursor.range;
	StorePosition *next = &changes.cursor.next;
	WatchSource source;
	int64		since;
	int			timeout;
	KeyGroups	groups;
	ClockTime	deadline;

	pending_refuse_wait("wait");
	argument_range(fcinfo, 0, range);
	groups = key_groups_of_range(range->key, range->key_len, range->end,
								 range->end_len);
	since = sql_arg_count(fcinfo, 3, "since");
	timeout = wait_timeout(fcinfo, 4);
	changes.max_rows = sql_arg_count(fcinfo, 5, "max_rows");
	if (PG_ARGISNULL(3))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("since must not be null"),
				 errhint("Begin with since => quorum.revision(), and go on with the last mod_revision that you have received.")));

	sql_sink_begin(&changes.sink, fcinfo, form);
	deadline = clock_plus_ms(clock_now(), timeout);
	watch_source_look(&source, sql_begin_read(true));
	member_refuse_quarantined();
	begin_changes(&changes, &source, since);
	for (;;)
	{
		/* a revision that was compacted must cause its error */
		if (next->revision > source.compacted)
			next->revision = member_skip_unchanged(next->revision - 1,
												   groups) + 1;
		add_changes(&changes, &source);
		sql_end_read(source.tree);
		if (changes.sink.rows > 0 || clock_now() >= deadline)
			break;
		statement_snapshot_drop(fcinfo);
		await_event(&changes.cursor, deadline);
		statement_snapshot_renew(fcinfo);
		member_refuse_quarantined();
		watch_source_look(&source, sql_begin_read(true));
	}
	if (changes.sink.rows == 0)
		follow_require_service();
	end_changes(&changes);
	return (Datum) 0;
}

SQL_FUNCTION(quorum_wait_text)
{
	return wait_form(fcinfo, SQL_TEXT);
}

SQL_FUNCTION(quorum_wait_bytea)
{
	return wait_form(fcinfo, SQL_BYTES);
}
