/*-------------------------------------------------------------------------
 *
 * cost.c
 *	  Estimating the time and the space that a command will take.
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

#include "store/leases/leased_batch.h"
#include "store/command.h"
#include "store/leases/leased_key.h"
#include "store/read/read.h"

/* Bytes that cost as much as a key: of a stored value, and of a command */
#define BYTES_PER_COST		16
#define COMMAND_BYTES_PER_COST	64

/* Overhead that etcd counts for a put and for a lease, in bytes */
#define PUT_OVERHEAD		256
#define LEASE_OVERHEAD		64

/* What an estimate may read.  A command that reads more counts as long. */
#define MAX_ITEMS			2048
#define MAX_BYTES			(STORE_LONG_COST * BYTES_PER_COST)
#define MAX_LEASE_KEYS		128

typedef struct Estimate
{
	StoreView  *view;			/* NULL: only the command is known */
	bool		incomplete;		/* and that was not enough */
	int64		cost;
} Estimate;

/* Must the store be read for the next part of the command? */
static bool
must_read(Estimate *estimate)
{
	estimate->incomplete = estimate->view == NULL;
	return !estimate->incomplete && estimate->cost < STORE_LONG_COST;
}

/* Add key_cost for each key of an operation; end can be NULL */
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

/* Returns by how much the store grows */
static uint64
add_put(Estimate *estimate, const Etcdserverpb__PutRequest *put)
{
	add_keys(estimate, &put->key, NULL, put->ignore_value || put->prev_kv,
			 STORE_WRITE_COST);
	return put->key.len + put->value.len + PUT_OVERHEAD;
}

static void
add_delete(Estimate *estimate, const Etcdserverpb__DeleteRangeRequest *request)
{
	add_keys(estimate, &request->key, &request->range_end, request->prev_kv,
			 STORE_WRITE_COST);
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
		STORE_LONG_COST : n * STORE_WRITE_COST;
}

/*
 * Add both branches of a transaction, and return the larger growth.  The keys
 * of its range requests do not count, since the worker does not read them if
 * they are many (deferred.c).
 */
static uint64
add_txn(Estimate *estimate, const Etcdserverpb__TxnRequest *txn)
{
	uint64		growth[2] = {0, 0};
	size_t		i;

	estimate->cost += STORE_WRITE_COST *
		(txn->n_compare + txn->n_success + txn->n_failure);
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
				growth[i < txn->n_success] +=
					add_put(estimate, op->request_put);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				add_delete(estimate, op->request_delete_range);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				growth[i < txn->n_success] +=
					add_txn(estimate, op->request_txn);
				break;
			default:
				break;
		}
	}
	return Max(growth[0], growth[1]);
}

/* Add the sequential keys of a transaction, and return their growth. */
static uint64
add_sequential(Estimate *estimate, const Quorum__Command *command)
{
	uint64		growth = 0;

	estimate->cost += STORE_WRITE_COST * command->n_sequential;
	for (size_t i = 0; i < command->n_sequential; i++)
		growth += command->sequential[i]->prefix.len +
			command->sequential[i]->value.len + PUT_OVERHEAD;
	return growth;
}

static void
add_leased_delete(Estimate *estimate,
				  const Quorum__LeasedDeleteRequest *request)
{
	ProtobufCBinaryData prefix;
	ProtobufCBinaryData end;

	estimate->cost = request->n_before * STORE_WRITE_COST;
	if (request->leave == NULL || request->capacity == 0)
		return;
	prefix = queue_prefix_of(request->key, &end);
	add_keys(estimate, &prefix, &end, request->capacity > 1, 1);
}

/* Returns the growth.  len is the packed size of the command */
static uint64
add_command(Estimate *estimate, const Quorum__Command *command, Size len)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			return add_put(estimate, command->put);
		case QUORUM__COMMAND__OP_TXN:
			return add_txn(estimate, command->txn) +
				add_sequential(estimate, command);
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			return LEASE_OVERHEAD;
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			add_delete(estimate, command->delete_range);
			break;
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			add_lease(estimate, command->lease_revoke->id);
			break;
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			estimate->cost = leased_batch_size(command->leased_batch) *
				STORE_WRITE_COST;
			if (store_command_grows(command))
				return len + command->leased_batch->n_puts * PUT_OVERHEAD;
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			add_leased_delete(estimate, command->leased_delete);
			break;
		default:
			break;
	}
	return store_command_grows(command) ? len + PUT_OVERHEAD : 0;
}

int
store_write_cost(Size len)
{
	return STORE_WRITE_COST + len / COMMAND_BYTES_PER_COST;
}

StoreCost
store_command_cost(const Quorum__Command *command, Size len)
{
	Estimate	estimate = {0};
	StoreCost	cost = {.growth = add_command(&estimate, command, len)};

	cost.may_be_long = estimate.incomplete || estimate.cost >= STORE_LONG_COST;
	cost.work = Max(estimate.cost, STORE_WRITE_COST) +
		len / COMMAND_BYTES_PER_COST;
	return cost;
}

int
store_command_estimate(Relation tree, int64 revision,
					   const Quorum__Command *command)
{
	StoreView	view = {.tree = tree, .latest = revision, .current = revision,
		.limited = true, .items_left = MAX_ITEMS, .bytes_left = MAX_BYTES};
	Estimate	estimate = {.view = &view};

	read_head(tree, &view.head);
	view.set = view.head.set;
	if (store_validate(command, 0, 0) == STORE_OK)
		(void) add_command(&estimate, command, 0);
	return (int) Min(estimate.cost, STORE_LONG_COST);
}
