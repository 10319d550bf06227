/*-------------------------------------------------------------------------
 *
 * calls.h
 *	  Requests of the gateway: many at a time, without blocking.
 *
 * A client backend has one request at a time and waits for it (client.h).  The
 * gateway is one process that serves many clients.  It can have any number of
 * requests in progress.  Each is a MemberCall, "call" for short, and ends with
 * a callback.  Failures are passed to the callback as an outcome; they are not
 * raised as errors.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/calls.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CALLS_H
#define PGQ_MEMBER_CALLS_H

#include "member/requests/client.h"

typedef enum MemberCallOutcome
{
	MEMBER_CALL_DONE,			/* answered; a command also has result->error */
	/* no leader or no quorum in time; certainly not carried out */
	MEMBER_CALL_NO_LEADER,
	/*
	 * timeout or failure after it was proposed, or carried out, but its result
	 * is lost
	 */
	MEMBER_CALL_UNKNOWN,
	MEMBER_CALL_TOO_BIG,		/* larger than the limits */
	/* this member has reached its quota or disk reserve */
	MEMBER_CALL_NO_SPACE,
	/* too many calls wait, or shared memory is used up; not carried out */
	MEMBER_CALL_OVERLOADED,
	/* the leader does not know this kind of question */
	MEMBER_CALL_UNSUPPORTED,

	/*
	 * This member cannot serve requests: it is quarantined, removed or joining,
	 * its worker is not running, or there is no extension; not carried out.
	 */
	MEMBER_CALL_STATE
} MemberCallOutcome;

typedef struct MemberCall MemberCall;

/*
 * Callback that receives the outcome of a call.  member_calls_run() calls it
 * exactly once, unless the call is abandoned.
 *
 * result is set for a command with MEMBER_CALL_DONE, answer for a question.
 * The result of a transaction may lack ranges (Quorum__Result.deferred).  A
 * function that reads them after it has returned calls history_hold() first.
 * Both live in the current memory context, which is reset after the function
 * returns.  The function may begin calls and abandon other calls; its own call
 * is already freed.  It must not raise an error.
 */
typedef void (*MemberCallDone) (MemberCallOutcome outcome,
								Quorum__Result *result,
								const char *answer, uint32 answer_len,
								void *arg);

/*
 * Take over the request slots of the previous gateway process.  Called once,
 * before any other function of this file.  Raises 55000 if the server was
 * started without slots for a gateway.
 */
extern void member_calls_attach(void);

/*
 * Give the slots back, as at the end of the process.  After that, no function of
 * this file may be called.
 */
extern void member_calls_detach(void);

/* Have all calls ended? */
extern bool member_calls_idle(void);

/*
 * Begin a call: a command, a linearizable read, or a question to the leader.
 *
 * The request is copied before the function returns.  When all slots are in
 * use, calls wait in this process; this time counts towards the timeout.
 * timeout_ms < 0 means pg_quorum.request_timeout.  The callback is never called
 * before the next member_calls_run().
 *
 * client stands for the connection that the call is for, and is only compared.
 * Clients whose calls wait take turns, and the commands of each get their slots
 * in order.  NULL is the gateway itself, whose calls go first.  It must be used
 * for renewals of leases.
 */
extern MemberCall *member_call_execute(const void *client,
									   Quorum__Command *command, int timeout_ms,
									   MemberCallDone done, void *arg);
/* Reads that begin before the worker has taken an earlier one share its slot */
extern MemberCall *member_call_read(int timeout_ms, MemberCallDone done,
									void *arg);
extern MemberCall *member_call_ask_leader(const void *client, QuestionKind kind,
										  const char *question, uint32 len,
										  int timeout_ms, MemberCallDone done,
										  void *arg);

/*
 * Wake the raft worker if calls have begun since the last wake-up.  Called
 * once per iteration of the event loop, after the last call has begun.
 * member_calls_wait() does it too.
 */
extern void member_calls_send(void);

/* Does the call wait for a slot?  Then nothing of it has been carried out. */
extern bool member_call_waits(const MemberCall *call);

/*
 * Give up a call and free it; its callback is not called.  A command may still
 * be carried out.
 */
extern void member_call_abandon(MemberCall *call);

/*
 * Call the callbacks of calls that were answered, refused or timed out.
 * Called after each wake-up by the latch, and when the time that
 * member_calls_wait() returned has passed.
 */
extern void member_calls_run(void);

/*
 * The time in ms after which member_calls_run() must be called even without a
 * wake-up; -1 if there is no such time.
 */
extern long member_calls_wait(void);

/* Number of calls that ended with MEMBER_CALL_NO_LEADER or _UNKNOWN */
typedef struct MemberCallFailures
{
	uint64		commands;
	uint64		reads;
} MemberCallFailures;

extern MemberCallFailures member_call_failures;

#endif							/* PGQ_MEMBER_CALLS_H */
