/*-------------------------------------------------------------------------
 *
 * stages.c
 *	  A client that sends transactions in parts, and takes its time for it.
 *
 * So members crash and get snapshots while a stage exists, and the writes of
 * others close some gaps.  A transaction must be in the history completely, in one
 * revision, and only after its last part was sent.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/stages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "member/requests/author.h"
#include "provenance.h"
#include "store/provenance/sweep.h"
#include "util/bytes.h"
#include "workload.h"

#define KEYS_PER_PART		4

typedef struct Transaction
{
	uint64		id;				/* its place in the list, plus 1; its value */
	const char *author;
	int			nparts;
	bool		may_be_done;	/* its last part was sent, and not refused */
	int64		revision;		/* 0: not in the history */
	int			nchanges;		/* that the history has */
} Transaction;

static List *transactions;

/* The gaps make sweeps due */
static bool
stages_begin(void)
{
	if (!sim_trait("stages", !sim.takeover && sim_one_in(3)))
		return false;
	store_sweep_revisions = 1;
	return true;
}

static void
stages_changed(const Change *change)
{
	Transaction *txn;

	if (change->key[0] != STAGED_KEYS[0])
		return;
	txn = list_nth(transactions, (int) change->value_head - 1);
	sim_check(txn->may_be_done, "a staged version is visible without its last part");
	sim_check(change->sub == txn->nchanges++ &&
			  (txn->revision == 0 || txn->revision == change->revision),
			  "a staged transaction is torn at revision " INT64_FORMAT, change->revision);
	txn->revision = change->revision;
	provenance_expect(change->revision, txn->author);
}

static void
stages_applied(void)
{
	ListCell   *cell;

	foreach(cell, transactions)
	{
		const Transaction *txn = lfirst(cell);

		sim_check(txn->revision == 0 || txn->nchanges == txn->nparts * KEYS_PER_PART,
				  "a staged transaction is torn at revision " INT64_FORMAT, txn->revision);
	}
}

/* ---------- the client ---------- */

static Etcdserverpb__RequestOp *
make_put(const Transaction *txn, int number)
{
	Etcdserverpb__RequestOp *op = palloc(sizeof(Etcdserverpb__RequestOp));
	Etcdserverpb__PutRequest *put = palloc(sizeof(Etcdserverpb__PutRequest));

	etcdserverpb__request_op__init(op);
	etcdserverpb__put_request__init(put);
	op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op->request_put = put;
	put->key = bytes_of_string(psprintf(STAGED_KEYS "%02d", number));
	put->value.len = sim_spread(sizeof(txn->id), 2000);
	put->value.data = memcpy(palloc0(put->value.len), &txn->id, sizeof(txn->id));
	return op;
}

static Outcome
send_part(Quorum__TxnPart *part, Etcdserverpb__TxnRequest *request,
		  Quorum__Result **result)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Outcome		outcome;

	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = request;
	command.part = part;
	outcome = client_execute(&command, result);
	return outcome == OUTCOME_DONE && (*result)->error != STORE_OK ? OUTCOME_REFUSED :
		outcome;
}

static void
discard(const Transaction *txn)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Quorum__TxnPart part = QUORUM__TXN_PART__INIT;
	Quorum__Result *result;

	part.id = txn->id;
	part.discard = true;
	(void) send_part(&part, &request, &result);
}

static bool
stage_part(const Transaction *txn, int number)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp *ops[KEYS_PER_PART];
	Quorum__TxnPart part = QUORUM__TXN_PART__INIT;
	Quorum__Result *result;

	for (int i = 0; i < KEYS_PER_PART; i++)
		ops[i] = make_put(txn, number * KEYS_PER_PART + i);
	request.success = ops;
	request.n_success = KEYS_PER_PART;
	part.id = txn->id;
	part.gap = number == 0 ? sim_spread(10, 500) : 0;
	return send_part(&part, &request, &result) == OUTCOME_DONE;
}

/* It needs no guard, since nobody else writes these keys */
static void
finish(Transaction *txn)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Quorum__TxnPart part = QUORUM__TXN_PART__INIT;
	Quorum__Result *result;
	Outcome		outcome;

	part.id = txn->id;
	part.last = txn->may_be_done = true;
	outcome = send_part(&part, &request, &result);
	txn->may_be_done = outcome != OUTCOME_REFUSED;
	sim_check(outcome == OUTCOME_UNKNOWN ||
			  txn->revision == (outcome == OUTCOME_DONE ? result->revision : 0),
			  "the answer to a last part does not fit revision " INT64_FORMAT, txn->revision);
	if (outcome == OUTCOME_DONE)
		sim_count("staged transactions");
}

static Transaction *
begin_transaction(void)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Transaction *txn = palloc0(sizeof(Transaction));

	transactions = lappend(transactions, txn);
	txn->id = list_length(transactions);
	txn->author = session_author();
	txn->nparts = (int) sim_between(1, 4);
	MemoryContextSwitchTo(old);
	return txn;
}

static bool
stages_step(void *arg)
{
	Transaction *txn;

	sim_sleep(sim_between(100 * MS, SECOND));
	if (transactions != NIL && ((Transaction *) llast(transactions))->revision == 0)
		discard(llast(transactions));
	txn = begin_transaction();
	for (int i = 0; i < txn->nparts; i++)
	{
		if (!stage_part(txn, i))
			return !sim.healed;
		sim_sleep(sim_between(MS, 3 * SECOND));
	}
	finish(txn);
	return !sim.healed;
}

static void
stages_start(SimServer *server)
{
	if (server->number == (int) (sim.seed % sim.nfounders))
		client_spawn(server, "stages", stages_step, NULL);
}

const Workload stage_workload = {
	.begin = stages_begin,
	.start = stages_start,
	.changed = stages_changed,
	.applied = stages_applied
};
