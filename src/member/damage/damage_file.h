/*-------------------------------------------------------------------------
 *
 * damage_file.h
 *	  Keeping the note of damage in a file.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/damage_file.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DAMAGE_FILE_H
#define PGQ_MEMBER_DAMAGE_FILE_H

/* Read the note into new shared memory.  A bad or missing file means no damage. */
extern void damage_file_load(void);

/*
 * In the flusher: write the file if the note has changed, and log that.
 * A failure to write is logged too, and raises no error.
 */
extern void damage_file_update(void);

#endif							/* PGQ_MEMBER_DAMAGE_FILE_H */
