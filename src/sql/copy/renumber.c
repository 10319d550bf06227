/*-------------------------------------------------------------------------
 *
 * renumber.c
 *	  Closing the gaps between the revisions of a copy.
 *
 * An import must put even the oldest key of a copy above the store's revision.
 * If a recovery lies between that key and the newest, raising all revisions
 * alike would add the recovery's jump again with each import.  So the sender
 * can give the revisions new numbers that lie close together, in the same order.
 *
 * Revisions are grouped into blocks of 2^bits, and the blocks that the copy
 * does not use are left out.  Blocks grow as far as is needed to bound memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/renumber.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/qunique.h"

#include "sql/copy/renumber.h"
#include "store/provenance/block.h"
#include "util/reason.h"

#define FIRST_CAPACITY		1024
#define MAX_CAPACITY		((size_t) 512 * 1024)

struct Renumbering
{
	int64	   *blocks;			/* sorted and unique after sort_blocks() */
	size_t		nblocks;
	size_t		capacity;
	int			bits;
	int64		last_revision;	/* that of the copy */
	bool		has_requests;	/* these name revisions too */
};

static int
compare_blocks(const void *a, const void *b)
{
	int64		left = *(const int64 *) a;
	int64		right = *(const int64 *) b;

	return (left > right) - (left < right);
}

static void
sort_blocks(Renumbering *map)
{
	qsort(map->blocks, map->nblocks, sizeof(int64), compare_blocks);
	map->nblocks = qunique(map->blocks, map->nblocks, sizeof(int64),
						   compare_blocks);
}

/* Make the array at least half empty */
static void
make_room(Renumbering *map)
{
	sort_blocks(map);
	if (map->nblocks > map->capacity / 2 && map->capacity < MAX_CAPACITY)
	{
		map->capacity *= 2;
		map->blocks = repalloc(map->blocks, map->capacity * sizeof(int64));
	}
	while (map->nblocks > map->capacity / 2)
	{
		map->bits++;
		for (size_t i = 0; i < map->nblocks; i++)
			map->blocks[i] >>= 1;
		sort_blocks(map);
	}
}

/* 0 stands for no revision, here and in renumber_revision(). */
static void
note_revision(Renumbering *map, int64 revision)
{
	if (revision <= 0)
		return;
	if (map->nblocks == map->capacity)
		make_room(map);
	map->blocks[map->nblocks++] = revision >> map->bits;
}

Renumbering *
renumber_create(void)
{
	Renumbering *map = palloc0(sizeof(Renumbering));

	map->capacity = FIRST_CAPACITY;
	map->blocks = palloc(map->capacity * sizeof(int64));
	return map;
}

void
renumber_note(Renumbering *map, const Quorum__CopyChunk *chunk)
{
	if (chunk->header != NULL)
	{
		map->last_revision = chunk->header->revision;
		note_revision(map, chunk->header->revision);
		note_revision(map, chunk->header->compacted_revision);
	}
	if (chunk->n_requests > 0)
		map->has_requests = true;
	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		note_revision(map, chunk->keys[i]->mod_revision);
		if (!chunk->keys[i]->deleted)
			note_revision(map, chunk->keys[i]->create_revision);
	}
}

bool
renumber_finish(Renumbering *map)
{
	sort_blocks(map);
	return !map->has_requests;
}

/* NULL if no key of the copy has a revision in this block */
static const int64 *
find_block(const Renumbering *map, int64 block)
{
	return bsearch(&block, map->blocks, map->nblocks, sizeof(int64), compare_blocks);
}

int64
renumber_revision(const Renumbering *map, int64 revision)
{
	/* a query that exports a live store has later revisions in its second run */
	int64		known = Min(revision, map->last_revision);
	int64		block = known >> map->bits;
	const int64 *found;
	int64		rank;

	if (revision <= 0)
		return revision;
	found = find_block(map, block);
	if (found == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
				 errreason("import_damaged"),
				 errmsg("copy has changed since it was checked"),
				 errhint("Nothing was imported.  The query must return the same rows each time.")));
	rank = found - map->blocks + 1;
	return revision - (block << map->bits) + (rank << map->bits);
}

/* The revisions get no further apart, so the records fit into one block again */
static ProtobufCBinaryData
renumber_provenance(const Renumbering *map, ProtobufCBinaryData bytes)
{
	ProvenanceBlock before;
	ProvenanceBlock after;

	(void) block_load(&before, bytes);
	block_reset(&after);
	for (int i = 0; i < before.nrecords; i++)
	{
		Provenance	record = before.records[i];

		if (find_block(map, Min(record.revision, map->last_revision) >> map->bits) == NULL)
			continue;
		record.revision = renumber_revision(map, record.revision);
		(void) block_add(&after, &record);
	}
	return bytes_copy(after.bytes, after.len);
}

void
renumber_chunk(const Renumbering *map, Quorum__CopyChunk *chunk)
{
	Quorum__CopyHeader *header = chunk->header;

	if (header != NULL)
	{
		header->revision = renumber_revision(map, header->revision);
		header->compacted_revision =
			renumber_revision(map, header->compacted_revision);
	}
	for (size_t i = 0; i < chunk->n_provenance; i++)
		chunk->provenance[i] = renumber_provenance(map, chunk->provenance[i]);
	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		Quorum__CopyKey *key = chunk->keys[i];

		key->mod_revision = renumber_revision(map, key->mod_revision);
		if (!key->deleted)
			key->create_revision = renumber_revision(map, key->create_revision);
	}
}
