/*-------------------------------------------------------------------------
 *
 * polled.h
 *	  The keys that a client writes, renews and deletes by one poll.
 *
 * A polled key has a lease of its own.  It is in the queue of a lock or a
 * semaphore, or is a plain key that lasts while its client keeps polling.  The
 * client has all state, and sends it with each poll, to any member.
 *
 * These functions decide and read the store.  They send nothing, never wait and
 * have no clock.  Their driver, sql/poll or the simulator, calls polled_find()
 * and polled_add() for each key.  Then it calls polled_next_phase(), and does
 * what the comment of that phase says, until it has done POLLED_ANSWER.
 *
 * The driver may skip any key in any phase, and may stop after any call.  A key
 * then gets no answer, and the client sends it again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/polled.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_POLLED_H
#define PGQ_QUEUE_POLLED_H

#include "nodes/pg_list.h"

#include "command.pb-c.h"
#include "queue/cache.h"

typedef enum PolledAnswer
{
	POLLED_NO_ANSWER,			/* so far */
	POLLED_WAITING,				/* it is in its queue; see "position" */
	POLLED_ADMITTED,			/* it holds the lock */
	POLLED_ALIVE,				/* a plain key exists, with its full TTL */
	POLLED_LEFT,				/* it is gone, as the client has asked */
	POLLED_LOST,				/* it was gone before, or never had room */

	/* Errors of this key alone: */
	POLLED_BLOCKED,				/* a foreign key is ahead; see "foreign" */
	POLLED_OVERWRITTEN,			/* somebody has put it without its lease */
	POLLED_FAILED				/* set by the driver, for an error of its own */
} PolledAnswer;

typedef struct PolledKey
{
	/* The request.  The driver sets these fields, and zeroes the others. */
	ProtobufCBinaryData key;
	ProtobufCBinaryData value;
	int64		lease;
	int64		ttl;			/* in s */
	bool		leave;			/* delete the key */

	/* The request for a key in a queue; all zero for a plain key */
	ProtobufCBinaryData queue;	/* the name of the lock and a slash */
	int64		capacity;
	int64		known_token;	/* from an earlier answer, or 0 */
	bool		known_admitted; /* an earlier answer has said so */
	bool		peek;			/* do not renew a known token */
	bool		only_if_room;	/* do not enter if it would have to wait */

	/* The result */
	PolledAnswer answer;
	int64		token;			/* create revision; 0: no key is known */
	int64		granted_ttl;	/* in s, if this poll has put or renewed it */
	QueuePosition position;
	QueueForeignKeys foreign;
} PolledKey;

typedef enum PolledPhase
{
	POLLED_PREPARE,

	/*
	 * If polled_can_batch(), call polled_batch_leave().  For each key that
	 * polled_is_due() then, call polled_leave(), after a read barrier if
	 * polled_needs_barrier().
	 */
	POLLED_LEAVE,

	/* Renew the leases of polled_due_keys(), and call polled_renewed(). */
	POLLED_RENEW,

	/* Like POLLED_LEAVE, with polled_batch_put() and polled_put(). */
	POLLED_PUT,

	/* Pass a read barrier, and call polled_barrier_passed(). */
	POLLED_BARRIER,

	/* Call polled_answer() for each key, with the store's latest revision. */
	POLLED_ANSWER
} PolledPhase;

/* The keys of one poll */
typedef struct PolledSet
{
	/* The driver sets these fields, and zeroes the others. */
	int64		seen_revision;	/* of the client's last response */
	QueueCache *cache;

	PolledPhase phase;
	List	   *keys;			/* of PolledKey, in the order of the request */

	/*
	 * This member has applied all that was committed before the poll and
	 * before its renewals.  An applied command proves that as well as a read
	 * barrier does.
	 */
	bool		up_to_date;
	bool		wrote;			/* it has put a key or served a leave */
} PolledSet;

/* ---------- the phases (polled.c) ---------- */

/*
 * If the client knows no token, take that of a key which an earlier poll has
 * written.  The store may be outdated.  Returns its refusal, or STORE_OK.
 */
extern StoreError polled_find(PolledKey *key, Relation store);

/* Add a key to the set, after polled_find().  It must stay valid. */
extern void polled_add(PolledSet *set, PolledKey *key);

/* Go on to the next phase that has work, and return it. */
extern PolledPhase polled_next_phase(PolledSet *set);

/* Does the present phase have to delete, renew or put this key? */
extern bool polled_is_due(const PolledSet *set, const PolledKey *key);

/* A new list of all keys for which that is so */
extern List *polled_due_keys(const PolledSet *set);

/* Must a read barrier precede polled_leave() or polled_put() for this key? */
extern bool polled_needs_barrier(const PolledSet *set, const PolledKey *key);

/* Has the key been renewed, and does its answer depend on no other key? */
extern bool polled_is_only_renewed(const PolledKey *key);

/*
 * The driver has passed a read barrier; it may do so in any phase.  If all keys
 * are only renewed, it is enough that the store has their present versions.
 */
extern void polled_barrier_passed(PolledSet *set);

/*
 * The leader has renewed the leases of a list of keys; 0 in ttls: not found.
 * was_barrier is the result of member_lease_keepalive_many().
 */
extern void polled_renewed(PolledSet *set, const List *keys, const int64 *ttls,
						   bool was_barrier);

/*
 * Set the answer of a key from the store as of this revision, unless it has
 * one, or was to leave.  Returns the store's refusal, or STORE_OK.
 */
extern StoreError polled_answer(PolledSet *set, PolledKey *key, Relation store,
								int64 revision);

/* Read a key as of a revision (0: the latest); *kv is NULL if it is missing. */
extern StoreError polled_read_key(const PolledKey *key, Relation store,
								  int64 revision, Mvccpb__KeyValue **kv);

/* Is it the key of a lock or a semaphore, and not a plain one? */
static inline bool
polled_is_queued(const PolledKey *key)
{
	return key->queue.len > 0;
}

/* ---------- the commands (polled_write.c) ---------- */

/* A command, palloc'd, and the keys that it writes */
typedef struct PolledWrite
{
	Quorum__Command *command;	/* NULL: there is nothing to execute */
	List	   *keys;
} PolledWrite;

/*
 * These four fill *write.  If it has a command, the driver executes that, with
 * the store closed, and calls polled_applied().  Without one, a key may have
 * got its answer already.  They return the store's refusal, or STORE_OK.
 */

/* Delete a key, and keep earlier polls from creating it later. */
extern StoreError polled_leave(PolledSet *set, PolledKey *key, Relation store,
							   PolledWrite *write);

/* Put a key, unless it has changed since the client's last response. */
extern StoreError polled_put(PolledSet *set, PolledKey *key, Relation store,
							 PolledWrite *write);

/*
 * The same for many due keys with one log entry, if polled_can_batch().  A batch
 * is all or nothing.  Keys that it does not serve remain due.
 */
extern StoreError polled_batch_leave(PolledSet *set, Relation store,
									 PolledWrite *write);
extern StoreError polled_batch_put(PolledSet *set, Relation store,
								   PolledWrite *write);

/* Are several keys due, and do all members know batches? */
extern bool polled_can_batch(const PolledSet *set);

/*
 * Take the result of a write's command.  Returns the error that the driver is
 * to report for its key, or STORE_OK.  A batch has no such error.
 */
extern StoreError polled_applied(PolledSet *set, const PolledWrite *write,
								 const Quorum__Result *result);

#endif							/* PGQ_QUEUE_POLLED_H */
