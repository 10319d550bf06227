/*-------------------------------------------------------------------------
 *
 * world.c
 *	  A store under test, with its relations, its log entries and its model.
 *
 * To simulate a crash, tree_apply() executes some of its changes and then
 * raises an ERROR; the linker replaces the function by ours.  Then the store
 * is opened again, and the entries after the applied index are applied again,
 * as a member does after a crash.  "fuse" is the number of changes until the
 * simulated crash.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/world.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "nodes/makefuncs.h"
#include "storage/storage.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "store/command.h"
#include "store/copy/copy.h"
#include "store/copy/export_lock.h"
#include "store/mvcc/encoding.h"
#include "util/pbmem.h"
#include "store/store_int.h"
#include "world.h"

int			fuse = -1;

void
fail(World *world, const char *format,...)
{
	char		text[1024];
	va_list		args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (world == NULL)
		elog(ERROR, "%s", text);
	elog(ERROR, "%s: seed %llu, entry %llu: %s", world->what,
		 (unsigned long long) world->seed, (unsigned long long) world->nentries,
		 text);
}

/* ----------------------------------------------------------------
 *	Relations
 * ----------------------------------------------------------------
 */

static void
execute(const char *command)
{
	if (SPI_execute(command, false, 0) < 0)
		elog(ERROR, "could not execute: %s", command);
}

/*
 * Our access methods allow new tables only in the script of an extension, so
 * pretend to be in one.
 */
static Relation
make_table(const char *name, const char *columns, const char *method)
{
	RangeVar   *range;

	SPI_connect();
	creating_extension = true;
	PG_TRY();
	{
		execute(psprintf("CREATE TABLE %s (%s) USING %s", name, columns,
						 method));
	}
	PG_FINALLY();
	{
		creating_extension = false;
	}
	PG_END_TRY();
	SPI_finish();

	range = makeRangeVar(NULL, pstrdup(name), -1);
	return relation_openrv(range, ExclusiveLock);
}

Relation
make_tree(const char *name)
{
	return make_table(name, "key bytea, mod_revision bigint, sub bigint, "
					  "create_revision bigint, version bigint, lease bigint, "
					  "deleted boolean, value bytea", "store_test_tree");
}

Relation
make_log(const char *name)
{
	return make_table(name, "index bigint", "store_test_log");
}

void
drop_table(const char *name)
{
	SPI_connect();
	execute(psprintf("DROP TABLE %s", name));
	SPI_finish();
}

/* ----------------------------------------------------------------
 *	Crashes
 * ----------------------------------------------------------------
 */

XLogRecPtr	__wrap_tree_apply(Relation rel, TreeId tree,
							  const TreeChange *changes,
							  int nchanges, const void *meta, uint32 meta_len);
XLogRecPtr	__real_tree_apply(Relation rel, TreeId tree,
							  const TreeChange *changes,
							  int nchanges, const void *meta, uint32 meta_len);

XLogRecPtr
__wrap_tree_apply(Relation rel, TreeId tree, const TreeChange *changes,
				  int nchanges, const void *meta, uint32 meta_len)
{
	if (fuse >= 0)
	{
		if (fuse <= nchanges)
		{
			__real_tree_apply(rel, tree, changes, fuse, NULL, 0);
			fuse = -1;
			ereport(ERROR,
					(errcode(ERRCODE_TRIGGERED_ACTION_EXCEPTION),
					 errmsg("the fuse has blown")));
		}
		fuse -= nchanges;
	}
	return __real_tree_apply(rel, tree, changes, nchanges, meta, meta_len);
}

/*
 * Count the steps of scans, to check that reads seek where stepping would take
 * long
 */
int64		tree_steps;
void		(*before_tree_read) (void);

bool		__wrap_tree_next(TreeScan *scan, TreeItem *item);
bool		__real_tree_next(TreeScan *scan, TreeItem *item);

bool
__wrap_tree_next(TreeScan *scan, TreeItem *item)
{
	tree_steps++;
	if (before_tree_read != NULL)
		before_tree_read();
	return __real_tree_next(scan, item);
}

