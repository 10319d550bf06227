/*-------------------------------------------------------------------------
 *
 * rounds.h
 *	  Read rounds.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/rounds.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROUNDS_H
#define PGQ_MEMBER_ROUNDS_H

#include "raft.h"

/* Stands for the first round that begins after it was taken.  Zeroed: none */
typedef struct ReadTicket
{
	uint64		round;
	bool		confirmed;
	uint64		index;			/* the read index, if confirmed */
} ReadTicket;

extern void rounds_create(void);

/* Take a ticket, without asking for its round yet */
extern ReadTicket rounds_next(void);

/* Take a ticket, and start its round as soon as possible */
extern ReadTicket rounds_join(void);

/*
 * Has a quorum confirmed the round?  A member that has led in one term since it
 * took the ticket then knows that no later leader had been elected by then.
 */
extern bool rounds_confirmed(ReadTicket *ticket);

/* And has this member applied all that was committed when it was taken? */
extern bool rounds_passed(ReadTicket *ticket);

/* Start a round that is asked for, if possible.  Returns whether one runs. */
extern bool rounds_run(void);

/* Note the core's answer to the running round: a read index, or a failure */
extern void rounds_take_answer(const struct raft_read *read);

/* The core has a leader again, or another one */
extern void rounds_note_leader(void);

#endif							/* PGQ_MEMBER_ROUNDS_H */
