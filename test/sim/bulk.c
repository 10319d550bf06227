/*-------------------------------------------------------------------------
 *
 * bulk.c
 *	  A client that writes many keys, and deletes them with one command.
 *
 * That makes long applies, large revisions, and snapshots of several parts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/bulk.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "client.h"
#include "store/upkeep/index.h"
#include "workload.h"

#define KEYS_PER_TXN		100

static int	ntxns;

static bool
bulk_begin(void)
{
	/* so that a few keys need the archive and all levels of the tallies */
	if (sim.seed % 3 == 0)
		store_index_sizes = (IndexSizes) {.changes = 32, .deletions = 4,
		.versions = 2, .tally = 2, .fanout = 4};
	ntxns = (int) sim_spread(2, 15);
	return sim_one_in(6);
}

static void
put_many(int first)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp *ops[KEYS_PER_TXN];
	Quorum__Result *result;

	for (int i = 0; i < KEYS_PER_TXN; i++)
	{
		ops[i] = palloc(sizeof(Etcdserverpb__RequestOp));
		etcdserverpb__request_op__init(ops[i]);
		ops[i]->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
		ops[i]->request_put = palloc(sizeof(Etcdserverpb__PutRequest));
		etcdserverpb__put_request__init(ops[i]->request_put);
		ops[i]->request_put->key = bytes_of_string(psprintf("b%04d", first + i));
	}
	txn.n_success = KEYS_PER_TXN;
	txn.success = ops;
	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = &txn;
	(void) client_execute(&command, &result);
}

static void
delete_all(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Quorum__Result *result;

	request.key = bytes_of_string("b");
	request.range_end = bytes_of_string("c");
	command.op_case = QUORUM__COMMAND__OP_DELETE_RANGE;
	command.delete_range = &request;
	(void) client_execute(&command, &result);
}

static bool
bulk_step(void *arg)
{
	sim_sleep(sim_between(SECOND, 15 * SECOND));
	for (int i = 0; i < ntxns && !sim.healed; i++)
		put_many(i * KEYS_PER_TXN);
	client_think(10 * SECOND);
	if (!sim.healed)
		delete_all();
	return !sim.healed;
}

static void
bulk_start(SimServer *server)
{
	if (server->number == (int) (sim.seed % sim.nfounders))
		client_spawn(server, "bulk", bulk_step, NULL);
}

const Workload bulk_workload = {
	.begin = bulk_begin,
	.start = bulk_start
};
