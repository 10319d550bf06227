/*-------------------------------------------------------------------------
 *
 * stopped_copy.h
 *	  Copies of all members, made while they were stopped, take their places.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/stopped_copy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STOPPED_COPY_H
#define PGQ_MEMBER_STOPPED_COPY_H

/*
 * All functions are for the raft worker, and all but the last one need a turn.
 */

/* Are there other members that could confirm a copy of this one? */
extern bool stopped_copy_has_witnesses(void);

/* Begin to ask them.  The member must be about to be quarantined. */
extern void stopped_copy_begin(void);

/*
 * Take their answers, and ask again.  When all agree, end the quarantine, and
 * have the worker start over.  Does nothing unless stopped_copy_begin() was
 * called.
 */
extern void stopped_copy_poll(void);

/* Have all others confirmed this copy?  Then it must not give up its id. */
extern bool stopped_copy_is_confirmed(void);

/* Close the connections; stopped_copy_poll() asks again later */
extern void stopped_copy_hang_up(void);

#endif							/* PGQ_MEMBER_STOPPED_COPY_H */
