/*-------------------------------------------------------------------------
 *
 * damage.c
 *	  The note that this member has met damage in its store or its log.
 *
 * Any process writes it.  damage/README.md says what follows from it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/damage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "utils/timestamp.h"

#include "member/shmem/damage.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"

static DamageNote *
lock_note(void)
{
	SpinLockAcquire(&member_shared->mutex);
	return &member_shared->damage;
}

static void
unlock_note(void)
{
	SpinLockRelease(&member_shared->mutex);
}

bool
damage_is_noted(void)
{
	return member_shared != NULL && member_shared->damage.found_at != 0;
}

bool
damage_ends_watches(void)
{
	return member_shared->damage.ends_watches;
}

static void
forget_old_repairs(DamageNote *note, TimestampTz now)
{
	if (now - note->repaired_at > REPAIRS_KEPT_DAYS * USECS_PER_DAY)
		note->repairs = 0;
}

DamageNote
damage_get(void)
{
	DamageNote	note = *lock_note();

	unlock_note();
	if (note.repairs > 0 && note.found_at == 0)
		forget_old_repairs(&note, GetCurrentTimestamp());
	return note;
}

void
damage_describe(const DamageNote *note, char *text, size_t size)
{
	char		place[32] = "";

	if (note->block != InvalidBlockNumber)
		snprintf(place, sizeof(place), " at block %u", note->block);
	snprintf(text, size, "The %s of this member is damaged%s%s.",
			 note->in_log ? "log" : "store", place,
			 note->kind == DAMAGE_READ_ERROR ? ": the disk fails to read it" : "");
}

void
damage_note(bool in_log, BlockNumber block, DamageKind kind)
{
	TimestampTz now = GetCurrentTimestamp();
	DamageNote *note;

	/* a standby is no member */
	if (RecoveryInProgress())
		return;
	note = lock_note();
	if (note->found_at == 0)
	{
		forget_old_repairs(note, now);
		note->found_at = now;
		note->in_log = in_log;
		note->block = block;
		note->kind = kind;
	}
	note->kind = Max(note->kind, kind);
	note->sightings++;
	unlock_note();
	wake_procno(member_shared->flusher_procno);
	wake_procno(member_shared->worker_procno);
}

void
damage_note_failure(bool of_raft_worker)
{
	DamageNote *note = lock_note();

	if (note->found_at != 0 && !of_raft_worker)
		note->ends_watches = true;
	else if (note->found_at != 0 && note->handicap < HANDICAP_STOPPED)
		note->handicap++;
	unlock_note();
}

void
damage_set_handicap(Handicap handicap)
{
	DamageNote *note = lock_note();

	if (note->found_at != 0)
		note->handicap = handicap;
	unlock_note();
}

static void
end_damage(DamageNote *note, TimestampTz now)
{
	note->found_at = 0;
	note->handicap = HANDICAP_NONE;
	note->ends_watches = false;
	note->repairs++;
	note->repaired_at = now;
}

void
damage_note_discarded(void)
{
	TimestampTz now;
	DamageNote *note;

	if (!damage_is_noted())
		return;
	now = GetCurrentTimestamp();
	note = lock_note();
	end_damage(note, now);
	note->copying = true;
	unlock_note();
	wake_procno(member_shared->flusher_procno);
}

void
damage_note_copied(void)
{
	lock_note()->copying = false;
	unlock_note();
}

void
damage_note_sound(const DamageNote *before, bool with_contents)
{
	TimestampTz now = GetCurrentTimestamp();
	DamageNote *note = lock_note();

	if (note->found_at != 0 && note->sightings == before->sightings &&
		(with_contents || note->kind != DAMAGE_CONTENTS))
		end_damage(note, now);
	unlock_note();
	wake_procno(member_shared->flusher_procno);
}

void
damage_note_verified(uint64 number)
{
	lock_note()->verified = number;
	unlock_note();
}
