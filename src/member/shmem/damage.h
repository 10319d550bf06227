/*-------------------------------------------------------------------------
 *
 * damage.h
 *	  The note that this member has met damage in its store or its log.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/damage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DAMAGE_H
#define PGQ_MEMBER_DAMAGE_H

#include "member/shmem/status.h"
#include "storage/damage.h"

/*
 * A member repairs itself so often.  Repairs are forgotten when there has been
 * none for so many days.
 */
#define REPAIRS_MAX			3
#define REPAIRS_KEPT_DAYS	7

typedef struct DamageNote
{
	/* these survive a restart (damage/damage_file.c) */
	TimestampTz found_at;		/* 0: no damage is known */
	bool		in_log;			/* where it was first met */
	BlockNumber block;
	DamageKind	kind;			/* the gravest */
	uint32		repairs;
	TimestampTz repaired_at;

	uint64		sightings;
	Handicap	handicap;
	bool		ends_watches;
	bool		copying;		/* the old data is gone, the new not there */
	uint64		verified;		/* as in DamageReport */
} DamageNote;

/* Both read shared memory without a lock */
extern bool damage_is_noted(void);
extern bool damage_ends_watches(void);

/* A copy of this member's note of damage, taken under its lock */
extern DamageNote damage_get(void);

/* A sentence about the damage.  It has no keys or values. */
extern void damage_describe(const DamageNote *note, char *text, size_t size);

/* The DamageHook */
extern void damage_note(bool in_log, BlockNumber block, DamageKind kind);

/* The raft worker, or one that serves watches, has failed because of it */
extern void damage_note_failure(bool of_raft_worker);
extern void damage_set_handicap(Handicap handicap);

/* The damaged data was discarded; the new data has arrived */
extern void damage_note_discarded(void);
extern void damage_note_copied(void);

/*
 * All pages were read, and perhaps how they fit together.  If nobody has met
 * damage since the note "before", it is gone.
 */
extern void damage_note_sound(const DamageNote *before, bool with_contents);
extern void damage_note_verified(uint64 number);

#endif							/* PGQ_MEMBER_DAMAGE_H */
