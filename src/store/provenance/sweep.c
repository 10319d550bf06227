/*-------------------------------------------------------------------------
 *
 * sweep.c
 *	  Removes the times and authors of revisions that have left nothing.
 *
 * A key that nobody has changed for a year still has an author.  So a record
 * outlasts the compaction of its revision, for as long as a version of that
 * revision exists.  To count those versions would cost each compaction.
 *
 * Instead a sweep walks through all versions, and marks their revisions in a
 * bitmap.  Then it packs the marked records together.  It is due when about as
 * many revisions were compacted as it must read versions, so its cost for each
 * write is bounded.  Revisions may share a bit.  Then a record stays until a
 * later sweep, which has another hash function.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/sweep.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "port/pg_bitutils.h"
#include "utils/memutils.h"

#include "store/provenance/reader.h"
#include "store/provenance/sweep.h"
#include "store/upkeep/walk.h"

#define BITS_PER_KEY			8
#define MIN_BITS				1024
#define MAX_BITS				(16 * 1024 * 1024 * BITS_PER_BYTE)

/* The most blocks that one step merges */
#define MERGE_BLOCKS			32

int			store_sweep_revisions = 4096;

struct Sweep
{
	MemoryContext context;
	KeySet		set;
	int64		horizon;		/* the compaction had got so far at the start */
	uint8	   *marks;
	uint32		bits;			/* a power of two */
	Walk		walk;
	bool		has_marked;		/* the walk has ended */
	int64		from;			/* the first revision of the next block */
	ProvenanceBlock read;
	ProvenanceBlock merged;
};

static bool
is_due(const Quorum__StoreMeta *meta)
{
	int64		compacted = meta->compact_done_revision;

	return meta->provenance.len > 0 && compacted - meta->swept_revision >=
		store_sweep_revisions + meta->live_keys + (meta->revision - compacted) / 2;
}

static Sweep *
begin_sweep(const Store *store)
{
	MemoryContext context = AllocSetContextCreate(store->context, "quorum sweep",
												  ALLOCSET_DEFAULT_SIZES);
	Sweep	   *sweep = MemoryContextAllocZero(context, sizeof(Sweep));
	int64		bits = store->meta->live_keys * BITS_PER_KEY;

	sweep->context = context;
	sweep->set = store->meta->key_set;
	sweep->horizon = store->meta->compact_done_revision;
	sweep->bits = pg_nextpower2_32((uint32) Min(Max(bits, MIN_BITS), MAX_BITS));
	sweep->marks = MemoryContextAllocZero(context, sweep->bits / BITS_PER_BYTE);
	walk_begin(&sweep->walk);
	return sweep;
}

static void
end_sweep(Store *store)
{
	MemoryContextDelete(store->sweep->context);
	store->sweep = NULL;
}

/* ---------- marks ---------- */

static uint32
bit_of(const Sweep *sweep, int64 revision)
{
	return hash_bytes_extended((const unsigned char *) &revision, sizeof(revision),
							   sweep->horizon) & (sweep->bits - 1);
}

/* WalkVisit */
static void
mark(VersionScan *scan, const TreeItem *item, void *arg)
{
	Sweep	   *sweep = arg;
	KeyVersion	version;
	uint32		bit;

	if (!decode_version_key(&item->key, sweep->set, &version) ||
		version.revision >= sweep->horizon)
		return;
	bit = bit_of(sweep, version.revision);
	sweep->marks[bit / BITS_PER_BYTE] |= 1 << (bit % BITS_PER_BYTE);
}

static bool
is_marked(const Sweep *sweep, int64 revision)
{
	uint32		bit = bit_of(sweep, revision);

	return (sweep->marks[bit / BITS_PER_BYTE] >> (bit % BITS_PER_BYTE)) & 1;
}

/* ---------- blocks ---------- */

/*
 * Add the marked records of the block that was read to the merged one.  Returns
 * how many are not marked, or -1 if the others do not fit.
 */
static int
absorb(Sweep *sweep)
{
	uint32		len_before = sweep->merged.len;
	int			dropped = 0;

	for (int i = 0; i < sweep->read.nrecords; i++)
	{
		if (!is_marked(sweep, sweep->read.records[i].revision))
			dropped++;
		else if (!block_add(&sweep->merged, &sweep->read.records[i]))
		{
			ProtobufCBinaryData before = bytes_copy(sweep->merged.bytes, len_before);

			(void) block_load(&sweep->merged, before);
			return -1;
		}
	}
	return dropped;
}

/*
 * A reader takes the first block that ends after its revision.  So the merged
 * block replaces the last one, and the others go from the back.  In that order
 * each marked record can be found at any moment, and after a crash.
 */
static void
replace_blocks(Relation tree, const int64 *ends, int n, const ProvenanceBlock *merged)
{
	for (int i = n - 1; i >= 0; i--)
	{
		TreeChange	change = {.remove = i < n - 1 || merged->nrecords == 0,
		.value = (const char *) merged->bytes, .value_len = merged->len};

		number_tree_key(&change.key, SPACE_PROVENANCE, ends[i], 0);
		tree_apply(tree, TREE_MAIN, &change, 1, NULL, 0);
	}
}

/* Merge the next blocks into one.  Returns false if none was left. */
static bool
merge_blocks(Sweep *sweep, ProvenanceReader *reader, Relation tree)
{
	int64		ends[MERGE_BLOCKS];
	int64		end = sweep->from;
	bool		has_dropped = false;
	int			n = 0;

	block_reset(&sweep->merged);
	while (n < MERGE_BLOCKS &&
		   provenance_next_block(reader, tree, &end, &sweep->read) &&
		   end <= sweep->horizon)
	{
		int			dropped = absorb(sweep);

		if (dropped < 0)
			break;
		has_dropped |= dropped > 0;
		ends[n++] = end;
	}
	if (n > 1 || has_dropped)
		replace_blocks(tree, ends, n, &sweep->merged);

	/* else the merged block has room left, and the next step begins with it */
	if (n > 0 && n < MERGE_BLOCKS)
		sweep->from = ends[n - 1];
	return n > 0;
}

StoreCompaction
sweep_step(Store *store, Relation tree, int max_items)
{
	MemoryContext old;
	Sweep	   *sweep;
	bool		goes_on;

	/* an import has replaced the versions that it has marked */
	if (store->sweep != NULL && store->sweep->set != store->meta->key_set)
		end_sweep(store);
	if (store->sweep == NULL && !is_due(store->meta))
		return COMPACTION_DONE;
	if (store->sweep == NULL)
		store->sweep = begin_sweep(store);
	sweep = store->sweep;

	if (!sweep->has_marked)
	{
		StoreCompaction state = walk_step(&sweep->walk, tree, sweep->set, max_items,
										  mark, sweep);

		sweep->has_marked = state == COMPACTION_DONE;
		return sweep->has_marked ? COMPACTION_GOES_ON : state;
	}
	old = MemoryContextSwitchTo(store->scratch);
	goes_on = merge_blocks(sweep, provenance_begin(store->meta), tree);
	MemoryContextSwitchTo(old);
	MemoryContextReset(store->scratch);
	if (goes_on)
		return COMPACTION_GOES_ON;
	store->meta->swept_revision = sweep->horizon;
	store_write_upkeep(store, tree, NULL, 0);
	end_sweep(store);
	return COMPACTION_DONE;
}
