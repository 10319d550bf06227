/*-------------------------------------------------------------------------
 *
 * test_imports.c
 *	  Directed tests of export and import.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_imports.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/instrument.h"

#include "build_requests.h"
#include "directed.h"
#include "store/command.h"
#include "store/copy/copy.h"
#include "store/read/meta.h"
#include "store/store_int.h"

#define SOURCE	"store_test_source"
#define TARGET	"store_test_target"

static Quorum__Command *
discard_command(uint64 import)
{
	Quorum__Command *command = palloc(sizeof(*command));

	quorum__command__init(command);
	command->origin = 1;
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = palloc(sizeof(*command->import));
	quorum__import_request__init(command->import);
	command->import->copy = import;
	command->import->discard = true;
	return command;
}

/*
 * A store with n keys, one deleted key, one key with a lease, and one lease
 * without keys
 */
static World *
make_source(int n)
{
	World	   *world = world_create("source of a copy", SOURCE, 0);
	Quorum__Command *put;
	int			i;

	for (i = 0; i < n; i++)
	{
		world_apply(world,
					put_command(psprintf("k%04d", i), psprintf("v%d", i)));
		if (i % 3 == 0)
			world_apply(world, put_command(psprintf("k%04d", i / 2), "again"));
	}
	world_apply(world, delete_command("k0001", NULL));
	world_apply(world, grant_command(7, 100));
	world_apply(world, grant_command(8, 200));
	put = put_command("leased", "x");
	put->put->lease = 7;
	world_apply(world, put);
	store_export_bytes = 500;
	return world;
}

static Mvccpb__KeyValue *
get_key(World *world, const char *key)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	expect(store_get(world->tree, NULL, key, strlen(key), 0, &kv,
					 &info) == STORE_OK);
	return kv;
}

void
test_import_refusals(void)
{
	World	   *source = make_source(60);
	World	   *target = world_create("target of a copy", TARGET, 0);
	Quorum__Command **copy;
	Quorum__Command **other;
	Quorum__Command *swapped;
	int			n;
	int			i;

	copy = world_export(source, 1, IMPORT_KEEP, false, &n);
	other = world_export(source, 2, IMPORT_KEEP, false, &n);
	expect(n > 6);

	/* chunks must be imported in order */
	expect_error(target, copy[1], STORE_IMPORT_OVERTAKEN);
	expect_error(target, copy[0], STORE_OK);
	expect_error(target, copy[2], STORE_IMPORT_OVERTAKEN);
	expect_error(target, copy[1], STORE_OK);
	expect_error(target, copy[1], STORE_IMPORT_OVERTAKEN);
	expect_error(target, copy[n - 1], STORE_IMPORT_OVERTAKEN);

	/* a new import replaces the current one */
	expect_error(target, other[0], STORE_OK);
	expect_error(target, copy[2], STORE_IMPORT_OVERTAKEN);
	expect_error(target, other[1], STORE_OK);

	/* chunks of another copy, and invalid bytes */
	swapped = copy[2];
	swapped->import->copy = 2;
	expect_error(target, swapped, STORE_IMPORT_DAMAGED);
	swapped->import->items.len--;
	expect_error(target, swapped, STORE_IMPORT_DAMAGED);
	swapped->import->items.len = 3;
	expect_error(target, swapped, STORE_IMPORT_DAMAGED);
	for (i = 2; i < n - 1; i++)
		expect_error(target, other[i], STORE_OK);

	/* an unfinished import is not visible, and can be discarded */
	expect(get_key(target, "k0000") == NULL &&
		   store_meta(target->store)->revision == 1);
	expect_error(target, discard_command(2), STORE_OK);
	expect_error(target, other[n - 1], STORE_IMPORT_OVERTAKEN);
	expect_error(target, discard_command(2), STORE_OK);
	world_compact_all(target);
	world_check_items(target);

	/* the target store is not empty, or its revision is too high */
	world_apply(target, put_command("mine", "x"));
	for (i = 0; i < n - 1; i++)
		expect_error(target, other[i], STORE_OK);
	expect_error(target, other[n - 1], STORE_IMPORT_NOT_EMPTY);
	other[n - 1]->import->replace = true;
	for (i = 0; i < 4; i++)
		world_apply(target, put_command("mine", "x"));
	expect_error(target, other[n - 1], STORE_IMPORT_REVISION);
	other[n - 1]->import->revision = 3;
	expect_error(target, other[n - 1], STORE_IMPORT_REVISION);
	other[n - 1]->import->revision = IMPORT_BUMP;
	expect(world_apply(target, other[n - 1])->revision > 1000000000);
	expect(get_key(target, "mine") == NULL &&
		   get_key(target, "k0000")->version == 2);
	expect(get_key(target, "k0001") == NULL);
	expect(get_key(target, "leased")->lease == 7);
	world_check_state(target);
	world_compact_all(target);
	world_check_state(target);
	world_check_items(target);

	world_destroy(target);
	world_destroy(source);
}

