/*-------------------------------------------------------------------------
 *
 * test_snapshots.c
 *	  Directed tests of streaming the state from one store to another.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_snapshots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "storage/storage.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "build_requests.h"
#include "directed.h"
#include "store/copy/copy.h"
#include "store/copy/snapshot.h"
#include "store/mvcc/encoding.h"
#include "store/read/count.h"
#include "store/read/hash.h"
#include "store/read/meta.h"
#include "store/upkeep/index.h"

#define TABLE		"store_test_table"
#define OTHER_TABLE	"store_test_other_table"
#define LOG_TABLE	"store_test_log_table"

static World *
world_with_state(uint64 seed, int batches)
{
	World	   *world = world_create("snapshot", TABLE, seed);
	int			i;

	for (i = 0; i < batches; i++)
	{
		world_random_batch(world, 10);
		if (i % 10 == 5)
			world_compact(world, 1, 20);
	}
	return world;
}

/* The receiver: a store with other contents, and a log */
typedef struct Receiver
{
	Relation	tree;
	Relation	log;
} Receiver;

static void
make_receiver(Receiver *receiver)
{
	World	   *world = world_create("receiver", OTHER_TABLE, 99);
	int			i;

	for (i = 0; i < 20; i++)
		world_random_batch(world, 10);
	store_close(world->store);
	receiver->tree = world->tree;
	receiver->log = make_log(LOG_TABLE);
	logring_format(receiver->log, 0, 0, "log", 3);
}

static void
drop_receiver(Receiver *receiver)
{
	relation_close(receiver->tree, NoLock);
	relation_close(receiver->log, NoLock);
	drop_table(OTHER_TABLE);
	drop_table(LOG_TABLE);
}

static void
raise_finding(const char *relation, BlockNumber block, const char *finding,
			  void *arg)
{
	fail((World *) arg, "block %u: %s", block, finding);
}

/* There must be no item above the revision or the applied index of the tree. */
static void
expect_nothing_newer(Relation tree)
{
	Quorum__StoreMeta *meta = store_read_meta(tree);
	int64		revision = meta->revision;
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	TreeKey		first;
	TreeItem	item;
	KeyVersion	version;
	LeaseVersion lease;

	number_tree_key(&first, 0, 0, 0);
	tree_seek(scan, &first);
	while (tree_next(scan, &item))
	{
		expect(item.key.space != SPACE_LEASE_CHANGE ||
			   item.key.major <= meta->applied_index);
		expect(!decode_lease_key(&item.key, &lease) ||
			   lease.index <= meta->applied_index);
		expect((item.key.space != space_in_set(SPACE_REVISION, meta->key_set) &&
				item.key.space != space_in_set(SPACE_VALUE, meta->key_set)) ||
			   item.key.major <= (uint64) revision);
		expect(!decode_version_key(&item.key, meta->key_set, &version) ||
			   version.revision <= revision);
	}
	tree_scan_end(scan);
}

/* Run all checks of the world on the received state */
static void
check_received(World *world, Receiver *receiver)
{
	Relation	tree = world->tree;
	LogBounds	bounds;

	logring_read_bounds(receiver->log, &bounds);
	expect(bounds.base_index == store_read_meta(receiver->tree)->applied_index);
	expect(bounds.first_index == bounds.base_index + 1 &&
		   bounds.last_index == bounds.base_index);
	storage_check(receiver->log, STORAGE_LOG, raise_finding, world);
	expect_nothing_newer(receiver->tree);

	world->tree = receiver->tree;
	world_replay(world);
	world_check_state(world);
	world_check_reads(world, 40);
	world_random_batch(world, 20);
	world_compact_all(world);
	world_check_state(world);
	world_check_items(world);
	while (tree_collect_garbage(receiver->tree, 10))
		;
	world_check_state(world);
	store_close(world->store);
	world->tree = tree;
}

/* Like world_destroy(), for a world whose store is closed */
static void
drop_sender(World *world)
{
	relation_close(world->tree, NoLock);
	drop_table(TABLE);
}

