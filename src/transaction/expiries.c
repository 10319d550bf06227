/*-------------------------------------------------------------------------
 *
 * expiries.c
 *	  Pending keys that get a lease at the commit.
 *
 * A lease that is granted with the call would outlast a rollback, perhaps by
 * years, or end before a long transaction does.  So the commit grants one for
 * each TTL, just before it sends the writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/expiries.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "transaction/expiries.h"
#include "util/bytes.h"

typedef struct Expiry
{
	ProtobufCBinaryData key;
	ProtobufCBinaryData value;
	int64		ttl;
	SubTransactionId added_in;
	int			number;			/* in the order of their addition */
} Expiry;

/* Both live in TopTransactionContext */
static List *expiries = NIL;
static List *grants = NIL;		/* of Etcdserverpb__LeaseGrantRequest */

void
expiries_add(ProtobufCBinaryData key, ProtobufCBinaryData value, int64 ttl)
{
	MemoryContext old;
	Expiry	   *expiry;

	/* such an entry could only override an earlier one */
	if (ttl == 0 && expiries == NIL)
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	expiry = palloc(sizeof(Expiry));
	expiry->key = bytes_copy(key.data, key.len);
	expiry->value = bytes_copy(value.data, value.len);
	expiry->ttl = ttl;
	expiry->added_in = GetCurrentSubTransactionId();
	expiry->number = list_length(expiries);
	expiries = lappend(expiries, expiry);
	MemoryContextSwitchTo(old);
}

/* By key, and the newest first */
static int
compare_expiries(const ListCell *a, const ListCell *b)
{
	const Expiry *x = lfirst(a);
	const Expiry *y = lfirst(b);
	int			order = bytes_order(x->key, y->key);

	return order != 0 ? order : y->number - x->number;
}

/* The newest entry of a key in the sorted list, or NULL */
static const Expiry *
find_expiry(ProtobufCBinaryData key)
{
	const Expiry *found = NULL;
	int			low = 0;
	int			high = list_length(expiries);

	while (low < high)
	{
		int			middle = (low + high) / 2;
		const Expiry *expiry = list_nth(expiries, middle);
		int			order = bytes_order(expiry->key, key);

		if (order == 0)
			found = expiry;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return found;
}

/*
 * The role may be another one by now, so the command is internal.  If the store
 * refuses it, the writes fail for their lease.
 */
static int64
lease_for(int64 ttl)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseGrantRequest *grant;
	MemoryContext old;

	for (int i = 0; i < list_length(grants); i++)
	{
		grant = list_nth(grants, i);
		if (grant->ttl == ttl)
			return grant->id;
	}
	old = MemoryContextSwitchTo(TopTransactionContext);
	grant = palloc(sizeof(*grant));
	etcdserverpb__lease_grant_request__init(grant);
	grant->id = member_new_lease_id();
	grant->ttl = ttl;
	grants = lappend(grants, grant);
	MemoryContextSwitchTo(old);

	command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
	command.lease_grant = grant;
	command.internal = true;
	(void) member_execute_permitted(&command);
	return grant->id;
}

void
expiries_attach(Etcdserverpb__TxnRequest *txn)
{
	list_sort(expiries, compare_expiries);
	for (size_t i = 0; expiries != NIL && i < txn->n_success; i++)
	{
		Etcdserverpb__PutRequest *put;
		const Expiry *expiry;

		if (txn->success[i]->request_case !=
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			continue;
		put = txn->success[i]->request_put;
		expiry = find_expiry(put->key);
		if (expiry != NULL && expiry->ttl != 0 && put->lease == 0 &&
			bytes_same(put->value, expiry->value))
			put->lease = lease_for(expiry->ttl);
	}
}

void
expiries_revoke(void)
{
	for (int i = 0; i < list_length(grants); i++)
	{
		const Etcdserverpb__LeaseGrantRequest *grant = list_nth(grants, i);
		Quorum__Command command = QUORUM__COMMAND__INIT;
		Etcdserverpb__LeaseRevokeRequest revoke =
			ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

		revoke.id = grant->id;
		command.op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
		command.lease_revoke = &revoke;
		command.internal = true;
		/* the worker takes one at a time */
		member_await_detached();
		(void) member_execute_detached(&command);
	}
}

void
expiries_abort_subtransaction(SubTransactionId id)
{
	while (expiries != NIL && ((Expiry *) llast(expiries))->added_in >= id)
		expiries = list_delete_last(expiries);
}

void
expiries_forget(void)
{
	expiries = NIL;
	grants = NIL;
}
