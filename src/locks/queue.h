/*-------------------------------------------------------------------------
 *
 * queue.h
 *	  The queue behind a lock, an election or a semaphore.
 * A session enters the queue of a name and waits.  It is admitted when it gets
 * what it waits for: the lock, the leadership or its permits.
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/locks/queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKS_QUEUE_H
#define PGQ_LOCKS_QUEUE_H

#include "clock.h"
#include "locks/witness.h"
#include "sql/sql.h"

/*
 * A session's place in the queue of a name.  Its key is the name, a slash and
 * the id of the session's lease.  The create revision of the key determines
 * the order of the queue and is the fencing token.  The strings are palloc'd.
 */
typedef struct QueuePlace
{
	ProtobufCBinaryData prefix; /* name and slash, the beginning of key */
	ProtobufCBinaryData key;
	int64		lease;
	int64		token;			/* create revision; 0: not in the queue */
	bool		entered;		/* if this call gives up, it deletes the key */
	/*
	 * 0: the lease is that of the session.  Otherwise it belongs to the key
	 * alone and has this TTL in seconds, and whoever waits must renew it.
	 */
	int64		ttl;
	int64		capacity;		/* with a ttl: that of the rule */
	ClockTime	renewed;		/* with a ttl: when its last renewal was sent */
	ProtobufCBinaryData value;	/* value of the key, possibly an older one */
	Witnesses  *witnesses;		/* with a ttl: why the place waits */
} QueuePlace;

/*
 * Who is admitted.  Each key wants a number of permits.  It is admitted if its
 * permits and those of all keys before it do not exceed the capacity.  With
 * exclusive, only the first key is admitted, as for a lock, and the permits do
 * not matter.
 */
typedef struct QueueRule
{
	/* name for messages, such as "lock"; wait_lock() is its procedure */
	const char *what;
	bool		exclusive;		/* then capacity and permits are unused */
	int64		capacity;
	int64		permits;
} QueueRule;

extern const QueueRule queue_lock;
extern const QueueRule queue_election;

/*
 * The prefix of a queue's keys, from an argument with its name; ERROR if NULL,
 * empty or too long
 */
extern ProtobufCBinaryData queue_arg_prefix(FunctionCallInfo fcinfo, int argno);

/*
 * The place that this session has or would have.  Grants the session a lease
 * if it has none.
 */
extern void queue_find_place(ProtobufCBinaryData prefix, QueuePlace *place);

/* Like queue_find_place(), but returns false if the session has no lease */
extern bool queue_find_own_place(ProtobufCBinaryData prefix, QueuePlace *place);

/*
 * Enter the queue with this value.  If the session is in the queue already,
 * return its place as it is.  With only_if_empty, enter only an empty queue;
 * token is 0 if the session is not in the queue afterwards.
 */
extern void queue_enter(QueuePlace *place, ProtobufCBinaryData value,
						bool only_if_empty);

/*
 * The create revision of this session's key in this member's state; 0 if the
 * key does not exist
 */
extern int64 queue_known_token(ProtobufCBinaryData key);

/*
 * Set the value of the session's key.  Returns false if the key with the
 * place's token no longer exists.
 */
extern bool queue_set_value(const QueuePlace *place, ProtobufCBinaryData value);

/* Convert a timeout argument to a deadline; CLOCK_NEVER if NULL */
extern ClockTime queue_arg_deadline(FunctionCallInfo fcinfo, int argno);

/*
 * Wait until the session is admitted.  ERROR 55P03 at the deadline; 55000 if
 * the place is lost, or if a key before it has no lease; 40P01 if another
 * session waits for this transaction.  After any error the session leaves the
 * queue, if this call's queue_enter() had entered it.
 *
 * fcinfo is that of the SQL function or procedure.  Within queue_call(), the
 * transaction is committed before each sleep.
 */
extern void queue_wait(FunctionCallInfo fcinfo, QueuePlace *place,
					   const QueueRule *rule, ClockTime deadline);

/*
 * Like queue_wait(), for a place whose lease belongs to the key alone.  The
 * outcome is returned.  Unless the place was admitted, it is given up after
 * QUEUE_TIMED_OUT, after an error, and if the session ends.
 */
typedef enum QueueOutcome
{
	QUEUE_ADMITTED,
	QUEUE_TIMED_OUT,
	QUEUE_LOST					/* the key or its lease has gone */
} QueueOutcome;

extern QueueOutcome queue_wait_leased(QueuePlace *place, const QueueRule *rule,
									  ClockTime deadline);

/*
 * Would a key that enters the queue now be admitted at once, in this member's
 * state?  ERROR 55000 if a key in the queue has no lease.
 */
extern bool queue_has_room(ProtobufCBinaryData prefix, const QueueRule *rule);

/*
 * Find the key with this create revision in this member's state.  Its value is
 * palloc'd.  Returns false if there is none.
 */
extern bool queue_find_token(ProtobufCBinaryData prefix, int64 token,
							 QueuePlace *place);

/* The key of a lease in the queue of this prefix */
extern void queue_set_place(ProtobufCBinaryData prefix, int64 lease,
							QueuePlace *place);

/*
 * Execute a function that waits as a procedure.  The procedure has the
 * arguments of the function and one more, in which it returns the token.  It
 * commits first, and before each sleep, so it holds no snapshot meanwhile.
 */
extern Datum queue_call(FunctionCallInfo fcinfo, PGFunction function);

/* ERROR 55000 if a key in the queue of this place has no lease */
extern void queue_require_leases(const QueuePlace *place,
								 const QueueRule *rule);

/*
 * Leave the queue while an error is handled: let the raft worker delete the
 * key, without waiting for it
 */
extern void queue_withdraw_later(const QueuePlace *place);

/* Is the session admitted, in this member's state? */
extern bool queue_is_let_in(const QueuePlace *place, const QueueRule *rule);

/* Leave the queue; false if the session was not in it */
extern bool queue_leave(ProtobufCBinaryData prefix);

/*
 * The key with the lowest create revision, with its value; NULL if the queue
 * is empty
 */
extern Mvccpb__KeyValue *queue_first(Relation store,
									 ProtobufCBinaryData prefix);

/* Is the key with this token admitted? */
extern bool queue_token_is_let_in(Relation store, ProtobufCBinaryData prefix,
								  int64 token, const QueueRule *rule);

/* A key for a message: as text if it is valid text, otherwise as bytea */
extern char *queue_key_for_message(ProtobufCBinaryData key);

/* The list of what this session holds (held.c) */
extern void held_add(const QueuePlace *place);
extern void held_remove(const QueuePlace *place);
/* ERROR 55000, once, if the session's lease was lost with locks on it */
extern void held_check_lease(void);

/*
 * The number of permits in a key's value; 1 if it is not a positive number of
 * up to 10 digits
 */
extern int64 queue_permits(ProtobufCBinaryData value);

#endif							/* PGQ_LOCKS_QUEUE_H */