bool		__wrap_tree_lookup_head(Relation rel, TreeId tree,
									const TreeKey *key, uint32 max_value,
									TreeItem *item);
bool		__real_tree_lookup_head(Relation rel, TreeId tree,
									const TreeKey *key, uint32 max_value,
									TreeItem *item);

bool
__wrap_tree_lookup_head(Relation rel, TreeId tree, const TreeKey *key,
						uint32 max_value, TreeItem *item)
{
	if (before_tree_read != NULL)
		before_tree_read();
	return __real_tree_lookup_head(rel, tree, key, max_value, item);
}

bool
attempt(Attempt function, void *arg)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	volatile bool done = true;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		function(arg);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		RollbackAndReleaseCurrentSubTransaction();
		if (error->sqlerrcode != ERRCODE_TRIGGERED_ACTION_EXCEPTION)
			ReThrowError(error);
		FlushErrorState();
		done = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	fuse = -1;
	return done;
}

/* ----------------------------------------------------------------
 *	Worlds
 * ----------------------------------------------------------------
 */

/* The world whose results compaction has to consider */
static World *compacted_world;

/* StoreHistoryNeeded */
static int64
history_needed(void)
{
	int64		lowest = PG_INT64_MAX;
	int			i;

	for (i = 0; i < compacted_world->ndeferred; i++)
		lowest = Min(lowest, compacted_world->deferred[i].history);
	return lowest;
}

World *
world_create(const char *what, const char *name, uint64 seed)
{
	Quorum__Configuration configuration = QUORUM__CONFIGURATION__INIT;
	Quorum__Member member = QUORUM__MEMBER__INIT;
	Quorum__Origin origin = QUORUM__ORIGIN__INIT;
	Quorum__Member *members[1];
	uint64		voters[1] = {1};
	World	   *world = palloc0(sizeof(World));

	world->what = what;
	world->seed = seed;
	world->context = CurrentMemoryContext;
	world->step_context = AllocSetContextCreate(CurrentMemoryContext,
												"test step",
												ALLOCSET_DEFAULT_SIZES);
	gen_init(&world->gen, seed);
	gen_init(&world->defer_gen, seed + 1000000);
	world->model = model_create();
	world->max_entries = 1024;
	world->entries = palloc(world->max_entries * sizeof(WorldEntry));
	world->tree = make_tree(name);

	configuration.n_voters = 1;
	configuration.voters = voters;
	member.id = 1;
	member.name = "n1";
	member.conninfo = "port=1";
	members[0] = &member;
	origin.cluster_version = CLUSTER_VERSION_NEWEST;
	store_format(world->tree, 0, 0, &configuration, members, 1, &origin);
	model_record_member(world->model, &member);
	compacted_world = world;
	world_reopen(world);
	return world;
}

void
world_destroy(World *world)
{
	char	   *name = pstrdup(RelationGetRelationName(world->tree));

	store_close(world->store);
	relation_close(world->tree, NoLock);
	drop_table(name);
}

void
world_reopen(World *world)
{
	if (world->store != NULL)
		store_close(world->store);
	world->store = NULL;		/* in case opening fails */
	world->store = store_open(world->tree);
	store_on_compaction(world->store, history_needed);
}

static void
reopen(void *arg)
{
	world_reopen((World *) arg);
}

void
check_messages_equal(World *world, const char *what,
					 const ProtobufCMessage *mine,
					 const ProtobufCMessage *models)
{
	size_t		mine_len;
	size_t		models_len;
	char	   *mine_packed = pb_pack(mine, &mine_len);
	char	   *models_packed = pb_pack(models, &models_len);
	size_t		at = 0;

	if (mine_len == models_len &&
		memcmp(mine_packed, models_packed, mine_len) == 0)
		return;
	while (at < mine_len && at < models_len &&
		   mine_packed[at] == models_packed[at])
		at++;
	fail(world, "%s differs from the model's at byte %d of %d (model %d)",
		 what, (int) at, (int) mine_len, (int) models_len);
}

