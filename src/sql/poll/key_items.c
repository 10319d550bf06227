/*-------------------------------------------------------------------------
 *
 * key_items.c
 *	  The items of a poll that have a key of their own: "lock" and "key".
 *
 * Their keys are like those of acquire() and confirm().  queue/polled.h decides
 * what happens to them.  This file is its driver in a backend: it translates
 * items and answers, executes the commands, and raises the errors.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/key_items.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/leases/unchanged.h"
#include "member/member.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/key_items.h"
#include "util/subxact.h"

/* A batch, and the result of its command */
typedef struct BatchCall
{
	PolledWrite write;
	Quorum__Result *result;
} BatchCall;

static void
raise_if_refused(StoreError error)
{
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

/* ---------- from items to keys ---------- */

bool
key_item_matches(const Poll *poll, const PollItem *item)
{
	return item->request->kind_case == ITEM_LOCK ||
		item->request->kind_case == ITEM_KEY;
}

int64
key_item_ttl_ms(const Quorum__PollItem *request)
{
	if (request->optional_ttl_case)
		return request->ttl_ms;
	return (int64) LEASED_TTL * 1000;
}

static void
parse_lock_item(const Poll *poll, const Quorum__PollItem *request,
				PolledKey *key)
{
	const char *holder = poll_parse_name(request->holder, "holder");
	const char *address = NULL;

	key->queue = queue_prefix(prefix_add(poll->prefix, request->lock));
	key->capacity = request->optional_capacity_case ? request->capacity : 1;
	leased_require_capacity(key->capacity);
	if (request->address.len > 0)
		address = poll_parse_name(request->address, "address");
	key->lease = leased_id(key->queue, holder);
	key->key = queue_key(key->queue, key->lease);
	key->value = leased_value(holder, key->capacity, address);
	key->known_token = request->token;
	key->known_admitted = request->admitted;
	key->peek = request->peek;
	key->only_if_room = request->try_;
}

static void
parse_key_item(const Poll *poll, const Quorum__PollItem *request,
			   PolledKey *key)
{
	key->key = prefix_add(poll->prefix, request->key);
	key->value = request->value;
	key->lease = leased_id(key->key, "");
}

void
key_item_prepare(Poll *poll, PollItem *item)
{
	const Quorum__PollItem *request = item->request;
	PolledKey  *key = &item->polled;

	key->ttl = poll_parse_ttl(key_item_ttl_ms(request));
	key->leave = request->leave;
	if (request->kind_case == ITEM_LOCK)
		parse_lock_item(poll, request, key);
	else
		parse_key_item(poll, request, key);

	/* an answer about a lock tells something of the other keys in its queue */
	if (polled_is_queued(key) && !key->leave)
		poll_require_access(poll, false, key->queue, queue_end(key->queue));
	poll_require_access(poll, true, key->key, bytes_of(NULL, 0));

	raise_if_refused(polled_find(key, poll->source.tree));
	polled_add(&poll->polled, key);
}

/* ---------- from keys to answers ---------- */

/* Fill the item's answer if its key has one.  Raises those that are errors. */
static void
translate_answer(PollItem *item)
{
	const PolledKey *key = &item->polled;
	Quorum__PollAnswer *answer = &item->answer;

	switch (key->answer)
	{
		case POLLED_NO_ANSWER:
		case POLLED_FAILED:
			return;
		case POLLED_WAITING:
		case POLLED_ADMITTED:
		case POLLED_ALIVE:
			answer->token = key->token;
			answer->ttl_ms = key->granted_ttl * 1000;
			answer->admitted = key->answer == POLLED_ADMITTED;
			break;
		case POLLED_LEFT:
			break;
		case POLLED_LOST:
			/* a leave is repeated if its first answer has not arrived */
			if (key->leave && member_was_released(key->queue, key->token))
				break;
			answer->lost = true;
			break;
		case POLLED_BLOCKED:
			queue_require_leases(&key->foreign, "lock");
			break;
		case POLLED_OVERWRITTEN:
			leased_report_overwritten(key->token);
			break;
	}
	item->answered = true;
}

/* Have the client notified when a waiting key is admitted. */
static void
await_admission(Poll *poll, const PollItem *item)
{
	const PolledKey *key = &item->polled;
	WakeRequest *awaited = &poll->awaited;
	WakeQueue  *waiter;

	/* of the client's waiters in one queue, only the first can be the next */
	if (awaited->nqueues > 0)
	{
		const WakeQueue *previous = &awaited->queues[awaited->nqueues - 1];

		if (previous->is_waiter &&
			previous->position.capacity == key->capacity &&
			bytes_same(previous->prefix, key->queue))
			return;
	}
	waiter = &awaited->queues[awaited->nqueues++];
	waiter->id = item->request->id;
	waiter->prefix = key->queue;
	waiter->is_waiter = true;
	waiter->position = key->position;
}

void
key_item_answer(Poll *poll, PollItem *item)
{
	StoreError	error = polled_answer(&poll->polled, &item->polled,
									  poll->source.tree, poll->source.revision);

	if (!poll_check_read(error))
		return;
	translate_answer(item);
	if (item->polled.answer == POLLED_WAITING)
		await_admission(poll, item);
}

static bool
needs_undo(const PolledKey *key)
{
	return key->answer == POLLED_FAILED && polled_is_queued(key) &&
		key->known_token == 0 && key->granted_ttl > 0;
}

bool
key_items_need_undo(const Poll *poll)
{
	for (int i = 0; i < poll->nitems; i++)
	{
		if (needs_undo(&poll->items[i].polled))
			return true;
	}
	return false;
}

void
key_items_undo_failed(Poll *poll)
{
	for (int i = 0; i < poll->nitems; i++)
	{
		const PolledKey *key = &poll->items[i].polled;

		if (needs_undo(key))
			(void) leased_delete(key->key, key->lease, key->token);
	}
}

/* ---------- renewals ---------- */

void
key_items_renew(Poll *poll)
{
	List	   *keys = polled_due_keys(&poll->polled);
	int			nkeys = list_length(keys);
	int64	   *leases = palloc(nkeys * sizeof(int64));
	int64	   *ttls = palloc(nkeys * sizeof(int64));
	bool		was_barrier;

	for (int i = 0; i < nkeys; i++)
		leases[i] = ((PolledKey *) list_nth(keys, i))->lease;
	was_barrier = member_lease_keepalive_many(leases, nkeys, ttls);
	polled_renewed(&poll->polled, keys, ttls, was_barrier);
}

bool
key_items_need_no_barrier(const Poll *poll)
{
	int			n = poll->nitems;
	ProtobufCBinaryData *keys;

	if (n == 0 || n != list_length(poll->polled.keys))
		return false;
	keys = palloc(n * sizeof(*keys));
	for (int i = 0; i < n; i++)
	{
		const PolledKey *key = list_nth(poll->polled.keys, i);

		if (!polled_is_only_renewed(key))
			return false;
		keys[i] = key->key;
	}
	return member_keys_are_current(keys, n);
}

/* ---------- commands ---------- */

static Relation
open_store_for_leave(void)
{
	/* an earlier call may have left the deletion of a key to the worker */
	member_await_detached();
	return sql_begin_read(true);
}

static void
execute_batch(void *arg)
{
	BatchCall  *call = arg;

	call->result = sql_try_execute(call->write.command);
}

/*
 * Serve many keys with one command.  A backend has one command in progress at a
 * time, and each waits for the disks of a majority.
 */
static void
write_batch(PolledSet *set)
{
	BatchCall	call = {0};
	Relation	store;
	StoreError	error;

	if (!polled_can_batch(set))
		return;
	if (set->phase == POLLED_LEAVE)
	{
		store = open_store_for_leave();
		error = polled_batch_leave(set, store, &call.write);
	}
	else
	{
		store = sql_begin_read(true);
		error = polled_batch_put(set, store, &call.write);
	}
	sql_end_read(store);
	raise_if_refused(error);
	if (call.write.command == NULL)
		return;

	/* an error of one key is raised again when that key is written alone */
	if (subxact_try(execute_batch, &call, poll_is_item_error) == NULL)
		(void) polled_applied(set, &call.write, call.result);
}

/* Delete or put one key, as the phase says, with a command of its own */
static void
write_key(PolledSet *set, PolledKey *key)
{
	bool		needs_barrier = polled_needs_barrier(set, key);
	PolledWrite write;
	Quorum__Result *result;
	Relation	store;
	StoreError	error;

	if (set->phase == POLLED_LEAVE)
	{
		if (needs_barrier)
			member_read_barrier(-1);
		store = open_store_for_leave();
	}
	else
		store = sql_begin_read(!needs_barrier);
	if (needs_barrier)
		polled_barrier_passed(set);

	if (set->phase == POLLED_LEAVE)
		error = polled_leave(set, key, store, &write);
	else
		error = polled_put(set, key, store, &write);
	sql_end_read(store);
	raise_if_refused(error);
	if (write.command == NULL)
		return;

	result = sql_try_execute(write.command);
	error = polled_applied(set, &write, result);
	if (error != STORE_OK)
		sql_raise(error, result->revision, result->compacted_revision);
}

/* PollItemStep: write the item's key, unless the time is up */
static void
write_item(Poll *poll, PollItem *item)
{
	if (clock_now() > poll->deadline)
		return;
	write_key(&poll->polled, &item->polled);
	translate_answer(item);
}

/* PollItemFilter */
static bool
is_due(const Poll *poll, const PollItem *item)
{
	return key_item_matches(poll, item) &&
		polled_is_due(&poll->polled, &item->polled);
}

void
key_items_write(Poll *poll)
{
	List	   *items = poll_select(poll, is_due);
	ListCell   *lc;

	/* the batch's answers count even if the leader is silent afterwards */
	write_batch(&poll->polled);
	foreach(lc, items)
		translate_answer(lfirst(lc));
	poll_for_each(poll, poll_select(poll, is_due), write_item);
}
