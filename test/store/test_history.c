/*-------------------------------------------------------------------------
 *
 * test_history.c
 *	  Random histories with times, authors and transactions in parts.
 *
 * The commands of gen.c get times and authors, and come between the parts of two
 * senders, imports and jumps.  Meanwhile the store compacts, sweeps, crashes, and
 * moves to other trees by snapshots.  Some stores begin with cluster version 3.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "build_requests.h"
#include "store/copy/copy.h"
#include "store/provenance/block.h"
#include "store/provenance/sweep.h"
#include "store/upkeep/census.h"

/* Revisions can share a mark, so one sweep may leave some records */
#define LAST_SWEEPS		8

static struct
{
	World	   *world;
	Gen		   *gen;
	TimestampTz clock;
	uint32		authors;		/* how many there are */
	uint32		long_authors;	/* these four are in percent */
	uint32		parts;
	uint32		compactions;	/* of those that gen.c draws */
	uint32		crashes;
	GenSender	senders[2];
	ProvenanceReader *slow_reader;	/* has read nothing yet */
	int			staged;			/* transactions that were staged and done */
	int			transfers;		/* with a stage */
}			run;

PG_FUNCTION_INFO_V1(store_test_history);

/* ---------- commands ---------- */

static TimestampTz
draw_time(void)
{
	if (gen_chance(run.gen, 3))
		run.clock += ((int64) gen_number(run.gen, 200) - 100) * USECS_PER_SEC;
	else if (gen_chance(run.gen, 80))
		run.clock += gen_number(run.gen, 1 << gen_number(run.gen, 21));
	return run.clock;
}

/* The long ones differ at their beginning, just before the cut, or after it */
static char *
draw_author(void)
{
	int			number = (int) gen_number(run.gen, run.authors);

	if (gen_chance(run.gen, 15))
		return "";
	if (!gen_chance(run.gen, run.long_authors))
		return psprintf("author %d", number);
	return psprintf("%*d", (PROVENANCE_MAX_AUTHOR + 2 - number % 5) * (number % 2 * 2 - 1),
					number);
}

static Quorum__Command *
signed_command(Quorum__Command *command)
{
	command->time = draw_time();
	command->author = draw_author();
	return command;
}

static Quorum__Command *
draw_unsigned(void)
{
	World	   *world = run.world;
	Quorum__Command *command;

	if (world->next_import < world->nimports && gen_chance(run.gen, 80))
		return world->imports[world->next_import++];
	if (!world->model->is_version_3 && gen_chance(run.gen, run.parts))
		return gen_part(run.gen, world->model, &run.senders[gen_chance(run.gen, 10)]);
	if (gen_chance(run.gen, 8))
		return gen_rival(run.gen);
	if (!world->model->is_version_3 && gen_number(run.gen, 300) == 0)
		return jump_command(world->model->revision + gen_number(run.gen, 40));
	do
		command = gen_command(run.gen, world->model);
	while (command->op_case == QUORUM__COMMAND__OP_COMPACTION &&
		   !gen_chance(run.gen, run.compactions));
	return command;
}

static Quorum__Command *
draw_command(void)
{
	Model	   *model = run.world->model;
	Quorum__Command *command = signed_command(draw_unsigned());

	run.staged += command->part != NULL && command->part->last &&
		command->part->id == model->stage.id && model_guard_holds(model, command->guard);
	return command;
}

static void
write_batch(World *world)
{
	if (gen_chance(run.gen, run.crashes))
		fuse = (int) gen_number(run.gen, 1 << gen_number(run.gen, 8));
	world_drawn_batch(world, draw_command, 1 + (int) gen_number(run.gen, 10));
}

static void
raise_version(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_CLUSTER_VERSION;
	command.cluster_version = CLUSTER_VERSION_NEWEST;
	(void) world_apply(run.world, signed_command(&command));
}

/* ---------- copies ---------- */

static Quorum__Command **
export_store(int *n)
{
	Model	   *model = run.world->model;
	MemoryContext old = MemoryContextSwitchTo(run.world->context);
	Quorum__Command **commands;

	store_export_bytes = 200 + (int) gen_number(run.gen, 20000);
	commands = world_export(run.world, model->index + 1, 2 * model->revision + 200, true, n);
	MemoryContextSwitchTo(old);
	world_check_exported(run.world, commands, *n);
	return commands;
}

static void
begin_import(void)
{
	World	   *world = run.world;

	world->imports = export_store(&world->nimports);
	world->next_import = 0;
	if (gen_chance(run.gen, 25))
		return;
	world->imports[0]->import->planned_revision = 2 * world->model->revision + 200;
	world->imports[0]->import->keys_only = !world->model->is_version_3 &&
		gen_chance(run.gen, 40);
}

/* Only a young store can keep the revisions of a copy */
static void
restore_elsewhere(void)
{
	int			n;
	Quorum__Command **commands = gen_chance(run.gen, 50) ? export_store(&n) :
		world_export_history(run.world, &n);
	MemoryContext old = MemoryContextSwitchTo(run.world->context);
	World	   *other = world_create("restore", "store_test_restored", run.world->seed);

	MemoryContextSwitchTo(old);
	commands[n - 1]->import->revision = 0;
	commands[n - 1]->import->replace = true;
	if (gen_chance(run.gen, 70))
	{
		commands[0]->import->planned_revision = run.world->model->revision;
		commands[0]->import->keys_only = gen_chance(run.gen, 25);
	}
	if (gen_chance(run.gen, 30))
		(void) world_apply(other, signed_command(put_command("early", "")));
	for (int i = 0; i < n; i++)
		(void) world_apply(other, signed_command(commands[i]));
	world_check_provenance(other, 10);
	(void) world_apply(other, signed_command(put_command("late", "")));
	world_check_provenance(other, 10);
	world_destroy(other);
}