static WorldEntry *
new_entry(World *world)
{
	if (world->nentries == world->max_entries)
	{
		world->max_entries *= 2;
		world->entries = repalloc_huge(world->entries,
									   world->max_entries * sizeof(WorldEntry));
	}
	memset(&world->entries[world->nentries], 0, sizeof(WorldEntry));
	return &world->entries[world->nentries++];
}

/* Apply an entry of the log to the store */
static Quorum__Result *
apply_entry(World *world, uint64 index, bool want_result)
{
	WorldEntry *entry = &world->entries[index - 1];
	Quorum__Result *result = NULL;
	Quorum__Command *command;

	if (entry->configuration != NULL)
	{
		store_apply_configuration(world->store, index, index / 10 + 1,
								  entry->configuration, entry->change);
		return NULL;
	}
	command = (Quorum__Command *) pb_unpack(&quorum__command__descriptor,
											entry->packed, entry->len);
	if (command == NULL)
		fail(world, "command does not decode");
	store_apply(world->store, index, index / 10 + 1, command, want_result,
				&result);
	if (want_result != (result != NULL))
		fail(world, "result %s", want_result ? "missing" : "not asked for");
	return result;
}

static void
commit_batch(void *arg)
{
	store_commit(((World *) arg)->store);
}

static void
count_poll(void *arg)
{
	(*(int *) arg)++;
}

/*
 * Open the store again and apply the remaining entries.  Repeat this until
 * there is no simulated crash.
 */
void
world_replay(World *world)
{
	MemoryContext old_context = CurrentMemoryContext;
	bool		done;

	do
	{
		int			polls = 0;
		uint64		index;

		/*
		 * The crash can leave the store closed, and another one can happen
		 * while it is opened.
		 */
		MemoryContextSwitchTo(world->context);
		do
		{
			if (gen_chance(&world->gen, 50))
				fuse = gen_number(&world->gen, 40);
		} while (!attempt(reopen, world));
		MemoryContextSwitchTo(old_context);

		store_begin(world->store, world->tree, count_poll, &polls);
		for (index = store_meta(world->store)->applied_index +
			 1; index <= world->nentries; index++)
			(void) apply_entry(world, index, gen_chance(&world->gen, 50));
		if (gen_chance(&world->gen, 30))
			fuse = gen_number(&world->gen,
							  2 * store_pending_changes(world->store) + 1);
		done = attempt(commit_batch, world);
		if (!done)
			world->crashes++;
	} while (!done);
}

/*
 * Apply the remaining entries of the log.  A simulated crash may interrupt
 * this.
 */
void
world_apply_pending(World *world)
{
	int			polls = 0;
	uint64		index;

	store_begin(world->store, world->tree, count_poll, &polls);
	for (index = store_meta(world->store)->applied_index +
		 1; index <= world->nentries; index++)
		(void) apply_entry(world, index, false);
	store_commit(world->store);
}

static void
add_configuration_entry(World *world)
{
	MemoryContext old_context = MemoryContextSwitchTo(world->context);
	WorldEntry *entry = new_entry(world);
	Gen		   *gen = &world->gen;

	entry->configuration = palloc(sizeof(Quorum__Configuration));
	quorum__configuration__init(entry->configuration);
	entry->configuration->n_voters = 2;
	entry->configuration->voters = palloc(2 * sizeof(uint64));
	entry->configuration->voters[0] = 1;
	entry->configuration->voters[1] = 2 + gen_number(gen, 5);
	if (gen_chance(gen, 80))
	{
		entry->change = palloc(sizeof(Quorum__MemberChange));
		quorum__member_change__init(entry->change);
		entry->change->n_record = gen_number(gen, 2);
		entry->change->record = palloc(sizeof(Quorum__Member *));
		entry->change->record[0] = gen_member(gen);
		entry->change->n_steps = gen_number(gen, 2);
		entry->change->steps = palloc(sizeof(Quorum__MemberChange__Step *));
		entry->change->steps[0] = palloc(sizeof(Quorum__MemberChange__Step));
		quorum__member_change__step__init(entry->change->steps[0]);
		entry->change->steps[0]->kind = gen_number(gen, 3);
		entry->change->steps[0]->id = 1 + gen_number(gen, 6);

		if (entry->change->n_steps > 0 &&
			entry->change->steps[0]->kind ==
			QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE)
		{
			model_drop_member(world->model, entry->change->steps[0]->id);
			model_drop_alarms(world->model, entry->change->steps[0]->id);
		}
		if (entry->change->n_record > 0)
			model_record_member(world->model, entry->change->record[0]);
	}
	MemoryContextSwitchTo(old_context);
}