/*
 * Stream the state to the receiver, in chunks of random size.  With write set,
 * the sender continues to write between the chunks, and to keep up its index.
 */
typedef struct Stream
{
	World	   *world;
	Receiver   *receiver;
	bool		write;
	int			chunks;
	Quorum__StoreMeta *meta;
} Stream;

static void
run_stream(void *arg)
{
	Stream	   *stream = arg;
	World	   *world = stream->world;
	StoreSnapshotReader *reader = store_snapshot_begin(world->tree,
													   &stream->meta);
	StoreSnapshotWriter *writer = store_install_begin(stream->receiver->tree,
													  stream->meta);
	char	   *chunk;
	uint32		len;

	stream->chunks = 0;
	while ((len = store_snapshot_next(reader, world->tree,
									  gen_number(&world->gen, 1500),
									  &chunk)) > 0)
	{
		expect(store_install_chunk(writer, stream->receiver->tree, chunk, len));
		pfree(chunk);
		stream->chunks++;
		if (stream->write && stream->chunks % 4 == 0)
		{
			int			blown = fuse;

			fuse = -1;
			world_random_batch(world, 3);
			store_index_spare(world->store, store_snapshot_spares(reader));
			while (store_index_step(world->store, world->tree))
				;
			fuse = blown;
		}
	}
	store_index_spare(world->store, 0);
	store_snapshot_end(reader);
	store_install_finish(writer, stream->receiver->tree, stream->receiver->log,
						 "meta", 4);
}

void
test_snapshot_copy(void)
{
	uint64		seed;

	for (seed = 1; seed <= 5; seed++)
	{
		World	   *world = world_with_state(seed, 60);
		Receiver	receiver;
		Stream		stream = {world, &receiver, false, 0, NULL};
		World		copy;
		char		log_meta[8];

		/* an early alarm, or a late compaction, leaves little to copy */
		while (world->model->revision - world->model->compacted < 50)
			world_random_batch(world, 10);
		make_receiver(&receiver);
		run_stream(&stream);
		expect(stream.chunks > 5);
		expect(logring_read_meta(receiver.log, log_meta, 8) == 4 &&
			   memcmp(log_meta, "meta", 4) == 0);
		check_messages_equal(world, "meta",
							 &store_read_meta(receiver.tree)->base,
							 &stream.meta->base);
		check_received(world, &receiver);
		copy = *world;
		copy.tree = receiver.tree;
		world_check_auth(&copy);
		drop_receiver(&receiver);
		drop_sender(world);
	}
}

/*
 * The received state is that of the beginning of the stream.  The later log
 * entries are applied to it.
 */
void
test_snapshot_while_writing(void)
{
	IndexSizes	shipped = store_index_sizes;
	int			few_keys = store_few_keys;
	uint64		seed;

	draw_index_sizes(11);
	for (seed = 11; seed <= 15; seed++)
	{
		World	   *world = world_with_state(seed, 60);
		Receiver	receiver;
		Stream		stream = {world, &receiver, true, 0, NULL};
		uint32		hash;
		uint32		hash_received;
		int64		revision;
		int64		compacted;

		make_receiver(&receiver);
		expect(store_hash_kv(world->tree, NULL, 0, &hash, &revision,
							 &compacted) == STORE_OK);
		run_stream(&stream);
		expect(stream.meta->applied_index < world->nentries);
		expect(store_hash_kv(receiver.tree, NULL, 0, &hash_received, &revision,
							 &compacted) == STORE_OK);
		expect(hash == hash_received && revision == stream.meta->revision);
		check_received(world, &receiver);
		drop_receiver(&receiver);
		drop_sender(world);
	}
	store_index_sizes = shipped;
	store_few_keys = few_keys;
}

/* The number of versions that are not archived */
static int
count_in_place(World *world)
{
	TreeScan   *scan = tree_scan_begin(world->tree, TREE_MAIN);
	TreeKey		first;
	TreeItem	item;
	int			n = 0;

	number_tree_key(&first, SPACE_KEY, 0, 0);
	tree_seek(scan, &first);
	while (tree_next(scan, &item) && item.key.space == SPACE_KEY)
		n++;
	tree_scan_end(scan);
	return n;
}

