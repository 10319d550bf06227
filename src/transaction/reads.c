/*-------------------------------------------------------------------------
 *
 * reads.c
 *	  The reads on which the writes of a SQL transaction depend.
 *
 * No lock protects a read against all writers.  So a transaction notes in
 * read_set which spans of keys it has read at which revision, and its writes
 * fail with 40001 if somebody else has changed one since.  This file keeps the
 * set; sql/commit/guarded.c checks it.  reads.h describes the functions.
 *
 * A "statement" is here only a running change of the table quorum.keys.  Such
 * statements can nest.  Writes are "pending" if they wait for the commit, and
 * "immediate" if they take effect at once.
 *
 * A proxy is an instance or database that passes its calls to a member.  If
 * read_set.of_proxy, this session serves such a call: the set is a copy of the
 * proxy's, and reads_report() sends events back to it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/reads.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "transaction/internal.h"
#include "store/mvcc/encoding.h"
#include "util/reason.h"

/*
 * Beyond so many reads, neighbors are merged into wider spans.  The lower
 * limit applies from the second immediate write on, since each checks all
 * reads.
 */
#define MAX_READS			100000
#define MAX_REPEATED_READS	1000

/* Changes in a row that may fail before a loop of retries counts as endless */
#define MAX_CONFLICTS		1000

typedef bool (*ReadTest) (const Read *read, const void *arg);

ReadSet		read_set;
void		(*reads_observer) (Quorum__Span span) = NULL;

/* The set's memory context.  Creating it marks the set as in use. */
MemoryContext
reads_context(void)
{
	if (read_set.context == NULL)
		read_set.context = AllocSetContextCreate(TopTransactionContext,
												 "pg_quorum reads",
												 ALLOCSET_DEFAULT_SIZES);
	return read_set.context;
}

/* Forget the set.  Its memory goes with the transaction. */
void
reads_reset(void)
{
	memset(&read_set, 0, sizeof(read_set));
}

/* ----------------------------------------------------------------
 *	Reads
 * ----------------------------------------------------------------
 */

/* Add a copy of the read to the set, and return that copy */
Read *
reads_append(const Read *read)
{
	MemoryContext old = MemoryContextSwitchTo(reads_context());
	Read	   *copy = read_copy(CurrentMemoryContext, read);

	copy->number = ++read_set.nreads;
	copy->noted_in = GetCurrentSubTransactionId();
	copy->depth = list_length(read_set.statements);
	if (list_length(read_set.reads) > read_set.shorten_at)
	{
		read_set.reads = spans_shorten(read_set.reads, MAX_READS);
		read_set.shorten_at = 2 * list_length(read_set.reads);
	}
	read_set.reads = lappend(read_set.reads, copy);
	MemoryContextSwitchTo(old);
	snapshot_note_read(&copy->span);
	return copy;
}

/*
 * The position of the first read among the last ones that all pass the test.
 * The set is in the order of time.  So the end of a statement or subtransaction
 * need not look at the earlier reads, which would take quadratic time.
 */
static int
first_of_last(ReadTest test, const void *arg)
{
	int			first = list_length(read_set.reads);

	while (first > 0 && test(list_nth(read_set.reads, first - 1), arg))
		first--;
	return first;
}

/*
 * Remove the reads from this position on that pass the test.  An open one is
 * left to its scan.
 */
static void
drop_reads(int first, ReadTest test, const void *arg)
{
	int			kept = first;

	for (int i = first; i < list_length(read_set.reads); i++)
	{
		Read	   *read = list_nth(read_set.reads, i);

		if (!test(read, arg))
			lfirst(list_nth_cell(read_set.reads, kept++)) = read;
		else if (!read->open)
			read_free(read);
	}
	read_set.reads = list_truncate(read_set.reads, kept);
}

/* "Count" is the verb: would a read now be a condition of later writes? */
bool
reads_count(void)
{
	return reads_current()->of_proxy ? read_set.recording :
		IsolationUsesXactSnapshot() || read_set.statements != NIL;
}

/*
 * A read without FOR UPDATE.  Above READ COMMITTED it has no owner, so that it
 * outlasts the rollback to a savepoint, as the read of a table does.
 */
static Read
plain_read(Quorum__Span span, int64 revision)
{
	Read		read = {.span = span, .revision = revision,
	.role = GetUserId()};

	if (IsolationUsesXactSnapshot())
		read.scope = IsolationIsSerializable() ? READ_FOR_ROWS : READ_FOR_KEYS;
	else if (read_set.statements != NIL)
		read.owner = llast_int(read_set.statements);
	return read;
}

void
reads_note_span(Quorum__Span span, int64 revision)
{
	Read		read = plain_read(span, revision);

	/* an empty span cannot conflict */
	if (!span_contains(&span, span.start))
		return;
	if (reads_observer != NULL)
		reads_observer(span);
	if (read_set.of_proxy)
		reads_report(QUORUM__READ_REPORT__EVENT_READ, &read, 0);
	else
		(void) reads_append(&read);
}

