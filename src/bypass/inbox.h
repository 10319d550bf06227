/*-------------------------------------------------------------------------
 *
 * inbox.h
 *	  The shared memory in which notifications wait for their session.
 *
 * Only for src/sql/notify/.  README.md has the rules.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/inbox.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BYPASS_INBOX_H
#define PGQ_BYPASS_INBOX_H

/* Room for pairs of a channel and a payload, each with its zero byte */
#define INBOX_BYTES				(16 * 1024)

extern Size inbox_shmem_size(void);
extern void inbox_shmem_init(void);

/* Have the queue carry all further notifications of this process's session */
extern void inbox_disable(int procno);

/* ---------- for a backend, which has one inbox ---------- */

/* Open it, before the session's first watch.  It is disabled at the exit. */
extern void inbox_enable(void);

/*
 * Move its notifications to a buffer of INBOX_BYTES.  Returns their length, and
 * sets *sender to the process ID of the notifier.
 */
extern Size inbox_take(char *buffer, int *sender);

/* The batch that has closed it last; 0 if it is open, or that has not ended */
extern uint64 inbox_closed_by(void);

/* The session has read that batch.  Opens the inbox unless a later one came. */
extern void inbox_reopen(uint64 batch);

/* ---------- for the notifier, in this order for each batch ---------- */

/* Is the inbox open, with room for so much?  If not, it is closed now. */
extern bool inbox_admits(int procno, Size len);

/* The transaction of the batch has committed or aborted */
extern void inbox_note_batch_end(void);

/* Add what the inbox has admitted, and signal its session. */
extern void inbox_put(int procno, const char *bytes, Size len);

/* Signal a session whose inbox was closed, so that it opens it again. */
extern void inbox_ask_to_reopen(int procno);

#endif							/* PGQ_BYPASS_INBOX_H */
