/*-------------------------------------------------------------------------
 *
 * cost.c
 *	  Estimating how long a command will take to apply.
 *
 * A small command can concern very many keys, or copy long values.  Only the
 * store can tell, so the estimate looks at the beginning of each range.  It
 * decides when a command is proposed, and never what the command does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/cost.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/store_int.h"

/* Costs of changing a key, and bytes of a value that cost as much as a key */
#define WRITE_COST			32
#define BYTES_PER_COST		16

/* What an estimate may read.  A command that reads more counts as long. */
#define MAX_ITEMS			2048
#define MAX_BYTES			(STORE_LONG_COST * BYTES_PER_COST)
#define MAX_LEASE_KEYS		128

typedef struct Estimate
{
	/* NULL: assume the worst of everything that depends on the store */
	StoreView  *view;
	int64		cost;
} Estimate;

/* Must the store be read for the next part of the command? */
static bool
must_read(Estimate *estimate)
{
	if (estimate->view == NULL)
		estimate->cost = STORE_LONG_COST;
	return estimate->cost < STORE_LONG_COST;
}

/* Add an operation that costs key_cost for each key; end can be NULL */
static void
add_keys(Estimate *estimate, const ProtobufCBinaryData *key,
		 const ProtobufCBinaryData *end, bool with_values, int key_cost)
{
	StoreView  *view = estimate->view;
	bool		single = end == NULL || end->len == 0;
	KeyRange	range;
	ViewScan   *scan;
	KeyVersion	version;
	int64		items_before;

	estimate->cost += key_cost;
	if ((single && !with_values) || !must_read(estimate))
		return;
	key_range_set(&range, (const char *) key->data, key->len,
				  single ? NULL : (const char *) end->data,
				  single ? 0 : end->len);
	items_before = view->items_left;
	scan = view_scan_begin(view, &range, view->latest);
	while (view_scan_next(scan, with_values, &version))
		estimate->cost += key_cost +
			(with_values ? version.value_len / BYTES_PER_COST : 0);
	view_scan_end(scan);
	/* old versions and deleted keys take time too */
	estimate->cost += view->exceeded ? STORE_LONG_COST :
		items_before - view->items_left;
}

static void
add_put(Estimate *estimate, const Etcdserverpb__PutRequest *put)
{
	add_keys(estimate, &put->key, NULL, put->ignore_value || put->prev_kv,
			 WRITE_COST);
}

static void
add_delete(Estimate *estimate, const Etcdserverpb__DeleteRangeRequest *request)
{
	add_keys(estimate, &request->key, &request->range_end, request->prev_kv,
			 WRITE_COST);
}

static void
add_lease(Estimate *estimate, int64 id)
{
	AttachedKey keys[MAX_LEASE_KEYS];
	int			n;

	if (!must_read(estimate))
		return;
	n = lease_collect_keys(estimate->view, NULL, id, "", 0, keys,
						   MAX_LEASE_KEYS);
	estimate->cost += n == MAX_LEASE_KEYS || estimate->view->exceeded ?
		STORE_LONG_COST : n * WRITE_COST;
}

/*
 * Add both branches of a transaction.  Its range requests do not count, since
 * the worker does not read them if they are large (deferred.c).
 */
static void
add_txn(Estimate *estimate, const Etcdserverpb__TxnRequest *txn)
{
	size_t		i;

	for (i = 0; i < txn->n_compare; i++)
		add_keys(estimate, &txn->compare[i]->key, &txn->compare[i]->range_end,
				 txn->compare[i]->target ==
				 ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE, 1);
	for (i = 0; i < txn->n_success + txn->n_failure; i++)
	{
		const Etcdserverpb__RequestOp *op = i < txn->n_success ?
			txn->success[i] : txn->failure[i - txn->n_success];

		switch (op->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				add_put(estimate, op->request_put);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				add_delete(estimate, op->request_delete_range);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				add_txn(estimate, op->request_txn);
				break;
			default:
				break;
		}
	}
}

static int
estimate_command(StoreView *view, const Quorum__Command *command)
{
	Estimate	estimate = {view, 0};

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			add_put(&estimate, command->put);
			break;
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			add_delete(&estimate, command->delete_range);
			break;
		case QUORUM__COMMAND__OP_TXN:
			add_txn(&estimate, command->txn);
			break;
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			add_lease(&estimate, command->lease_revoke->id);
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			estimate.cost = command->leased_delete->n_before * WRITE_COST;
			break;
		default:
			break;
	}
	return (int) Min(estimate.cost, STORE_LONG_COST);
}

/*
 * store_command_may_be_long() -- see store.h.
 */
bool
store_command_may_be_long(const Quorum__Command *command)
{
	return estimate_command(NULL, command) == STORE_LONG_COST;
}

/*
 * store_command_cost() -- see store.h.
 */
int
store_command_cost(Store *store, Relation tree, const Quorum__Command *command)
{
	StoreView	view;

	if (store_validate(command, 0, 0) != STORE_OK)
		return 0;
	memset(&view, 0, sizeof(view));
	view.tree = tree;
	view.latest = view.current = store_meta(store)->revision;
	view.limited = true;
	view.items_left = MAX_ITEMS;
	view.bytes_left = MAX_BYTES;
	return estimate_command(&view, command);
}
