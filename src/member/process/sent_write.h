/*-------------------------------------------------------------------------
 *
 * sent_write.h
 *	  The write to the cluster that decides a session's transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/sent_write.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SENT_WRITE_H
#define PGQ_MEMBER_SENT_WRITE_H

/* Nothing that can fail follows the next write of this transaction */
extern void sent_write_expect(void);

/*
 * A write is sent.  If it was expected, interrupts wait until the transaction
 * has ended, or until sent_write_refused().
 */
extern void sent_write_begin(void);

/* That write has changed nothing, and never will.  Another one may follow. */
extern void sent_write_refused(void);

/* May the write have been made?  Then the transaction must not fail. */
extern bool sent_write_exists(void);

/* Does an interrupt wait?  Then take the write back if that is possible. */
extern bool sent_write_is_interrupted(void);

#endif							/* PGQ_MEMBER_SENT_WRITE_H */
