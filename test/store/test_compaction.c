/*-------------------------------------------------------------------------
 *
 * test_compaction.c
 *	  Directed tests of the compaction of keys with many versions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_compaction.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/instrument.h"
#include "utils/guc.h"

#include "storage/storage.h"
#include "store/mvcc/encoding.h"
#include "store/read/range.h"
#include "store/store_int.h"

#include "build_requests.h"
#include "directed.h"

#define TABLE		"store_test_table"

/* More versions of a key than fit into one round with little memory */
#define VERSIONS	20000

/* Until the end of the test */
static void
set_memory(const char *size)
{
	(void) set_config_option("maintenance_work_mem", size, PGC_USERSET,
							 PGC_S_SESSION, GUC_ACTION_LOCAL, true, 0, false);
}

/*
 * Count the items of a keyspace.  Of SPACE_KEY, count only keys that begin
 * with this character.
 */
static int
count_items(World *world, uint8 space, char first)
{
	TreeScan   *scan = tree_scan_begin(world->tree, TREE_MAIN);
	TreeKey		seek_key;
	TreeItem	item;
	int			n = 0;

	memset(&seek_key, 0, sizeof(seek_key));
	seek_key.space = space;
	seek_key.data = "";
	tree_seek(scan, &seek_key);
	while (tree_next(scan, &item) && item.key.space == space)
		n += space != SPACE_KEY ||
			(item.key.len > 0 && item.key.data[0] == first);
	tree_scan_end(scan);
	return n;
}

/*
 * Write many versions of one key, with some deletions, and some versions of
 * another key between them
 */
static int64
write_versions(World *world, uint64 *index, bool deleted_last)
{
	int			i;

	set_memory("1MB");
	store_begin(world->store, world->tree, NULL, NULL);
	for (i = 0; i < VERSIONS; i++)
	{
		if (i % 1000 == 7)
			store_apply(world->store, ++*index, 1, delete_command("hot", NULL),
						false, NULL);
		else if (i % 100 == 3)
			store_apply(world->store, ++*index, 1, put_command("other", "o"),
						false, NULL);
		else
			store_apply(world->store, ++*index, 1, put_command("hot", "h"),
						false, NULL);
	}
	if (deleted_last)
	{
		store_apply(world->store, ++*index, 1, delete_command("hot", NULL),
					false, NULL);
		store_apply(world->store, ++*index, 1, put_command("other", "last"),
					false, NULL);
	}
	store_apply(world->store, ++*index, 1,
				compact_command(store_meta(world->store)->revision),
				false, NULL);
	store_commit(world->store);
	return store_meta(world->store)->revision;
}

static void
compact_to_the_end(World *world)
{
	while (store_compact_slice(world->store, world->tree, 50))
		;
}

/*
 * After compaction, a key with more versions than fit into a round has one
 * version, or none if it was deleted
 */
void
test_compaction_hot_key(void)
{
	World	   *world = world_create("compaction of a hot key", TABLE, 0);
	uint64		index = 0;
	StoreRangeInfo info;
	Mvccpb__KeyValue *kv;

	write_versions(world, &index, false);
	compact_to_the_end(world);
	expect(count_items(world, SPACE_KEY, 'h') == 1);
	expect(count_items(world, SPACE_KEY, 'o') == 1);
	expect(count_items(world, SPACE_REVISION, 0) == 1);
	expect(store_get(world->tree, NULL, "hot", 3, 0, &kv, &info) == STORE_OK);
	expect(kv != NULL && kv->version == 992 - 9);

	write_versions(world, &index, true);
	compact_to_the_end(world);
	expect(count_items(world, SPACE_KEY, 'h') == 0);
	expect(count_items(world, SPACE_KEY, 'o') == 1);
	expect(store_get(world->tree, NULL, "hot", 3, 0, &kv, &info) == STORE_OK &&
		   kv == NULL);
	world_destroy(world);
}

static void
some_slices(void *arg)
{
	World	   *world = arg;
	int			i;

	for (i = 0; i < 400 &&
		 store_compact_slice(world->store, world->tree, 500); i++)
		;
}