/* Replace what the store has; returns the result of the last command */
static Quorum__Result *
import_again(World *source, World *target, uint64 copy, int64 revision)
{
	int			n;
	int			i;
	Quorum__Command **commands = world_export(source, copy, revision, true, &n);

	for (i = 0; i < n - 1; i++)
		expect_error(target, commands[i], STORE_OK);
	return world_apply(target, commands[n - 1]);
}

/* After an import at the highest revision there is room for others. */
void
test_import_highest_revision(void)
{
	World	   *source = make_source(10);
	World	   *target = world_create("target of a copy", TARGET, 0);
	int64		highest = PG_INT64_MAX / 4;

	expect(import_again(source, target, 1, highest + 1)->error ==
		   STORE_NUMBER_OUT_OF_RANGE);
	expect(import_again(source, target, 2, highest)->revision == highest);
	expect(import_again(source, target, 3, highest)->error ==
		   STORE_IMPORT_REVISION);
	expect(import_again(source, target, 4, IMPORT_BUMP)->revision > highest);
	expect(import_again(source, target, 5, IMPORT_BUMP)->revision >
		   highest + 2000000000);
	expect(world_apply(target, put_command("k", "v"))->error == STORE_OK);
	world_check_state(target);
	world_destroy(target);
	world_destroy(source);
}

/*
 * After an import into an empty store, everything except the history is the
 * same
 */
void
test_import_keeps_revisions(void)
{
	World	   *source = make_source(300);
	World	   *target = world_create("target of a copy", TARGET, 0);
	Quorum__Command **copy;
	int			n;
	int			i;

	/* the export is of the state in which it began */
	copy = world_export(source, 1, IMPORT_KEEP, false, &n);
	for (i = 0; i < n; i++)
		expect_error(target, copy[i], STORE_OK);
	expect(store_meta(target->store)->revision ==
		   store_meta(source->store)->revision);
	expect(store_meta(target->store)->live_keys ==
		   store_meta(source->store)->live_keys);
	expect(store_meta(target->store)->compacted_revision ==
		   store_meta(target->store)->revision);
	for (i = 0; i < 300; i++)
	{
		Mvccpb__KeyValue *a = get_key(source, psprintf("k%04d", i));
		Mvccpb__KeyValue *b = get_key(target, psprintf("k%04d", i));

		expect((a == NULL) == (b == NULL));
		if (a != NULL)
			check_messages_equal(target, "imported key", &b->base, &a->base);
	}
	expect(world_apply(target, put_command("next", "x"))->revision ==
		   store_meta(source->store)->revision + 1);
	world_check_state(target);
	world_compact_all(target);
	world_check_items(target);
	world_destroy(target);
	world_destroy(source);
}

static void
apply_pending(void *arg)
{
	world_apply_pending((World *) arg);
}

/*
 * The last command of an import writes keys to the tree before the meta.
 * After a crash at any point none of them is visible or left over, and the
 * command can be applied again.
 */
void
test_import_crashes(void)
{
	World	   *source = make_source(40);
	int			step;

	for (step = 0; step < 200; step += 7)
	{
		World	   *target = world_create("target of a copy", TARGET, 0);
		Quorum__Command **copy;
		int			n;
		int			i;

		store_spill_versions = 8;
		for (i = 0; i < 10; i++)
			world_apply(target, put_command(psprintf("k%04d", i * 2), "old"));
		copy = world_export(source, 1, 500, true, &n);
		for (i = 0; i < n - 1; i++)
			expect_error(target, copy[i], STORE_OK);

		world_add_command(target, copy[n - 1]);
		fuse = step;
		if (!attempt(apply_pending, target))
		{
			world_reopen(target);
			expect(store_meta(target->store)->revision == 11);
			expect(get_key(target, "k0002")->mod_revision == 3);
			expect(get_key(target, "k0003") == NULL);
			world_replay(target);
		}
		(void) model_apply(target->model, copy[n - 1]);
		expect(store_meta(target->store)->revision == 500);
		world_check_state(target);
		world_compact_all(target);
		world_check_items(target);
		world_destroy(target);
	}
	store_spill_versions = 8192;
	world_destroy(source);
}

