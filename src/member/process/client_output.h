/*-------------------------------------------------------------------------
 *
 * client_output.h
 *	  Calls functions at certain moments of a backend's output to its client.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/client_output.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CLIENT_OUTPUT_H
#define PGQ_CLIENT_OUTPUT_H

/*
 * Each moment has one user.  The first four come in this order at the end of a
 * statement: the third and the fourth may not return for long, and the client
 * must have all of the statement's output by then.
 */
typedef enum OutputMoment
{
	/* ReadyForQuery is next; messages that are put here precede it */
	OUTPUT_BEFORE_READY,

	/* no interrupt is served between this call and ReadyForQuery */
	OUTPUT_READY,

	/* the function takes over the session, and returns only by an error */
	OUTPUT_IN_PLACE_OF_READY,

	/*
	 * ReadyForQuery is flushed, outside of a transaction block; and again
	 * after a Flush or a Close that the client then sends
	 */
	OUTPUT_IDLE,

	/* a flush is next, but not of ReadyForQuery, an error or a notice */
	OUTPUT_BEFORE_FLUSH,

	OUTPUT_MOMENTS
} OutputMoment;

typedef void (*OutputCallback) (void);

/* Have a function called at this moment, for the rest of the session */
extern void client_output_call_at(OutputMoment moment, OutputCallback callback);

/* For OUTPUT_IN_PLACE_OF_READY: send ReadyForQuery, and call nobody */
extern void client_output_send_ready(void);

#endif							/* PGQ_CLIENT_OUTPUT_H */
