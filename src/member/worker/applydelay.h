/*-------------------------------------------------------------------------
 *
 * applydelay.h
 *	  Delaying the apply of committed entries on a follower.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/applydelay.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_APPLYDELAY_H
#define PGQ_MEMBER_APPLYDELAY_H

extern bool apply_may_wait(void);

#endif							/* PGQ_MEMBER_APPLYDELAY_H */