/* ---------- copies with history ---------- */

static Quorum__Command *
chunk_command(Quorum__CopyChunk *chunk, int number)
{
	Quorum__Command *command = palloc(sizeof(*command));
	uint32		len;

	chunk->copy = 5;
	chunk->number = number;
	quorum__command__init(command);
	command->origin = 1;
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = palloc(sizeof(*command->import));
	quorum__import_request__init(command->import);
	command->import->copy = 3;
	command->import->number = number;
	command->import->items.data = (uint8_t *) copy_pack(chunk, &len);
	command->import->items.len = len;
	command->import->last = chunk->trailer != NULL;
	return command;
}

/* Is this change, or the state that it made, still there after a compaction? */
static bool
is_kept(Model *model, const ModelChange *change)
{
	return change->main > model->compacted ||
		(!change->deleted &&
		 model_version(model, change->key, model->compacted) == change);
}

static void
add_provenance(World *source, Quorum__CopyChunk *chunk)
{
	ProvenanceReader *reader = provenance_begin(store_meta(source->store));
	ProvenanceBlock block;
	int64		from = 0;
	int			max = 0;

	while (provenance_next_block(reader, source->tree, &from, &block))
	{
		if (block.len == 0)
			continue;
		chunk->provenance = array_grow(chunk->provenance, chunk->n_provenance,
									   &max, sizeof(ProtobufCBinaryData));
		chunk->provenance[chunk->n_provenance++] = bytes_copy(block.bytes, block.len);
	}
}

/*
 * The commands that import all changes of the source since its compaction, one
 * change in each chunk
 */
Quorum__Command **
world_export_history(World *source, int *n)
{
	Model	   *model = source->model;
	Quorum__Command **commands = palloc((model->nchanges + 4) *
										sizeof(Quorum__Command *));
	Quorum__CopyChunk chunk = QUORUM__COPY_CHUNK__INIT;
	Quorum__CopyHeader header = QUORUM__COPY_HEADER__INIT;
	Quorum__CopyLease lease = QUORUM__COPY_LEASE__INIT;
	Quorum__CopyLease *leases = &lease;
	Quorum__CopyTrailer trailer = QUORUM__COPY_TRAILER__INIT;
	int			i;

	header.revision = model->revision;
	header.history = true;
	header.compacted_revision = Max(model->compacted, 0);
	chunk.header = &header;
	*n = 0;
	commands[(*n)++] = chunk_command(&chunk, 0);
	chunk.header = NULL;

	lease.id = 7;
	lease.ttl = 100;
	chunk.leases = &leases;
	chunk.n_leases = 1;
	commands[(*n)++] = chunk_command(&chunk, 1);
	chunk.n_leases = 0;

	add_provenance(source, &chunk);
	if (chunk.n_provenance > 0)
		commands[(*n)++] = chunk_command(&chunk, 2);
	chunk.n_provenance = 0;

	for (i = 0; i < model->nchanges; i++)
	{
		const ModelChange *change = &model->changes[i];
		Quorum__CopyKey key = QUORUM__COPY_KEY__INIT;
		Quorum__CopyKey *keys = &key;

		if (!is_kept(model, change))
			continue;
		key.key.data = (uint8_t *) model->keys[change->key].data;
		key.key.len = model->keys[change->key].len;
		key.mod_revision = change->main;
		key.sub = change->sub;
		key.deleted = change->deleted;
		if (!change->deleted)
		{
			key.create_revision = change->create_revision;
			key.version = change->version;
			key.lease = change->lease;
			key.value.data = (uint8_t *) change->value;
			key.value.len = change->value_len;
		}
		chunk.keys = &keys;
		chunk.n_keys = 1;
		commands[*n] = chunk_command(&chunk, *n);
		(*n)++;
		trailer.keys++;
	}
	chunk.n_keys = 0;
	trailer.leases = 1;
	chunk.trailer = &trailer;
	commands[*n] = chunk_command(&chunk, *n);
	(*n)++;
	return commands;
}

