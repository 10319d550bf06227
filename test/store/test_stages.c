/*-------------------------------------------------------------------------
 *
 * test_stages.c
 *	  Directed tests of transactions in parts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_stages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "build_requests.h"
#include "directed.h"
#include "store/command.h"

#define TABLE		"store_test_table"

/* Little more than its header, so that it has one item */
#define SMALL_CHUNK	30

static StoreError
validate_with(Etcdserverpb__RequestOp *op)
{
	Quorum__Command *command = part_command(1, 10, false);

	add_op(command->txn, true, op);
	return store_validate(command, 0, 0);
}

void
test_stage_refusals(void)
{
	Etcdserverpb__RequestOp *leased = put_op("a", "");
	Etcdserverpb__RequestOp *keeping = put_op("a", "");
	Quorum__Command *compared = part_command(1, 10, false);

	leased->request_put->lease = 1;
	keeping->request_put->ignore_value = true;
	add_compare(compared->txn, compare_value("a", 0, ""));

	expect(validate_with(put_op("a", "")) == STORE_OK);
	expect(validate_with(delete_op("a", NULL)) == STORE_OK);
	expect(validate_with(leased) == STORE_INVALID_REQUEST);
	expect(validate_with(keeping) == STORE_INVALID_REQUEST);
	expect(validate_with(delete_op("a", "b")) == STORE_INVALID_REQUEST);
	expect(validate_with(range_op("a", NULL, 0)) == STORE_INVALID_REQUEST);
	expect(validate_with(txn_op(make_txn())) == STORE_INVALID_REQUEST);
	expect(store_validate(compared, 0, 0) == STORE_INVALID_REQUEST);
	expect(store_validate(part_command(0, 10, false), 0, 0) == STORE_INVALID_REQUEST);
	expect(store_validate(part_command(1, -1, false), 0, 0) == STORE_INVALID_REQUEST);
	expect(store_validate(part_command(1, STORE_MAX_STAGE_GAP + 1, false), 0, 0) ==
		   STORE_INVALID_REQUEST);
}

/* It uses no revision, and the next transaction need not wait */
void
test_stage_without_changes(void)
{
	World	   *world = world_create("empty stage", TABLE, 1);

	expect_error(world, part_command(1, 10, false), STORE_OK);
	expect_error(world, part_command(2, 10, false), STORE_STAGE_BUSY);
	expect(!world_apply(world, part_command(1, 0, true))->changed);
	expect_error(world, part_command(2, 10, false), STORE_OK);
	world_destroy(world);
}

static int	chunks_left;

static Quorum__Command *
with_puts(Quorum__Command *command, const char *keys)
{
	for (; *keys != '\0'; keys++)
		add_op(command->txn, true, put_op(pnstrdup(keys, 1), psprintf("%0100d", *keys)));
	return command;
}

static void
close_gap(World *world)
{
	if (chunks_left-- == 0)
		expect_error(world, with_puts(txn_command(make_txn()), "xyz"), STORE_OK);
}

/* Another transaction takes the staged revision, after each chunk of a snapshot */
void
test_stage_replaced_in_snapshot(void)
{
	int			after = 0;

	do
	{
		World	   *world = world_create("replaced stage", TABLE, after);

		expect_error(world, with_puts(part_command(1, 1, false), "abc"), STORE_OK);
		chunks_left = after++;
		world_transfer(world, SMALL_CHUNK, close_gap);
		world_check_state(world);
		world_destroy(world);
	} while (chunks_left < 0);
	expect(after > 9);
}
