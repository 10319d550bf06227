/*-------------------------------------------------------------------------
 *
 * write.c
 *	  The call "write" of a poll: a transaction with a lock or a TTL.
 *
 * A key that is admitted stays so for as long as it exists.  So a read decides
 * whether the token is a holder's, and the command need only compare the create
 * revision of that key.  The commands are etcd's, which every member knows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "member/member.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/items.h"
#include "sql/poll/write.h"
#include "store/command.h"
#include "util/fault.h"

#define OP_PUT					ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT
#define OP_TXN					ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN

/* ---------- the TTL ---------- */

/* Append the puts of all branches to a list; ERROR if one names its lease. */
static List *
collect_puts(List *puts, const Etcdserverpb__TxnRequest *txn)
{
	check_stack_depth();
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		if (op->request_case == OP_TXN)
			puts = collect_puts(puts, op->request_txn);
		if (op->request_case != OP_PUT)
			continue;
		if (op->request_put->lease != 0 || op->request_put->ignore_lease)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("ttl_ms cannot be given together with lease or ignore_lease")));
		puts = lappend(puts, op->request_put);
	}
	return puts;
}

/* Attach the puts to a new lease of ttl seconds, and return its id. */
static int64
attach_new_lease(const List *puts, int64 ttl)
{
	int64		lease = sql_grant_lease(0, ttl);
	ListCell   *lc;

	foreach(lc, puts)
		((Etcdserverpb__PutRequest *) lfirst(lc))->lease = lease;
	return lease;
}

static bool
has_put(const Etcdserverpb__TxnResponse *txn)
{
	check_stack_depth();
	for (size_t i = 0; i < txn->n_responses; i++)
	{
		const Etcdserverpb__ResponseOp *op = txn->responses[i];

		if (op->response_case ==
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT)
			return true;
		if (op->response_case ==
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN &&
			has_put(op->response_txn))
			return true;
	}
	return false;
}

/*
 * Revoke a lease that has got no key.  Nobody waits for that: its failure must
 * not hide the transaction's result, and the lease then expires.
 */
static void
discard_lease(int64 lease)
{
	Etcdserverpb__LeaseRevokeRequest revoke =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	Quorum__Command *command = sql_command(&revoke.base);

	revoke.id = lease;
	command->internal = true;
	(void) member_execute_detached(command);
}

/* ---------- the lock ---------- */

/* Is the write's token a holder's?  Sets *key, without the session's prefix. */
static bool
find_holder_key(const Quorum__PollWrite *write, ProtobufCBinaryData *key)
{
	ProtobufCBinaryData prefix = prefix_current();
	ProtobufCBinaryData queue = queue_prefix(prefix_add(prefix, write->lock));

	if (!leased_check_token(queue, write->token, 0, key))
		return false;
	*key = prefix_remove(prefix, *key);
	return true;
}

static void
run_txn(Etcdserverpb__TxnRequest *txn, Quorum__PollResponse *response)
{
	Quorum__Result *result = sql_run_txn(WRITE_IMMEDIATE, txn);

	response->txn = result->txn;
	response->revision = result->revision;
}

/* Run the write's transaction inside one that compares the holder's key. */
static void
run_txn_as_holder(const Quorum__PollWrite *write, ProtobufCBinaryData key,
				  Quorum__PollResponse *response)
{
	Etcdserverpb__TxnRequest outer = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__Compare *compares[] = {&compare};
	Etcdserverpb__RequestOp *ops[] = {&op};

	compare.key = key;
	compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	sql_compare_number(&compare, ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
					   write->token);
	op.request_case = OP_TXN;
	op.request_txn = write->txn;
	outer.n_compare = 1;
	outer.compare = compares;
	outer.n_success = 1;
	outer.success = ops;

	FAULT_POINT("token_checked");
	run_txn(&outer, response);
	response->lock_lost = !response->txn->succeeded;
	if (response->lock_lost)
		response->txn = NULL;
	else
		response->txn = response->txn->responses[0]->response_txn;
}

/* ---------- the call ---------- */

static void
check_fields(const Quorum__PollWrite *write)
{
	bool		has_lock = write->optional_lock_case != 0;
	bool		has_token = write->optional_token_case != 0;

	if (write->txn == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("write must have a txn")));
	if (has_lock != has_token)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("lock and token must be given together")));
}

void
poll_serve_write(Quorum__PollWrite *write, Quorum__PollResponse *response)
{
	ProtobufCBinaryData key = bytes_of(NULL, 0);
	List	   *puts = NIL;
	int64		ttl = 0;
	int64		lease = 0;

	sql_require_writable("txn");
	check_fields(write);
	if (write->optional_ttl_case)
	{
		ttl = poll_parse_ttl(write->ttl_ms);
		puts = collect_puts(NIL, write->txn);
	}
	if (write->optional_lock_case && !find_holder_key(write, &key))
	{
		response->lock_lost = true;
		return;
	}

	if (puts != NIL)
		lease = attach_new_lease(puts, ttl);
	if (write->optional_lock_case)
		run_txn_as_holder(write, key, response);
	else
		run_txn(write->txn, response);
	if (lease != 0 && (response->lock_lost || !has_put(response->txn)))
		discard_lease(lease);
}
