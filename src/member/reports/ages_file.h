/*-------------------------------------------------------------------------
 *
 * ages_file.h
 *	  Keeping the ages of revisions in a file.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/ages_file.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_AGES_FILE_H
#define PGQ_MEMBER_AGES_FILE_H

/* The length of the history is divided into so many steps */
#define AGE_STEPS		48

/* revisions[i] is at least youngest + i * step microseconds old, or is 0 */
typedef struct Ages
{
	uint64		instance;		/* MemberMeta.instance */
	int64		youngest;
	int64		step;
	int64		revisions[AGE_STEPS + 1];
} Ages;

/* False if there is no sound file */
extern bool ages_file_read(Ages *ages);

/* Does not wait for the disk.  A failure is only logged. */
extern void ages_file_write(const Ages *ages);

#endif							/* PGQ_MEMBER_AGES_FILE_H */
