/*-------------------------------------------------------------------------
 *
 * contender.c
 *	  One call that puts a key into a queue, and waits until it is admitted.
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

void
contender_init(Contender *c, ProtobufCBinaryData prefix, int64 lease)
{
	memset(c, 0, sizeof(Contender));
	c->prefix = prefix;
	c->key = queue_key(prefix, lease);
	c->lease = lease;
	c->capacity = 1;
	c->permits = 1;
	c->step = CONTENDER_REFUSED;
}

void
contender_begin(Contender *c, Relation store)
{
	Assert(c->step >= CONTENDER_HELD && c->lease != 0);
	Assert(c->permits >= 1 && c->permits <= c->capacity);
	/* the state machine counts one permit for a key that leaves */
	Assert(!c->shared || c->permits == 1);
	c->entered_at = store_read_meta(store)->revision;

	queue_scan_init(&c->scan, c->prefix, c->token, c->capacity);
	c->step = c->token == 0 ? CONTENDER_ENTER : CONTENDER_READ;
	c->owns = true;
	c->has_value = true;
	c->waited = false;
	c->admitted = false;
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

/* The command that creates the key, or else finds it */
static void
write_enter(const Contender *c, ContenderCommand *space)
{
	KeyTxn	   *t = &space->write;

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
	/* "create revision = 0" holds for a range only if the range is empty */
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

/* The command that deletes the key, unless that would take a lock from others */
static void
write_leave(const Contender *c, ContenderCommand *space)
{
	Quorum__Command *command = &space->write.command;

	quorum__leased_delete_request__init(&space->deletion);
	space->deletion.key = c->key;
	space->deletion.lease = c->ttl != 0 ? c->lease : 0;
	space->deletion.create_revision = c->token;

	/* with a capacity, the key is deleted only while it waits */
	space->deletion.capacity = c->shared ? c->capacity : 0;
	quorum__queue_leave__init(&space->leave);
	space->leave.created_after = c->entered_at;
	/* calls with a ttl find a key by reading, which the log does not show */
	space->leave.unless_found = c->token != 0 && c->ttl == 0;
	space->deletion.leave = &space->leave;

	quorum__command__init(command);
	command->op_case = QUORUM__COMMAND__OP_LEASED_DELETE;
	command->leased_delete = &space->deletion;

	/*
	 * An internal command needs no permission.  A call may always take back
	 * its own key, but not one that may be another call's.
	 */
	command->internal = !c->shared || c->token != 0;
}

Quorum__Command *
contender_command(const Contender *c, ContenderCommand *space)
{
	Assert(c->step <= CONTENDER_LEAVE);
	if (c->step == CONTENDER_ENTER)
		write_enter(c, space);
	else if (c->step == CONTENDER_SET_VALUE)
		key_txn_put(&space->write, c->key, c->token, c->value, c->lease);
	else
		write_leave(c, space);
	return &space->write.command;
}

/* The command of CONTENDER_ENTER was applied without an error. */
static void
enter_applied(Contender *c, const Quorum__Result *result)
{
	bool		created = c->ttl != 0 || result->txn->succeeded;

	if (created)
		c->token = result->revision;
	else
	{
		const Etcdserverpb__RangeResponse *found =
			result->txn->responses[0]->response_range;

		/* with only_if_empty, another key can be what failed the comparison */
		if (found->n_kvs > 0)
			c->token = found->kvs[0]->create_revision;
	}
	c->owns = created;
	c->has_value = created || !c->sets_value;
	c->scan.token = c->token;
	c->entered_at = result->revision;

	if (c->token == 0)
		c->step = CONTENDER_REFUSED;
	else if (created && c->only_if_empty)
		c->step = CONTENDER_WON;
	else
		c->step = CONTENDER_READ;
}

StoreError
contender_executed(Contender *c, const Quorum__Result *result)
{
	StoreError	error = result != NULL ? result->error : STORE_OK;
	bool		applied = result != NULL && error == STORE_OK;

	Assert(c->step <= CONTENDER_LEAVE);
	if (c->step == CONTENDER_LEAVE)
	{
		/* a key is spared if another call may have been told that it holds */
		bool		spared = error == STORE_CONDITION_FAILED && c->token != 0;

		c->step = spared ? CONTENDER_READ : CONTENDER_LEFT;
		return STORE_OK;
	}

	if (c->step == CONTENDER_SET_VALUE)
	{
		if (applied)
			c->step = result->txn->succeeded ? CONTENDER_READ : CONTENDER_LOST;
	}
	else if (applied)
		enter_applied(c, result);
	else
		c->step = CONTENDER_REFUSED;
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

/* Without the cache, to fill a semaphore would take quadratic time. */
static bool
is_admitted_by_cache(Contender *c, Relation store, const StoreCaller *caller)
{
	return c->cache != NULL && c->capacity > 1 && !c->waited &&
		queue_cache_has_room(c->cache, store, caller, c->prefix,
							 store_read_meta(store)->revision, c->token,
							 c->capacity, c->permits);
}

/* Read a slice of the queue, and decide if that is enough. */
static StoreError
read_queue(Contender *c, Relation store, const StoreCaller *caller, int usec)
{
	const QueueSummary *seen = &c->scan.seen;
	StoreError	error = queue_scan_slice(&c->scan, store, caller, usec);

	c->departures = queue_deletions_needed(&c->scan, c->permits);
	if (error != STORE_OK)
		return error;

	/* with room so far, the rest matters; without, it cannot make room */
	if (!seen->done && c->departures == 0)
		return STORE_OK;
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
	if (!c->admitted)
	{
		c->waited = true;
		c->step = CONTENDER_WAIT;
	}
	else if (c->waited)
		c->step = CONTENDER_BARRIER;
	else
		c->step = CONTENDER_WON;
	return STORE_OK;
}

StoreError
contender_read(Contender *c, Relation store, const StoreCaller *caller,
			   int usec)
{
	StoreError	error;

	Assert(c->step == CONTENDER_READ && c->token != 0);
	if (c->has_value && !c->admitted)
		c->admitted = is_admitted_by_cache(c, store, caller);
	if (c->has_value && !c->admitted)
		return read_queue(c, store, caller, usec);

	/* no key can get ahead of an admitted one, so only its own key matters */
	error = read_own_key(c, store);
	if (error == STORE_OK && c->admitted && c->step == CONTENDER_READ)
		c->step = CONTENDER_WON;
	return error;
}

void
contender_resume(Contender *c)
{
	Assert(c->step == CONTENDER_WAIT || c->step == CONTENDER_BARRIER);
	c->step = CONTENDER_READ;
}

void
contender_acknowledge(Contender *c)
{
	Assert(c->step == CONTENDER_WON);
	c->step = CONTENDER_HELD;
}