void
world_add_command(World *world, const Quorum__Command *command)
{
	MemoryContext old_context = MemoryContextSwitchTo(world->context);
	WorldEntry *entry = new_entry(world);

	entry->packed = pb_pack(&command->base, &entry->len);
	MemoryContextSwitchTo(old_context);
}

/* Check that store_validate() agrees with the result of apply */
static void
check_validation(World *world, const Quorum__Command *command,
				 const Quorum__Result *expected)
{
	StoreError	error = store_validate(command, 0, 0);

	if (error != STORE_OK && error != (StoreError) expected->error)
		fail(world, "validation says %d, the model %d", error, expected->error);
}

Quorum__Command **
world_export(World *world, uint64 import, int64 revision, bool replace, int *n)
{
	Quorum__Command **commands = palloc(4096 * sizeof(Quorum__Command *));
	StoreExport *export;
	char	   *bytes;
	uint32		len;

	store_lock_versions(world->tree);
	export = store_export_begin(world->tree, 4711, "test");
	for (*n = 0; (bytes = store_export_next(export, world->tree,
											&len)) != NULL; (*n)++)
	{
		Quorum__Command *command = palloc(sizeof(*command));

		if (*n == 4096)
			fail(world, "too many chunks");
		quorum__command__init(command);
		command->origin = 1;
		command->internal = true;
		command->op_case = QUORUM__COMMAND__OP_IMPORT;
		command->import = palloc(sizeof(*command->import));
		quorum__import_request__init(command->import);
		command->import->copy = import;
		command->import->number = *n;
		command->import->items.data = (uint8_t *) bytes;
		command->import->items.len = len;
		commands[*n] = command;
	}
	commands[*n - 1]->import->last = true;
	commands[*n - 1]->import->revision = revision;
	commands[*n - 1]->import->replace = replace;
	return commands;
}

/* Begin to import a copy of the store into itself */
static void
random_export(World *world)
{
	MemoryContext old_context = MemoryContextSwitchTo(world->context);
	Gen		   *gen = &world->gen;

	store_export_bytes = 1 + gen_number(gen, 2000);
	world->imports = world_export(world, 1 + gen_number(gen, 1000000),
								  world->model->revision + gen_number(gen, 300),
								  !gen_chance(gen, 10), &world->nimports);
	/* most write their keys as they arrive, at revisions that may be too low */
	if (gen_chance(gen, 75))
	{
		world->imports[0]->import->planned_revision =
			2 * world->model->revision + gen_number(gen, 300);
		world->imports[0]->import->keys_only = gen_chance(gen, 50);
	}
	world->next_import = 0;
	MemoryContextSwitchTo(old_context);
}

/*
 * A random command, or the next chunk of an import.  Sometimes a wrong chunk
 * is chosen.
 */
static Quorum__Command *
random_command(World *world)
{
	Gen		   *gen = &world->gen;

	if (world->next_import < world->nimports && gen_chance(gen, 70))
	{
		if (gen_chance(gen, 1))
			world->next_import++;
		if (world->next_import < world->nimports)
			return world->imports[world->next_import++];
	}
	return gen_command(gen, world->model);
}

/*
 * A result may be missing if the limit for results was low.  The command must
 * have had the same effect nevertheless.
 */
