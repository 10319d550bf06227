/*-------------------------------------------------------------------------
 *
 * test_provenance.c
 *	  Directed tests of the times and authors of revisions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_provenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "build_requests.h"
#include "directed.h"
#include "store/provenance/sweep.h"

#define TABLE		"store_test_table"

static int64
draw_step(Gen *gen, int bits)
{
	return (int64) gen_number(gen, 4) << gen_number(gen, bits);
}

static void
fill_block(Gen *gen, ProvenanceBlock *block)
{
	uint32		author_bytes = 1 << gen_number(gen, 10);
	Provenance	record = {.revision = 1 + draw_step(gen, 60)};

	block_reset(block);
	do
	{
		record.revision += draw_step(gen, 50);
		record.time = draw_step(gen, 55);
		record.time -= draw_step(gen, 55);
		record.author = long_bytes((char) gen_number(gen, 4), gen_number(gen, author_bytes));
	} while (block_add(block, &record));
}

static void
expect_sound(const ProvenanceBlock *block)
{
	expect(block->len <= BLOCK_MAX_BYTES && block->nrecords <= BLOCK_MAX_RECORDS);
	for (int i = 0; i < block->nrecords; i++)
	{
		const Provenance *record = &block->records[i];

		expect(record->revision >= (i > 0 ? record[-1].revision : 1));
		expect(i < 2 || record->revision > record[-2].revision);
		expect(IS_VALID_TIMESTAMP(record->time));
		expect(record->author.len <= PROVENANCE_MAX_AUTHOR &&
			   record->author.data >= block->bytes &&
			   record->author.data + record->author.len <= block->bytes + block->len);
	}
}

static void
expect_same(const ProvenanceBlock *a, const ProvenanceBlock *b)
{
	expect(a->nrecords == b->nrecords);
	for (int i = 0; i < a->nrecords; i++)
		expect(a->records[i].revision == b->records[i].revision &&
			   a->records[i].time == b->records[i].time &&
			   bytes_same(a->records[i].author, b->records[i].author));
}

static ProtobufCBinaryData
damaged(Gen *gen, const ProvenanceBlock *block)
{
	ProtobufCBinaryData bytes = long_bytes('\1', gen_chance(gen, 70) ? block->len :
										   1 + gen_number(gen, BLOCK_MAX_BYTES + 9));

	memcpy(bytes.data, block->bytes, Min(bytes.len, block->len));
	for (uint32 n = gen_number(gen, 4); n > 0; n--)
	{
		size_t		at = gen_number(gen, bytes.len);
		size_t		len = gen_chance(gen, 80) ? 1 : gen_number(gen, 12);

		memset(bytes.data + at, gen_chance(gen, 30) ? 0xff : (int) gen_number(gen, 256),
			   Min(len, bytes.len - at));
	}
	return bytes;
}

/* A block is read as it was written; a damaged one is refused, or is sound */
void
test_provenance_blocks(void)
{
	ProvenanceBlock *block = palloc(sizeof(ProvenanceBlock));
	ProvenanceBlock *loaded = palloc(sizeof(ProvenanceBlock));
	int			refused = 0;
	int			taken = 0;
	Gen			gen;

	gen_init(&gen, 1);
	for (int i = 0; i < 500; i++)
	{
		fill_block(&gen, block);
		expect_sound(block);
		expect(block_load(loaded, block_bytes(block)));
		expect_same(block, loaded);
		for (int j = 0; j < 40; j++)
		{
			if (!block_load(loaded, damaged(&gen, block)))
			{
				refused++;
				continue;
			}
			taken++;
			expect_sound(loaded);
			if (loaded->nrecords == 0)
				continue;
			(void) block_add(loaded, &(Provenance) {block_last(loaded)->revision, 1,
							 long_bytes('x', PROVENANCE_MAX_AUTHOR)});
			expect_sound(loaded);
		}
	}
	expect(refused > 1000 && taken > 1000);
}

static Quorum__Command *
timed(Quorum__Command *command, int64 seconds)
{
	command->time = seconds * USECS_PER_SEC;
	command->author = psprintf("%0*d", PROVENANCE_MAX_AUTHOR, (int) seconds);
	return command;
}

/* Writes go on above the highest revision that an import can give */
void
test_provenance_highest_revision(void)
{
	World	   *world = world_create("highest revision", TABLE, 1);
	Quorum__Command **commands;
	int			n;

	(void) world_apply(world, timed(put_command("a", "1"), 1));
	commands = world_export(world, 1, 0, true, &n);
	commands[0]->import->planned_revision = PG_INT64_MAX / 2;
	for (int i = 0; i < n; i++)
		expect_error(world, timed(commands[i], 2), STORE_OK);
	for (int i = 3; i < 20; i++)
		(void) world_apply(world, timed(put_command("b", "2"), i));
	world_reopen(world);
	world_check_provenance(world, 20);
	world_destroy(world);
}

/* A sweep merges the block of a key with those that were filled after a reader began */
void
test_provenance_of_slow_reader(void)
{
	World	   *world = world_create("slow reader", TABLE, 1);
	ProvenanceReader *reader = NULL;

	for (int i = 1; i < 30; i++)
	{
		(void) world_apply(world, timed(put_command(i == 1 ? "a" : "b", ""), i));
		if (i == 10)
			reader = provenance_begin(world->store->meta);
	}
	(void) world_apply(world, jump_command((int64) 2 * store_sweep_revisions));
	expect(world_count_dead_records(world) > 20);
	world_compact_all(world);
	expect(world_count_dead_records(world) == 0);
	world_check_authors(world, reader);
	world_destroy(world);
}

static void
compact_all(void *world)
{
	world_compact_all(world);
}

/* Wherever a sweep is interrupted, each key still has its author */
void
test_provenance_sweep_crashes(void)
{
	bool		is_done = false;

	for (int at = 0; !is_done; at++)
	{
		World	   *world = world_create("crashes of a sweep", TABLE, at);

		for (int i = 1; i < 20; i++)
			(void) world_apply(world, timed(put_command(psprintf("%d", i % 6 ? 0 : i), ""), i));
		(void) world_apply(world, compact_command(world->model->revision));
		world_compact_all(world);
		(void) world_apply(world, jump_command((int64) 2 * store_sweep_revisions));
		fuse = at;
		is_done = attempt(compact_all, world);
		world_reopen(world);
		world_check_provenance(world, 0);
		world_compact_all(world);
		world_check_provenance(world, 0);
		expect(world_count_dead_records(world) == 0);
		world_destroy(world);
	}
}

/* After a recovery other entries can follow, whose blocks end elsewhere */
void
test_provenance_other_history(void)
{
	World	   *world = world_create("other history", TABLE, 1);

	store_spill_versions = 1;
	store_begin(world->store, world->tree, NULL, NULL);
	for (int i = 1; i < 20; i++)
		(void) store_apply(world->store, i, 1, timed(put_command("lost", ""), i), false, NULL);
	world_reopen(world);
	for (int i = 1; i < 100; i++)
		(void) world_apply(world, timed(put_command("kept", ""), 100));
	world_check_provenance(world, 20);
	world_destroy(world);
}
