/*-------------------------------------------------------------------------
 *
 * renewals.c
 *	  Renewals that the leader's gateway answers itself.
 *
 * To wake the raft worker and be woken by it takes the gateway longer than all
 * the rest of a renewal.  But the lessor decides nothing between two turns.  So
 * if it could renew any lease at once when a turn ends, the gateway may do that
 * in its place, and leave a note.  The next turn begins by taking the notes.
 *
 * Notes that no lessor takes do no harm.  The leases have no checkpoint, and an
 * entry in this tenure, so the next lessor gives them their full TTL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/renewals.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/leases/lease_table.h"
#include "member/leases/renewals.h"
#include "member/shmem/shared.h"

/* The renewal after so many asks the worker, and so causes a turn */
#define MAX_NOTES				256

typedef struct Note
{
	int64		id;
	ClockTime	at;				/* never before a renewal of the last turn */
} Note;

typedef struct Renewals
{
	slock_t		mutex;
	ClockTime	allowed_since;	/* 0: not allowed; the raft worker writes it */
	uint64		first_index;	/* of the lessor that has allowed it */
	int			count;
	Note		notes[MAX_NOTES];	/* the worker's while not allowed */
} Renewals;

Size
renewals_shmem_size(void)
{
	return sizeof(Renewals);
}

void
renewals_shmem_init(void)
{
	bool		found;
	Renewals   *renewals = ShmemInitStruct("pg_quorum renewals",
										   sizeof(Renewals), &found);

	if (found)
		return;
	memset(renewals, 0, sizeof(Renewals));
	SpinLockInit(&renewals->mutex);
	member_shared->renewals = renewals;
}

/* ---------- the gateway ---------- */

static bool
leave_note(int64 id, uint64 *first_index)
{
	Renewals   *renewals = member_shared->renewals;
	ClockTime	now = clock_now();
	bool		allowed;

	SpinLockAcquire(&renewals->mutex);
	allowed = renewals->allowed_since != 0 && renewals->count < MAX_NOTES;
	*first_index = renewals->first_index;
	if (allowed)
		renewals->notes[renewals->count++] =
			(Note) {id, Max(now, renewals->allowed_since)};
	SpinLockRelease(&renewals->mutex);
	return allowed;
}

/* The note comes first: a lease that was read before it could expire between */
int64
member_lease_renew_at_once(Relation store, int64 id)
{
	StoreLease	lease;
	uint64		first_index;

	if (!lessor_is_confirmed() || !leave_note(id, &first_index) ||
		!store_get_lease(store, id, &lease) || lease.index < first_index)
		return 0;
	return lease.remaining > 0 ? 0 : lease.ttl;
}

/* ---------- the raft worker ---------- */

static void
set_allowed(Renewals *renewals, ClockTime since)
{
	SpinLockAcquire(&renewals->mutex);
	renewals->allowed_since = since;
	if (since != 0)
	{
		renewals->count = 0;
		renewals->first_index = worker->lessor->first_index;
	}
	SpinLockRelease(&renewals->mutex);
}

void
renewals_take(void)
{
	Renewals   *renewals = member_shared->renewals;

	if (renewals->allowed_since == 0)
		return;
	set_allowed(renewals, 0);
	for (int i = 0; i < renewals->count && worker->lessor != NULL; i++)
	{
		const Note *note = &renewals->notes[i];
		bool		settled;
		Lease	   *lease = lease_table_find(note->id, 0, &settled);

		if (lease != NULL)
			lease_renew(lease, note->at);
	}
}

/*
 * The gateway knows only the store.  So that must show all that the lessor has
 * decided: no revocation and no checkpoint may be on its way.
 */
void
renewals_allow(void)
{
	Lessor	   *lessor = worker->lessor;

	if (lessor != NULL && lessor->term == worker->meta.term &&
		phase_takes_part() && worker->log_rel != NULL && !lessor->loading &&
		dlist_is_empty(&lessor->in_state[LEASE_GIVEN_UP]) &&
		lessor->batch_last == 0 &&
		worker->applied >= lessor->last_checkpoint && lessor_is_current())
		set_allowed(member_shared->renewals, clock_now());
}