void
reads_note(ProtobufCBinaryData key, ProtobufCBinaryData range_end,
		   int64 revision)
{
	if (unlikely(reads_count()))
		reads_note_span(span_of_range(key, range_end), revision);
}

void
reads_note_locked(ProtobufCBinaryData key, int64 revision)
{
	Read		read = {
		.span = span_of_range(key, bytes_of("", 0)),
		.revision = revision,
		.role = GetUserId(),
		.scope = READ_FOR_COMMIT,
		.owner = GetCurrentSubTransactionId()
	};

	reads_leave_proxy();
	(void) reads_append(&read);
}

Read *
reads_open(Quorum__Span span, int64 revision)
{
	Read		read = plain_read(span, revision);

	reads_leave_proxy();
	read.open = true;
	return reads_append(&read);
}

void
reads_close(Read *read, ProtobufCBinaryData last, bool descending)
{
	ProtobufCBinaryData *bound = descending ? &read->span.start :
		&read->span.end;
	uint8	   *before = bound->data;

	read->open = false;
	if (last.len == 0)
		return;
	*bound = bytes_copy_in(read_set.context, last);
	if (!descending)
		bound->len++;			/* the end is exclusive: take in the zero byte
								 * that follows the copy */
	pfree(before);
}

static bool
is_same_read(const Read *read, const void *arg)
{
	const Read *other = arg;

	return read->revision == other->revision &&
		bytes_same(read->span.start, other->span.start) &&
		bytes_same(read->span.end, other->span.end);
}

void
reads_forget(const Read *read)
{
	if (read_set.of_proxy)
		reads_report(QUORUM__READ_REPORT__EVENT_FORGET, read, 0);
	drop_reads(0, is_same_read, read);
}

bool
reads_exist(ReadScope scope)
{
	const List *reads = reads_current()->reads;

	for (int i = 0; i < list_length(reads); i++)
	{
		if (((Read *) list_nth(reads, i))->scope >= scope)
			return true;
	}
	return false;
}

bool
reads_only_of_statement(void)
{
	return !reads_exist(READ_FOR_KEYS) && reads_in_statement();
}

/* ----------------------------------------------------------------
 *	Writes
 * ----------------------------------------------------------------
 */

void
reads_begin_statement(void)
{
	MemoryContext old;

	reads_leave_proxy();
	if (read_set.conflicts >= MAX_CONFLICTS &&
		(read_set.snapshot != 0 || reads_exist(READ_FOR_KEYS)))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_ROLLBACK),
				 errreason("too_many_retries"),
				 errmsg("too many serialization failures in one transaction"),
				 errdetail("A conflict with an earlier read lasts until the transaction ends."),
				 errhint("Run the whole transaction again.")));
	old = MemoryContextSwitchTo(read_set.context);
	read_set.statements = lappend_int(read_set.statements,
									  (int) GetCurrentSubTransactionId());
	MemoryContextSwitchTo(old);
}

static bool
is_for_statement(const Read *read, const void *arg)
{
	return read->scope == READ_FOR_STATEMENT;
}

static bool
is_as_deep(const Read *read, const void *depth)
{
	return read->depth >= *(const int *) depth;
}

/* The position of the first read of the running change at this depth */
static int
first_at_depth(int depth)
{
	return first_of_last(is_as_deep, &depth);
}

void
reads_note_conflict(int depth)
{
	drop_reads(first_at_depth(depth), is_as_deep, &depth);
	read_set.conflicts++;
}

void
reads_note_success(void)
{
	read_set.conflicts = 0;
}

/* Leave the innermost statement.  Its reads pass to the one around it. */
static void
pop_statement(void)
{
	int			depth = list_length(read_set.statements);

	read_set.statements = list_delete_last(read_set.statements);
	for (int i = first_at_depth(depth); i < list_length(read_set.reads); i++)
		((Read *) list_nth(read_set.reads, i))->depth = depth - 1;
}

void
reads_end_statement(bool pending)
{
	int			first = first_at_depth(1);

	/* pending writes depend on the reads until the commit */
	for (int i = first; pending && i < list_length(read_set.reads); i++)
	{
		Read	   *read = list_nth(read_set.reads, i);

		read->scope = Max(read->scope, READ_FOR_KEYS);
	}
	pop_statement();
	if (read_set.statements == NIL)
		drop_reads(first, is_for_statement, NULL);
}

/* Append a revision that this transaction has made; they must ascend */
void
reads_add_own(int64 revision)
{
	if (read_set.own == NULL)
	{
		read_set.max_own = 8;
		read_set.own = MemoryContextAlloc(reads_context(),
										  read_set.max_own * sizeof(int64));
	}
	read_set.own = array_grow(read_set.own, read_set.nown, &read_set.max_own,
							  sizeof(int64));
	read_set.own[read_set.nown++] = revision;
}

