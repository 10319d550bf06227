/*-------------------------------------------------------------------------
 *
 * scrubber.h
 *	  The scrubber, a worker that looks for damage on the disk.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/scrubber.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SCRUBBER_H
#define PGQ_MEMBER_SCRUBBER_H

/* In the raft worker, between turns: start a scrubber if one is due */
extern void scrubber_launch(void);

/*
 * The entry point of a scrubber.  It leaves what it has found in the note of
 * damage (shmem/damage.h).
 */
extern PGDLLEXPORT void member_scrubber_main(Datum arg);

#endif							/* PGQ_MEMBER_SCRUBBER_H */