/* A store with deleted, replaced and leased keys, compacted in the middle */
static World *
make_history(void)
{
	World	   *source = make_source(40);
	Etcdserverpb__TxnRequest *txn = make_txn();

	world_apply(source, compact_command(30));
	world_apply(source, put_lease_command("k0003", 7));
	world_apply(source, put_command("k0003", "no lease"));
	world_apply(source, grant_command(99, 100));
	world_apply(source, put_lease_command("k0004", 99));
	world_apply(source, revoke_command(99));
	world_apply(source, delete_command("k0010", "k0020"));
	world_apply(source, put_command("k0012", "back"));
	add_op(txn, true, put_op("k0005", "in a transaction"));
	add_op(txn, true, delete_op("k0030", "k0033"));
	world_apply(source, txn_command(txn));
	return source;
}

static void
check_imported(World *target)
{
	world_check_state(target);
	world_check_reads(target, 200);
	world_compact_all(target);
	world_check_items(target);
	world_check_reads(target, 50);
}

/*
 * In a new store the history can be read as in the source.  In one that is in
 * use the revisions are raised, and there is no history.
 */
void
test_import_history(void)
{
	World	   *source = make_history();
	World	   *target = world_create("target of a copy", TARGET, 0);
	Quorum__Command **copy;
	int			n;
	int			i;

	copy = world_export_history(source, &n);
	for (i = 0; i < n; i++)
		expect_error(target, copy[i], STORE_OK);
	expect(store_meta(target->store)->revision ==
		   store_meta(source->store)->revision);
	expect(store_meta(target->store)->compacted_revision == 30);
	expect(store_meta(target->store)->live_keys ==
		   store_meta(source->store)->live_keys);
	expect(get_key(target, "leased")->lease == 7);
	check_imported(target);

	copy[n - 1]->import->revision = IMPORT_BUMP;
	expect_error(target, copy[0], STORE_OK);
	for (i = 1; i < n - 1; i++)
		expect_error(target, copy[i], STORE_OK);
	expect_error(target, copy[n - 1], STORE_IMPORT_NOT_EMPTY);
	copy[n - 1]->import->replace = true;
	expect_error(target, copy[n - 1], STORE_OK);
	expect(store_meta(target->store)->compacted_revision ==
		   store_meta(target->store)->revision);
	expect(store_meta(target->store)->live_keys ==
		   store_meta(source->store)->live_keys);
	check_imported(target);

	/* changes must be in order */
	copy[3]->import->number = 2;
	expect_error(target, copy[0], STORE_OK);
	expect_error(target, copy[1], STORE_OK);
	expect_error(target, copy[3], STORE_IMPORT_DAMAGED);
	world_destroy(target);
	world_destroy(source);
}

void
test_import_history_crashes(void)
{
	World	   *source = make_history();
	int			step;

	store_spill_versions = 8;
	for (step = 0; step < 150; step += 11)
	{
		World	   *target = world_create("target of a copy", TARGET, 0);
		Quorum__Command **copy;
		int			n;
		int			i;

		copy = world_export_history(source, &n);
		for (i = 0; i < n - 1; i++)
			expect_error(target, copy[i], STORE_OK);
		world_add_command(target, copy[n - 1]);
		fuse = step;
		if (!attempt(apply_pending, target))
		{
			world_reopen(target);
			expect(store_meta(target->store)->revision == 1);
			expect(get_key(target, "k0000") == NULL);
			world_replay(target);
		}
		(void) model_apply(target->model, copy[n - 1]);
		check_imported(target);
		world_destroy(target);
	}
	store_spill_versions = 8192;
	world_destroy(source);
}

/* ---------- imports that write their keys as they arrive ---------- */

/* The commands that replace what a store has, and leave it at a revision */
static Quorum__Command **
ahead_commands(World *source, uint64 import, int64 revision, int *n)
{
	Quorum__Command **copy = world_export(source, import, revision, true, n);

	copy[0]->import->planned_revision = revision;
	return copy;
}

static void
apply_all(World *world, Quorum__Command **commands, int n)
{
	for (int i = 0; i < n; i++)
		expect_error(world, commands[i], STORE_OK);
}

/* The pages that the last command uses, if it replaces n keys by as many */
static int64
last_step_pages(int nkeys)
{
	World	   *world = make_source(nkeys);
	int			n;
	Quorum__Command **copy = ahead_commands(world, 1, 100000, &n);
	int64		pages;

	apply_all(world, copy, n - 1);
	world_add_command(world, copy[n - 1]);
	pages = -pgBufferUsage.shared_blks_hit - pgBufferUsage.shared_blks_read;
	world_apply_pending(world);
	pages += pgBufferUsage.shared_blks_hit + pgBufferUsage.shared_blks_read;
	(void) model_apply(world->model, copy[n - 1]);
	expect(store_meta(world->store)->revision == 100000);
	check_imported(world);

	/* estimates count the new keys, when the old ones are gone */
	while (store_compact_slice(world->store, world->tree, 50))
		;
	expect(store_command_estimate(world->tree, 100000,
								  delete_all_command()) >= nkeys / 2);
	world_destroy(world);
	return pages;
}

