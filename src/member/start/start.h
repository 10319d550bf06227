/*-------------------------------------------------------------------------
 *
 * start.h
 *	  A member's start: gathering the facts, and carrying the decision out.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/start.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_START_H
#define PGQ_MEMBER_START_H

#include "member/start/decision.h"

/*
 * Find out which member this instance is, set worker->meta, and store what must
 * be durable before the first message.  For the raft worker's first turn, after
 * boot_examine().
 *
 * Returns what the member does from now on.  If that needs a consensus core,
 * the caller creates it.  Otherwise the phase is set or requested already.
 * Raises an error if the settings are wrong, or a file cannot be used.
 */
extern StartOutcome start_member(void);

#endif							/* PGQ_MEMBER_START_H */