static void
check_result(World *world, const Quorum__Result *result,
			 const Quorum__Result *expected)
{
	if (result->error == STORE_DONE_RESULT_TOO_LARGE &&
		(store_max_result_bytes < STORE_MAX_RESULT_BYTES ||
		 store_max_txn_keys < STORE_MAX_TXN_KEYS) &&
		expected->error == STORE_OK)
	{
		if (result->revision != expected->revision ||
			result->response_case != QUORUM__RESULT__RESPONSE__NOT_SET)
			fail(world, "wrong result of a command with a large one");
		return;
	}
	if (result->error != expected->error)
		fail(world, "error %d, the model says %d", result->error,
			 expected->error);
	check_messages_equal(world, "result", &result->base, &expected->base);
}

/*
 * Check the result of a command.  If the client's process is to read some of
 * its ranges, this is done later, after other batches and compactions.
 */
static void
check_result_later(World *world, const Quorum__Result *result,
				   const Quorum__Result *expected)
{
	MemoryContext old_context;
	WorldDeferred *deferred;

	if (result->n_deferred == 0)
	{
		check_result(world, result, expected);
		return;
	}
	if (world->ndeferred == WORLD_MAX_DEFERRED)
		return;
	old_context = MemoryContextSwitchTo(world->context);
	deferred = &world->deferred[world->ndeferred++];
	deferred->result = pb_pack(&result->base, &deferred->result_len);
	deferred->expected = pb_pack(&expected->base, &deferred->expected_len);
	deferred->history = result->deferred_history;
	MemoryContextSwitchTo(old_context);
}

static Quorum__Result *
unpack_result(const char *packed, size_t len)
{
	return (Quorum__Result *) pb_unpack(&quorum__result__descriptor, packed,
										len);
}

/*
 * Read what is missing in results, and check them, beginning with the oldest
 */
void
world_read_deferred(World *world, int n)
{
	int			i;

	n = Min(n, world->ndeferred);
	for (i = 0; i < n; i++)
	{
		WorldDeferred *deferred = &world->deferred[i];
		Quorum__Result *result = unpack_result(deferred->result,
											   deferred->result_len);

		store_read_deferred(world->tree, result);
		check_result(world, result, unpack_result(deferred->expected,
												  deferred->expected_len));
		pfree(deferred->result);
		pfree(deferred->expected);
	}
	world->ndeferred -= n;
	memmove(world->deferred, world->deferred + n,
			world->ndeferred * sizeof(WorldDeferred));
}

void
world_random_batch(World *world, int entries)
{
	MemoryContext old_context = MemoryContextSwitchTo(world->step_context);
	Gen		   *gen = &world->gen;
	int			polls = 0;
	int			i;

	if (!gen->simple && gen_chance(gen, 3))
		random_export(world);
	store_begin(world->store, world->tree, count_poll, &polls);
	for (i = 0; i < entries; i++)
	{
		Quorum__Command *command;
		Quorum__Result *expected;
		Quorum__Result *result;

		if (gen_chance(gen, 2))
		{
			add_configuration_entry(world);
			(void) apply_entry(world, world->nentries, false);
			continue;
		}
		command = random_command(world);
		world_add_command(world, command);
		expected = model_apply(world->model, command);
		if (command->op_case != QUORUM__COMMAND__OP__NOT_SET)
			check_validation(world, command, expected);
		if (gen_chance(gen, 10))
			store_max_result_bytes = gen_number(gen, 3000);
		if (gen_chance(&world->defer_gen, 50))
			store_txn_range_items = gen_number(&world->defer_gen, 60);
		result = apply_entry(world, world->nentries, gen_chance(gen, 70));
		if (result != NULL)
			check_result_later(world, result, expected);
		store_max_result_bytes = STORE_MAX_RESULT_BYTES;
		store_txn_range_items = STORE_TXN_RANGE_ITEMS;
	}

	if (gen_chance(gen, 15))
		fuse = gen_number(gen, 2 * store_pending_changes(world->store) + 2);
	if (!attempt(commit_batch, world))
	{
		world->crashes++;
		world_replay(world);
	}
	else if (gen_chance(gen, 5))
		world_replay(world);
	world_read_deferred(world, gen_number(&world->defer_gen, 10));
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(world->step_context);
}

