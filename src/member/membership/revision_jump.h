/*-------------------------------------------------------------------------
 *
 * revision_jump.h
 *	  Jumps of the revision in a cluster that keeps its members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/revision_jump.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REVISION_JUMP_H
#define PGQ_MEMBER_REVISION_JUMP_H

/*
 * At each tick of the raft worker: propose the jump that is due, if any.  A copy
 * raises an ERROR if the time of day is plainly wrong.
 */
extern void revision_jump_tick(void);

#endif							/* PGQ_MEMBER_REVISION_JUMP_H */
