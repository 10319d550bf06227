/*-------------------------------------------------------------------------
 *
 * timed_call.h
 *	  Counts and times the calls of an SQL session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/timed_call.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TIMED_CALL_H
#define PGQ_TIMED_CALL_H

#include "fmgr.h"

#include "member/usage/slow_calls.h"

/* A call that runs in one or more steps.  Begins zeroed. */
typedef struct TimedCall
{
	const char *name;			/* NULL before its first step */
	bool		is_function;	/* the name is that of its C function */
	bool		needs_seat;		/* if it scans for long (admission/seats.h) */
	Application application;
	ClockTime	step_began;
	int64		usec;			/* of its steps, since its last wait */
	CallKey		key;
} TimedCall;

/* The innermost call that is within a step, or NULL */
extern TimedCall *timed_call;

/*
 * Run a step.  name is a constant.  An ERROR ends the call, and else
 * timed_call_end() must.  Not for a proxy, whose member counts its calls.
 */
extern void timed_call_step(TimedCall *call, const char *name,
							void (*step) (void *arg), void *arg);
extern void timed_call_end(TimedCall *call);

/* A call of one step */
extern void timed_call_run(const char *name, void (*step) (void *arg),
						   void *arg);
extern Datum timed_call_function(const char *name, PGFunction body,
								 FunctionCallInfo fcinfo);

/* The running call has just waited for other clients, which is not slow */
extern void timed_call_note_wait(void);

static inline void
timed_call_note_key(ProtobufCBinaryData key)
{
	if (timed_call != NULL)
		call_key_note(&timed_call->key, key);
}

static inline void
timed_call_note_request(const ProtobufCMessage *request)
{
	if (timed_call != NULL)
		call_key_note_request(&timed_call->key, request);
}

#endif							/* PGQ_TIMED_CALL_H */
