/*-------------------------------------------------------------------------
 *
 * revision.c
 *	  The revision that readers of this member see, and waiting for it.
 *
 * Many sessions can wait, for example in quorum.wait().  One system call of
 * the raft worker wakes them all (parking.c).  A condition variable of
 * PostgreSQL would not do: a process that is woken, finds nothing and waits
 * again passes its signal on to the next one.  So two of them would keep each
 * other awake for ever.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/revision.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "util/clock.h"
#include "member/shmem/revision.h"
#include "member/shmem/shared.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"

#include "member/shmem/wakeup.h"
#include "member/usage/timed_call.h"
#include "util/compat.h"

void
revision_init(RevisionState *state)
{
	memset(state, 0, sizeof(*state));
	parking_init(&state->parking);
	SpinLockInit(&state->mutex);
	gauge_init(&state->published, 0);
	for (int i = 0; i < REVISION_LISTENERS; i++)
		state->listeners[i] = -1;
}

int64
member_published_revision(void)
{
	member_require_preload();
	return (int64) gauge_get(&member_shared->revision.published);
}

void
publish_revision(int64 revision, KeyGroups changed)
{
	RevisionState *state = &member_shared->revision;
	int			listeners[REVISION_LISTENERS];
	int			sleepers;
	int			i;

	if (gauge_get(&state->published) == (uint64) revision)
		return;
	SpinLockAcquire(&state->mutex);
	for (i = 0; i < KEY_GROUPS; i++)
	{
		if ((changed & ((KeyGroups) 1 << i)) != 0)
			state->changed[i] = revision;
	}
	gauge_set(&state->published, (uint64) revision);
	sleepers = state->sleepers;
	for (i = 0; i < REVISION_LISTENERS; i++)
	{
		listeners[i] = state->listeners[i];
		state->listeners[i] = -1;
	}
	SpinLockRelease(&state->mutex);

	if (sleepers > 0)
		unpark(&state->parking, changed);
	for (i = 0; i < REVISION_LISTENERS; i++)
		wake_procno(listeners[i]);
}

bool
revision_is_awaited(void)
{
	RevisionState *state = &member_shared->revision;
	bool		awaited;

	SpinLockAcquire(&state->mutex);
	awaited = state->sleepers > 0;
	for (int i = 0; i < REVISION_LISTENERS; i++)
		awaited |= state->listeners[i] >= 0;
	SpinLockRelease(&state->mutex);
	return awaited;
}

/*
 * Has a key of these groups changed after this revision?  All changes up to the
 * published revision are considered, which is returned in *published.
 */
static bool
has_changed(KeyGroups groups, int64 after, int64 *published)
{
	RevisionState *state = &member_shared->revision;
	bool		changed = groups == ALL_KEY_GROUPS;

	SpinLockAcquire(&state->mutex);
	*published = (int64) gauge_get(&state->published);
	for (; groups != 0 && !changed; groups &= groups - 1)
		changed = state->changed[pg_rightmost_one_pos32(groups)] > after;
	SpinLockRelease(&state->mutex);
	return changed && *published > after;
}

int64
member_skip_unchanged(int64 seen, KeyGroups groups)
{
	int64		published;

	return has_changed(groups, seen, &published) ? seen : Max(seen, published);
}

/* Sleep, unless another revision than this one is published by now */
static void
sleep_at(int64 published, KeyGroups groups, long timeout_ms)
{
	static uint32 wait_event = 0;
	uint32		event = pgq_wait_event(&wait_event, "QuorumRevision");
	RevisionState *state = &member_shared->revision;
	uint32		ticket = parking_ticket(&state->parking);

	SpinLockAcquire(&state->mutex);
	state->sleepers++;
	SpinLockRelease(&state->mutex);
	if (member_published_revision() == published)
		park(&state->parking, ticket, groups, timeout_ms, event);
	SpinLockAcquire(&state->mutex);
	state->sleepers--;
	SpinLockRelease(&state->mutex);
	timed_call_note_wait();
}

/*
 * Wait until a key of these groups has changed after revision *seen, or until
 * timeout_ms has passed.  Sets *seen to a revision up to which none has.
 * Returns the published revision.
 */
static int64
wait_for_groups(KeyGroups groups, int64 *seen, int timeout_ms)
{
	ClockTime	deadline = timeout_ms < 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout_ms);

	member_require_preload();
	for (;;)
	{
		int64		published;
		long		left;

		CHECK_FOR_INTERRUPTS();
		if (has_changed(groups, *seen, &published))
			return published;
		*seen = Max(*seen, published);
		left = clock_ms_between(clock_now(), deadline);
		if (left <= 0 || member_is_quarantined())
			return published;
		sleep_at(published, groups, Min(left, RECHECK_MS));
	}
}

int64
member_wait_revision(int64 after, int timeout_ms)
{
	return wait_for_groups(ALL_KEY_GROUPS, &after, timeout_ms);
}

/*
 * member_wait_change() -- see revision.h.
 *
 * A group has many keys.  If a hundred sessions wait for one, and then write
 * others of the same group one after the other, each would be woken a hundred
 * times.  So a caller that is woken in vain rests before it waits again.
 */
void
member_wait_change(int64 *seen, KeyGroups groups, int timeout_ms, int *rest_ms)
{
	if (*rest_ms > 0)
		pg_usleep(Min(*rest_ms, timeout_ms) * 1000L);
	timed_call_note_wait();
	*rest_ms = Min(*rest_ms * 2 + 1, MAX_REST_MS);
	(void) wait_for_groups(groups, seen, timeout_ms);
}

void
member_listen(RevisionListener listener)
{
	RevisionState *state = &member_shared->revision;

	SpinLockAcquire(&state->mutex);
	state->listeners[listener] = pgq_my_procno();
	SpinLockRelease(&state->mutex);
}
