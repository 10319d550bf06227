/*-------------------------------------------------------------------------
 *
 * sorter.c
 *	  Sorts records by two numbers, in bounded memory and in small steps.
 *
 * This is an external merge sort.  Records are collected in memory, sorted, and
 * written to a temporary file, a "run".  While there are more runs than can be
 * merged at a time, the oldest of them are merged into a new one.  The rest is
 * merged while the records are read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/sorter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/binaryheap.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/buffile.h"
#include "utils/memutils.h"

#include "backup/sorter.h"

#include "util/compat.h"

/* Sorting this much takes a few milliseconds. */
Size		sorter_run_bytes = 2 * 1024 * 1024;
int			sorter_merge_runs = 128;

/* Records that sorter_prepare() merges in one call */
#define MERGE_RECORDS	8192

/* A record in a run is this header and its data. */
typedef struct RecordHeader
{
	uint64		major;
	uint64		minor;
	uint32		len;
	uint32		unused;
} RecordHeader;

typedef struct Run
{
	BufFile    *file;
	RecordHeader header;		/* of the current record */
	char	   *data;
	uint32		allocated;
} Run;

struct Sorter
{
	MemoryContext context;
	MemoryContext record_context;	/* records in memory */
	RecordHeader **records;
	int			nrecords;
	int			max;
	Size		bytes;
	List	   *runs;			/* of Run *, oldest first */
	binaryheap *heap;			/* runs that are being merged; or NULL */
	Run		   *returned;		/* whose record sorter_next() has returned */
	Run		   *target;			/* run that sorter_prepare() is writing */
	bool		prepared;
	MemoryContextCallback cleanup;
};

/* ----------------------------------------------------------------
 *	Runs
 * ----------------------------------------------------------------
 */

static Run *
run_create(Sorter *sorter)
{
	MemoryContext old_context = MemoryContextSwitchTo(sorter->context);
	Run		   *run = palloc0(sizeof(Run));

	run->file = BufFileCreateTemp(true);
	sorter->runs = lappend(sorter->runs, run);
	MemoryContextSwitchTo(old_context);
	return run;
}

static void
run_write(Run *run, const RecordHeader *header, const char *data)
{
	BufFileWrite(run->file, unconstify(RecordHeader *, header),
				 sizeof(RecordHeader));
	if (header->len > 0)
		BufFileWrite(run->file, unconstify(char *, data), header->len);
}

