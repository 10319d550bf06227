/*-------------------------------------------------------------------------
 *
 * damage_file.h
 *	  Keeping the note of damage in a file.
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

/* When shared memory is created */
extern void damage_file_load(void);

/* In the flusher: write the file if the note has changed, and log that */
extern void damage_file_update(void);

#endif							/* PGQ_MEMBER_DAMAGE_FILE_H */
