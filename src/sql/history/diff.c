/*-------------------------------------------------------------------------
 *
 * diff.c
 *	  diff(): what must change to take a prefix back to an earlier state.
 *
 * A key with a lease stands for a client that is at work, like the holder of a
 * lock.  To delete it would give the lock a second holder, and to bring it back
 * would block the lock for ever.  So a key that has a lease in either state
 * stays.  If it has none in the other, somebody may expect it to go back, and it
 * is shown as skipped.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/diff.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/memutils.h"

#include "member/admission/seats.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/history/diff.h"
#include "store/read/meta.h"
#include "util/bytes.h"

#define DIFF_COLUMNS			4

Diff
diff_of_arguments(FunctionCallInfo fcinfo)
{
	int64		revision = sql_arg_count(fcinfo, 1, "revision");
	char	   *cursor = sql_arg_string(fcinfo, 2);
	ProtobufCBinaryData prefix;
	Relation	store;
	int64		compacted;
	Diff		diff;

	sql_require_argument(fcinfo, 0, "prefix");
	prefix = sql_arg_key(fcinfo, 0);
	/* an empty key gets no prefix, and would stand for the whole store */
	if (prefix.len == 0)
		prefix = prefix_current();
	if ((revision > 0) == (cursor != NULL))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("either a revision or a source must be given"),
				 errhint("quorum.revision_at() returns the revision for a time.")));

	seats_watch_read();
	store = sql_begin_read(false);
	store_read_revisions(store, &diff.revision, &compacted);
	sql_end_read(store);
	if (sql_arg_int64(fcinfo, 3) != 0)
		diff.revision = sql_arg_count(fcinfo, 3, "as_of");
	diff.present = state_of_revision(prefix, diff.revision);
	diff.wanted = cursor != NULL ? state_of_cursor(prefix, cursor) :
		state_of_revision(prefix, revision);
	return diff;
}

static bool
differ(const StateKey *present, const StateKey *wanted)
{
	if (present == NULL || wanted == NULL)
		return !(present != NULL ? present : wanted)->is_leased;
	if (present->is_leased || wanted->is_leased)
		return diff_is_skipped(present, wanted);
	return !bytes_same(present->value, wanted->value);
}

void
diff_run(const Diff *diff, DiffVisit visit, void *arg)
{
	const StateKey *present = state_next(diff->present);
	const StateKey *wanted = state_next(diff->wanted);

	/* "no differences" would hide a mistyped prefix */
	if (present == NULL && wanted == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("no key has this prefix, now or in the earlier state"),
				 prefix_is_set() ?
				 errhint("Leave out the prefix that \"%s\" adds.", PREFIX_SETTING) : 0));
	while (present != NULL || wanted != NULL)
	{
		int			order = present == NULL ? 1 : wanted == NULL ? -1 :
			bytes_order(present->key, wanted->key);

		if (differ(order <= 0 ? present : NULL, order >= 0 ? wanted : NULL))
			visit(order <= 0 ? present : NULL, order >= 0 ? wanted : NULL, arg);
		if (order <= 0)
			present = state_next(diff->present);
		if (order >= 0)
			wanted = state_next(diff->wanted);
	}
}

/* DiffVisit: a row of type, key, value and prev_value */
static void
add_row(const StateKey *present, const StateKey *wanted, void *arg)
{
	SqlRowSink *sink = arg;
	MemoryContext old = MemoryContextSwitchTo(sink->row_context);
	ProtobufCBinaryData key = prefix_remove(prefix_current(),
											(wanted != NULL ? wanted : present)->key);
	Datum		values[DIFF_COLUMNS] = {0};
	bool		is_skipped = diff_is_skipped(present, wanted);
	bool		isnull[DIFF_COLUMNS] = {false, false, wanted == NULL || is_skipped, present == NULL};

	values[0] = CStringGetTextDatum(is_skipped ? "SKIP" : wanted != NULL ? "PUT" : "DELETE");
	values[1] = sql_bytes_datum(&key, sink->form);
	if (!isnull[2])
		values[2] = sql_bytes_datum(&wanted->value, sink->form);
	if (present != NULL)
		values[3] = sql_bytes_datum(&present->value, sink->form);
	sql_sink_row(sink, values, isnull);
	MemoryContextSwitchTo(old);
	MemoryContextReset(sink->row_context);
}

/* diff(prefix, revision, source, as_of) */
static Datum
diff_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Diff		diff = diff_of_arguments(fcinfo);
	SqlRowSink	sink;

	sql_sink_begin(&sink, fcinfo, form);
	diff_run(&diff, add_row, &sink);
	sql_sink_end(&sink);
	return (Datum) 0;
}

KEY_FORMS(diff)
