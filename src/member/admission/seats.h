/*-------------------------------------------------------------------------
 *
 * seats.h
 *	  Lets only a few long statements of an application run at a time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/seats.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SEATS_H
#define PGQ_MEMBER_SEATS_H

extern Size seats_shmem_size(void);
extern void seats_shmem_init(void);

/*
 * The session's statement has collected a write of this cost.  If the statement
 * is long now, this waits for a seat, or raises 53000.
 */
extern void seats_note_write(int cost);

/*
 * The same happens while the running timed call scans the store.  Only for reads
 * that a client asked for: a lock must not fail because of them.
 */
extern void seats_watch_read(void);

/* The statement waits for another session, which may be waiting for a seat */
extern void seats_leave(void);

#endif							/* PGQ_MEMBER_SEATS_H */
