/*-------------------------------------------------------------------------
 *
 * apply.h
 *	  Applying committed entries to the store.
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
extern void apply_run(void);
extern void apply_finish(void);

#endif							/* PGQ_MEMBER_APPLY_H */
