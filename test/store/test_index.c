/*-------------------------------------------------------------------------
 *
 * test_index.c
 *	  Random reads, while the writer archives, counts, compacts and crashes.
 *
 * The writer runs between any two steps of a reader.  The oracle is a table
 * that says for each revision and key when it was last put.  Some stores begin
 * with cluster version 1 or 2.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_index.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/memutils.h"

#include "build_requests.h"
#include "directed.h"
#include "store/mvcc/versions.h"
#include "store/read/count.h"
#include "store/read/events.h"
#include "store/upkeep/index.h"
#include "store/upkeep/ledger.h"

#define KEYS		300
#define REVISIONS	8000

static struct
{
	World	   *world;
	Gen		   *gen;
	int16		(*put_at)[KEYS];	/* by revision; 0: the key is absent */
	int			revision;
	int			key_len;
	int			value_len;
	int			deletions;		/* in percent of the commands */
	int			rarity;			/* of the writer's turns among reads */
}			run;

PG_FUNCTION_INFO_V1(store_test_index);

/* Make the index so fine that small stores need all of it */
void
draw_index_sizes(uint64 seed)
{
	Gen			gen;

	gen_init(&gen, seed + 2000000);
	store_index_sizes.changes = 2 + gen_number(&gen, 30);
	store_index_sizes.deletions = 1 + gen_number(&gen, 6);
	store_index_sizes.versions = 1 + gen_number(&gen, 2);
	store_index_sizes.tally = 1 << gen_number(&gen, 3);
	store_index_sizes.fanout = 2 + gen_number(&gen, 3);
	ledger_group_limit = 2 << gen_number(&gen, 6);
	store_few_keys = 1 + gen_number(&gen, 3);
}

static void
index_step(void *arg)
{
	World	   *world = arg;

	(void) store_index_step(world->store, world->tree);
}

/* Take steps, of which some crash */
void
world_index(World *world, int steps)
{
	while (steps-- > 0)
	{
		if (gen_chance(&world->gen, 10))
			fuse = gen_number(&world->gen, 1 + gen_number(&world->gen, 30));
		if (!attempt(index_step, world))
			world_replay(world);
	}
}

/* Long keys make small leaves */
static char *
key_name(int number)
{
	return psprintf("%0*d", run.key_len, number);
}

static int
key_number(const Mvccpb__KeyValue *kv)
{
	const uint8 *digits = kv->key.data + kv->key.len - 3;

	return (digits[0] - '0') * 100 + (digits[1] - '0') * 10 + digits[2] - '0';
}

static Quorum__Command *
draw_write(void)
{
	int16	   *next = run.put_at[run.revision + 1];
	int			key = gen_chance(run.gen, 25) ? gen_number(run.gen, 3) * 100 :
		gen_number(run.gen, KEYS);
	int			end = key + 1 + gen_number(run.gen,
										   gen_chance(run.gen, 10) ? 80 : 2);
	Quorum__Command *command;

	memcpy(next, run.put_at[run.revision], sizeof(run.put_at[0]));
	if (gen_chance(run.gen, run.deletions))
	{
		command = delete_command(key_name(key), key_name(end));
		while (key < Min(end, KEYS))
			next[key++] = 0;
	}
	else
	{
		command = put_command(key_name(key), "");
		command->put->value = long_bytes('v', run.value_len);
		next[key] = (int16) (run.revision + 1);
	}
	if (memcmp(next, run.put_at[run.revision], sizeof(run.put_at[0])) != 0)
		run.revision++;
	return command;
}

static void
writers_turn(void)
{
	World	   *world = run.world;

	for (int n = gen_number(run.gen, 8); n > 0 && run.revision < REVISIONS; n--)
		world_add_command(world, draw_write());
	if (gen_chance(run.gen, 3))
		world_add_command(world, compact_command(run.revision -
												 gen_number(run.gen, Min(run.revision, 1 << gen_number(run.gen, 11)))));
	world_apply_pending(world);
	expect(world->store->meta->revision == run.revision);
	world_index(world, gen_number(run.gen, 10));
	world_compact(world, gen_number(run.gen, 12), 1 + gen_number(run.gen, 30));
}

static void
interrupt_reader(void)
{
	if (gen_number(run.gen, run.rarity) != 0)
		return;
	before_tree_read = NULL;
	writers_turn();
	before_tree_read = interrupt_reader;
}

