/*-------------------------------------------------------------------------
 *
 * polled.c
 *	  The phases in which one poll serves a client's keys, and its answers.
 *
 * A poll is one call of quorum.poll(), by which a client keeps its places in
 * the queues of locks, and its plain keys, which are in no queue.  A key's token
 * is its create revision.  polled.h has the fields and the calling sequence.
 *
 * A poll first deletes, then renews, then puts, and at last reads all answers at
 * one revision.  That revision must be newer than the renewals.  A renewal names
 * only a lease, and the holder's next key would have the same one.  So it counts
 * for a token only if the key had that token both before and after it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/polled.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "queue/polled.h"
#include "store/read/range.h"

StoreError
polled_read_key(const PolledKey *key, Relation store, int64 revision,
				Mvccpb__KeyValue **kv)
{
	StoreRangeInfo info = {0};

	*kv = NULL;
	return store_get(store, NULL, (char *) key->key.data, key->key.len,
					 revision, kv, &info);
}

/* Does the stored version have the lease and the value of the request? */
static bool
matches_request(const PolledKey *key, const Mvccpb__KeyValue *kv)
{
	return kv->lease == key->lease && bytes_same(kv->value, key->value);
}

StoreError
polled_find(PolledKey *key, Relation store)
{
	Mvccpb__KeyValue *kv;
	StoreError	error;

	key->token = key->known_token;
	if (key->token != 0)
		return STORE_OK;
	error = polled_read_key(key, store, 0, &kv);
	if (error != STORE_OK || kv == NULL)
		return error;

	/* a plain key with another value is to be put again */
	if (polled_is_queued(key) || matches_request(key, kv))
		key->token = kv->create_revision;
	return STORE_OK;
}

void
polled_add(PolledSet *set, PolledKey *key)
{
	Assert(set->phase == POLLED_PREPARE && key->answer == POLLED_NO_ANSWER);
	/* a lease that belongs to one key has a negative id */
	Assert(key->lease < 0 && key->ttl > 0);
	Assert(polled_is_queued(key) ? key->capacity >= 1 : key->known_token == 0);
	set->keys = lappend(set->keys, key);
}

/* ---------- phases ---------- */

/* A peek spares the renewal only if the client knows its token already */
static bool
wants_renewal(const PolledKey *key)
{
	if (key->leave || key->token == 0)
		return false;
	return !key->peek || key->known_token == 0;
}

static bool
wants_put(const PolledKey *key)
{
	if (key->leave)
		return false;

	/* a put must never give a lost key of a queue a new position */
	if (polled_is_queued(key))
		return key->token == 0;

	/* a plain key is put unless a renewal has given it the requested TTL */
	return key->granted_ttl != key->ttl;
}

bool
polled_is_due(const PolledSet *set, const PolledKey *key)
{
	if (key->answer != POLLED_NO_ANSWER)
		return false;
	switch (set->phase)
	{
		case POLLED_LEAVE:
			return key->leave;
		case POLLED_RENEW:
			return wants_renewal(key);
		case POLLED_PUT:
			return wants_put(key);
		default:
			return false;
	}
}

List *
polled_due_keys(const PolledSet *set)
{
	List	   *due = NIL;
	ListCell   *lc;

	foreach(lc, set->keys)
	{
		PolledKey  *key = lfirst(lc);

		if (polled_is_due(set, key))
			due = lappend(due, key);
	}
	return due;
}

static bool
phase_has_work(const PolledSet *set)
{
	ListCell   *lc;

	if (set->phase == POLLED_ANSWER)
		return true;
	if (set->phase == POLLED_BARRIER)
		return !set->up_to_date;
	foreach(lc, set->keys)
	{
		if (polled_is_due(set, lfirst(lc)))
			return true;
	}
	return false;
}

PolledPhase
polled_next_phase(PolledSet *set)
{
	Assert(set->phase != POLLED_ANSWER);
	do
	{
		set->phase = (PolledPhase) (set->phase + 1);
	} while (!phase_has_work(set));
	return set->phase;
}

