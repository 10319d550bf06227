/*-------------------------------------------------------------------------
 *
 * keys.c
 *	  Clients that write, read and compact a few keys.
 *
 * Each put has a value of its own.  It must be in the history once if it was
 * acknowledged, never if it was refused, and at most once otherwise.  A
 * request must take effect after all that any member had applied when it began.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "client.h"
#include "faults.h"
#include "member/requests/author.h"
#include "provenance.h"
#include "workload.h"

typedef struct Write
{
	int64		after;			/* history_revision() when it began */
	int64		revision;		/* 0: not in the history */
	bool		refused;
	const char *author;
} Write;

static int	nkeys;
static int	clients_per_server;
static ClockTime think_time;
static int	large_one_in;
static int	compact_one_in;

static List *writes;			/* the value of a put is its place here */

/* By server: has it served a write and a read since the faults ended? */
static bool served[SIM_MAX_SERVERS];

static bool
keys_begin(void)
{
	nkeys = (int) sim_spread(1, 40);
	clients_per_server = (int) sim_between(1, 3);
	think_time = clients_per_server * sim_between(SECOND, 6 * SECOND);
	large_one_in = sim_swarm(4, 100);
	compact_one_in = sim_swarm(10, 200);
	return true;
}

static void
keys_changed(const Change *change)
{
	Write	   *write;

	if (change->key[0] != 'k' || change->deleted)
		return;
	write = list_nth(writes, (int) change->value_head);
	sim_check(write->revision == 0,
			  "the write of revision " INT64_FORMAT " was done again",
			  write->revision);
	sim_check(!write->refused, "a write that was refused is done");
	write->revision = change->revision;
	provenance_expect(change->revision, write->author);
}

/* ---------- writes ---------- */

static char *
choose_key(void)
{
	return psprintf("k%d", (int) sim_between(1, nkeys));
}

static Write *
begin_put(Etcdserverpb__PutRequest *put, const char *key)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Write	   *write = palloc0(sizeof(Write));
	uint64		number = list_length(writes);

	writes = lappend(writes, write);
	write->author = session_author();
	MemoryContextSwitchTo(old);
	write->after = history_revision();

	etcdserverpb__put_request__init(put);
	put->key = bytes_of_string(key);
	put->value.len = sim_spread(sizeof(number),
								sim_one_in(large_one_in) ? 30000 : 200);
	put->value.data = palloc0(put->value.len);
	memcpy(put->value.data, &number, sizeof(number));
	return write;
}

static void
refuse(Write *write)
{
	sim_check(write->revision == 0,
			  "the write of revision " INT64_FORMAT " is said not to be done",
			  write->revision);
	write->refused = true;
}

/*
 * Returns the result, or NULL if there is none that says what was done.  write
 * is NULL for a deletion.
 */
static Quorum__Result *
execute(Quorum__Command *command, Write *write)
{
	int64		after = history_revision();
	Quorum__Result *result = NULL;
	Outcome		outcome = client_execute(command, &result);

	if (outcome == OUTCOME_REFUSED && write != NULL)
		refuse(write);
	if (outcome != OUTCOME_DONE)
		return NULL;
	sim_check(result->error == STORE_OK, "a write has failed with error %d",
			  result->error);
	sim_check(result->revision >= after &&
			  result->revision <= history_revision(),
			  "a write that began after revision " INT64_FORMAT
			  " has the revision " INT64_FORMAT, after, result->revision);
	sim_check(member_published_revision() >= result->revision ||
			  member_published_revision() == 0,
			  "revision " INT64_FORMAT " is acknowledged before it is visible",
			  result->revision);
	faults_after_promise();
	return result;
}

static void
check_written(const Write *write, const Quorum__Result *result)
{
	sim_check(write->revision == result->revision,
			  "a write that was acknowledged with revision " INT64_FORMAT
			  " is in revision " INT64_FORMAT, result->revision, write->revision);
}