/* Read the pages of a range, or its first one */
static void
check_pages(int from, int end, int revision)
{
	int			limit = gen_chance(run.gen, 20) ? 0 : 1 + gen_number(run.gen, 9);
	int			step = gen_chance(run.gen, 20) ? -1 : 1;
	StoreRangeInfo info;

	do
	{
		Etcdserverpb__RangeRequest *request =
			range_op(key_name(from), key_name(end), revision)->request_range;
		RangeCollector found;
		int			count = 0;

		if (end == KEYS)
			request->range_end = long_bytes('\0', 1);
		if (step < 0)
			request->sort_order =
				ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
		request->limit = limit;
		range_collector_init(&found);
		if (store_range(run.world->tree, NULL, request, true, collect_kv,
						&found, &info) != STORE_OK)
		{
			expect(revision < run.world->store->meta->compacted_revision);
			return;
		}
		for (int key = step > 0 ? from : end - 1; key >= from && key < end;
			 key += step)
		{
			const Mvccpb__KeyValue *kv;

			if (run.put_at[revision][key] == 0 || (++count > limit && limit > 0))
				continue;
			expect(count <= (int) found.response->n_kvs);
			kv = found.response->kvs[count - 1];
			expect(key_number(kv) == key && (int) kv->value.len == run.value_len);
			expect(kv->mod_revision == run.put_at[revision][key]);
		}
		expect(info.count == count && info.more == (limit > 0 && count > limit));
		expect((int) found.response->n_kvs == (info.more ? limit : count));
		if (info.more)
			from = key_number(found.response->kvs[limit - 1]) + 1;
	} while (info.more && step > 0 && gen_chance(run.gen, 50));
}

static void
check_key(int key, int revision)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	if (store_get(run.world->tree, NULL, key_name(key), run.key_len, revision,
				  &kv, &info) == STORE_OK)
		expect((kv != NULL ? kv->mod_revision : 0) == run.put_at[revision][key]);
}

static void
check_events(int from, int end, int after)
{
	int			until = Min(after + 40, run.revision);
	EventCollector found;
	int64		next_after;
	int			n = 0;

	event_collector_init(&found);
	(void) store_events(run.world->tree, NULL, key_name(from), run.key_len,
						key_name(end), end > from + 1 ? run.key_len : 0, after,
						until, true, 0, collect_event, &found, &next_after);
	if (after < run.world->store->meta->compacted_revision)
		return;
	for (int revision = after + 1; revision <= until; revision++)
	{
		for (int key = from; key < end; key++)
		{
			int			before = run.put_at[revision - 1][key];
			const Mvccpb__Event *event;

			if (run.put_at[revision][key] == before)
				continue;
			expect(n < found.n);
			event = found.events[n++];
			expect(key_number(event->kv) == key);
			expect(event->kv->mod_revision == revision);
			expect(before == (event->prev_kv ? event->prev_kv->mod_revision : 0));
		}
	}
	expect(n == found.n);
}

static void
readers_turn(void)
{
	int			age = gen_number(run.gen, 1 << gen_number(run.gen, 9));
	int			revision = Max(run.revision - age, 1);
	int			from = gen_number(run.gen, 1 + gen_number(run.gen, KEYS));
	int			end = from + 1 + gen_number(run.gen, KEYS);
	int			hot = gen_number(run.gen, 3) * 100;

	before_tree_read = interrupt_reader;
	run.rarity = 30 + gen_number(run.gen, 200);
	check_pages(from, Min(end, KEYS), revision);
	check_events(from, Min(end, KEYS), revision);
	check_events(hot, hot + 1, revision);
	run.rarity = 3;
	check_key(hot, run.revision);
	check_key(from, revision);
	before_tree_read = NULL;
}

/* A compaction removes in any order what lies before a put that it covers */
static bool
is_compacted_away(int key, int64 revision)
{
	while (++revision <= run.world->store->meta->compacted_revision)
	{
		if (run.put_at[revision][key] != 0)
			return true;
	}
	return false;
}

