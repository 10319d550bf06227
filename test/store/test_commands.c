/*-------------------------------------------------------------------------
 *
 * test_commands.c
 *	  Directed tests of commands: revisions, errors, transactions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_commands.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "build_requests.h"
#include "directed.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "util/pbmem.h"
#include "store/store_int.h"

#define VERSION	ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION
#define CREATE	ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE
#define MOD		ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD
#define LEASE	ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE
#define EQUAL	ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL
#define NOT_EQUAL	ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL
#define GREATER	ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER
#define LESS	ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS

#define TABLE	"store_test_table"

static Mvccpb__KeyValue *
get_key(World *world, const char *key, int64 revision)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	expect(store_get(world->tree, NULL, key, strlen(key), revision, &kv,
					 &info) == STORE_OK);
	return kv;
}

/* Does applying the command raise this error? */
typedef struct ErrorAttempt
{
	World	   *world;
	const Quorum__Command *command;
	uint64		index;
} ErrorAttempt;

static int
sqlstate_of_apply(World *world, const Quorum__Command *command, uint64 index)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	volatile int sqlstate = 0;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		store_begin(world->store, world->tree, NULL, NULL);
		store_apply(world->store, index, 1, command, false, NULL);
		store_commit(world->store);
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
	return sqlstate;
}

void
test_revisions(void)
{
	World	   *world = world_create("revisions", TABLE, 0);
	Etcdserverpb__TxnRequest *txn;
	Quorum__Result *result;
	Mvccpb__KeyValue *kv;

	/* the first write creates revision 2 */
	expect(world_apply(world, put_command("a", "1"))->revision == 2);
	kv = get_key(world, "a", 0);
	expect(kv->create_revision == 2 && kv->mod_revision == 2 &&
		   kv->version == 1);
	expect(world_apply(world, put_command("a", "1"))->revision == 3);
	kv = get_key(world, "a", 0);
	expect(kv->create_revision == 2 && kv->mod_revision == 3 &&
		   kv->version == 2);

	/* deleting nothing does not create one */
	result = world_apply(world, delete_command("b", NULL));
	expect(result->revision == 3 && result->delete_range->deleted == 0);
	expect(result->delete_range->header->revision == 3);
	result = world_apply(world, delete_command("a", NULL));
	expect(result->revision == 4 && result->delete_range->deleted == 1);
	expect(get_key(world, "a", 0) == NULL);
	expect(get_key(world, "a", 3)->version == 2);

	/* a key that is created again begins at version 1 */
	world_apply(world, put_command("a", "2"));
	kv = get_key(world, "a", 0);
	expect(kv->create_revision == 5 && kv->mod_revision == 5 &&
		   kv->version == 1);

	/* a transaction creates one revision, or none if it changes nothing */
	txn = make_txn();
	add_op(txn, true, put_op("x", "1"));
	add_op(txn, true, put_op("y", "1"));
	add_op(txn, true, delete_op("a", NULL));
	expect(world_apply(world, txn_command(txn))->revision == 6);
	expect(get_key(world, "x", 0)->mod_revision == 6);
	expect(get_key(world, "y", 0)->mod_revision == 6);
	txn = make_txn();
	add_op(txn, true, delete_op("nothing", NULL));
	add_op(txn, true, range_op("x", NULL, 0));
	expect(world_apply(world, txn_command(txn))->revision == 6);
	expect(world_apply(world, txn_command(make_txn()))->revision == 6);

	/* so does a range delete */
	expect(world_apply(world, delete_all_command())->revision == 7);
	expect(store_meta(world->store)->live_keys == 0);
	world_check_state(world);
	world_destroy(world);
}

void
test_put_errors(void)
{
	World	   *world = world_create("put errors", TABLE, 0);
	Quorum__Command *command;

	expect_error(world, put_command("", "v"), STORE_EMPTY_KEY);
	expect_error(world, delete_command("", NULL), STORE_EMPTY_KEY);

	command = put_command("k", "v");
	command->put->key = long_bytes('k', STORE_MAX_KEY_BYTES + 1);
	expect_error(world, command, STORE_KEY_TOO_LARGE);
	command->put->key.len = STORE_MAX_KEY_BYTES;
	expect_error(world, command, STORE_OK);

	command = put_command("k", "v");
	command->put->lease = 12345;
	expect_error(world, command, STORE_LEASE_NOT_FOUND);
	command->put->lease = -1;
	expect_error(world, command, STORE_LEASE_NOT_FOUND);

	/* the lease is checked before the key */
	command->put->ignore_value = true;
	command->put->value.len = 0;
	command->put->lease = 1;
	expect_error(world, command, STORE_LEASE_NOT_FOUND);

	command = put_command("k", "v");
	command->put->ignore_value = true;
	expect_error(world, command, STORE_VALUE_PROVIDED);
	command = put_command("k", "v");
	command->put->ignore_lease = true;
	command->put->lease = 1;
	expect_error(world, command, STORE_LEASE_PROVIDED);
	expect(store_meta(world->store)->revision == 2);
	world_destroy(world);
}

void
test_ignore_value(void)
{
	World	   *world = world_create("ignore_value", TABLE, 0);
	Quorum__Command *command = put_command("k", "");
	Mvccpb__KeyValue *kv;

	command->put->ignore_value = true;
	expect_error(world, command, STORE_KEY_NOT_FOUND);
	command->put->ignore_value = false;
	command->put->ignore_lease = true;
	expect_error(world, command, STORE_KEY_NOT_FOUND);
	expect(store_meta(world->store)->revision == 1);

	world_apply(world, put_command("k", "kept"));
	command->put->ignore_value = true;
	command->put->prev_kv = true;
	world_apply(world, command);
	kv = get_key(world, "k", 0);
	expect(kv->version == 2 && kv->value.len == 4 &&
		   memcmp(kv->value.data, "kept", 4) == 0);

	/* a deleted key does not exist */
	world_apply(world, delete_command("k", NULL));
	expect_error(world, command, STORE_KEY_NOT_FOUND);
	world_destroy(world);
}

