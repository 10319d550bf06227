/*-------------------------------------------------------------------------
 *
 * row_lock_cycle.h
 *	  Deadlocks that pass through row locks and PostgreSQL's own locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_cycle.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_CYCLE_H
#define PGQ_MEMBER_ROW_LOCK_CYCLE_H

/* Show this server's other sessions that the transaction has row locks */
extern void row_lock_cycle_note_holder(void);

/*
 * For a session that waits for a row lock.  ERROR 40P01, without a detail, if a
 * transaction that has row locks waits for it on this server.
 */
extern void row_lock_cycle_give_way(void);

#endif							/* PGQ_MEMBER_ROW_LOCK_CYCLE_H */