/* Deleted keys are archived during a stream, except those that it expects */
void
test_snapshot_while_archiving(void)
{
	World	   *world = world_create("snapshot", TABLE, 31);
	int			keys = 2 * store_index_sizes.deletions;
	StoreSnapshotReader *reader;
	StoreSnapshotWriter *writer;
	Quorum__StoreMeta *meta;
	Receiver	receiver;
	char	   *chunk;
	uint32		len;

	make_receiver(&receiver);
	for (int i = 0; i < keys; i++)
		world_apply(world, put_command(psprintf("old%04d", i), "v"));
	reader = store_snapshot_begin(world->tree, &meta);
	writer = store_install_begin(receiver.tree, meta);
	expect(store_snapshot_spares(reader) == PG_INT64_MAX);
	len = store_snapshot_next(reader, world->tree, 100, &chunk);

	for (int i = 0; i < keys; i++)
		world_apply(world, put_command(psprintf("new%04d", i), "v"));
	world_apply(world, delete_all_command());
	store_index_spare(world->store, store_snapshot_spares(reader));
	while (store_index_step(world->store, world->tree))
		;
	expect(count_in_place(world) == 2 * keys);

	for (; len > 0; len = store_snapshot_next(reader, world->tree, 100, &chunk))
		expect(store_install_chunk(writer, receiver.tree, chunk, len));
	store_snapshot_end(reader);
	store_install_finish(writer, receiver.tree, receiver.log, "meta", 4);
	expect(store_read_meta(receiver.tree)->live_keys == keys);

	store_index_spare(world->store, 0);
	while (store_index_step(world->store, world->tree))
		;
	expect(count_in_place(world) == 0);
	check_received(world, &receiver);
	drop_receiver(&receiver);
	drop_sender(world);
}

/*
 * The stream begins in the middle of an import.  The sender goes on with it
 * meanwhile, or only the receiver does afterwards.
 */
void
test_snapshot_during_import(void)
{
	for (uint64 seed = 21; seed <= 24; seed++)
	{
		World	   *world = world_create("snapshot", TABLE, seed);
		Receiver	receiver;
		Stream		stream = {world, &receiver, seed % 2 == 0, 0, NULL};

		make_receiver(&receiver);
		/* random commands begin no other import */
		world->gen.simple = true;
		world_apply(world, grant_command(7, 100));
		for (int i = 0; i < 100; i++)
			world_apply(world,
						put_lease_command(psprintf("k%04d", i), i % 2 * 7));
		store_export_bytes = 500;
		world->imports = world_export(world, 1, IMPORT_BUMP, true,
									  &world->nimports);
		world->imports[0]->import->planned_revision = 100000;
		while (world->next_import < world->nimports / 2)
			expect_error(world, world->imports[world->next_import++], STORE_OK);

		run_stream(&stream);
		expect(stream.meta->import->live_keys > 0);
		while (world->next_import < world->nimports)
			expect_error(world, world->imports[world->next_import++], STORE_OK);
		expect(store_meta(world->store)->revision >= 100000);
		check_received(world, &receiver);
		drop_receiver(&receiver);
		drop_sender(world);
	}
}

/*
 * The receiver is interrupted at any moment.  Its own state does not change,
 * and the next attempt succeeds.
 */
