/*-------------------------------------------------------------------------
 *
 * client.h
 *	  Requests to the present server, for which a process waits.
 *
 * They go through the real request slots, as a backend's or the gateway's.
 * Results are in the current memory context.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/client.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_CLIENT_H
#define PGQ_SIM_CLIENT_H

#include "member/requests/calls.h"
#include "sim.h"

typedef enum Outcome
{
	OUTCOME_DONE,
	OUTCOME_REFUSED,			/* it was not carried out, and never will be */
	OUTCOME_UNKNOWN
} Outcome;

/* Start the process that takes the answers, when a server starts */
extern void client_start_gateway(SimServer *server);

/* In a process of a server that stops: let its gateway finish, and end it */
extern void client_stop_gateway(void);

/* Through the gateway or a backend: by choice, or by chance */
extern Outcome client_execute_by(bool gateway, Quorum__Command *command,
								 Quorum__Result **result);
extern Outcome client_execute(Quorum__Command *command,
							  Quorum__Result **result);

/* Wait until the store has all that is committed; false if that has failed */
extern bool client_read_barrier(void);

/* Ask the leader.  Returns the answer, or NULL. */
extern char *client_ask(QuestionKind kind, const void *question, uint32 len,
						uint32 *answer_len);

/* quorum.rejoin(); the status shows whether it has worked */
extern void client_rejoin(void);

/* Repeat a function until it returns false, and free its memory each time */
extern void client_spawn(SimServer *server, const char *name,
						 bool (*step) (void *arg), void *arg);

/* The pause of a client: mostly short ones, which make bursts */
extern void client_think(ClockTime at_most);

/*
 * From a process without a server: call a function in a process of this one.
 * Returns false if the server is down, or has crashed meanwhile.
 */
extern bool client_visit(SimServer *server, void (*function) (void *arg),
						 void *arg);

#endif							/* PGQ_SIM_CLIENT_H */
