/*-------------------------------------------------------------------------
 *
 * moved.h
 *	  Ending the quarantine of members that were all copied while stopped.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/moved.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_MOVED_H
#define PGQ_MEMBER_MOVED_H

/* The member begins in quarantine: find out whether it is such a copy */
extern void moved_start(void);

/* For the raft worker, in each turn.  It may make the worker start over. */
extern void moved_poll(void);

/* Have the others confirmed this copy?  Then it must not give up its id. */
extern bool moved_is_pending(void);

/* Close the connections; the inquiries are repeated later */
extern void moved_hang_up(void);

#endif							/* PGQ_MEMBER_MOVED_H */