static bool
put_key(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest put;
	Write	   *write = begin_put(&put, choose_key());
	Quorum__Result *result;

	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &put;
	result = execute(&command, write);
	if (result != NULL)
		check_written(write, result);
	return result != NULL;
}

static int64
mod_revision(const char *key, int64 revision)
{
	const Change *change = history_get(key, revision);

	return change == NULL ? 0 : change->revision;
}

static void
compare_and_swap(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__Compare *compares[] = {&compare};
	Etcdserverpb__RequestOp *ops[] = {&op};
	Etcdserverpb__PutRequest put;
	const char *key = choose_key();
	Write	   *write = begin_put(&put, key);
	Quorum__Result *result;
	bool		swapped;

	compare.key = put.key;
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
	compare.mod_revision = mod_revision(key, history_revision());
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	txn.n_compare = txn.n_success = 1;
	txn.compare = compares;
	txn.success = ops;
	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = &txn;

	result = execute(&command, write);
	if (result == NULL)
		return;
	swapped = result->txn->succeeded;
	sim_check(swapped == (mod_revision(key, result->revision - swapped) ==
						  compare.mod_revision),
			  "a comparison in revision " INT64_FORMAT " is wrong",
			  result->revision);
	if (swapped)
		check_written(write, result);
	else
		refuse(write);
}

static void
delete_key(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	const char *key = choose_key();
	Quorum__Result *result;

	request.key = bytes_of_string(key);
	command.op_case = QUORUM__COMMAND__OP_DELETE_RANGE;
	command.delete_range = &request;
	result = execute(&command, NULL);
	sim_check(result == NULL ||
			  (history_get(key, result->revision) == NULL &&
			   (result->delete_range->deleted == 0 ||
				history_get(key, result->revision - 1) != NULL)),
			  "the deletion of \"%s\" is not in revision " INT64_FORMAT, key,
			  result->revision);
}

static int64
choose_past(int64 revision)
{
	return revision + 1 - sim_spread(1, Min(revision, 100));
}

static void
compact(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__CompactionRequest request =
		ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	Quorum__Result *result;

	request.revision = choose_past(history_revision());
	command.op_case = QUORUM__COMMAND__OP_COMPACTION;
	command.compaction = &request;
	retention_waive(request.revision);
	(void) client_execute(&command, &result);
}

/* ---------- reads ---------- */

static bool
read_linearizable(void)
{
	int64		at_least = history_revision();
	int64		revision;

	if (!client_read_barrier())
		return false;
	revision = history_check_read('k', 0);
	sim_check(revision == 0 || revision >= at_least,
			  "a read that began after revision " INT64_FORMAT
			  " has seen revision " INT64_FORMAT, at_least, revision);
	sim_count("linearizable reads");
	return revision != 0;
}

static void
read_past(void)
{
	int64		revision = member_published_revision();

	if (revision > 0)
		(void) history_check_read('k', choose_past(revision));
}

/* ---------- the clients ---------- */

static bool
keys_step(void *arg)
{
	int64		choice = sim_between(1, 10);

	if (sim.healed)
	{
		sim_sleep(200 * MS);
		served[sim.server->number] |= put_key() && read_linearizable();
		return !served[sim.server->number];
	}
	client_think(think_time);
	if (sim_one_in(compact_one_in))
		compact();
	else if (choice <= 3)
		(void) put_key();
	else if (choice == 4)
		compare_and_swap();
	else if (choice == 5)
		delete_key();
	else if (choice == 6)
		read_past();
	else
		(void) read_linearizable();
	return true;
}

static void
keys_start(SimServer *server)
{
	served[server->number] = false;
	for (int i = 0; i < clients_per_server; i++)
		client_spawn(server, "keys", keys_step, NULL);
}

static const char *
keys_missing(void)
{
	for (int i = 0; i < sim.nservers; i++)
		if (sim.servers[i].in_service && !served[i])
			return psprintf("%s serves no write and read", sim.servers[i].name);
	return NULL;
}

const Workload key_workload = {
	.begin = keys_begin,
	.start = keys_start,
	.changed = keys_changed,
	.missing = keys_missing
};