static void
write_sometimes(World *world)
{
	if (gen_chance(run.gen, 25))
		write_batch(world);
}

static void
transfer(void)
{
	run.transfers += run.world->model->stage.id != 0;
	world_transfer(run.world, 2000 + gen_number(run.gen, 20000),
				   gen_chance(run.gen, 80) ? write_sometimes : NULL);
	world_check_state(run.world);
}

/* ---------- the run ---------- */

/* The census books staged versions at once, so a conflict spoils its figures */
static void
take_census(void)
{
	World	   *world = run.world;

	if (world->store->meta->stage == NULL ||
		(world->model->stage.id != 0 && model_stage_is_intact(world->model)))
		world_census(world, false);
	else
		(void) census_step(store_census(world->store), world->tree, 20);
}

static void
replace_slow_reader(void)
{
	World	   *world = run.world;
	MemoryContext old;

	if (run.slow_reader != NULL)
		world_check_authors(world, run.slow_reader);
	old = MemoryContextSwitchTo(world->context);
	run.slow_reader = provenance_begin(world->store->meta);
	MemoryContextSwitchTo(old);
}

static void
play_round(void)
{
	World	   *world = run.world;

	if (world->next_import == world->nimports && gen_chance(run.gen, 3))
		begin_import();
	write_batch(world);
	if (gen_chance(run.gen, world->model->stage.id != 0 ? 6 : 1))
		transfer();
	world_index(world, (int) gen_number(run.gen, 6));
	if (gen_chance(run.gen, 50))
		world_compact(world, 1 + (int) gen_number(run.gen, 40),
					  1 + (int) gen_number(run.gen, 10));
	take_census();
	world_check_provenance(world, 6);
	if (gen_chance(run.gen, 10))
		replace_slow_reader();
	world_check_reads(world, 2);
}

/* The jumps remove the stage too */
static void
sweep_all(void)
{
	World	   *world = run.world;

	for (int i = 0; i < LAST_SWEEPS; i++)
	{
		(void) world_apply(world, jump_command(world->model->revision + 1000));
		world_compact_all(world);
	}
	if (world_count_dead_records(world) > 0)
		fail(world, "the sweeps have left %d records", world_count_dead_records(world));
}

static void
begin_run(uint64 seed)
{
	memset(&run, 0, sizeof(run));
	draw_index_sizes(seed);
	run.world = world_create("history test", "store_test_history", seed);
	run.gen = &run.world->gen;
	run.clock = (int64) 10000 * USECS_PER_DAY;
	run.authors = 1 + gen_number(run.gen, 1 << gen_number(run.gen, 8));
	run.long_authors = gen_number(run.gen, 4) * 30;
	run.parts = 10 + gen_number(run.gen, 40);
	run.compactions = 10 + gen_number(run.gen, 90);
	run.crashes = gen_number(run.gen, 50);
	store_sweep_revisions = 1 + (int) gen_number(run.gen, 20);
	store_spill_versions = gen_chance(run.gen, 25) ? 1 + (int) gen_number(run.gen, 6) : 8192;
	if (seed % 4 == 3)
	{
		run.world->model->is_version_3 = true;
		run.world->store->meta->format = 3;
		store_write_upkeep(run.world->store, run.world->tree, NULL, 0);
	}
}

/* Returns how much the run has tested */
Datum
store_test_history(PG_FUNCTION_ARGS)
{
	uint64		seed = PG_GETARG_INT64(0);
	int			rounds = PG_GETARG_INT32(1);
	int			shipped = store_sweep_revisions;
	World	   *world;
	MemoryContext old;
	int64		swept;

	begin_run(seed);
	world = run.world;
	old = MemoryContextSwitchTo(AllocSetContextCreate(CurrentMemoryContext, "round",
													  ALLOCSET_DEFAULT_SIZES));
	for (int i = 0; i < rounds; i++)
	{
		if (world->model->is_version_3 && i == rounds / 5)
			raise_version();
		/* the model has the locks and sequential keys of the newest version */
		run.gen->simple = world->model->is_version_3 || seed % 3 == 0;
		play_round();
		if (i % 20 == 19)
		{
			world_check_state(world);
			restore_elsewhere();
		}
		MemoryContextReset(CurrentMemoryContext);
	}
	swept = world->store->meta->swept_revision;
	replace_slow_reader();
	sweep_all();
	replace_slow_reader();
	world_check_provenance(world, 20);
	world_check_state(world);
	world_check_items(world);
	world_census(world, true);

	MemoryContextSwitchTo(old);
	world_destroy(world);
	store_sweep_revisions = shipped;
	PG_RETURN_TEXT_P(cstring_to_text(psprintf("%d records, swept to " INT64_FORMAT ", %d staged transactions, %d snapshots with a stage, %d crashes",
											  list_length(world->model->records), swept,
											  run.staged, run.transfers, world->crashes)));
}
