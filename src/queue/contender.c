/*-------------------------------------------------------------------------
 *
 * contender.c
 *	  One call that wants a place in a queue, and waits to be admitted.
 *
 *   ENTER -> READ -> WON                    if there is room at once
 *            READ -> WAIT -> READ ...
 *                            READ -> BARRIER -> READ -> WON
 *   any of these -> LEAVE -> LEFT           if the driver gives up
 *
 * The README explains why it may decide on its member's own state, and why a
 * leave does no harm, however late it is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/contender.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "queue/contender.h"
#include "store/read/meta.h"

/* In cluster version 1, a leave names so many more keys than it needs */
#define SPARE_NAMES				16

void
contender_init(Contender *c, ProtobufCBinaryData prefix, int64 lease)
{
	memset(c, 0, sizeof(Contender));
	c->prefix = prefix;
	c->key = queue_key(prefix, lease);
	c->lease = lease;
	c->capacity = c->permits = 1;
	c->step = CONTENDER_REFUSED;
}

void
contender_begin(Contender *c, Relation store)
{
	Quorum__StoreMeta *meta = store_read_meta(store);

	Assert(c->step >= CONTENDER_HELD && c->lease != 0);
	Assert(c->permits >= 1 && c->permits <= c->capacity);
	/* the state machine counts one permit for a key that leaves */
	Assert(!c->shared || c->permits == 1);
	c->cluster_version = meta->format;
	c->entered_at = meta->revision;

	queue_scan_init(&c->scan, c->prefix, c->token, c->capacity);
	if (c->cluster_version < CLUSTER_VERSION_LEAVE && c->shared && c->ttl != 0)
		c->scan.names_wanted = c->capacity + SPARE_NAMES;
	c->step = c->token == 0 ? CONTENDER_ENTER : CONTENDER_READ;
	c->owns = c->has_value = true;
	c->waited = c->admitted = false;
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

static void
write_enter(const Contender *c, ContenderCommand *space)
{
	KeyTxn	   *t = &space->outer;

	key_txn_put(t, c->key, 0, c->value, c->lease);
	if (c->ttl != 0)
	{
		quorum__leased_put_request__init(&space->put);
		space->put.key = c->key;
		space->put.value = c->value;
		space->put.lease = c->lease;
		space->put.ttl = c->ttl;
		t->command.op_case = QUORUM__COMMAND__OP_LEASED_PUT;
		t->command.leased_put = &space->put;
		return;
	}
	/* a comparison on a range holds for each key, so here only for none */
	if (c->only_if_empty)
	{
		t->compare.key = c->prefix;
		t->compare.range_end = c->scan.request.range_end;
	}
	etcdserverpb__range_request__init(&space->get);
	space->get.key = c->key;
	space->get.keys_only = true;	/* a long value would defer the range */
	t->failure.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	t->failure.request_range = &space->get;
	t->txn.n_failure = 1;
}

/*
 * A leave for members that do not know QueueLeave.  It deletes a key in fewer
 * cases, and never in more.
 */
static void
write_leave_of_version_1(const Contender *c, ContenderCommand *space)
{
	KeyTxn	   *outer = &space->outer;
	KeyTxn	   *deletion = c->shared ? &space->inner : outer;
	const List *names = c->scan.seen.names;

	if (c->ttl != 0)
	{
		/* a transaction can neither count keys nor revoke a lease */
		space->deletion.leave = NULL;
		space->deletion.n_before = list_length(names);
		space->deletion.before = palloc(list_length(names) *
										sizeof(ProtobufCBinaryData));
		for (int i = 0; i < list_length(names); i++)
			space->deletion.before[i] =
				*(ProtobufCBinaryData *) list_nth(names, i);
		return;
	}
	key_txn_delete(deletion, c->key, c->token != 0 ? c->token : c->entered_at);
	if (c->token == 0)
		deletion->compare.result =
			ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	if (!c->shared)
		return;

	/* unless all keys of the queue are as new as the own one can be */
	Assert(c->capacity == 1);
	key_txn_delete(outer, c->prefix,
				   c->token != 0 ? c->token - 1 : c->entered_at);
	outer->compare.range_end = c->scan.request.range_end;
	outer->compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	outer->failure.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	outer->failure.request_txn = &deletion->txn;
	outer->txn.n_success = 0;
	outer->txn.n_failure = 1;
}

static void
write_leave(const Contender *c, ContenderCommand *space)
{
	Quorum__Command *command = &space->outer.command;

	quorum__queue_leave__init(&space->leave);
	space->leave.created_after = c->entered_at;
	/* calls with a ttl find a key by reading, which the log does not show */
	space->leave.unless_found = c->token != 0 && c->ttl == 0;
	quorum__leased_delete_request__init(&space->deletion);
	space->deletion.key = c->key;
	space->deletion.lease = c->ttl != 0 ? c->lease : 0;
	space->deletion.create_revision = c->token;
	space->deletion.capacity = c->shared ? c->capacity : 0;
	space->deletion.leave = &space->leave;
	quorum__command__init(command);
	command->op_case = QUORUM__COMMAND__OP_LEASED_DELETE;
	command->leased_delete = &space->deletion;
	if (c->cluster_version < CLUSTER_VERSION_LEAVE)
		write_leave_of_version_1(c, space);

	/* its own key goes whatever the caller may do by now; another's does not */
	command->internal = !c->shared || c->token != 0;
}

Quorum__Command *
contender_command(const Contender *c, ContenderCommand *space)
{
	Assert(c->step <= CONTENDER_LEAVE);
	if (c->step == CONTENDER_ENTER)
		write_enter(c, space);
	else if (c->step == CONTENDER_SET_VALUE)
		key_txn_put(&space->outer, c->key, c->token, c->value, c->lease);
	else
		write_leave(c, space);
	return &space->outer.command;
}

static void
take_place(Contender *c, const Quorum__Result *result)
{
	c->owns = c->ttl != 0 || result->txn->succeeded;
	c->has_value = c->owns || !c->sets_value;
	if (c->owns)
		c->token = result->revision;
	else if (result->txn->responses[0]->response_range->n_kvs > 0)
		c->token =
			result->txn->responses[0]->response_range->kvs[0]->create_revision;
	c->scan.token = c->token;
	c->entered_at = result->revision;
	if (c->token == 0)
		c->step = CONTENDER_REFUSED;
	else
		c->step = c->owns && c->only_if_empty ? CONTENDER_WON : CONTENDER_READ;
}

StoreError
contender_executed(Contender *c, const Quorum__Result *result)
{
	StoreError	error = result != NULL ? result->error : STORE_OK;
	bool		done = result != NULL && error == STORE_OK;

	Assert(c->step <= CONTENDER_LEAVE);
	if (c->step == CONTENDER_LEAVE)
	{
		/* another call may have been told by now that the key is admitted */
		c->step = error == STORE_CONDITION_FAILED && c->token != 0 ?
			CONTENDER_READ : CONTENDER_LEFT;
		return STORE_OK;
	}
	if (c->step == CONTENDER_ENTER && done)
		take_place(c, result);
	else if (c->step == CONTENDER_ENTER)
		c->step = CONTENDER_REFUSED;
	else if (done)
		c->step = result->txn->succeeded ? CONTENDER_READ : CONTENDER_LOST;
	return error == STORE_CONDITION_FAILED ? STORE_OK : error;
}

bool
contender_give_up(Contender *c)
{
	Assert(c->step != CONTENDER_ENTER || (c->owns && c->token == 0));
	if (c->step < CONTENDER_HELD)
		c->step = c->owns ? CONTENDER_LEAVE : CONTENDER_LEFT;
	return c->step == CONTENDER_LEAVE;
}

/* ----------------------------------------------------------------
 *	Reading and waiting
 * ----------------------------------------------------------------
 */

/* Read the own key.  The step changes if it is gone or has another value. */
static StoreError
read_own_key(Contender *c, Relation store)
{
	Mvccpb__KeyValue *own = NULL;
	StoreRangeInfo info = {0};
	StoreError	error = store_get(store, NULL, (char *) c->key.data, c->key.len,
								  0, &own, &info);

	if (error != STORE_OK)
		return error;
	c->revision = info.revision;
	if (own == NULL || own->create_revision != c->token)
		c->step = CONTENDER_LOST;
	else if (!c->has_value && !bytes_same(own->value, c->value))
		c->step = CONTENDER_SET_VALUE;
	c->has_value = true;
	return STORE_OK;
}

StoreError
contender_read(Contender *c, Relation store, const StoreCaller *caller,
			   int usec)
{
	const QueueSight *seen = &c->scan.seen;
	StoreError	error;

	Assert(c->step == CONTENDER_READ && c->token != 0);
	/* no key can come before an admitted one, so only its own key matters */
	if (c->admitted || !c->has_value)
	{
		error = read_own_key(c, store);
		if (error == STORE_OK && c->admitted && c->step == CONTENDER_READ)
			c->step = CONTENDER_WON;
		return error;
	}
	error = queue_scan_slice(&c->scan, store, caller, usec);
	c->departures = queue_must_go(&c->scan, c->permits);
	if (error != STORE_OK || (!seen->done && c->departures == 0))
		return error;

	/* the rest of a long queue cannot make room */
	queue_scan_stop(&c->scan);
	c->revision = seen->revision;
	if (!seen->done)
		error = read_own_key(c, store);
	else if (!seen->present)
		c->step = CONTENDER_LOST;
	if (error != STORE_OK || c->step == CONTENDER_LOST)
		return error;

	c->admitted = c->departures == 0;
	Assert(!c->admitted || (seen->done && seen->revision >= c->token));
	if (c->admitted)
		c->step = c->waited ? CONTENDER_BARRIER : CONTENDER_WON;
	else
	{
		c->waited = true;
		c->step = CONTENDER_WAIT;
	}
	return STORE_OK;
}

void
contender_resume(Contender *c)
{
	Assert(c->step == CONTENDER_WAIT || c->step == CONTENDER_BARRIER);
	c->step = CONTENDER_READ;
}

void
contender_hand_over(Contender *c)
{
	Assert(c->step == CONTENDER_WON);
	c->step = CONTENDER_HELD;
}