/* A tombstone must not leave SPACE_KEY before the version that it hides */
static void
check_tombstones(void)
{
	VersionScan *scan = versions_begin(run.world->tree, 0, VERSIONS_PRESENT,
									   NULL);
	int64		newer[KEYS] = {0};
	TreeItem	item;
	KeyVersion	version;

	while (versions_next(scan, &item) &&
		   decode_version_key(&item.key, 0, &version))
	{
		int			key = atoi(pnstrdup(version.key + version.key_len - 3, 3));
		int64		end = version.revision;

		while (end <= run.revision && run.put_at[end][key] == version.revision)
			end++;
		expect(end == version.revision || end > run.revision ||
			   run.put_at[end][key] != 0 || newer[key] == end ||
			   is_compacted_away(key, end));
		newer[key] = version.revision;
	}
	versions_end(scan);
}

/* A key that comes and goes is archived in moves that end at any version */
void
test_archive_in_parts(void)
{
	IndexSizes	shipped = store_index_sizes;
	World	   *world = world_create("archive in parts", "store_test_index", 0);

	run.world = world;
	run.put_at = palloc0((REVISIONS + 1) * sizeof(run.put_at[0]));
	run.revision = 1;
	for (int changes = 2; changes < 12; changes++)
	{
		store_index_sizes.changes = changes;
		for (int i = 0; i < 2 * changes; i++)
		{
			world_add_command(world, put_command("000", "v"));
			world_add_command(world, delete_command("000", NULL));
			run.put_at[run.revision + 1][0] = (int16) (run.revision + 1);
			run.revision += 2;
		}
		world_apply_pending(world);
		while (store_index_step(world->store, world->tree))
			check_tombstones();
		expect(world->store->meta->archived_revision == run.revision);
	}
	store_index_sizes = shipped;
	world_destroy(world);
}

/* At rest, the tallies of each level are right, and leave no gap */
static void
check_tallies(void)
{
	World	   *world = run.world;
	int			steps = 0;

	world_replay(world);
	while (store_index_step(world->store, world->tree))
		expect(++steps < 100000);
	if (world->store->meta->counted_from == 0)
		return;
	for (int level = 0; level < TALLY_LEVELS; level++)
	{
		Bound		at = BOUND_FIRST;
		TallyScan	tallies;
		Tally		tally;
		int			key = 0;

		tallies_begin(&tallies, world->tree, 0, level, at);
		while (tallies_next(&tallies, &tally))
		{
			expect(bound_order(tally.lower, at) == 0);
			expect(level > 0 || !balance_is_needed(level, &tally));
			at = bound_copy(tally.upper);
			while (key < KEYS && bound_order(text_bytes(key_name(key)), at) < 0)
				tally.count -= run.put_at[run.revision][key++] != 0;
			expect(tally.count == 0);
		}
		tallies_end(&tallies);
		expect(bound_is_end(at));
	}
}

static void
set_cluster_version(uint32 version)
{
	run.world->store->meta->format = version;
	store_write_upkeep(run.world->store, run.world->tree, NULL, 0);
}

Datum
store_test_index(PG_FUNCTION_ARGS)
{
	static const int key_lens[] = {3, 3, 150, 150, 500, 500, 2000};
	static const int value_lens[] = {0, 100, 2100};
	uint64		seed = PG_GETARG_INT64(0);
	int			rounds = PG_GETARG_INT32(1);
	MemoryContext old;

	draw_index_sizes(seed);
	run.world = world_create("index test", "store_test_index", seed);
	run.gen = &run.world->gen;
	run.put_at = palloc0((REVISIONS + 1) * sizeof(run.put_at[0]));
	run.revision = 1;
	run.key_len = key_lens[gen_number(run.gen, lengthof(key_lens))];
	run.value_len = value_lens[gen_number(run.gen, lengthof(value_lens))];
	set_cluster_version(1 + gen_number(run.gen, CLUSTER_VERSION_SERVED));

	old = MemoryContextSwitchTo(run.world->step_context);
	for (int i = 0; i < rounds; i++)
	{
		if (i % 25 == 0)
			run.deletions = 1 + gen_number(run.gen, 1 + gen_number(run.gen, 60));
		if (i == rounds / 3)
			set_cluster_version(CLUSTER_VERSION_SERVED);
		writers_turn();
		world_census(run.world, i == rounds - 1);
		check_tombstones();
		readers_turn();
		MemoryContextReset(run.world->step_context);
	}
	check_tallies();
	MemoryContextSwitchTo(old);
	world_destroy(run.world);
	PG_RETURN_VOID();
}
