/*-------------------------------------------------------------------------
 *
 * test_values.c
 *	  Tests of values that are stored apart from their versions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_values.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/store_int.h"
#include "store/mvcc/values.h"

#include "build_requests.h"
#include "directed.h"

#define TABLE		"store_test_table"

static const int lengths[] = {64, 65, 990, 991, 2500, 63360, 63361, 200000};

static char *
make_value(int len, int seed)
{
	char	   *value = palloc0(len + 1);

	for (int i = 0; i < len; i++)
		value[i] = (char) ('a' + (i / 7 + seed) % 23);
	return value;
}

static void
apply(World *world, Quorum__Command *command, bool apart)
{
	store_begin(world->store, world->tree, NULL, NULL);
	world->store->overlay->values_apart = apart;
	store_apply(world->store, store_meta(world->store)->applied_index + 1, 1,
				command, false, NULL);
	store_commit(world->store);
}

static void
compact(World *world)
{
	apply(world, compact_command(store_meta(world->store)->revision), true);
	while (store_compact_slice(world->store, world->tree, 50))
		;
}

static bool
has_value(World *world, int64 revision, const char *value)
{
	StoreRangeInfo info;
	Mvccpb__KeyValue *kv;

	return store_get(world->tree, NULL, "k", 1, revision, &kv,
					 &info) == STORE_OK && kv != NULL &&
		bytes_equal(kv->value.data, kv->value.len, value, strlen(value));
}

static bool
first_piece(World *world, TreeItem *item)
{
	TreeKey		key;

	number_tree_key(&key, SPACE_VALUE, 0, 0);
	return tree_lookup(world->tree, TREE_MAIN, &key, false, item) &&
		item->key.space == SPACE_VALUE;
}

/* Cluster version 1 stores each value with its version. */
void
test_values_of_both_forms(void)
{
	World	   *world = world_create("values of both forms", TABLE, 0);
	TreeItem	item;

	for (size_t i = 0; i < lengthof(lengths); i++)
	{
		char	   *old = make_value(lengths[i], 0);
		char	   *new = make_value(lengths[i], 1);

		apply(world, put_command("k", old), false);
		compact(world);
		expect(!first_piece(world, &item));
		apply(world, put_command("k", new), true);
		expect(first_piece(world, &item) == (lengths[i] > VALUE_MAX_INLINE));
		expect(has_value(world, store_meta(world->store)->revision - 1, old));

		/* the value outlives its item in the revision index */
		apply(world, put_command("other", "o"), true);
		compact(world);
		expect(has_value(world, 0, new));
	}
	apply(world, delete_command("k", NULL), true);
	compact(world);
	expect(!first_piece(world, &item));
	world_destroy(world);
}

/* No length wastes much space, in whatever order the keys come. */
void
test_values_fill_pages(void)
{
	/* some of the short ones fill a page to its last bytes */
	for (int len = 256; len <= 9000; len += len < 270 ? 2 : 1700)
	{
		World	   *world = world_create("values fill pages", TABLE, 0);
		char	   *value = make_value(len, 0);
		TreeStat	stat;

		for (int i = 0; i < 2000; i++)
			apply(world, put_command(psprintf("%d", i * 7919 % 2003), value),
				  true);
		tree_stat(world->tree, &stat);
		expect((double) (stat.pages - stat.free_pages) * BLCKSZ <
			   2000 * (len * 1.2 + 80));
		world_destroy(world);
	}
}

/* A damaged store must not look as if the key did not exist. */
void
test_value_missing(void)
{
	World	   *world = world_create("a missing value", TABLE, 0);
	MemoryContext context = CurrentMemoryContext;
	volatile int code = 0;
	TreeChange	change = {.remove = true};
	TreeItem	item;

	apply(world, put_command("k", make_value(2500, 0)), true);
	expect(first_piece(world, &item));
	change.key = item.key;
	change.key.minor++;
	tree_apply(world->tree, TREE_MAIN, &change, 1, NULL, 0);
	PG_TRY();
	{
		(void) has_value(world, 0, "");
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		code = geterrcode();
		FlushErrorState();
	}
	PG_END_TRY();
	expect(code == ERRCODE_DATA_CORRUPTED);
	world_destroy(world);
}