/* The same with crashes.  No old version may become visible at any time. */
void
test_compaction_hot_key_crash(void)
{
	World	   *world = world_create("compaction of a hot key, with crashes",
									 TABLE, 0);
	uint64		index = 0;
	int64		revision = write_versions(world, &index, true);
	StoreRangeInfo info;
	Mvccpb__KeyValue *kv;
	int			crashes = 0;
	int			budget = 100;

	for (;;)
	{
		fuse = budget;
		budget = budget * 2 + 37;
		if (!attempt(some_slices, world))
			crashes++;
		fuse = -1;
		world_reopen(world);
		expect(store_meta(world->store)->revision == revision);
		expect(store_get(world->tree, NULL, "hot", 3, 0, &kv,
						 &info) == STORE_OK && kv == NULL);
		expect(store_get(world->tree, NULL, "other", 5, 0, &kv,
						 &info) == STORE_OK);
		expect(kv != NULL && kv->value.len == 4);
		if (store_meta(world->store)->compact_done_revision == revision)
			break;
	}
	expect(crashes > 3);
	expect(count_items(world, SPACE_KEY, 'h') == 0);
	expect(count_items(world, SPACE_KEY, 'o') == 1);
	expect(count_items(world, SPACE_REVISION, 0) == 1);
	world_destroy(world);
}

/* Number of keys that are changed in turn */
#define KEYS		15000

static int64
change_keys(World *world, uint64 *index)
{
	char		key[32];
	int			round;
	int			i;

	store_begin(world->store, world->tree, NULL, NULL);
	for (round = 0; round < 3; round++)
	{
		for (i = 0; i < KEYS; i++)
		{
			snprintf(key, sizeof(key), "k%05d", i);
			/*
			 * Every third key is deleted once and created again.  Every
			 * seventh is deleted at the end.
			 */
			if ((round == 1 && i % 3 == 0) || (round == 2 && i % 7 == 0))
				store_apply(world->store, ++*index, 1,
							delete_command(key, NULL), false, NULL);
			else
				store_apply(world->store, ++*index, 1, put_command(key, "v"),
							false, NULL);
		}
	}
	store_apply(world->store, ++*index, 1, put_command("last", "v"), false,
				NULL);
	store_apply(world->store, ++*index, 1,
				compact_command(store_meta(world->store)->revision),
				false, NULL);
	store_commit(world->store);
	return store_meta(world->store)->revision;
}

/*
 * Keys that change repeatedly have one version left, or none, whether or not
 * their changes fit into one round.
 */
void
test_compaction_keys_in_turn(void)
{
	World	   *world =
		world_create("compaction of keys that are changed in turn", TABLE, 0);
	uint64		index = 0;
	int			pass;

	for (pass = 0; pass < 2; pass++)
	{
		StoreRangeInfo info;
		Mvccpb__KeyValue *kv;
		int64		revision;

		set_memory(pass == 0 ? "1MB" : "64MB");
		revision = change_keys(world, &index);
		compact_to_the_end(world);
		expect(store_meta(world->store)->compact_done_revision == revision);
		expect(count_items(world, SPACE_KEY, 'k') == KEYS - (KEYS + 6) / 7);
		expect(count_items(world, SPACE_REVISION, 0) == 1);
		expect(store_get(world->tree, NULL, "k00003", 6, 0, &kv,
						 &info) == STORE_OK);
		expect(kv != NULL && kv->version == 1);
		expect(store_get(world->tree, NULL, "k00007", 6, 0, &kv,
						 &info) == STORE_OK && kv == NULL);
		expect(store_get(world->tree, NULL, "k00008", 6, 0, &kv,
						 &info) == STORE_OK);
		expect(kv != NULL && kv->version == 3 * (pass + 1));
	}
	world_destroy(world);
}