static Etcdserverpb__TxnRequest *
txn_of_puts(int n, int first)
{
	Etcdserverpb__TxnRequest *txn = make_txn();
	int			i;

	for (i = 0; i < n; i++)
		add_op(txn, true, put_op(psprintf("k%d", first + i), "v"));
	return txn;
}

/* A compare that all keys of a range pass */
static Etcdserverpb__Compare *
compare_range(const char *key, const char *range_end)
{
	Etcdserverpb__Compare *compare = compare_number(key, VERSION, GREATER, 0);

	compare->range_end = text_bytes(range_end);
	return compare;
}

void
test_operation_limits(void)
{
	Etcdserverpb__TxnRequest *txn;
	Etcdserverpb__TxnRequest *nested;
	Quorum__Command *command;
	uint64		size;
	int			i;

	expect(store_validate(txn_command(txn_of_puts(128, 0)), 0,
						  128) == STORE_OK);
	expect(store_validate(txn_command(txn_of_puts(129, 0)), 0,
						  128) == STORE_TOO_MANY_OPS);
	expect(store_validate(txn_command(txn_of_puts(129, 0)), 0, 0) == STORE_OK);

	/* compares and the operations of each branch are counted separately */
	txn = txn_of_puts(100, 0);
	for (i = 0; i < 100; i++)
	{
		add_compare(txn, compare_number("k", MOD, EQUAL, 0));
		add_op(txn, false, put_op(psprintf("k%d", i), "v"));
	}
	expect(store_validate(txn_command(txn), 0, 100) == STORE_OK);
	expect(store_validate(txn_command(txn), 0, 99) == STORE_TOO_MANY_OPS);
	for (i = 0; i < 29; i++)
		add_compare(txn, compare_number("k", MOD, EQUAL, 0));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_TOO_MANY_OPS);

	/* a nested transaction gets the rest of the limit */
	txn = txn_of_puts(27, 0);
	add_op(txn, true, txn_op(txn_of_puts(100, 1000)));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_OK);
	expect(store_validate(txn_command(txn), 0, 127) == STORE_TOO_MANY_OPS);

	/* all nested transactions together have a limit for ranges */
	txn = make_txn();
	for (i = 0; i < 10; i++)
	{
		int			k;

		nested = make_txn();
		for (k = 0; k < 38; k++)
			add_compare(nested, compare_range("a", "b"));
		add_op(txn, true, txn_op(nested));
	}
	expect(store_validate(txn_command(txn), 0, 128) == STORE_OK);
	for (i = 0; i < 4; i++)
		add_op(nested, true, range_op("a", "b", 0));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_OK);
	add_op(nested, false, delete_op("a", "b"));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_TOO_MANY_OPS);

	/* ... and one for operations: 64 * 128 */
	txn = make_txn();
	for (i = 0; i < 64; i++)
	{
		int			k;

		nested = make_txn();
		for (k = 0; k < 127; k++)
			add_op(nested, k % 2 == 0, delete_op("a", NULL));
		add_op(txn, true, txn_op(nested));
	}
	expect(store_validate(txn_command(txn), 0, 128) == STORE_OK);
	add_op(nested, false, delete_op("a", NULL));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_TOO_MANY_OPS);
	expect(store_validate(txn_command(txn), 0, 0) == STORE_OK);

	/* operations are checked in order */
	txn = make_txn();
	add_op(txn, true, put_op("", "v"));
	add_op(txn, true, txn_op(txn_of_puts(200, 0)));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_EMPTY_KEY);

	/* the nesting is limited whatever the settings are */
	txn = make_txn();
	for (i = 1; i < STORE_MAX_TXN_DEPTH; i++)
	{
		nested = txn;
		txn = make_txn();
		add_op(txn, true, txn_op(nested));
	}
	expect(store_validate(txn_command(txn), 0, 0) == STORE_OK);
	nested = txn;
	txn = make_txn();
	add_op(txn, true, txn_op(nested));
	expect(store_validate(txn_command(txn), 0, 0) == STORE_TOO_MANY_OPS);

	/* the size limit */
	command = put_command("k", "v");
	command->put->value = long_bytes('v', 10000);
	size = quorum__command__get_packed_size(command);
	expect(store_validate(command, size, 128) == STORE_OK);
	expect(store_validate(command, size - 1, 128) == STORE_REQUEST_TOO_LARGE);
	expect(store_validate(command, 0, 128) == STORE_OK);
}

/*
 * Validate a transaction with these operations in one branch.  NULL ends the
 * list.
 */
static StoreError
validate_ops(Etcdserverpb__RequestOp *first,...)
{
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *other = make_txn();
	Etcdserverpb__RequestOp *op;
	StoreError	error;
	va_list		args;

	va_start(args, first);
	for (op = first; op != NULL; op = va_arg(args, Etcdserverpb__RequestOp *))
	{
		add_op(txn, true, op);
		add_op(other, false, op);
	}
	va_end(args);
	error = store_validate(txn_command(txn), 0, 128);
	expect(store_validate(txn_command(other), 0, 128) == error);
	return error;
}

/* A nested transaction with one operation in each branch; NULL means none */
static Etcdserverpb__RequestOp *
nested_op(Etcdserverpb__RequestOp *success, Etcdserverpb__RequestOp *failure)
{
	Etcdserverpb__TxnRequest *txn = make_txn();

	if (success != NULL)
		add_op(txn, true, success);
	if (failure != NULL)
		add_op(txn, false, failure);
	return txn_op(txn);
}

