/*-------------------------------------------------------------------------
 *
 * provenance.c
 *	  The time and the author of each revision of the history.
 *
 * As with its changes, the first member that has a revision defines them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/provenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "clocks.h"
#include "disk.h"
#include "history.h"
#include "provenance.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"
#include "store/read/range.h"

typedef struct Record
{
	TimestampTz time;			/* 0: no member has had it yet */
	const char *author;			/* NULL: not known yet */
} Record;

static List *records;			/* by revision */
static TimestampTz latest;
static int64 swept[SIM_MAX_SERVERS];

static Record *
record_of(int64 revision)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);

	while (list_length(records) <= revision)
		records = lappend(records, palloc0(sizeof(Record)));
	MemoryContextSwitchTo(old);
	return list_nth(records, (int) revision);
}

void
provenance_expect(int64 revision, const char *author)
{
	record_of(revision)->author = author;
}

static void
define_record(Record *record, const Provenance *found)
{
	sim_check(found->time >= latest,
			  "the time goes back at revision " INT64_FORMAT, found->revision);
	clocks_check_past(found->revision, found->time);
	record->time = latest = found->time;
	if (record->author == NULL)
		record->author = MemoryContextStrdup(sim.memory,
											 pnstrdup((char *) found->author.data,
													  found->author.len));
}

static void
check_revision(ProvenanceReader *reader, int64 revision)
{
	const Provenance *found = provenance_find(reader, SIM_TREE, revision,
											  PROVENANCE_OF_CHANGE);
	Record	   *record = record_of(revision);

	sim_check(found != NULL, "revision " INT64_FORMAT " has no author", revision);
	if (record->time == 0)
		define_record(record, found);
	sim_check(found->time == record->time,
			  "members have different times for revision " INT64_FORMAT, revision);
	sim_check(bytes_are(found->author.data, found->author.len, record->author),
			  "the author of revision " INT64_FORMAT " is \"%.*s\" and not \"%s\"",
			  revision, (int) found->author.len, found->author.data, record->author);
}

static bool
check_key(const Mvccpb__KeyValue *kv, void *reader)
{
	check_revision(reader, kv->mod_revision);
	return true;
}

static void
check_keys(ProvenanceReader *reader)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info;

	request.key = request.range_end = bytes_of("", 1);
	request.keys_only = true;
	sim_check(store_range(SIM_TREE, NULL, &request, false, check_key, reader,
						  &info) == STORE_OK, "the store cannot be read");
}

void
provenance_look(int64 from, bool all_keys)
{
	const Quorum__StoreMeta *meta = store_read_meta(SIM_TREE);
	ProvenanceReader *reader = provenance_begin(meta);

	/* etcd has kept no authors */
	if (sim.takeover)
		return;
	for (const Change *change = history_from(Max(from, meta->compacted_revision));
		 change != NULL && change->revision <= meta->revision;
		 change = history_from(change->revision + 1))
		check_revision(reader, change->revision);

	if (meta->swept_revision > swept[sim.server->number])
		sim_count("sweeps");
	if (all_keys || meta->swept_revision != swept[sim.server->number])
		check_keys(reader);
	swept[sim.server->number] = meta->swept_revision;
}