/* The work of the last command does not grow with the keys, old or new. */
void
test_import_ahead_last_step(void)
{
	int64		few = last_step_pages(200);

	expect(few > 0 && last_step_pages(2000) < 2 * few);
}

/* Other writes go on, and may use up the revisions that were planned. */
void
test_import_ahead_refusals(void)
{
	World	   *source = make_source(60);
	World	   *target = world_create("target of a copy", TARGET, 0);
	int64		revision = store_meta(source->store)->revision;
	Quorum__Command **copy;
	int			n;

	copy = ahead_commands(source, 1, revision - 1, &n);
	expect_error(target, copy[0], STORE_IMPORT_REVISION);

	/* writes at the same revisions as the keys of the import */
	copy = ahead_commands(source, 2, revision, &n);
	apply_all(target, copy, n - 2);
	for (int i = 0; i < 20; i++)
		world_apply(target, put_command(psprintf("k%04d", i * 2), "mine"));
	expect(get_key(target, "k0003") == NULL);
	check_imported(target);
	expect_error(target, copy[n - 2], STORE_IMPORT_REVISION);

	copy = ahead_commands(source, 3, revision + 30, &n);
	apply_all(target, copy, n - 1);
	copy[n - 1]->import->replace = false;
	expect_error(target, copy[n - 1], STORE_IMPORT_NOT_EMPTY);
	copy[n - 1]->import->replace = true;
	for (int i = 0; i < 30; i++)
		world_apply(target, put_command("mine", "x"));
	expect_error(target, copy[n - 1], STORE_IMPORT_REVISION);
	expect_error(target, discard_command(3), STORE_OK);
	check_imported(target);

	/* a lease of the copy is granted and revoked in the middle */
	copy = ahead_commands(source, 4, 1000, &n);
	apply_all(target, copy, n - 1);
	world_apply(target, grant_command(7, 5));
	world_apply(target, put_lease_command("leased", 7));
	world_apply(target, revoke_command(7));
	world_compact_all(target);
	expect_error(target, copy[n - 1], STORE_OK);
	expect(get_key(target, "mine") == NULL &&
		   get_key(target, "leased")->lease == 7);
	world_apply(target, revoke_command(7));
	expect(get_key(target, "leased") == NULL);
	check_imported(target);
	world_destroy(target);
	world_destroy(source);
}

/* The history stays, but not that of the store before. */
void
test_import_ahead_history(void)
{
	World	   *source = make_history();
	World	   *target = world_create("target of a copy", TARGET, 0);
	int			n;
	Quorum__Command **copy = world_export_history(source, &n);

	copy[0]->import->planned_revision = source->model->revision;
	apply_all(target, copy, n);
	expect(store_meta(target->store)->compacted_revision == 30);
	expect(store_meta(target->store)->live_keys ==
		   store_meta(source->store)->live_keys);
	check_imported(target);

	copy[0]->import->planned_revision = 1000;
	copy[n - 1]->import->replace = true;
	apply_all(target, copy, n);
	expect(store_meta(target->store)->compacted_revision == 1000);
	check_imported(target);
	world_destroy(target);
	world_destroy(source);
}

/* Give n keys from "k0025" on a lease.  A source has the first of them too. */
static void
hold_keys(World *world, int n)
{
	world_apply(world, grant_command(7, 50));
	for (int i = 0; i < n; i++)
		world_apply(world, put_lease_command(psprintf("k%04d", 25 + i), 7));
}

/* Keys with a lease stay, more than one slice of them, and the copy's go. */
void
test_import_keys_only(void)
{
	World	   *source = make_history();
	World	   *target = world_create("target of a copy", TARGET, 0);
	int			n;
	Quorum__Command **copy = world_export_history(source, &n);
	int64		token;

	hold_keys(target, 600);
	token = get_key(target, "k0025")->create_revision;
	copy[0]->import->keys_only = true;
	expect(store_validate(copy[0], 0, 0) == STORE_INVALID_REQUEST);
	copy[0]->import->planned_revision = 5000;
	copy[n - 1]->import->replace = true;
	apply_all(target, copy, n);

	expect(store_meta(target->store)->revision == 5000);
	expect(get_key(target, "k0025")->create_revision == token);
	expect(get_key(target, "k0624")->lease == 7);
	expect(get_key(target, "k0003")->lease == 0);
	expect(get_key(target, "leased") == NULL);
	check_imported(target);

	/* the key of the copy stays hidden when the lease ends */
	world_apply(target, revoke_command(7));
	expect(get_key(target, "k0025") == NULL);
	check_imported(target);
	world_destroy(target);
	world_destroy(source);
}

