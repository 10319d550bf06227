/*-------------------------------------------------------------------------
 *
 * machine.h
 *	  The member, as a state machine that its world drives.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/machine.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_MACHINE_H
#define PGQ_MEMBER_MACHINE_H

#include "utils/relcache.h"

#include "util/clock.h"

/* A raft worker begins: set "worker" to a new member, which lives in context */
extern void machine_create(MemoryContext context);

/* The raft worker ends, perhaps in the middle of a turn */
extern void machine_exit(void);

/*
 * When there is input, and at machine_next_turn(), call one of these three.
 * The relations are open, or another session has locked them, or the member has
 * none or cannot use them for this reason.  While worker->applying, the
 * relations must stay open, and only machine_turn() may be called.
 */
extern void machine_turn(Relation log, Relation tree);
extern void machine_locked_out(void);
extern void machine_idle(const char *reason);

/* When the next timer is due: a turn must run then, even without input */
extern ClockTime machine_next_turn(void);

/* Between turns: the settings have been read again */
extern void machine_reload(void);

#endif							/* PGQ_MEMBER_MACHINE_H */