void
reads_note_write(void)
{
	/* for reads_note_own() */
	if (unlikely(IsolationUsesXactSnapshot()))
		reads_leave_proxy();
	read_set.nwrites++;
}

void
reads_note_own(int64 revision)
{
	if (likely(reads_current()->context == NULL))
		return;
	if (read_set.of_proxy)
		reads_report(QUORUM__READ_REPORT__EVENT_OWN_REVISION, NULL, revision);
	reads_add_own(revision);
	read_set.nwrites++;
	/* the transaction must see its immediate writes, but not its locks */
	if (setting_commit_mode == COMMIT_IMMEDIATE && !read_set.of_proxy)
		snapshot_release();
}

static int
compare_revisions(const void *left, const void *right)
{
	int64		a = *(const int64 *) left;
	int64		b = *(const int64 *) right;

	return (a > b) - (a < b);
}

bool
reads_is_own(int64 revision)
{
	return read_set.nown > 0 &&
		bsearch(&revision, read_set.own, read_set.nown, sizeof(int64),
				compare_revisions) != NULL;
}

bool
reads_has_written_after(int64 revision)
{
	return read_set.nown > 0 && read_set.own[read_set.nown - 1] > revision;
}

bool
reads_miss_change(ProtobufCBinaryData key, int64 mod_revision)
{
	/* a read that is older than the snapshot is left to the guard */
	if (mod_revision <= read_set.snapshot || reads_is_own(mod_revision))
		return false;
	CHECK_FOR_INTERRUPTS();
	for (int i = 0; i < list_length(read_set.reads); i++)
	{
		const Read *read = list_nth(read_set.reads, i);

		if (read->revision < mod_revision && span_contains(&read->span, key))
			return true;
	}
	return false;
}

/* Not at each write, since it sorts all reads */
static void
shorten_repeated_reads(void)
{
	if (list_length(read_set.reads) <= read_set.nshortened * 9 / 8)
		return;
	read_set.reads = spans_shorten(read_set.reads, MAX_REPEATED_READS);
	read_set.nshortened = list_length(read_set.reads);
}

/* A write has found no conflict up to this revision: move the reads there */
void
reads_held_until(int64 revision)
{
	if (read_set.of_proxy)
	{
		reads_report(QUORUM__READ_REPORT__EVENT_HELD_UNTIL, NULL, revision);
		return;
	}
	for (int i = 0; i < list_length(read_set.reads); i++)
		((Read *) list_nth(read_set.reads, i))->revision = revision;
	read_set.snapshot = 0;
	snapshot_keep(revision);
	if (revision > read_set.wrote && reads_is_own(revision) &&
		reads_exist(READ_FOR_KEYS))
	{
		read_set.wrote = revision;
		if (++read_set.nguarded > 1)
			shorten_repeated_reads();
	}
}

/* ----------------------------------------------------------------
 *	The end of the transaction
 * ----------------------------------------------------------------
 */

/* Has the transaction changed tables, and do such changes depend on reads? */
static bool
rows_depend_on_reads(void)
{
	return !read_set.of_proxy &&
		TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
		reads_exist(READ_FOR_ROWS);
}

bool
reads_decide_commit(void)
{
	return reads_current()->check || rows_depend_on_reads();
}

static bool
is_without_lock(const Read *read, const void *arg)
{
	return read->scope < READ_FOR_COMMIT;
}

/*
 * The client of a block may have changed another database while it held the
 * locks, as postgres_fdw does.  But after an immediate write, a failure would
 * make it write twice.
 */
void
reads_check_locks_at_commit(bool writes_keys)
{
	if (!IsTransactionBlock() || read_set.nown > 0 ||
		!reads_exist(READ_FOR_COMMIT) || reads_decide_commit())
		return;
	if (!writes_keys)
		drop_reads(0, is_without_lock, NULL);
	read_set.check = true;
}

void
reads_check_at_commit(void)
{
	(void) reads_context();
	read_set.check = true;
}

void
reads_end_transaction(XactEvent event)
{
	if (event == XACT_EVENT_PRE_PREPARE && rows_depend_on_reads())
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot PREPARE a transaction that has written to pg_quorum or relies on its keys"),
				 errdetail("Its changes of tables depend on keys, which COMMIT PREPARED could not check.")));
	if (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE)
		reads_reset();
}

/* Later subtransactions have greater numbers */
static bool
is_owned_by(const Read *read, const void *id)
{
	return read->owner >= *(const SubTransactionId *) id;
}

static bool
is_noted_since(const Read *read, const void *id)
{
	return read->noted_in >= *(const SubTransactionId *) id;
}

void
reads_abort_subtransaction(SubTransactionId id)
{
	while (read_set.statements != NIL &&
		   (SubTransactionId) llast_int(read_set.statements) >= id)
		pop_statement();
	drop_reads(first_of_last(is_noted_since, &id), is_owned_by, &id);
}
