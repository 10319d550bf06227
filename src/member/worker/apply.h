/*-------------------------------------------------------------------------
 *
 * apply.h
 *	  Applying committed entries to the store.
 *
 * A long batch of entries is applied in steps, one in each turn of the raft
 * worker.  worker->applying is set until its last step.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/apply.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_APPLY_H
#define PGQ_MEMBER_APPLY_H

extern struct Apply *apply_create(void);

/* In a turn: begin or continue a batch, for a limited time */
extern bool apply_can_go_on(void);
extern void apply_run(void);

/* May the member take further entries, or must they wait at their sender? */
extern bool apply_may_take_more(void);

/* Complete a half applied batch, if there is one, without a pause */
extern void apply_finish(void);

#endif							/* PGQ_MEMBER_APPLY_H */
