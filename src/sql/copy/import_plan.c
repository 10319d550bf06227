/*-------------------------------------------------------------------------
 *
 * import_plan.c
 *	  The revision that an import gives the store.
 *
 * The members get "bump" as a number from the clock (revision_clock.c), which
 * every release applies alike.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/membership/revision_clock.h"
#include "sql/sql.h"
#include "sql/copy/import.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/reason.h"

/* Revisions that span no more than this cost a second of the clock at most. */
#define SHORT_SPAN			INT64CONST(100000)

/* Revisions that should lie between the store's and those of a wider copy */
#define WIDE_MARGIN			INT64CONST(1000000000)

/* Read the store's meta; ERROR unless the caller may import */
static Quorum__StoreMeta *
read_meta_as_admin(void)
{
	Relation	store = sql_begin_import_read(false);
	Quorum__StoreMeta *meta = store_read_meta(store);
	StoreError	error = store_check_admin(store, sql_caller(store));

	sql_end_read(store);
	if (error != STORE_OK)
		sql_raise(error, meta->revision, meta->compacted_revision);
	return meta;
}

/* The lowest mod_revision that the copy can have */
static int64
least_revision(const ImportRun *run)
{
	/* keys that were not read yet can have the first revision of a write */
	if (!run->state.complete && run->revision == IMPORT_BUMP)
		return Min(2, run->state.revision);
	if (run->state.least_revision == 0)
		return run->state.revision;
	return run->state.least_revision;
}

/* Is there too little room below the clock to raise all revisions alike? */
static bool
is_too_wide(const ImportRun *run, const Quorum__StoreMeta *meta)
{
	int64		span = run->state.revision - least_revision(run);
	int64		known = Max(meta->revision, run->state.revision);

	if (run->revision != IMPORT_BUMP || span <= SHORT_SPAN)
		return false;
	return span + WIDE_MARGIN > revision_clock_read(known) - meta->revision;
}

/*
 * The cluster of a copy has gone on after it, and only the clock tells how far.
 * A store that has passed the copy is taken to be that cluster's.
 */
static void
refuse_if_ahead_of_clock(const ImportRun *run, const Quorum__StoreMeta *meta)
{
	if (run->state.revision <= meta->revision ||
		!revision_clock_is_behind(run->state.revision))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("wrong_clock"),
			 errmsg("revision %lld of the copy is ahead of the server's clock",
					(long long) run->state.revision),
			 errdetail("So the clock cannot tell which fencing tokens were given out after the copy."),
			 errhint("Correct the clock, or pass a revision above all that clients have seen.")));
}

/*
 * import_needs_survey() -- see import.h.
 */
bool
import_needs_survey(const ImportRun *run)
{
	return is_too_wide(run, read_meta_as_admin());
}

/*
 * import_check() -- see import.h.
 */
void
import_check(ImportRun *run)
{
	Quorum__StoreMeta *meta = read_meta_as_admin();
	int64		revision = run->state.revision;
	int64		least = least_revision(run);
	int64		jump;
	StoreError	error;

	if (run->state.complete && is_too_wide(run, meta) &&
		renumber_finish(run->numbers))
	{
		run->renumbers = true;
		revision = renumber_revision(run->numbers, revision);
		least = renumber_revision(run->numbers, least);
	}
	error = store_plan_import(meta, meta->live_keys > 0, revision, least,
							  run->revision, run->replace, &run->planned);
	if (error != STORE_OK)
		sql_raise(error, meta->revision, meta->compacted_revision);
	if (run->revision != IMPORT_BUMP)
		return;

	refuse_if_ahead_of_clock(run, meta);
	jump = revision_clock_pass(Max(run->state.revision,
								   meta->revision + (revision - least)));

	/* beyond the highest number that may be given, the constant has to do */
	if (store_plan_import(meta, meta->live_keys > 0, revision, least, jump,
						  run->replace, &run->planned) == STORE_OK)
		run->revision = jump;
}