static void
run_read_bytes(Run *run, void *bytes, size_t len)
{
	if (BufFileRead(run->file, bytes, len) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read from a temporary file")));
}

/* Go to the next record; false at the end of the run */
static bool
run_advance(Sorter *sorter, Run *run)
{
	size_t		got = BufFileRead(run->file, &run->header,
								  sizeof(RecordHeader));

	if (got == 0)
		return false;
	if (got != sizeof(RecordHeader))
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read from a temporary file")));
	if (run->header.len > run->allocated)
	{
		if (run->data != NULL)
			pfree(run->data);
		run->data = MemoryContextAlloc(sorter->context, run->header.len);
		run->allocated = run->header.len;
	}
	run_read_bytes(run, run->data, run->header.len);
	return true;
}

static void
run_rewind(Run *run)
{
	if (BufFileSeek(run->file, 0, 0, SEEK_SET) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not rewind a temporary file")));
}

static void
run_free(Run *run)
{
	BufFileClose(run->file);
	if (run->data != NULL)
		pfree(run->data);
	pfree(run);
}

/* ----------------------------------------------------------------
 *	Records in memory
 * ----------------------------------------------------------------
 */

static int
compare_headers(const RecordHeader *a, const RecordHeader *b)
{
	if (a->major != b->major)
		return a->major < b->major ? -1 : 1;
	if (a->minor != b->minor)
		return a->minor < b->minor ? -1 : 1;
	return 0;
}

static int
compare_records(const void *a, const void *b)
{
	return compare_headers(*(RecordHeader *const *) a,
						   *(RecordHeader *const *) b);
}

/* Sort the records in memory, and write them to a run */
static void
write_run(Sorter *sorter)
{
	Run		   *run;
	int			i;

	if (sorter->nrecords == 0)
		return;
	qsort(sorter->records, sorter->nrecords, sizeof(RecordHeader *),
		  compare_records);
	run = run_create(sorter);
	for (i = 0; i < sorter->nrecords; i++)
		run_write(run, sorter->records[i], (char *) (sorter->records[i] + 1));
	MemoryContextReset(sorter->record_context);
	sorter->nrecords = 0;
	sorter->bytes = 0;
}

void
sorter_add(Sorter *sorter, const SortRecord *record)
{
	RecordHeader *copy = MemoryContextAlloc(sorter->record_context,
											sizeof(RecordHeader) + record->len);

	copy->major = record->major;
	copy->minor = record->minor;
	copy->len = record->len;
	copy->unused = 0;
	memcpy(copy + 1, record->data, record->len);
	if (sorter->nrecords == sorter->max)
	{
		sorter->max *= 2;
		sorter->records = repalloc(sorter->records,
								   sorter->max * sizeof(RecordHeader *));
	}
	sorter->records[sorter->nrecords++] = copy;
	sorter->bytes += sizeof(RecordHeader) + record->len + sizeof(void *);
	if (sorter->bytes >= sorter_run_bytes)
		write_run(sorter);
}

/* ----------------------------------------------------------------
 *	Merging
 * ----------------------------------------------------------------
 */

/* PostgreSQL's binary heap has the greatest element first. */
static int
compare_runs(Datum a, Datum b, void *arg)
{
	return compare_headers(&((Run *) DatumGetPointer(b))->header,
						   &((Run *) DatumGetPointer(a))->header);
}

/* Begin to merge the first n runs, at their first records */
static void
begin_merge(Sorter *sorter, int n)
{
	MemoryContext old_context = MemoryContextSwitchTo(sorter->context);
	int			i;

	if (sorter->heap != NULL)
		binaryheap_free(sorter->heap);
	sorter->heap = binaryheap_allocate(Max(n, 1), compare_runs, NULL);
	for (i = 0; i < n; i++)
	{
		Run		   *run = list_nth(sorter->runs, i);

		run_rewind(run);
		if (run_advance(sorter, run))
			binaryheap_add_unordered(sorter->heap, PointerGetDatum(run));
	}
	binaryheap_build(sorter->heap);
	sorter->returned = NULL;
	MemoryContextSwitchTo(old_context);
}

/* The run with the next record; NULL at the end of the merge */
static Run *
merge_next(Sorter *sorter)
{
	Run		   *run = sorter->returned;

	if (run != NULL)
	{
		if (run_advance(sorter, run))
			binaryheap_replace_first(sorter->heap, PointerGetDatum(run));
		else
			(void) binaryheap_remove_first(sorter->heap);
	}
	sorter->returned = binaryheap_empty(sorter->heap) ? NULL :
		(Run *) DatumGetPointer(binaryheap_first(sorter->heap));
	return sorter->returned;
}

/* Merge some records of the oldest runs.  The new run comes last. */
static void
merge_some(Sorter *sorter)
{
	int			i;

	if (sorter->target == NULL)
	{
		begin_merge(sorter, sorter_merge_runs);
		sorter->target = run_create(sorter);
	}
	for (i = 0; i < MERGE_RECORDS; i++)
	{
		Run		   *run = merge_next(sorter);

		if (run == NULL)
		{
			for (i = 0; i < sorter_merge_runs; i++)
			{
				run_free(linitial(sorter->runs));
				sorter->runs = list_delete_first(sorter->runs);
			}
			sorter->target = NULL;
			return;
		}
		run_write(sorter->target, &run->header, run->data);
	}
}

bool
sorter_prepare(Sorter *sorter)
{
	if (sorter->prepared)
		return true;
	if (sorter->nrecords > 0)
		write_run(sorter);
	else if (sorter->target != NULL ||
			 list_length(sorter->runs) > sorter_merge_runs)
		merge_some(sorter);
	else
	{
		begin_merge(sorter, list_length(sorter->runs));
		sorter->prepared = true;
	}
	return sorter->prepared;
}

bool
sorter_next(Sorter *sorter, SortRecord *record)
{
	Run		   *run = merge_next(sorter);

	Assert(sorter->prepared);
	if (run == NULL)
		return false;
	record->major = run->header.major;
	record->minor = run->header.minor;
	record->len = run->header.len;
	record->data = run->data;
	return true;
}

void
sorter_rewind(Sorter *sorter)
{
	begin_merge(sorter, list_length(sorter->runs));
}

/* ----------------------------------------------------------------
 *	Sorters
 * ----------------------------------------------------------------
 */

/*
 * Close the files.  They do not belong to a transaction, so PostgreSQL would
 * keep them until the process ends.
 */
static void
close_files(void *arg)
{
	Sorter	   *sorter = arg;
	ListCell   *cell;

	foreach(cell, sorter->runs)
		BufFileClose(((Run *) lfirst(cell))->file);
	sorter->runs = NIL;
}

Sorter *
sorter_create(void)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum sorter",
												  ALLOCSET_DEFAULT_SIZES);
	Sorter	   *sorter = MemoryContextAllocZero(context, sizeof(Sorter));

	sorter->context = context;
	sorter->record_context = AllocSetContextCreate(context,
												   "quorum sorter records",
												   ALLOCSET_DEFAULT_SIZES);
	sorter->max = 1024;
	sorter->records = MemoryContextAlloc(context,
										 sorter->max * sizeof(RecordHeader *));
	sorter->cleanup.func = close_files;
	sorter->cleanup.arg = sorter;
	MemoryContextRegisterResetCallback(context, &sorter->cleanup);
	return sorter;
}

void
sorter_free(Sorter *sorter)
{
	MemoryContextDelete(sorter->context);
}
