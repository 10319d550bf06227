/*-------------------------------------------------------------------------
 *
 * stall.h
 *	  Why a worker shows no progress.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/stall.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STALL_H
#define PGQ_MEMBER_STALL_H

#include "util/progress.h"

/*
 * What the worker with this process number does now.  *ticks is its processor
 * time at the last call, and is updated.
 */
extern Stall stall_examine(int procno, uint64 *ticks);

extern bool stall_is_excused(Stall stall);

/* Did the raft worker wait for the disk at the watchdog's last look? */
extern bool stall_raft_worker_waits_for_disk(void);

/* As a sentence */
extern const char *stall_describe(Stall stall);

/* Has the worker been stalled for long enough to tell the operator? */
extern bool stall_is_evident(const Progress *worker);

#endif							/* PGQ_MEMBER_STALL_H */
