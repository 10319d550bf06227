/*-------------------------------------------------------------------------
 *
 * reader.c
 *	  The times and authors of revisions, for readers.
 *
 * A full block is stored under its end, which is the first revision of the next
 * block.  So one descent of the tree finds the block of a revision.  Times never
 * go back within the history, so a search among the revisions finds that of a
 * time, and no second index is needed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/reader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "storage/damage.h"
#include "store/mvcc/encoding.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"

#define NO_END					PG_INT64_MAX

/* So many guesses of a search trust that writes came at a steady rate */
#define STEADY_STEPS			10

struct ProvenanceReader
{
	MemoryContext scratch;
	int64		revision;		/* of the meta */
	int64		compacted;
	ProvenanceBlock open;

	/* the full block that was read last has what there is from "from" on */
	ProvenanceBlock full;
	int64		from;
	int64		end;
	bool		skims;			/* it gets only its first record */
};

static void
load(ProvenanceBlock *block, ProtobufCBinaryData bytes, bool skims)
{
	if (!(skims ? block_load_first(block, bytes) : block_load(block, bytes)))
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("damaged times of revisions in the key-value store"),
				 errhint("Run quorum.check() to look for damaged pages.")));
}

static void
take_meta(ProvenanceReader *reader, const Quorum__StoreMeta *meta)
{
	reader->revision = meta->revision;
	reader->compacted = meta->compacted_revision;
	load(&reader->open, meta->provenance, false);
}

ProvenanceReader *
provenance_begin(const Quorum__StoreMeta *meta)
{
	ProvenanceReader *reader = palloc(sizeof(ProvenanceReader));

	reader->scratch = AllocSetContextCreate(CurrentMemoryContext,
											"quorum provenance",
											ALLOCSET_DEFAULT_SIZES);
	reader->from = reader->end = 0;
	reader->skims = false;
	take_meta(reader, meta);
	return reader;
}

/*
 * A block that does not begin before the open one is newer than the reader.  Its
 * end does not tell, because a sweep may have merged it with later ones.
 */
static bool
read_full_block(ProvenanceReader *reader, Relation tree, int64 revision)
{
	MemoryContext old = MemoryContextSwitchTo(reader->scratch);
	int64		open = reader->open.records[0].revision;
	TreeKey		key;
	TreeItem	item;
	bool		found;

	reader->from = reader->end = revision;
	block_reset(&reader->full);
	number_tree_key(&key, SPACE_PROVENANCE, revision + 1, 0);
	if (tree_lookup(tree, TREE_MAIN, &key, true, &item) &&
		item.key.space == SPACE_PROVENANCE)
		load(&reader->full, bytes_of(item.value, item.value_len), reader->skims);
	found = reader->full.nrecords > 0 && reader->full.records[0].revision < open;
	if (found)
		reader->end = (int64) Min(item.key.major, (uint64) open);
	MemoryContextSwitchTo(old);
	MemoryContextReset(reader->scratch);
	return found;
}

/* The first block that ends after a revision, and its end */
static const ProvenanceBlock *
block_of(ProvenanceReader *reader, Relation tree, int64 revision, int64 *end)
{
	*end = NO_END;
	if (reader->open.nrecords == 0 || revision >= reader->open.records[0].revision)
		return &reader->open;
	if ((revision < reader->from || revision >= reader->end) &&
		!read_full_block(reader, tree, revision))
		return &reader->open;
	*end = reader->end;
	return &reader->full;
}

const Provenance *
provenance_find(ProvenanceReader *reader, Relation tree, int64 revision,
				ProvenanceOf of)
{
	const ProvenanceBlock *block;
	const Provenance *found = NULL;
	int64		end;

	if (revision > reader->revision)
	{
		MemoryContext old = MemoryContextSwitchTo(reader->scratch);

		take_meta(reader, store_read_meta(tree));
		MemoryContextSwitchTo(old);
		MemoryContextReset(reader->scratch);
	}
	block = block_of(reader, tree, revision, &end);
	for (int i = 0; i < block->nrecords; i++)
	{
		if (block->records[i].revision == revision &&
			(found == NULL || of == PROVENANCE_OF_CHANGE))
			found = &block->records[i];
	}
	return found != NULL && found->author.len > 0 ? found : NULL;
}

