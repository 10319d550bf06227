/*-------------------------------------------------------------------------
 *
 * pacing.h
 *	  Proposing long commands one after the other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/pacing.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REQUESTS_PACING_H
#define PGQ_MEMBER_REQUESTS_PACING_H

#include "member/requests/slots.h"

/*
 * Forget the commands that have been carried out.  The raft worker calls this
 * each time before it goes through the queue.
 */
extern void pacing_begin(void);

/*
 * May the request in this slot be taken now?  If so, it counts as under way.
 * In a turn; the slot must be in SLOT_TAKING.
 */
extern bool pacing_admits(RequestSlot *slot);

#endif							/* PGQ_MEMBER_REQUESTS_PACING_H */