void
world_batch(World *world, Quorum__Command *const *commands, int n)
{
	int			polls = 0;
	int			blow = fuse;
	int			i;

	fuse = -1;
	store_begin(world->store, world->tree, count_poll, &polls);
	for (i = 0; i < n; i++)
	{
		Quorum__Result *expected;

		world_add_command(world, commands[i]);
		expected = model_apply(world->model, commands[i]);
		check_result_later(world, apply_entry(world, world->nentries, true),
						   expected);
	}
	fuse = blow;
	if (!attempt(commit_batch, world))
	{
		world->crashes++;
		world_replay(world);
	}
	world_read_deferred(world, n);
}

typedef struct DrawnBatch
{
	World	   *world;
	List	   *expected;		/* of Quorum__Result *, for the last entries */
} DrawnBatch;

static void
apply_drawn(void *arg)
{
	const DrawnBatch *batch = arg;
	World	   *world = batch->world;
	uint64		index = world->nentries - list_length(batch->expected);
	int			polls = 0;
	ListCell   *cell;

	store_begin(world->store, world->tree, count_poll, &polls);
	foreach(cell, batch->expected)
		check_result_later(world, apply_entry(world, ++index, true), lfirst(cell));
	store_commit(world->store);
}

void
world_drawn_batch(World *world, Quorum__Command *(*draw) (void), int n)
{
	DrawnBatch	batch = {world, NIL};

	for (int i = 0; i < n; i++)
	{
		Quorum__Command *command = draw();

		world_add_command(world, command);
		batch.expected = lappend(batch.expected, model_apply(world->model, command));
	}
	if (!attempt(apply_drawn, &batch))
	{
		world->crashes++;
		world_replay(world);
	}
	world_read_deferred(world, n);
}

void
world_apply_only(World *world, const Quorum__Command *command)
{
	Quorum__Result *expected;
	int			polls = 0;

	world_add_command(world, command);
	expected = model_apply(world->model, command);
	store_begin(world->store, world->tree, count_poll, &polls);
	check_result_later(world, apply_entry(world, world->nentries, true),
					   expected);
	store_commit(world->store);
}

Quorum__Result *
world_apply(World *world, const Quorum__Command *command)
{
	Quorum__Result *expected;
	Quorum__Result *result;
	int			polls = 0;

	world_add_command(world, command);
	expected = model_apply(world->model, command);
	store_begin(world->store, world->tree, count_poll, &polls);
	result = apply_entry(world, world->nentries, true);
	store_commit(world->store);
	store_read_deferred(world->tree, result);
	check_result(world, result, expected);
	return result;
}

/* ----------------------------------------------------------------
 *	Compaction
 * ----------------------------------------------------------------
 */

typedef struct CompactAttempt
{
	World	   *world;
	int			slices;
	int			max_revisions;
} CompactAttempt;

static void
compact_slices(void *arg)
{
	CompactAttempt *args = arg;
	int			i;

	for (i = 0; i < args->slices; i++)
	{
		if (!store_compact_slice(args->world->store, args->world->tree,
								 args->max_revisions))
			break;
	}
}

void
world_compact(World *world, int slices, int max_revisions)
{
	CompactAttempt args = {world, slices, max_revisions};

	if (gen_chance(&world->gen, 30))
		fuse = gen_number(&world->gen, 30);
	if (!attempt(compact_slices, &args))
	{
		world->crashes++;
		world_replay(world);
	}
}

void
world_compact_all(World *world)
{
	world_read_deferred(world, WORLD_MAX_DEFERRED);
	while (store_compact_slice(world->store, world->tree, 7))
		;
	if (store_compact_slice(world->store, world->tree, 7))
		fail(world, "compaction does not come to an end");
}