/* A compaction is overtaken by the next one, and by many writes */
void
test_compaction_overtaken(void)
{
	World	   *world = world_create("a compaction that is overtaken", TABLE,
									 0);
	uint64		index = 0;
	int64		revision;

	expect(!store_compaction_overtaken(world->store));
	write_versions(world, &index, false);
	expect(store_compact_slice(world->store, world->tree,
							   50) != COMPACTION_DONE);
	expect(!store_compaction_overtaken(world->store));
	revision = write_versions(world, &index, false);
	expect(store_compaction_overtaken(world->store));
	compact_to_the_end(world);
	expect(!store_compaction_overtaken(world->store));
	expect(store_meta(world->store)->compact_done_revision == revision);
	expect(count_items(world, SPACE_KEY, 'h') == 1);

	write_versions(world, &index, false);
	while (world->store->compaction == NULL)
		store_compact_slice(world->store, world->tree, 50);
	for (int fifths = 1; fifths <= 2; fifths++)
	{
		store_begin(world->store, world->tree, NULL, NULL);
		for (int i = 0; i < VERSIONS / 5; i++)
			store_apply(world->store, ++index, 1, put_command("hot", "h"),
						false, NULL);
		store_commit(world->store);
		expect(store_compaction_overtaken(world->store) == (fifths == 2));
	}
	world_destroy(world);
}

/* Change random keys, with values that are stored apart, and compact */
static void
change_at_random(World *world, uint64 *index, bool *live)
{
	store_begin(world->store, world->tree, NULL, NULL);
	for (int i = 1; i <= 2 * KEYS; i++)
	{
		int			number = gen_number(&world->gen, KEYS);
		char	   *key = psprintf("k%05d", number);

		live[number] = i == 2 * KEYS || gen_chance(&world->gen, 90);
		store_apply(world->store, ++*index, 1, live[number] ?
					put_command(key, psprintf("%0100d", number)) :
					delete_command(key, NULL), false, NULL);
	}
	store_apply(world->store, ++*index, 1,
				compact_command(store_meta(world->store)->revision),
				false, NULL);
	store_commit(world->store);
}

static void
expect_only_live_keys(World *world, const bool *live)
{
	int			n = 0;

	for (int number = 0; number < KEYS; number++)
	{
		StoreRangeInfo info;
		Mvccpb__KeyValue *kv;

		expect(store_get(world->tree, NULL, psprintf("k%05d", number), 6, 0,
						 &kv, &info) == STORE_OK);
		expect(live[number] ? kv != NULL && kv->value.len == 100 : kv == NULL);
		n += live[number];
	}
	expect(count_items(world, SPACE_KEY, 'k') == n);
	expect(count_items(world, SPACE_VALUE, 0) == n);
	expect(count_items(world, SPACE_ARCHIVE, 0) == 0);
	expect(count_items(world, SPACE_REVISION, 0) == 1);
}

static void
compact_and_archive(void *arg)
{
	World	   *world = arg;

	while (store_compact_slice(world->store, world->tree, 50))
		(void) store_index_step(world->store, world->tree);
}

/*
 * Scattered removals change each page about once.  With little memory, crashes
 * and the archive moving versions meanwhile, the same items stay.
 */
void
test_compaction_scattered(void)
{
	World	   *world = world_create("compaction of scattered keys", TABLE, 0);
	bool	   *live = palloc0(KEYS * sizeof(bool));
	uint64		index = 0;
	int			crashes = 0;
	int64		records;
	TreeStat	stat;

	change_at_random(world, &index, live);
	compact_to_the_end(world);
	change_at_random(world, &index, live);
	tree_stat(world->tree, &stat);
	records = pgWalUsage.wal_records;
	compact_to_the_end(world);
	records = pgWalUsage.wal_records - records;
	expect(records > 0 && records < (int64) stat.pages * 3 / 2);
	expect_only_live_keys(world, live);

	set_memory("1MB");
	change_at_random(world, &index, live);
	while (store_meta(world->store)->compact_done_revision <
		   store_meta(world->store)->revision)
	{
		bool		survived;

		fuse = 3000 + gen_number(&world->gen, 20000);
		survived = attempt(compact_and_archive, world);
		fuse = -1;
		crashes += !survived;
		world_reopen(world);
	}
	expect(crashes > 3);
	expect_only_live_keys(world, live);
	world_destroy(world);
}