void
test_duplicate_keys(void)
{
	Etcdserverpb__TxnRequest *txn;

	expect(validate_ops(put_op("a", "1"), put_op("b", "1"), NULL) == STORE_OK);
	expect(validate_ops(put_op("a", "1"), put_op("a", "2"),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("a", "1"), delete_op("a", NULL),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(delete_op("a", NULL), put_op("a", "1"),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("b", "1"), delete_op("a", "c"),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("c", "1"), delete_op("a", "c"),
						NULL) == STORE_OK);
	expect(validate_ops(put_op("z", "1"), delete_op("a", ""),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("0", "1"), delete_op("a", ""),
						NULL) == STORE_OK);
	expect(validate_ops(put_op("b", "1"), delete_op("c", "a"),
						NULL) == STORE_OK);
	expect(validate_ops(put_op("ab", "1"), delete_op("a", NULL),
						NULL) == STORE_OK);

	/* deletes may overlap with each other, and ranges with anything */
	expect(validate_ops(delete_op("a", "c"), delete_op("b", "d"),
						delete_op("a", NULL), NULL) == STORE_OK);
	expect(validate_ops(delete_op("a", "c"), delete_op("b", "d"),
						put_op("c", "1"), NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(delete_op("a", "b"), delete_op("c", "d"),
						put_op("b", "1"), NULL) == STORE_OK);
	expect(validate_ops(put_op("a", "1"), range_op("a", NULL, 0),
						range_op("a", "b", 0), NULL) == STORE_OK);

	/* the two branches of a transaction never run together */
	txn = make_txn();
	add_op(txn, true, put_op("a", "1"));
	add_op(txn, false, put_op("a", "2"));
	expect(store_validate(txn_command(txn), 0, 128) == STORE_OK);
	expect(validate_ops(nested_op(put_op("a", "1"), put_op("a", "2")),
						NULL) == STORE_OK);
	expect(validate_ops(nested_op(put_op("a", "1"), delete_op("a", NULL)),
						NULL) == STORE_OK);

	/* a nested transaction runs together with the operations around it */
	expect(validate_ops(put_op("a", "1"), nested_op(put_op("a", "2"), NULL),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("a", "1"), nested_op(NULL, put_op("a", "2")),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(delete_op("a", NULL), nested_op(NULL, put_op("a", "2")),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(put_op("a", "1"), nested_op(NULL, delete_op("a", NULL)),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(nested_op(put_op("a", "1"), NULL),
						nested_op(put_op("a", "2"), NULL),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(nested_op(put_op("a", "1"), NULL),
						nested_op(put_op("b", "2"), put_op("a", "3")),
						NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(nested_op(nested_op(put_op("a", "1"), NULL), NULL),
						put_op("a", "2"), NULL) == STORE_DUPLICATE_KEY);
	expect(validate_ops(nested_op(delete_op("a", NULL), NULL),
						nested_op(put_op("a", "2"), NULL),
						NULL) == STORE_DUPLICATE_KEY);

	/* as in etcd, a nested put before a nested delete is allowed */
	expect(validate_ops(nested_op(put_op("a", "1"), NULL),
						nested_op(delete_op("a", NULL), NULL),
						NULL) == STORE_OK);

	/* overlaps are checked after the operations */
	expect(validate_ops(put_op("a", "1"), put_op("a", "2"), put_op("", "1"),
						NULL) == STORE_EMPTY_KEY);
}

void
test_malformed(void)
{
	World	   *world = world_create("malformed", TABLE, 0);
	Etcdserverpb__RequestOp *op;
	Etcdserverpb__TxnRequest *txn;
	Quorum__Command *command = put_command("a", "b");

	command->op_case = QUORUM__COMMAND__OP__NOT_SET;
	expect(store_validate(command, 0, 0) == STORE_INVALID_REQUEST);
	expect_error(world, command, STORE_INVALID_REQUEST);

	op = range_op("a", NULL, 0);
	op->request_range->sort_order = 3;
	expect(validate_ops(op, NULL) == STORE_INVALID_SORT);
	op->request_range->sort_order = -1;
	expect(validate_ops(op, NULL) == STORE_INVALID_SORT);
	op->request_range->sort_order = 0;
	op->request_range->sort_target = 5;
	expect(validate_ops(op, NULL) == STORE_INVALID_SORT);
	op->request_range->sort_target = 0;
	op->request_range->key.len = 0;
	expect(validate_ops(op, NULL) == STORE_EMPTY_KEY);

	op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST__NOT_SET;
	expect(validate_ops(op, NULL) == STORE_KEY_NOT_FOUND);
	txn = make_txn();
	add_op(txn, false, op);
	expect_error(world, txn_command(txn), STORE_KEY_NOT_FOUND);

	txn = make_txn();
	add_compare(txn, compare_number("", MOD, EQUAL, 0));
	expect_error(world, txn_command(txn), STORE_EMPTY_KEY);
	txn->compare[0] = compare_number("a", MOD, 4, 0);
	expect_error(world, txn_command(txn), STORE_INVALID_REQUEST);
	txn->compare[0] = compare_number("a", MOD, EQUAL, 0);
	txn->compare[0]->target = 5;
	expect_error(world, txn_command(txn), STORE_INVALID_REQUEST);
	expect(store_meta(world->store)->revision == 1);
	world_destroy(world);
}

/* Is this compare true? */
static bool
holds(World *world, Etcdserverpb__Compare *compare)
{
	Etcdserverpb__TxnRequest *txn = make_txn();
	Quorum__Result *result;

	add_compare(txn, compare);
	result = world_apply(world, txn_command(txn));
	expect(result->error == STORE_OK);
	return result->txn->succeeded;
}

static Etcdserverpb__Compare *
over_range(Etcdserverpb__Compare *compare, const char *range_end)
{
	compare->range_end = text_bytes(range_end);
	return compare;
}

void
test_compares(void)
{
	World	   *world = world_create("compares", TABLE, 0);

	world_apply(world, put_command("a", "m"));	/* 2 */
	world_apply(world, put_command("b", "m"));	/* 3 */
	world_apply(world, put_command("a", "n"));	/* 4 */

	expect(holds(world, compare_number("a", VERSION, EQUAL, 2)));
	expect(holds(world, compare_number("a", VERSION, GREATER, 1)));
	expect(!holds(world, compare_number("a", VERSION, GREATER, 2)));
	expect(holds(world, compare_number("a", VERSION, LESS, 3)));
	expect(holds(world, compare_number("a", VERSION, NOT_EQUAL, 1)));
	expect(holds(world, compare_number("a", CREATE, EQUAL, 2)));
	expect(holds(world, compare_number("a", MOD, EQUAL, 4)));
	expect(holds(world, compare_number("a", LEASE, EQUAL, 0)));
	expect(holds(world, compare_value("a", EQUAL, "n")));
	expect(holds(world, compare_value("a", GREATER, "m")));
	expect(holds(world, compare_value("a", LESS, "na")));
	expect(!holds(world, compare_value("a", NOT_EQUAL, "n")));

	/*
	 * in a compare, a key that does not exist has zero in all fields but no
	 * value
	 */
	expect(holds(world, compare_number("c", VERSION, EQUAL, 0)));
	expect(holds(world, compare_number("c", CREATE, EQUAL, 0)));
	expect(holds(world, compare_number("c", MOD, LESS, 1)));
	expect(holds(world, compare_number("c", LEASE, EQUAL, 0)));
	expect(!holds(world, compare_number("c", VERSION, GREATER, 0)));
	expect(!holds(world, compare_value("c", EQUAL, "")));
	expect(!holds(world, compare_value("c", NOT_EQUAL, "x")));
	expect(!holds(world, over_range(compare_value("c", NOT_EQUAL, "x"), "d")));
	expect(holds(world, over_range(compare_number("c", VERSION, EQUAL, 0),
								   "d")));

	/* every key of a range must fulfil the compare */
	expect(holds(world, over_range(compare_number("a", VERSION, GREATER, 0),
								   "c")));
	expect(!holds(world, over_range(compare_number("a", VERSION, GREATER, 1),
									"c")));
	expect(holds(world, over_range(compare_value("a", GREATER, "l"), "c")));
	expect(!holds(world, over_range(compare_value("a", GREATER, "m"), "c")));

	/* a deleted key is treated like one that does not exist */
	world_apply(world, delete_command("a", NULL));
	expect(holds(world, compare_number("a", VERSION, EQUAL, 0)));
	expect(!holds(world, compare_value("a", EQUAL, "n")));
	world_destroy(world);
}

/*
 * Compares of nested transactions use the state before the outermost
 * transaction
 */
void
test_nested_compares(void)
{
	World	   *world = world_create("nested compares", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = make_txn();
	Quorum__Result *result;

	add_compare(nested, compare_number("a", VERSION, EQUAL, 0));
	add_op(nested, true, put_op("yes", "1"));
	add_op(nested, false, put_op("no", "1"));
	add_op(txn, true, put_op("a", "1"));
	add_op(txn, true, txn_op(nested));
	result = world_apply(world, txn_command(txn));
	expect(result->txn->responses[1]->response_txn->succeeded);
	expect(get_key(world, "yes", 0) != NULL && get_key(world, "no", 0) == NULL);

	result = world_apply(world, txn_command(txn));
	expect(!result->txn->responses[1]->response_txn->succeeded);
	expect(get_key(world, "no", 0)->mod_revision == 3);
	world_destroy(world);
}

void
test_txn_sees_itself(void)
{
	World	   *world = world_create("transaction sees itself", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnResponse *response;
	Quorum__Result *result;

	world_apply(world, put_command("a", "old"));
	add_op(txn, true, range_op("a", NULL, 0));
	add_op(txn, true, put_op("a", "new"));
	add_op(txn, true, range_op("a", NULL, 0));
	add_op(txn, true, range_op("a", NULL, 2));
	add_op(txn, true, delete_op("b", NULL));
	add_op(txn, true, range_op("a", "", 0));
	result = world_apply(world, txn_command(txn));
	response = result->txn;
	expect(result->revision == 3 && response->header->revision == 3);
	expect(response->responses[0]->response_range->header->revision == 2);
	expect(response->responses[0]->response_range->kvs[0]->version == 1);
	expect(response->responses[2]->response_range->header->revision == 3);
	expect(response->responses[2]->response_range->kvs[0]->version == 2);
	expect(response->responses[3]->response_range->kvs[0]->version == 1);
	expect(response->responses[5]->response_range->count == 1);

	/*
	 * a key that is put and deleted in one revision does not exist at that
	 * revision
	 */
	txn = make_txn();
	add_op(txn, true, nested_op(put_op("p", "1"), NULL));
	add_op(txn, true, nested_op(delete_op("p", NULL), NULL));
	add_op(txn, true, range_op("p", NULL, 0));
	result = world_apply(world, txn_command(txn));
	expect(result->revision == 4);
	expect(result->txn->responses[1]->response_txn->responses[0]
		   ->response_delete_range->deleted == 1);
	expect(result->txn->responses[2]->response_range->count == 0);
	expect(get_key(world, "p", 0) == NULL && get_key(world, "p", 4) == NULL);
	world_check_state(world);
	world_destroy(world);
}

/*
 * A transaction with a range at a compacted or future revision is refused by
 * every member before it changes anything, also by members that do not need
 * the result.
 */
void
test_txn_revisions_18667(void)
{
	int			round;

	for (round = 0; round < 2; round++)
	{
		World	   *world = world_create("ranges at revisions", TABLE, 0);
		StoreError	code = round == 0 ? STORE_COMPACTED : STORE_FUTURE_REVISION;
		Etcdserverpb__TxnRequest *txn = make_txn();
		Quorum__Result *ignored;
		int			i;

		for (i = 0; i < 5; i++)
			world_apply(world, put_command("a", "v"));
		expect_error(world, compact_command(4), STORE_OK);

		add_op(txn, true, put_op("b", "1"));
		add_op(txn, true, nested_op(range_op("a", NULL, round == 0 ? 3 : 7),
									NULL));
		expect_error(world, txn_command(txn), code);
		expect(get_key(world, "b", 0) == NULL);
		expect(store_meta(world->store)->revision == 6);

		/* the same on a member that does not need the result */
		store_begin(world->store, world->tree, NULL, NULL);
		store_apply(world->store, store_meta(world->store)->applied_index + 1,
					1, txn_command(txn), false, &ignored);
		store_commit(world->store);
		expect(ignored == NULL);
		expect(get_key(world, "b", 0) == NULL);
		expect(store_meta(world->store)->revision == 6);

		/* a branch that does not run is not checked */
		txn = make_txn();
		add_op(txn, true, put_op("b", "1"));
		add_op(txn, false, range_op("a", NULL, 3));
		world->nentries++;
		world->entries[world->nentries - 1] = world->entries[0];
		expect_error(world, txn_command(txn), STORE_OK);

		/* the compacted revision and the current one can be read */
		txn = make_txn();
		add_op(txn, true, put_op("c", "1"));
		add_op(txn, true, range_op("a", NULL, 4));
		add_op(txn, true, range_op("a", NULL, 7));
		expect_error(world, txn_command(txn), STORE_OK);
		world_destroy(world);
	}
}

/* A refused command changes nothing, also in a batch with other commands */
void
test_failed_commands(void)
{
	World	   *world = world_create("failed commands", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Quorum__Result *result;

	add_op(txn, true, put_op("a", "1"));
	add_op(txn, true, put_op("b", "1"));
	txn->success[1]->request_put->lease = 5;
	store_begin(world->store, world->tree, NULL, NULL);
	store_apply(world->store, 1, 1, put_command("x", "1"), true, &result);
	expect(result->error == STORE_OK && result->revision == 2);
	store_apply(world->store, 2, 1, txn_command(txn), true, &result);
	expect(result->error == STORE_LEASE_NOT_FOUND && result->revision == 2);
	expect(result->response_case == QUORUM__RESULT__RESPONSE__NOT_SET);
	store_apply(world->store, 3, 1, put_command("x", "2"), true, &result);
	expect(result->error == STORE_OK && result->revision == 3);

	/* not visible before the end of the batch */
	expect(get_key(world, "x", 0) == NULL);
	expect(store_pending_changes(world->store) == 2);
	store_commit(world->store);
	expect(get_key(world, "x", 0)->version == 2);
	expect(get_key(world, "a", 0) == NULL);
	expect(store_meta(world->store)->applied_index == 3);
	world_destroy(world);
}

static Quorum__Command *
unpack_command(const char *bytes, size_t len)
{
	Quorum__Command *command;

	command = (Quorum__Command *) pb_unpack(&quorum__command__descriptor, bytes,
											len);
	expect(command != NULL);
	return command;
}

/* Commands of a later version must not be skipped */
void
test_unknown_commands(void)
{
	World	   *world = world_create("unknown commands", TABLE, 0);

	/* a message in field 99 */
	static const char unknown_command[] = {(char) 0x9a, 0x06, 0x00};

	/* txn { success { field 99 } } */
	static const char unknown_op[] = {0x62, 0x05, 0x12, 0x03, (char) 0x9a, 0x06,
		0x00};

	expect(sqlstate_of_apply(world,
							 unpack_command(unknown_command,
											sizeof(unknown_command)), 1) ==
		   ERRCODE_FEATURE_NOT_SUPPORTED);
	world_reopen(world);
	expect(sqlstate_of_apply(world, unpack_command(unknown_op,
												   sizeof(unknown_op)), 1) ==
		   ERRCODE_FEATURE_NOT_SUPPORTED);
	world_reopen(world);
	expect(store_meta(world->store)->applied_index == 0);
	expect(sqlstate_of_apply(world, put_command("a", "1"), 1) == 0);
	expect(store_meta(world->store)->applied_index == 1);
	world_destroy(world);
}

void
test_entry_order(void)
{
	World	   *world = world_create("order of entries", TABLE, 0);

	expect(sqlstate_of_apply(world, put_command("a", "1"),
							 2) == ERRCODE_INTERNAL_ERROR);
	world_reopen(world);
	expect(sqlstate_of_apply(world, put_command("a", "1"), 1) == 0);
	expect(sqlstate_of_apply(world, put_command("a", "1"),
							 1) == ERRCODE_INTERNAL_ERROR);
	world_reopen(world);

	/* entries without a command advance the applied index */
	expect(sqlstate_of_apply(world, NULL, 2) == 0);
	expect(sqlstate_of_apply(world, unpack_command("", 0), 3) == 0);
	expect(store_meta(world->store)->applied_index == 3);
	expect(store_meta(world->store)->revision == 2);

	/* a batch without entries writes nothing */
	store_begin(world->store, world->tree, NULL, NULL);
	expect(XLogRecPtrIsInvalid(store_commit(world->store)));
	world_destroy(world);
}

/* Bytes with a nesting so deep that decoding them would overflow the stack */
void
test_deep_nesting(void)
{
	size_t		size = 3 * 1000 * 1000;
	char	   *bytes = palloc(size);
	size_t		at = size;
	size_t		levels;
	Etcdserverpb__TxnRequest *txn = make_txn();
	char	   *packed;
	size_t		len;

	/*
	 * built from the innermost level: RequestOp.request_txn (4),
	 * TxnRequest.success (2)
	 */
	for (levels = 0; at > 20; levels++)
	{
		size_t		inner = size - at;
		char		length[10];
		int			n = 0;

		do
		{
			length[n++] = (char) ((inner & 0x7f) | (inner > 0x7f ? 0x80 : 0));
			inner >>= 7;
		} while (inner > 0);
		at -= n;
		memcpy(bytes + at, length, n);
		bytes[--at] = levels % 2 == 0 ? 0x22 : 0x12;
	}
	if (levels % 2 == 0)
		expect(pb_unpack(&etcdserverpb__txn_request__descriptor, bytes + at,
						 size - at) == NULL);
	else
		expect(pb_unpack(&etcdserverpb__request_op__descriptor, bytes + at,
						 size - at) == NULL);
	expect(levels > 100000);

	/* everything that store_validate() accepts can be decoded */
	for (levels = 1; levels < STORE_MAX_TXN_DEPTH; levels++)
	{
		Etcdserverpb__TxnRequest *nested = txn;

		txn = make_txn();
		add_op(txn, true, put_op(psprintf("a key of level %d", (int) levels),
								 "v"));
		add_op(txn, true, txn_op(nested));
	}
	expect(store_validate(txn_command(txn), 0, 0) == STORE_OK);
	packed = pb_pack(&txn_command(txn)->base, &len);
	expect(len > 2 * PB_MAX_DEPTH);
	expect(pb_unpack(&quorum__command__descriptor, packed, len) != NULL);

	/*
	 * a truncated message is invalid or shorter, and is never read beyond its
	 * end
	 */
	for (at = 0; at < len; at += 7)
		(void) pb_unpack(&quorum__command__descriptor, packed, at);
}

/* Put some keys with values of 1000 bytes */
static void
put_thousands(World *world, int n)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		Quorum__Command *command = put_command(psprintf("k%02d", i), "");

		command->put->value = long_bytes('a' + i % 26, 1000);
		world_apply(world, command);
	}
}

static Etcdserverpb__RequestOp *
sorted_op(int64 limit)
{
	Etcdserverpb__RequestOp *op = range_op("k", "l", 0);

	op->request_range->limit = limit;
	op->request_range->sort_target =
		ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD;
	op->request_range->sort_order =
		ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	return op;
}

/*
 * A command whose result is too large has the same effect as on a member that
 * wants no result.  world_apply() compares the revisions with the model.
 */
void
test_large_results(void)
{
	World	   *world = world_create("large results", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = make_txn();
	Quorum__Command *command;
	Quorum__Result *result;

	store_max_result_bytes = 20000;
	put_thousands(world, 60);

	/* one range too many, in a nested transaction, with writes around it */
	add_op(nested, true, put_op("n1", "1"));
	add_op(nested, true, range_op("k", "l", 0));
	add_op(nested, true, put_op("n2", "1"));
	add_op(txn, true, put_op("t1", "1"));
	add_op(txn, true, txn_op(nested));
	add_op(txn, true, delete_op("k00", NULL));
	add_op(txn, true, range_op("k", "l", 0));
	add_op(txn, true, put_op("t2", "1"));
	result = world_apply(world, txn_command(txn));
	expect(result->error == STORE_DONE_RESULT_TOO_LARGE);
	expect(result->revision == 62 && get_key(world, "t2", 0)->version == 1 &&
		   get_key(world, "n2", 0)->version == 1 &&
		   get_key(world, "k00", 0) == NULL);

	/* ranges that are sorted first */
	txn = make_txn();
	add_op(txn, true, put_op("t", "1"));
	add_op(txn, true, sorted_op(10));
	expect_error(world, txn_command(txn), STORE_OK);
	txn->success[1] = sorted_op(30);
	expect_error(world, txn_command(txn), STORE_DONE_RESULT_TOO_LARGE);
	txn->success[1] = sorted_op(0);
	expect_error(world, txn_command(txn), STORE_DONE_RESULT_TOO_LARGE);
	txn->success[1]->request_range->count_only = true;
	expect_error(world, txn_command(txn), STORE_OK);

	/* a transaction of reads just fails */
	txn = make_txn();
	add_op(txn, true, range_op("k", "k10", 0));
	expect(store_read_txn(world->tree, NULL, txn, &result) == STORE_OK);
	add_op(txn, true, range_op("k", "k20", 0));
	expect(store_read_txn(world->tree, NULL, txn,
						  &result) == STORE_RESULT_TOO_LARGE);
	expect(result->response_case == QUORUM__RESULT__RESPONSE__NOT_SET);

	/* previous values */
	command = delete_command("k", "l");
	command->delete_range->prev_kv = true;
	expect_error(world, command, STORE_DONE_RESULT_TOO_LARGE);
	result = world_apply(world, delete_command("k", "l"));
	expect(result->error == STORE_OK && result->delete_range->deleted == 0);
	command = put_command("long", "");
	command->put->value = long_bytes('x', 30000);
	command->put->prev_kv = true;
	expect_error(world, command, STORE_OK);
	expect_error(world, command, STORE_DONE_RESULT_TOO_LARGE);
	expect(get_key(world, "long", 0)->version == 2);

	store_max_result_bytes = STORE_MAX_RESULT_BYTES;
	world_check_state(world);
	world_destroy(world);
}

/*
 * Small transactions that read many keys again and again would block the worker
 * of every member
 */
void
test_long_transactions(void)
{
	World	   *world = world_create("long transactions", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = make_txn();
	Quorum__Result *result;

	store_max_txn_keys = world->model->max_txn_keys = 15;
	world_apply(world, txn_command(txn_of_puts(10, 10)));

	/* a single range may have any number of keys */
	add_compare(txn, compare_range("k", "l"));
	add_compare(txn, compare_range("k", "l"));
	add_op(txn, true, put_op("a", "1"));
	expect_error(world, txn_command(txn), STORE_OK);

	/* compares of nested transactions count too */
	add_compare(nested, compare_number("a", VERSION, GREATER, 0));
	add_op(txn, true, txn_op(nested));
	expect_error(world, txn_command(txn), STORE_OK);
	add_compare(nested, compare_range("k", "l"));
	expect_error(world, txn_command(txn), STORE_TXN_TOO_LONG);
	expect(get_key(world, "a", 0)->version == 2);

	/* the ranges in its result do not count */
	txn = make_txn();
	add_op(txn, true, range_op("k", "l", 0));
	add_op(txn, true, range_op("k", "l", 0));
	add_op(txn, true, put_op("a", "1"));
	add_op(txn, true, range_op("k", "l", 0));
	expect_error(world, txn_command(txn), STORE_OK);
	expect(get_key(world, "a", 0)->version == 3);

	/* readers have no such limit */
	txn = make_txn();
	add_compare(txn, compare_range("k", "l"));
	add_compare(txn, compare_range("k", "l"));
	add_compare(txn, compare_range("k", "l"));
	add_op(txn, true, range_op("a", NULL, 0));
	expect(store_read_txn(world->tree, NULL, txn, &result) == STORE_OK);

	store_max_txn_keys = STORE_MAX_TXN_KEYS;
	world_check_state(world);
	world_destroy(world);
}

/*
 * A transaction steps over deleted keys about once, however many of its
 * compares and operations concern them
 */
void
test_deleted_keys_in_txn(void)
{
	World	   *world = world_create("deleted keys in transactions", TABLE, 0);
	const int	nkeys = 5000;
	/* two versions of each key, and some steps for each of 200 ranges */
	const int	max_steps = 2 * nkeys + 200 * 200;
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = make_txn();
	Quorum__Result *result;
	int			i;

	store_txn_range_items = PG_INT64_MAX;	/* none is left to the client */
	for (i = 0; i < nkeys; i += 100)
	{
		Etcdserverpb__TxnRequest *puts = make_txn();
		int			k;

		for (k = i; k < i + 100; k++)
			add_op(puts, true, put_op(psprintf("k%04d", k), "v"));
		world_apply(world, txn_command(puts));
	}
	world_apply(world, delete_command("k", "k2500"));
	world_apply(world, delete_command("k2501", "l"));

	for (i = 0; i < 100; i++)
	{
		Etcdserverpb__Compare *compare = compare_number(psprintf("k%04d", i),
														VERSION, EQUAL, 0);

		compare->range_end = text_bytes(psprintf("k%04d", 2500 - i));
		add_compare(txn, compare);
		add_compare(txn, compare_range("k", "l"));
	}
	add_op(txn, true, put_op("a", "1"));
	tree_steps = 0;
	expect_error(world, txn_command(txn), STORE_OK);
	expect(get_key(world, "a", 0)->version == 1);
	expect(tree_steps >= 2 * nkeys && tree_steps < max_steps);

	/* operations, which also see what the transaction has written */
	txn = make_txn();
	add_compare(txn, compare_range("k", "l"));
	for (i = 0; i < 50; i++)
	{
		add_op(txn, true, delete_op("k", "k1000"));
		add_op(txn, true, range_op("k", "l", 0));
	}
	add_op(txn, true, put_op("k1000", "new"));
	add_op(txn, true, range_op("k", "l", 0));
	add_op(nested, true, range_op("k0999", "k1001", 0));
	add_op(nested, true, delete_op("k1001", "k2500"));
	add_op(nested, true, range_op("k", "l", 0));
	add_op(txn, true, txn_op(nested));
	tree_steps = 0;
	result = world_apply(world, txn_command(txn));
	expect(result->error == STORE_OK);
	expect(result->txn->responses[99]->response_range->count == 1);
	expect(result->txn->responses[101]->response_range->count == 2);
	expect(tree_steps >= 2 * nkeys && tree_steps < max_steps);

	/* a delete writes the batch to the tree, with a key among deleted ones */
	store_spill_versions = 1;
	expect_error(world, txn_command(txn), STORE_OK);
	world_apply(world, put_command("k0100", "new"));
	world_apply(world, put_command("k3500", "new"));
	txn = make_txn();
	add_op(txn, true, range_op("k", "l", 0));
	add_op(txn, true, delete_op("k", "k0200"));
	add_op(txn, true, put_op("k0200", "new"));
	add_op(txn, true, delete_op("k3000", "l"));
	add_op(txn, true, range_op("k", "l", 0));
	result = world_apply(world, txn_command(txn));
	expect(result->txn->responses[0]->response_range->count == 4);
	expect(result->txn->responses[4]->response_range->count == 3);
	store_spill_versions = 8192;

	store_txn_range_items = STORE_TXN_RANGE_ITEMS;
	world_check_state(world);
	world_destroy(world);
}

/* Steps through the tree that the worker makes to apply a transaction */
static int64
steps_to_apply(World *world, Etcdserverpb__TxnRequest *txn)
{
	tree_steps = 0;
	world_apply_only(world, txn_command(txn));
	return tree_steps;
}

/*
 * The worker does not read the large ranges of a transaction.  The client's
 * process reads them later, as of their places in the transaction, also if all
 * that they need has been compacted meanwhile.  The results are compared with
 * those of the model.
 */
void
test_deferred_ranges(void)
{
	World	   *world = world_create("deferred ranges", TABLE, 0);
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = make_txn();
	Etcdserverpb__RequestOp *op;
	Quorum__Command *command;
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;
	int			i;

	for (i = 0; i < 20; i++)
		world_apply(world, txn_command(txn_of_puts(100, i * 100)));

	/* each range sees the changes before it, and none after it */
	add_op(txn, true, range_op("k", "l", 0));
	add_op(txn, true, put_op("k0", "first"));
	add_op(txn, true, range_op("k", "l", 0));
	add_op(nested, true, delete_op("k5", NULL));
	add_op(nested, true, range_op("k", "l", 0));
	add_op(nested, true, range_op("k0", NULL, 0));
	add_op(nested, true, put_op("k00", "second"));
	add_op(txn, true, txn_op(nested));
	add_op(txn, true, range_op("k0", "k01", 0));
	add_op(txn, true, range_op("k", "l", 5));
	op = range_op("k", "l", 0);
	op->request_range->count_only = true;
	add_op(txn, true, op);
	op = range_op("k", "l", 0);
	op->request_range->keys_only = true;
	op->request_range->limit = 3;
	op->request_range->sort_order =
		ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	add_op(txn, true, op);
	add_op(txn, true, delete_op("k1", "l"));
	add_op(txn, true, range_op("k", "l", 0));
	for (i = 0; i < 50; i++)
		add_op(txn, true, range_op("k", "l", 0));
	steps_to_apply(world, txn);
	expect(world->ndeferred == 1);

	/* a transaction that only reads, and is nested, cannot be read elsewhere */
	txn = make_txn();
	nested = make_txn();
	add_op(nested, true, range_op("k", "l", 2));
	for (i = 0; i < 100; i++)
		add_op(nested, true, range_op("k", "l", 0));
	add_op(txn, true, txn_op(nested));
	expect(steps_to_apply(world, txn) < 2 * STORE_TXN_RANGE_ITEMS);
	expect(world->ndeferred == 2);

	/* a long value is not read to its end, and a short one at once */
	command = put_command("long", "");
	command->put->value = long_bytes('x', 1000000);
	world_apply(world, command);
	txn = make_txn();
	add_op(txn, true, range_op("long", NULL, 0));
	add_op(txn, true, put_op("long", "short"));
	steps_to_apply(world, txn);
	expect(world->ndeferred == 3);
	steps_to_apply(world, txn);
	expect(world->ndeferred == 3);

	/* now remove everything that is not needed any more */
	world_apply(world, delete_command("k", "m"));
	command = compact_command(store_meta(world->store)->revision);
	expect_error(world, command, STORE_OK);
	expect(store_get(world->tree, NULL, "k0", 2, 5, &kv,
					 &info) == STORE_COMPACTED);
	while (store_compact_slice(world->store, world->tree,
							   100) != COMPACTION_BLOCKED)
		;
	world_read_deferred(world, 1);
	while (store_compact_slice(world->store, world->tree,
							   100) != COMPACTION_BLOCKED)
		;
	world_read_deferred(world, 2);
	expect(world->ndeferred == 0);
	world_compact_all(world);
	expect(store_meta(world->store)->compact_done_revision ==
		   store_meta(world->store)->compacted_revision);
	world_check_state(world);
	world_check_items(world);
	world_destroy(world);
}

void
test_configuration(void)
{
	World	   *world = world_create("configuration", TABLE, 0);
	Quorum__Configuration configuration = QUORUM__CONFIGURATION__INIT;
	Quorum__MemberChange change = QUORUM__MEMBER_CHANGE__INIT;
	Quorum__MemberChange__Step step = QUORUM__MEMBER_CHANGE__STEP__INIT;
	Quorum__MemberChange__Step *steps[1] = {&step};
	Quorum__Member member = QUORUM__MEMBER__INIT;
	Quorum__Member *members[1] = {&member};
	uint64		voters[2] = {1, 7};
	Quorum__StoreMeta *meta;
	List	   *list;

	configuration.n_voters = 2;
	configuration.voters = voters;
	member.id = 7;
	member.name = "n7";
	member.conninfo = "port=7";
	change.n_record = 1;
	change.record = members;
	store_begin(world->store, world->tree, NULL, NULL);
	store_apply_configuration(world->store, 1, 1, &configuration, &change);
	store_commit(world->store);

	meta = store_read_meta(world->tree);
	expect(meta->applied_index == 1 && meta->configuration_index == 1);
	expect(meta->configuration->n_voters == 2 &&
		   meta->configuration->voters[1] == 7);
	list = store_read_members(world->tree);
	expect(list_length(list) == 2);
	expect(strcmp(((Quorum__Member *) lsecond(list))->conninfo, "port=7") == 0);

	/* remove a member without recording another one */
	step.kind = QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE;
	step.id = 1;
	change.n_record = 0;
	change.n_steps = 1;
	change.steps = steps;
	configuration.n_voters = 1;
	voters[0] = 7;
	store_begin(world->store, world->tree, NULL, NULL);
	store_apply_configuration(world->store, 2, 1, &configuration, &change);
	store_apply_configuration(world->store, 3, 1, &configuration, NULL);
	store_commit(world->store);
	list = store_read_members(world->tree);
	expect(list_length(list) == 1 &&
		   ((Quorum__Member *) linitial(list))->id == 7);
	world_reopen(world);
	expect(store_meta(world->store)->configuration->n_voters == 1);
	expect(store_meta(world->store)->configuration->voters[0] == 7);
	expect(store_meta(world->store)->configuration_index == 3);
	world_destroy(world);
}
