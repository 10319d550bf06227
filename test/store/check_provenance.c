/*-------------------------------------------------------------------------
 *
 * check_provenance.c
 *	  Compares the times and authors of revisions with the model.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/check_provenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/copy/copy.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"
#include "world.h"

static void
compare_record(World *world, int64 revision, const Provenance *found,
			   const ModelRecord *expected)
{
	if (expected != NULL && expected->author[0] == '\0')
		expected = NULL;
	if ((found == NULL) != (expected == NULL))
		fail(world, "revision " INT64_FORMAT " has %s", revision,
			 found == NULL ? "no author" : "an author");
	if (found != NULL &&
		(found->revision != revision || found->time != expected->time ||
		 !bytes_are(found->author.data, found->author.len, expected->author)))
		fail(world, "revision " INT64_FORMAT " is of \"%.*s\" at " INT64_FORMAT ", not of \"%s\" at " INT64_FORMAT,
			 revision, (int) found->author.len, found->author.data, found->time,
			 expected->author, expected->time);
}

static void
check_revision(World *world, ProvenanceReader *reader, int64 revision)
{
	compare_record(world, revision,
				   provenance_find(reader, world->tree, revision, PROVENANCE_OF_VALUE),
				   model_record(world->model, revision, false));
	compare_record(world, revision,
				   provenance_find(reader, world->tree, revision, PROVENANCE_OF_CHANGE),
				   model_record(world->model, revision, true));
}

/* The state at a time is that of the last record up to then, within the history */
static void
check_time(World *world, ProvenanceReader *reader, TimestampTz time)
{
	Model	   *model = world->model;
	RevisionAt	found = provenance_revision_at(reader, world->tree, time);
	RevisionAt	expected = {.next_time = DT_NOEND};

	for (int i = list_length(model->records) - 1; i >= 0; i--)
	{
		const ModelRecord *record = list_nth(model->records, i);

		if (record->time <= time)
		{
			expected.revision = Max(record->revision, model->compacted);
			break;
		}
		expected.next_time = record->time;
		if (record->revision <= model->compacted)
			break;
	}
	if (found.revision != expected.revision || found.next_time != expected.next_time)
		fail(world, "at " INT64_FORMAT " was revision " INT64_FORMAT " until " INT64_FORMAT ", not " INT64_FORMAT " until " INT64_FORMAT,
			 time, found.revision, found.next_time, expected.revision, expected.next_time);
}

/* At a record or next to it; recent ones are more likely to be in the history */
static TimestampTz
draw_time(World *world)
{
	Gen		   *gen = &world->gen;
	List	   *records = world->model->records;
	int			n = list_length(records);
	int			reach = 2 << gen_number(gen, 8);

	if (n == 0 || gen_chance(gen, 10))
		return gen_chance(gen, 50) ? DT_NOBEGIN : DT_NOEND;
	return ((ModelRecord *) list_nth(records, n - 1 - (int) gen_number(gen, Min(n, reach))))->time +
		gen_number(gen, 3) - 1;
}

/* The version of a key that a compaction has left, or NULL */
static const ModelChange *
oldest_version(Model *model, int key)
{
	const ModelChange *change = model_version(model, key, model->compacted);

	return change != NULL && !change->deleted ? change : NULL;
}

void
world_check_authors(World *world, ProvenanceReader *reader)
{
	Model	   *model = world->model;

	for (int key = 0; key < model->nkeys; key++)
	{
		if (oldest_version(model, key) != NULL)
			check_revision(world, reader, oldest_version(model, key)->main);
	}
	for (int64 revision = Max(model->compacted, 1); revision <= model->revision; revision++)
		check_revision(world, reader, revision);
}

void
world_check_provenance(World *world, int times)
{
	ProvenanceReader *reader = provenance_begin(store_read_meta(world->tree));

	world_check_authors(world, reader);
	while (times-- > 0)
		check_time(world, reader, draw_time(world));
}

/* ---------- exports ---------- */

static const Provenance *
find_exported(const List *blocks, int64 revision)
{
	ListCell   *cell;

	foreach(cell, blocks)
	{
		const ProvenanceBlock *block = lfirst(cell);

		for (int i = 0; i < block->nrecords; i++)
		{
			if (block->records[i].revision == revision)
				return block->records[i].author.len > 0 ? &block->records[i] : NULL;
		}
	}
	return NULL;
}

void
world_check_exported(World *world, Quorum__Command *const *commands, int n)
{
	List	   *blocks = NIL;

	for (int i = 0; i < n; i++)
	{
		ProtobufCBinaryData items = commands[i]->import->items;
		const Quorum__CopyChunk *chunk = copy_unpack((char *) items.data, items.len);

		for (size_t j = 0; j < chunk->n_provenance; j++)
		{
			blocks = lappend(blocks, palloc(sizeof(ProvenanceBlock)));
			if (!block_load(llast(blocks), chunk->provenance[j]))
				fail(world, "an export has a damaged block");
		}
		for (size_t j = 0; j < chunk->n_keys; j++)
		{
			int64		revision = chunk->keys[j]->mod_revision;

			compare_record(world, revision, find_exported(blocks, revision),
						   model_record(world->model, revision, false));
		}
	}
}

/* ---------- sweeps ---------- */

static bool
has_left_version(Model *model, int64 revision)
{
	for (int key = 0; key < model->nkeys; key++)
	{
		if (oldest_version(model, key) != NULL &&
			oldest_version(model, key)->main == revision)
			return true;
	}
	return false;
}

int
world_count_dead_records(World *world)
{
	ProvenanceReader *reader = provenance_begin(store_read_meta(world->tree));
	ProvenanceBlock block;
	int64		end = 0;
	int			dead = 0;

	while (provenance_next_block(reader, world->tree, &end, &block) &&
		   end <= world->model->compacted)
	{
		for (int i = 0; i < block.nrecords; i++)
			dead += !has_left_version(world->model, block.records[i].revision);
	}
	return dead;
}
