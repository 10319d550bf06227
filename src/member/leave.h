/*-------------------------------------------------------------------------
 *
 * leave.h
 *	  How the raft worker ends when the server is shut down.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leave.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LEAVE_H
#define PGQ_MEMBER_LEAVE_H

/* Outside of a turn: end the process if it is time */
extern void leave_if_done(void);

#endif							/* PGQ_MEMBER_LEAVE_H */
