/*-------------------------------------------------------------------------
 *
 * queue.h
 *	  The queue behind a lock, an election or a semaphore, for backends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKS_QUEUE_H
#define PGQ_LOCKS_QUEUE_H

#include "queue/contender.h"
#include "sql/sql.h"

/* ---------- arguments, and reads (queue.c) ---------- */

/*
 * The prefix of a queue's keys, from an argument with its name; ERROR if NULL,
 * empty or too long
 */
extern ProtobufCBinaryData queue_arg_prefix(FunctionCallInfo fcinfo, int argno);
extern ProtobufCBinaryData queue_prefix(ProtobufCBinaryData name);

/* Convert a timeout argument to a deadline; CLOCK_NEVER if NULL */
extern ClockTime queue_arg_deadline(FunctionCallInfo fcinfo, int argno);

/*
 * The place that this session would have.  Grants the session a lease if it has
 * none.  ERROR 55006 if the session holds the lock already.
 */
extern void queue_init_place(ProtobufCBinaryData prefix, Contender *place);

/* The same for a lock or an election, with queue_require_same_terms() */
extern void queue_find_place(ProtobufCBinaryData prefix, Contender *place);

/*
 * The place that this session may have.  Returns false if the session has no
 * lease, or this transaction has given the place up.
 */
extern bool queue_find_own_place(ProtobufCBinaryData prefix, Contender *place);

/* A key, whatever the role may read; NULL if it does not exist */
extern Mvccpb__KeyValue *queue_get(ProtobufCBinaryData key);

/*
 * ERROR 55000 if the key of the place exists with other terms.  The holders
 * beside it were admitted by those.
 */
extern void queue_require_same_terms(const Contender *place,
									 const Mvccpb__KeyValue *own);

/* The create revision of a key, or 0 */
extern int64 queue_known_token(ProtobufCBinaryData key);

/* The key with this create revision; NULL if there is none */
extern Mvccpb__KeyValue *queue_find_token(ProtobufCBinaryData prefix,
										  int64 token);

/* The key with the lowest create revision; NULL if the queue is empty */
extern Mvccpb__KeyValue *queue_first(ProtobufCBinaryData prefix,
									 bool serializable);

/*
 * Linearizable: the key with this token, and the permits before it.  The caller
 * sets the capacity afterwards, since it may be in that key.
 */
extern void queue_read_place(QueueScan *scan, ProtobufCBinaryData prefix,
							 int64 token);

/* Is there a key with this token, and none before it? */
extern bool queue_is_first(ProtobufCBinaryData prefix, int64 token);

/*
 * Would a key for one permit be admitted at once, if it entered now?  Raises
 * the errors of queue_require_leases().
 */
extern bool queue_has_room(ProtobufCBinaryData prefix, int64 capacity);

/*
 * ERROR 55000 if a key was seen that cannot be a place in a queue.  Here and
 * below, "what" is a name for messages, such as "lock"; wait_lock() is its
 * procedure.
 */
extern void queue_require_leases(const QueueForeignKeys *foreign,
								 const char *what);

/* The same for the first key of a queue, which would pass for the leader's */
extern void queue_require_leader(ProtobufCBinaryData prefix,
								 const Mvccpb__KeyValue *first);

/* A key for a message: as text if it is valid text, otherwise as bytea */
extern char *queue_key_for_message(ProtobufCBinaryData key);

/* ---------- entering and waiting (contend.c) ---------- */

/*
 * Drive a contender to its end, and return its last step.  It gives up at the
 * deadline, after an error, and if the session ends.  With commit, the
 * transaction is committed before each sleep.
 *
 * ERROR 40P01 if another session waits for this transaction; 55000 from
 * queue_require_leases(), or if the session's lease does not exist.
 */
extern ContenderStep queue_contend(Contender *place, const char *what,
								   ClockTime deadline, bool commit);

/*
 * The same for a place of the session, which holds it afterwards.  Returns the
 * token.  ERROR 55P03 at the deadline; 55000 if the place is lost.  fcinfo is
 * that of the SQL function, or of the procedure within queue_call().
 */
extern int64 queue_wait(FunctionCallInfo fcinfo, Contender *place,
						const char *what, ClockTime deadline);

/* ERROR 55P03; the detail names the first key of the queue */
extern void queue_report_timeout(ProtobufCBinaryData prefix, const char *what);

/*
 * Execute a function that waits as a procedure.  The procedure has the
 * arguments of the function and one more, in which it returns the token.  It
 * commits first, and before each sleep, so it holds no snapshot meanwhile.
 */
extern Datum queue_call(FunctionCallInfo fcinfo, PGFunction function);

/* ---------- what this session holds (held.c) ---------- */

extern void held_add(const Contender *place);
/* 0 if the session does not hold the key */
extern int64 held_token(const Contender *place);
/* Before the session deletes the key */
extern void held_remove(const Contender *place);
/* FATAL if the session has lost a lock */
extern void held_check_lease(void);

/* The session's copies of the queues that it has read last */
extern QueueCache *queue_session_cache(void);

#endif							/* PGQ_LOCKS_QUEUE_H */
