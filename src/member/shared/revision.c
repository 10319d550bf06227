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
 *	  src/member/shared/revision.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "member/shared/parking.h"
#include "member/shared/revision.h"
#include "member/shared/shared.h"
#include "member/shared/status.h"
#include "member/shared/timeouts.h"

#include "../../compat.h"

void
revision_init(RevisionState *state)
{
	int			i;

	pg_atomic_init_u64(&state->published, 0);
	for (i = 0; i < KEY_GROUPS; i++)
		pg_atomic_init_u64(&state->changed[i], 0);
	pg_atomic_init_u32(&state->changes, 0);
	pg_atomic_init_u32(&state->sleepers, 0);
	for (i = 0; i < REVISION_LISTENERS; i++)
		pg_atomic_init_u32(&state->listeners[i], 0);
}

int64
member_published_revision(void)
{
	member_require_preload();
	return (int64) pg_atomic_read_u64(&member_shared->revision.published);
}

/* Wake all who wait for a new revision, or for a change of these keys */
static void
revision_wake(KeyGroups changed)
{
	RevisionState *state = &member_shared->revision;
	int			i;

	/* this is a barrier, too: who comes now sees what has changed */
	pg_atomic_fetch_add_u32(&state->changes, 1);
	if (pg_atomic_read_u32(&state->sleepers) > 0)
		unpark(&state->changes, changed);
	for (i = 0; i < REVISION_LISTENERS; i++)
	{
		uint32		listener = pg_atomic_read_u32(&state->listeners[i]);

		if (listener != 0)
		{
			pg_atomic_write_u32(&state->listeners[i], 0);
			wake_procno((int) listener - 1);
		}
	}
}

void
publish_revision(int64 revision, KeyGroups changed)
{
	RevisionState *state = &member_shared->revision;
	int			i;

	if (pg_atomic_read_u64(&state->published) == (uint64) revision)
		return;
	for (i = 0; i < KEY_GROUPS; i++)
	{
		if ((changed & ((KeyGroups) 1 << i)) != 0)
			pg_atomic_write_u64(&state->changed[i], (uint64) revision);
	}
	pg_write_barrier();
	pg_atomic_write_u64(&state->published, (uint64) revision);
	revision_wake(changed);
}

bool
revision_is_awaited(void)
{
	RevisionState *state = &member_shared->revision;
	int			i;

	for (i = 0; i < REVISION_LISTENERS; i++)
	{
		if (pg_atomic_read_u32(&state->listeners[i]) != 0)
			return true;
	}
	return pg_atomic_read_u32(&state->sleepers) > 0;
}

/*
 * Has a key of these groups changed after this revision?  All changes up to the
 * published revision are considered, which is returned in *published.
 */
static bool
has_changed(KeyGroups groups, int64 after, int64 *published)
{
	RevisionState *state = &member_shared->revision;
	int			i;

	*published = (int64) pg_atomic_read_u64(&state->published);
	if (groups == ALL_KEY_GROUPS || *published < after)
		return *published > after;
	pg_read_barrier();
	for (i = 0; i < KEY_GROUPS; i++)
	{
		if ((groups & ((KeyGroups) 1 << i)) != 0 &&
			pg_atomic_read_u64(&state->changed[i]) > (uint64) after)
			return true;
	}
	return false;
}

int64
member_skip_unchanged(int64 seen, KeyGroups groups)
{
	int64		published;

	return has_changed(groups, seen, &published) ? seen : Max(seen, published);
}

/*
 * Wait until a key of these groups has changed after revision *seen, or until
 * timeout_ms has passed.  Sets *seen to a revision up to which none has.
 * Returns the published revision.
 */
static int64
wait_for_groups(KeyGroups groups, int64 *seen, int timeout_ms)
{
	static uint32 wait_event = 0;
	RevisionState *state;
	ClockTime	deadline = timeout_ms < 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout_ms);

	member_require_preload();
	state = &member_shared->revision;
	for (;;)
	{
		uint32		changes = pg_atomic_read_u32(&state->changes);
		int64		published;
		long		left;

		CHECK_FOR_INTERRUPTS();
		pg_read_barrier();
		if (has_changed(groups, *seen, &published))
			return published;
		*seen = Max(*seen, published);
		left = clock_ms_between(clock_now(), deadline);
		if (left <= 0 || member_is_quarantined())
			return published;
		pg_atomic_fetch_add_u32(&state->sleepers, 1);
		park(&state->changes, changes, groups, Min(left, RECHECK_MS),
			 pgq_wait_event(&wait_event, "QuorumRevision"));
		pg_atomic_fetch_sub_u32(&state->sleepers, 1);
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
	*rest_ms = Min(*rest_ms * 2 + 1, MAX_REST_MS);
	(void) wait_for_groups(groups, seen, timeout_ms);
}

void
member_listen(RevisionListener listener)
{
	/* an exchange is a barrier: the caller reads the revision after it */
	(void) pg_atomic_exchange_u32(&member_shared->revision.listeners[listener],
								  (uint32) pgq_my_procno() + 1);
}
