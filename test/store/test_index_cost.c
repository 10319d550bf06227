/*-------------------------------------------------------------------------
 *
 * test_index_cost.c
 *	  The steps that reads take in a large store, with the sizes that ship.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_index_cost.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "build_requests.h"
#include "directed.h"
#include "store/read/range.h"

#define TABLE	"store_test_table"
#define KEYS	30000

static char *
key_name(int number)
{
	return psprintf("k%06d", number);
}

/* Put or delete n keys in a scattered order, out of those 0 mod "stride" */
static void
write_keys(World *world, int n, int stride, int offset, bool put)
{
	MemoryContext old = MemoryContextSwitchTo(world->step_context);

	for (int i = 0; i < n; i++)
	{
		char	   *key = key_name(i * 7919 % (KEYS / stride) * stride + offset);

		world_add_command(world, put ? put_command(key, "v") :
						  delete_command(key, NULL));
		if (i % 100 < 99 && i < n - 1)
			continue;
		world_apply_pending(world);
		while (store_index_step(world->store, world->tree))
			;
		MemoryContextReset(world->step_context);
	}
	MemoryContextSwitchTo(old);
}

static Etcdserverpb__RangeRequest *
keys_from(int first, int64 revision, int limit)
{
	Etcdserverpb__RangeRequest *request =
		range_op(key_name(first), "l", revision)->request_range;

	request->limit = limit;
	return request;
}

static int64
steps_of(World *world, const Etcdserverpb__RangeRequest *request, int64 count)
{
	int64		before = tree_steps;
	RangeCollector found;
	StoreRangeInfo info;

	range_collector_init(&found);
	expect(store_range(world->tree, NULL, request, true, collect_kv, &found,
					   &info) == STORE_OK);
	expect(info.count == count);
	return tree_steps - before;
}

/* Deleted keys cost nothing, also for a reader that is a little behind */
void
test_cost_of_the_present(void)
{
	World	   *world = world_create("cost of the present", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__Compare *none_leased =
		compare_number("k", ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE,
					   ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL, 0);
	int64		revision;
	int64		before;

	write_keys(world, KEYS / 2, 2, 1, true);
	write_keys(world, KEYS / 2, 2, 1, false);
	write_keys(world, 10, KEYS / 10, 0, true);
	expect(steps_of(world, keys_from(0, 0, 0), 10) < 100);

	write_keys(world, 100, 2, 1, true);
	revision = store_meta(world->store)->revision;
	write_keys(world, 100, 2, 1, false);
	expect(steps_of(world, keys_from(0, revision, 0), 110) < 1000);

	none_leased->range_end = text_bytes("l");
	add_compare(txn, none_leased);
	add_op(txn, true, put_op("other", "v"));
	before = tree_steps;
	world_add_command(world, txn_command(txn));
	world_apply_pending(world);
	expect(tree_steps - before < 100);
	expect(store_meta(world->store)->live_keys == 11);

	before = tree_steps;
	world_add_command(world, delete_command("k", "l"));
	world_apply_pending(world);
	expect(tree_steps - before < 100);
	world_destroy(world);
}

void
test_cost_of_pages(void)
{
	World	   *world = world_create("cost of pages", TABLE, 0);
	Etcdserverpb__RangeRequest *last = keys_from(0, 0, 10);
	int64		revision;
	int64		steps = 0;

	write_keys(world, KEYS, 1, 0, true);
	for (int first = 0; first < KEYS; first += 997)
		expect(steps_of(world, keys_from(first, 0, 10), KEYS - first) < 1500);
	last->sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	expect(steps_of(world, last, KEYS) < 2000);

	revision = store_meta(world->store)->revision;
	write_keys(world, KEYS / 5, 5, 0, false);
	for (int first = 0; first < KEYS; first += 50)
		steps += steps_of(world, keys_from(first, revision, 50), KEYS - first);
	expect(steps < (int64) 2 * KEYS);
	world_destroy(world);
}
