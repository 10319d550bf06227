/*-------------------------------------------------------------------------
 *
 * admission.h
 *	  Whether and when a command of a client may go to the log.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/admission.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ADMISSION_H
#define PGQ_MEMBER_ADMISSION_H

#include "member/requests/slots.h"

struct raft_status;

extern void admission_create(void);

/* Do commands wait for their turns? */
extern bool admission_has_waiting(void);

/* Each time before the worker goes through its queue */
extern void admission_begin(const struct raft_status *status);

/*
 * May the command of a slot that is TAKING be proposed now?  If not, it has
 * been refused, waits for its turn, or is back in the worker's queue.
 */
extern bool admission_admits(RequestSlot *slot, const struct raft_status *status);

/*
 * After the queue, until it returns NULL: a slot whose turn has come.  It is
 * TAKING, and must go through admission_admits() once more.
 */
extern RequestSlot *admission_next(const struct raft_status *status);

#endif							/* PGQ_MEMBER_ADMISSION_H */