/*
 * A batch with the second half of an import and a later write is interrupted at
 * any point.  Returns whether it was.
 */
static bool
interrupt_import(Quorum__Command **copy, int n, bool occupied, int step)
{
	World	   *target = world_create("target of a copy", TARGET, 0);
	Quorum__Command *later = delete_command("k0000", "k0020");
	bool		keys_only = copy[0]->import->keys_only;
	bool		interrupted;
	int64		before;

	for (int i = 0; occupied && i < 10; i++)
		world_apply(target, put_command(psprintf("k%04d", i * 2), "old"));
	if (keys_only)
		hold_keys(target, 12);
	before = store_meta(target->store)->revision;
	apply_all(target, copy, n / 2);
	for (int i = n / 2; i < n; i++)
		world_add_command(target, copy[i]);
	world_add_command(target, later);
	fuse = step;
	interrupted = !attempt(apply_pending, target);
	if (interrupted)
	{
		world_reopen(target);
		expect(store_meta(target->store)->revision == before);
		expect((get_key(target, "k0002") != NULL) == occupied);
		expect(get_key(target, "k0003") == NULL);
		world_compact_all(target);
		world_replay(target);
	}
	for (int i = n / 2; i < n; i++)
		(void) model_apply(target->model, copy[i]);
	(void) model_apply(target->model, later);
	if (keys_only)
		expect(get_key(target, "leased") == NULL &&
			   get_key(target, "k0025")->lease == 7);
	else
		expect(get_key(target, "leased")->lease == 7);
	check_imported(target);
	world_destroy(target);
	return interrupted;
}

void
test_import_ahead_crashes(void)
{
	World	   *source = make_history();
	int			n;
	Quorum__Command **copy = ahead_commands(source, 1, 500, &n);
	int			step;

	store_spill_versions = 8;
	for (step = 0; interrupt_import(copy, n, true, step); step += 3)
		;
	expect(step > 0);
	copy = world_export_history(source, &n);
	copy[0]->import->planned_revision = source->model->revision;
	for (step = 0; interrupt_import(copy, n, false, step); step += 5)
		;
	expect(step > 0);
	copy[0]->import->planned_revision = 500;
	copy[0]->import->keys_only = copy[n - 1]->import->replace = true;
	for (step = 0; interrupt_import(copy, n, true, step); step += 5)
		;
	expect(step > 0);
	store_spill_versions = 8192;
	world_destroy(source);
}

/* The number of keys in the rest of an export */
static int64
count_rest(World *world, StoreExport *export)
{
	int64		keys = 0;
	char	   *bytes;
	uint32		len;

	while ((bytes = store_export_next(export, world->tree, &len)) != NULL)
		keys += copy_unpack(bytes, len)->n_keys;
	return keys;
}

/*
 * An export that has begun goes on with the keys that were replaced.  If their
 * set is needed for another import, the generation tells of it.
 */
void
test_import_ahead_readers(void)
{
	World	   *source = make_source(5);
	World	   *target = world_create("target of a copy", TARGET, 0);
	uint32		generation = store_generation(target->tree);
	StoreExport *export = NULL;
	int64		keys = 0;

	for (int i = 1; i <= KEY_SETS + 3; i++)
	{
		int			n;
		Quorum__Command **copy = ahead_commands(source, i, i * 1000, &n);

		apply_all(target, copy, n);
		world_apply(target, put_command(psprintf("only %d", i), "x"));
		world_apply(source, put_command(psprintf("from %d", i), "x"));
		if (i == 1)
		{
			keys = store_meta(target->store)->live_keys;
			export = store_export_begin(target->tree, 1, "test");
		}
		if (i == KEY_SETS - 1)
			expect(count_rest(target, export) == keys);
		expect((store_generation(target->tree) != generation) ==
			   (i >= KEY_SETS));
		world_check_state(target);
	}
	check_imported(target);
	world_destroy(target);
	world_destroy(source);
}