bool
polled_needs_barrier(const PolledSet *set, const PolledKey *key)
{
	Assert(set->phase == POLLED_LEAVE || set->phase == POLLED_PUT);
	if (set->up_to_date)
		return false;

	/* these are the two cases in which a read alone can decide the answer */
	if (set->phase == POLLED_LEAVE)
		return key->known_token == 0;
	return key->only_if_room;
}

bool
polled_is_only_renewed(const PolledKey *key)
{
	if (key->answer != POLLED_NO_ANSWER || key->leave || key->granted_ttl <= 0)
		return false;
	return !polled_is_queued(key) ||
		(key->known_token != 0 && key->known_admitted);
}

void
polled_barrier_passed(PolledSet *set)
{
	set->up_to_date = true;
}

void
polled_renewed(PolledSet *set, const List *keys, const int64 *ttls,
			   bool was_barrier)
{
	Assert(set->phase == POLLED_RENEW);
	for (int i = 0; i < list_length(keys); i++)
	{
		PolledKey  *key = list_nth(keys, i);

		key->granted_ttl = ttls[i];
	}

	/* the leader has answered, but this member may be far behind it */
	set->up_to_date = was_barrier;
}

/* ---------- answers ---------- */

/*
 * Where these functions set no answer, the client sends the key again with its
 * next poll.  A plain key is alive if this poll has given it its full TTL, and
 * it has the requested lease and value.
 */
static StoreError
answer_plain_key(PolledKey *key, Relation store)
{
	Mvccpb__KeyValue *kv;
	StoreError	error;

	if (key->granted_ttl != key->ttl)
		return STORE_OK;
	error = polled_read_key(key, store, 0, &kv);
	if (error == STORE_OK && kv != NULL && matches_request(key, kv))
		key->answer = POLLED_ALIVE;
	return error;
}

/* Answer for a key that exists at this revision: does it hold, or wait? */
static StoreError
answer_from_queue(PolledSet *set, PolledKey *key, Relation store,
				  int64 revision)
{
	const CachedQueue *queue;
	StoreError	error = queue_cache_read(set->cache, store, key->queue,
										 revision, &queue);

	if (error != STORE_OK)
		return error;
	key->position = cached_queue_position(queue, key->token, key->capacity);
	if (cached_queue_is_blocked(queue, key->token, &key->foreign))
		key->answer = POLLED_BLOCKED;
	else if (queue_position_excess(&key->position) > 0)
		key->answer = POLLED_WAITING;
	else
		key->answer = POLLED_ADMITTED;
	return STORE_OK;
}

/* Check that the key still has its token and its lease, then find its place */
static StoreError
answer_queued_key(PolledSet *set, PolledKey *key, Relation store,
				  int64 revision)
{
	Mvccpb__KeyValue *kv;
	StoreError	error;

	if (key->token == 0)
		return STORE_OK;
	error = polled_read_key(key, store, revision, &kv);
	if (error != STORE_OK)
		return error;
	if (kv == NULL || kv->create_revision != key->token)
	{
		/* a client that never knew this token enters with its next poll */
		if (key->known_token != 0)
			key->answer = POLLED_LOST;
		return STORE_OK;
	}
	if (kv->lease != key->lease)
	{
		key->answer = POLLED_OVERWRITTEN;
		return STORE_OK;
	}

	/* the lease has expired, and its key is about to be deleted */
	if (wants_renewal(key) && key->granted_ttl <= 0)
		return STORE_OK;

	/* no key can get ahead of an admitted one */
	if (key->known_token != 0 && key->known_admitted)
	{
		key->answer = POLLED_ADMITTED;
		return STORE_OK;
	}
	return answer_from_queue(set, key, store, revision);
}

StoreError
polled_answer(PolledSet *set, PolledKey *key, Relation store, int64 revision)
{
	Assert(set->phase == POLLED_ANSWER && set->up_to_date);
	if (key->answer != POLLED_NO_ANSWER || key->leave)
		return STORE_OK;
	if (polled_is_queued(key))
		return answer_queued_key(set, key, store, revision);
	return answer_plain_key(key, store);
}
