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
 * It waits only while its log has entries that are not committed yet.  Then the
 * next message of the leader is certain to come, so no timer is needed, and the
 * last write of a series is applied as soon as it is known to be committed.
 *
 * The delay breaks no promise.  The follower acknowledges an entry when it is
 * in its log, not when it is applied, and a linearizable read makes it apply
 * at once.  The delay ends with the first turn after POLL_MS.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/applydelay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/applydelay.h"
#include "member/leases/keywait.h"
#include "member/requests/requests.h"
#include "member/shared/timeouts.h"
#include "member/shared/worker_state.h"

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
		struct raft_status status;

		raft_status(worker->raft, &status);
		if (worker->apply_by == 0)
			worker->apply_by = clock_plus_ms(now, POLL_MS);
		if (status.last > status.commit && now < worker->apply_by &&
			!somebody_waits(now))
			return true;
	}
	worker->apply_by = 0;
	return false;
}
