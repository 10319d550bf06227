/*-------------------------------------------------------------------------
 *
 * applydelay.c
 *	  Delaying the apply of committed entries on a follower.
 *
 * Applying a batch costs a follower about the same for one entry as for a few:
 * a look at the store's meta page, a WAL record for it, and an iteration of
 * the worker's loop.  If entries arrive one by one and no client of this
 * member waits for them, the follower therefore collects several and applies
 * them together.  That saves a good part of its work, at a time when the
 * leader, possibly on the same machine, is busy with the next command.
 *
 * The delay counts from the last apply.  So entries that come after a pause, or
 * that the leader has collected already, need no wake-up of their own.
 *
 * The delay breaks no promise.  The follower acknowledges an entry when it is
 * in its log, not when it is applied, and a linearizable read makes it apply
 * at once.  This member's state is at most twice BATCH_MS older than without
 * the delay.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/applydelay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/worker/applydelay.h"
#include "member/leases/keywait.h"
#include "member/requests/requests.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

#define APPLY_WAIT_ENTRIES		64

/*
 * Does anybody on this member wait for entries to be applied?  These are
 * sessions and workers that follow the revision, backends that wait in queues
 * of keys, and clients with requests since the last tick.
 */
static bool
somebody_waits(ClockTime now)
{
	return revision_is_awaited() || keywait_anybody() ||
		!clock_exceeds(requests_taken_at(), now, setting_heartbeat_interval);
}

/*
 * apply_may_wait() -- should committed entries wait for more before they are
 * applied?  In a turn.
 */
bool
apply_may_wait(void)
{
	if (worker->applied < worker->apply_to && worker->role != MEMBER_LEADER &&
		worker->apply_to - worker->applied <= APPLY_WAIT_ENTRIES)
	{
		ClockTime	now = clock_now();

		if (now < worker->apply_by && !somebody_waits(now))
		{
			worker_wake_at(&worker->apply_timer, worker->apply_by);
			return true;
		}
		worker->apply_by = clock_plus_ms(now, 2 * BATCH_MS);
	}
	timer_clear(&worker->apply_timer);
	return false;
}
