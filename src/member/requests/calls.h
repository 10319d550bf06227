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
#include "member/requests/outcome.h"
#include "member/shmem/usage.h"
#include "util/timers.h"

typedef struct MemberCalls MemberCalls;
typedef struct MemberCall MemberCall;

/* For whom a call is made */
typedef struct MemberClient
{
	Application application;
	const void *connection;		/* only compared */

	/* when it gives up, or 0.  That ends no call, but shortens the wait. */
	ClockTime	deadline;
} MemberClient;

/*
 * Callback that receives the outcome of a call.  member_calls_run() or a timer
 * calls it exactly once, unless the call is abandoned.
 *
 * result is set for a command with MEMBER_CALL_DONE, answer for a question.
 * Both are valid until the function returns, and the current memory context is
 * reset then.  The function may begin calls and abandon other calls, but not
 * its own.  It must not raise an error.
 */
typedef void (*MemberCallDone) (MemberCallOutcome outcome,
								Quorum__Result *result,
								const char *answer, uint32 answer_len,
								void *arg);

/*
 * Take over the gateway's request slots, in the current memory context.  Raises
 * 55000 if the server was started without them.  The caller fires the timers.
 */
extern MemberCalls *member_calls_create(Timers *timers);

/* The same for the gateway's process, which is woken until it ends */
extern MemberCalls *member_calls_attach(Timers *timers);

/* Give the slots back before that end.  The calls must not be used any more */
extern void member_calls_detach(void);

/*
 * Begin a call: a command, a linearizable read, or a question to the leader.
 *
 * The request is copied before the function returns, and the callback is called
 * later.  The time for which a call waits for a slot counts towards its
 * timeout.  timeout_ms < 0 means pg_quorum.request_timeout.
 *
 * Clients whose calls wait take turns (../admission/README.md).  NULL is the
 * gateway itself, whose calls go first.  It must be used for renewals of leases.
 */
extern MemberCall *member_call_execute(MemberCalls *calls,
									   const MemberClient *client,
									   Quorum__Command *command, int timeout_ms,
									   MemberCallDone done, void *arg);
extern MemberCall *member_call_read(MemberCalls *calls, int timeout_ms,
									MemberCallDone done, void *arg);
extern MemberCall *member_call_ask_leader(MemberCalls *calls,
										  const MemberClient *client,
										  QuestionKind kind,
										  const char *question, uint32 len,
										  int timeout_ms, MemberCallDone done,
										  void *arg);

/* Refuse calls when those that wait for a slot hold so many bytes */
extern void member_calls_limit_waiting(MemberCalls *calls, Size bytes);

/* Does the call wait for a slot?  Then nothing of it has been carried out. */
extern bool member_call_waits(const MemberCall *call);

/*
 * Give up a call and free it; its callback is not called.  A command may still
 * be carried out, but not after one that gets its slot later.
 */
extern void member_call_abandon(MemberCall *call);

/* After each wake-up: call the callbacks of the calls that were answered */
extern void member_calls_run(MemberCalls *calls);

/*
 * Before each wait: wake the raft worker once for all calls that have begun.
 * Returns true if member_calls_run() has more to do at once.
 */
extern bool member_calls_send(MemberCalls *calls);

/*
 * A result may lack ranges (Quorum__Result.deferred).  Compaction keeps what
 * they need until its callback returns, and what is visible from the revision
 * that was last given here.  0: none.
 */
extern void member_calls_hold_history(int64 revision);

typedef struct MemberCallCounts
{
	int			under_way;
	/* calls that ended with MEMBER_CALL_NO_LEADER or an unknown outcome */
	uint64		failed_commands;
	uint64		failed_reads;
} MemberCallCounts;

extern MemberCallCounts member_calls_count(const MemberCalls *calls);

#endif							/* PGQ_MEMBER_CALLS_H */