void
test_snapshot_interrupted(void)
{
	World	   *world = world_with_state(21, 40);
	Receiver	receiver;
	Stream		stream = {world, &receiver, true, 0, NULL};
	uint32		hash;
	int64		revision;
	int64		compacted;
	int			round;

	make_receiver(&receiver);
	expect(store_hash_kv(receiver.tree, NULL, 0, &hash, &revision,
						 &compacted) == STORE_OK);
	for (round = 0; round < 12; round++)
	{
		uint32		hash_now;

		fuse = round * 9;
		expect(!attempt(run_stream, &stream));
		world_reopen(world);
		expect(store_hash_kv(receiver.tree, NULL, 0, &hash_now, &revision,
							 &compacted) == STORE_OK);
		expect(hash_now == hash);
		storage_check(receiver.tree, STORAGE_TREE, raise_finding, world);
		if (round % 3 == 0)
		{
			while (tree_collect_garbage(receiver.tree, 3))
				;
		}
	}
	fuse = -1;
	run_stream(&stream);
	check_received(world, &receiver);
	drop_receiver(&receiver);
	drop_sender(world);
}

void
test_snapshot_damaged(void)
{
	World	   *world = world_with_state(31, 40);
	Receiver	receiver;
	Quorum__StoreMeta *meta;
	StoreSnapshotReader *reader;
	StoreSnapshotWriter *writer;
	char	   *chunks[2];
	uint32		lens[2];
	char	   *copy;
	uint32		at;

	make_receiver(&receiver);
	reader = store_snapshot_begin(world->tree, &meta);
	lens[0] = store_snapshot_next(reader, world->tree, 500, &chunks[0]);
	lens[1] = store_snapshot_next(reader, world->tree, 500, &chunks[1]);
	store_snapshot_end(reader);
	expect(lens[0] > 100 && lens[1] > 100);

	/* one wrong byte, or a truncated chunk */
	writer = store_install_begin(receiver.tree, meta);
	copy = palloc(lens[0]);
	for (at = 0; at < lens[0]; at += 11)
	{
		memcpy(copy, chunks[0], lens[0]);
		copy[at] ^= 0x10;
		expect(!store_install_chunk(writer, receiver.tree, copy, lens[0]));
		expect(!store_install_chunk(writer, receiver.tree, chunks[0], at));
	}

	/* chunks out of order or repeated */
	expect(!store_install_chunk(writer, receiver.tree, chunks[1], lens[1]));
	expect(store_install_chunk(writer, receiver.tree, chunks[0], lens[0]));
	expect(!store_install_chunk(writer, receiver.tree, chunks[0], lens[0]));
	expect(store_install_chunk(writer, receiver.tree, chunks[1], lens[1]));
	store_install_abort(writer, receiver.tree);
	storage_check(receiver.tree, STORAGE_TREE, raise_finding, world);
	drop_receiver(&receiver);
	world_destroy(world);
}

void
test_snapshot_incomplete(void)
{
	World	   *world = world_with_state(41, 20);
	Receiver	receiver;
	Quorum__StoreMeta *meta;
	StoreSnapshotReader *reader;
	StoreSnapshotWriter *writer;
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	volatile int sqlstate = 0;
	char	   *chunk;
	uint32		len;

	make_receiver(&receiver);
	reader = store_snapshot_begin(world->tree, &meta);
	writer = store_install_begin(receiver.tree, meta);
	len = store_snapshot_next(reader, world->tree, 100, &chunk);
	expect(store_install_chunk(writer, receiver.tree, chunk, len));

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		store_install_finish(writer, receiver.tree, receiver.log, "meta", 4);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		sqlstate = CopyErrorData()->sqlerrcode;
		RollbackAndReleaseCurrentSubTransaction();
		FlushErrorState();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	expect(sqlstate == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE);
	drop_receiver(&receiver);
	world_destroy(world);
}

/*
 * Several snapshots in succession, with and without removing the garbage of
 * the previous one
 */
void
test_snapshots_in_succession_18055(void)
{
	World	   *world = world_with_state(51, 40);
	Receiver	receiver;
	Stream		stream = {world, &receiver, true, 0, NULL};
	int			round;

	make_receiver(&receiver);
	for (round = 0; round < 6; round++)
	{
		run_stream(&stream);
		if (round % 2 == 1)
			(void) tree_collect_garbage(receiver.tree, 5);
		storage_check(receiver.tree, STORAGE_TREE, raise_finding, world);
	}
	check_received(world, &receiver);
	drop_receiver(&receiver);
	drop_sender(world);
}
