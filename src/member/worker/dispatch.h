/*-------------------------------------------------------------------------
 *
 * dispatch.h
 *	  Sending the messages of the consensus core, at once or a little later.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/dispatch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DISPATCH_H
#define PGQ_MEMBER_DISPATCH_H

#include "raft.h"

/* Send the messages of a ready, except those that are better held back */
extern void dispatch_ready(const struct raft_ready *rd);

/* A client of another member waits for what this one commits */
extern void dispatch_hurry(void);

/* Send the held messages whose time has come, and all else that is queued */
extern void dispatch_flush(void);

#endif							/* PGQ_MEMBER_DISPATCH_H */