/* ---------- the revision for a time ---------- */

typedef struct Search
{
	TimestampTz time;
	Provenance	earlier;		/* the last record known not to be later */
	Provenance	later;			/* the first record known to be later */
	int64		from;			/* the revisions that are left to look at */
	int64		to;
} Search;

/*
 * The state of the compacted revision is as old as the last record up to there.
 * The records before that one may be of another history, with other times.
 */
static int
first_in_history(const ProvenanceBlock *block, int64 compacted)
{
	int			first = 0;

	while (first + 1 < block->nrecords &&
		   block->records[first + 1].revision <= compacted)
		first++;
	return first;
}

static void
examine(Search *search, ProvenanceReader *reader, Relation tree, int64 revision)
{
	int64		end;
	const ProvenanceBlock *block = block_of(reader, tree, revision, &end);
	int			first = first_in_history(block, reader->compacted);
	int			next = block->nrecords;

	while (next > first && block->records[next - 1].time > search->time)
		next--;
	if (next > first)
	{
		search->earlier = block->records[next - 1];
		search->from = end;
	}
	if (next < block->nrecords)
	{
		search->later = block->records[next];
		search->to = Min(search->later.revision, revision);
	}
}

/* Writes mostly come at a steady rate.  If not, halving bounds the steps. */
static int64
next_guess(const Search *search, int step)
{
	const Provenance *earlier = &search->earlier;
	const Provenance *later = &search->later;
	double		part;
	int64		guess;

	if (earlier->revision == 0 || later->revision == 0 ||
		(step >= STEADY_STEPS && step % 2 == 0))
		return search->from + (search->to - search->from) / 2;
	part = ((double) search->time - (double) earlier->time) /
		((double) later->time - (double) earlier->time);
	guess = earlier->revision + (int64) (part * (double) (later->revision - earlier->revision));
	return Min(Max(guess, search->from), search->to - 1);
}

/* The first records of the blocks tell which of them must be decoded */
static void
search_between(Search *search, ProvenanceReader *reader, Relation tree)
{
	int64		known = search->earlier.revision;

	reader->skims = true;
	for (int step = 0; search->from < search->to; step++)
		examine(search, reader, tree, next_guess(search, step));
	reader->skims = false;
	reader->from = reader->end = 0;
	if (search->earlier.revision != known)
		examine(search, reader, tree, search->earlier.revision);
}

RevisionAt
provenance_revision_at(ProvenanceReader *reader, Relation tree, TimestampTz time)
{
	int64		oldest = Max(reader->compacted, 1);
	Search		search = {.time = time, .later.time = DT_NOEND,
	.from = oldest, .to = reader->open.nrecords > 0 ? reader->revision + 1 : oldest};

	if (search.from < search.to)
		examine(&search, reader, tree, Max(reader->open.records[0].revision, oldest));
	if (search.from < search.to)
		examine(&search, reader, tree, oldest);
	search_between(&search, reader, tree);
	return (RevisionAt) {
		.revision = search.earlier.revision == 0 ? 0 :
		Max(search.earlier.revision, oldest),
		.next_time = search.later.time,
		.is_doubtful = search.later.revision != 0 &&
		search.later.time > GetCurrentTimestamp() + CLOCK_TOLERANCE
	};
}

/* ---------- scans ---------- */

/* After a merge of blocks, records before *from may be in two of them */
bool
provenance_next_block(ProvenanceReader *reader, Relation tree, int64 *from,
					  ProvenanceBlock *block)
{
	int64		first = *from;
	const ProvenanceBlock *stored;

	if (first == NO_END)
		return false;
	stored = block_of(reader, tree, first, from);
	block_reset(block);
	for (int i = 0; i < stored->nrecords; i++)
	{
		if (stored->records[i].revision >= first)
			(void) block_add(block, &stored->records[i]);
	}
	return true;
}
