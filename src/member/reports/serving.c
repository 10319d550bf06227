/*-------------------------------------------------------------------------
 *
 * serving.c
 *	  Whether this member can serve its clients now.
 *
 * To hear a leader proves little: it may not hear this member, or may have lost
 * its majority.  So a member serves only for SERVES_FOR_MS after a time that it
 * has sent to the leader and got back (staleness.c), and only when it has
 * applied what the leader had applied by then.  A change thus reaches its
 * watchers within that time, or they learn that they must go elsewhere.
 *
 * The measure is the leader's own progress, and no flush is waited for.  So
 * slow disks and long commands cause no lapse as long as all members share
 * them.
 *
 * Readers compare the published times with the clock.  A raft worker that
 * hangs, or takes no part, need not say so.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/serving.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/link.h"
#include "member/reports/serving.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "migration/releases.h"

/* Room for the confirmations of SERVES_FOR_MS, if they are evenly spaced */
#define MAX_CONFIRMATIONS	64

typedef struct Confirmation
{
	uint64		index;
	uint64		time;
} Confirmation;

/* Those whose index is not applied yet, the oldest first */
typedef struct Confirmations
{
	int			count;
	Confirmation all[MAX_CONFIRMATIONS];
} Confirmations;

/* Is this time of staleness_clock(), which is 0 if there is none, so old? */
static bool
is_older(uint64 time, int64 ms)
{
	return time == 0 || (int64) (staleness_clock() - time) >= ms * 1000;
}

/* ---------- for all processes ---------- */

static ServingTimes
get_times(void)
{
	ServingTimes times;

	member_require_preload();
	SpinLockAcquire(&member_shared->mutex);
	times = member_shared->serving;
	SpinLockRelease(&member_shared->mutex);
	return times;
}

static bool
knows_leader(void)
{
	MemberStatus status;

	member_get_status(&status);
	return status.leader_id != 0;
}

/* One that joins, or is too damaged to apply entries, may know a leader too */
static bool
works_with_leader(void)
{
	return knows_leader() && !member_is_quarantined() &&
		member_role_takes_part(member_shared->status.role);
}

/* A voter has the version raised at once.  A learner cannot. */
static bool
awaits_cluster_version(void)
{
	const MemberStatus *status = &member_shared->status;

	return status->role == MEMBER_LEARNER &&
		status->cluster_version < CLUSTER_VERSION_SERVED;
}

Serving
member_serving(void)
{
	ServingTimes times = get_times();

	if (unlikely(awaits_cluster_version()))
		return LAPSE_LOW_VERSION;
	if (!is_older(times.applied, SERVES_FOR_MS))
		return works_with_leader() ? SERVING : SERVING_SOON;
	if (times.applied == 0 &&
		!clock_exceeds(member_shared->first_began, clock_now(), SERVES_FOR_MS))
		return SERVING_SOON;
	if (!knows_leader())
		return LAPSE_NO_LEADER;
	if (is_older(times.confirmed, SERVES_FOR_MS))
		return LAPSE_UNANSWERED;
	return LAPSE_BEHIND;
}

/* Unlike LAPSE_BEHIND, this lasts through an ordinary election */
bool
member_reaches_leader(void)
{
	return !is_older(get_times().confirmed, SERVES_FOR_MS);
}

const char *
serving_describe(Serving lapse)
{
	Assert(serving_is_lapse(lapse));
	if (lapse == LAPSE_UNANSWERED)
		return "This member knows a leader, but gets no answers from it.";
	if (lapse == LAPSE_BEHIND)
		return "This member is too far behind its leader to serve clients.";
	if (lapse == LAPSE_LOW_VERSION)
		return "This learner serves no clients until a voter is upgraded too.";
	return "There is no leader.";
}

/* A leader that is merely slow with its answers still confirms this member */
bool
member_fails_renewals(ClockTime unanswered_since)
{
	if (member_lacks_leader(setting_election_timeout))
		return true;
	return clock_exceeds(unanswered_since, clock_now(), ELECTION_OVER_MS) &&
		is_older(get_times().confirmed, ELECTION_OVER_MS);
}

/* A member that has not served yet has had no lapse */
static bool
is_in_lapse(const ServingTimes *times)
{
	return times->applied != 0 && is_older(times->applied, SERVES_FOR_MS);
}

uint64
member_lapses(void)
{
	ServingTimes times = get_times();

	return times.lapses + is_in_lapse(&times);
}

uint32
member_recent_lapses(void)
{
	ServingTimes times = get_times();

	return is_older(times.resumed, LAPSES_APART_MS) ? 0 : times.recent_lapses;
}

/* ---------- for the raft worker ---------- */

Confirmations *
serving_create(void)
{
	return MemoryContextAllocZero(worker->context, sizeof(Confirmations));
}

static void
publish(const ServingTimes *times)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->serving = *times;
	SpinLockRelease(&member_shared->mutex);
}

static void
publish_applied(uint64 time)
{
	ServingTimes times = member_shared->serving;

	/* one that is too old would only end the wait of a member that starts */
	if (time <= times.applied || is_older(time, SERVES_FOR_MS))
		return;
	if (is_in_lapse(&times))
	{
		uint64		lapse_ms = (staleness_clock() - times.applied) / 1000 -
			SERVES_FOR_MS;

		ereport(LOG,
				(errmsg("member serves again, after it has sent its clients away for %llu ms",
						(unsigned long long) lapse_ms)));
		times.lapses++;
		times.recent_lapses = member_recent_lapses() + 1;
		times.resumed = staleness_clock();
	}
	times.applied = time;
	publish(&times);
}

static void
forget_oldest(Confirmations *waiting, int count)
{
	waiting->count -= count;
	memmove(waiting->all, waiting->all + count,
			waiting->count * sizeof(Confirmation));
}

void
serving_turn(void)
{
	Confirmations *waiting = worker->links->confirmations;

	for (int i = waiting->count - 1; i >= 0; i--)
	{
		if (waiting->all[i].index > worker->applied)
			continue;
		publish_applied(waiting->all[i].time);
		forget_oldest(waiting, i + 1);
		return;
	}
}

/* An answer is of no use to clients whose commands cannot get to the leader */
static bool
commands_reach_leader(void)
{
	struct raft_status status;
	Peer	   *leader;

	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER)
		return true;
	leader = peers_find(status.leader);
	return leader != NULL && peers_take_bulk(leader);
}

static void
keep_until_applied(uint64 index, uint64 time)
{
	Confirmations *waiting = worker->links->confirmations;
	uint64		spacing = (uint64) SERVES_FOR_MS * 1000 / MAX_CONFIRMATIONS;

	if (waiting->count > 0 &&
		time < waiting->all[waiting->count - 1].time + spacing)
		return;
	if (waiting->count == MAX_CONFIRMATIONS)
		forget_oldest(waiting, 1);
	waiting->all[waiting->count++] = (Confirmation) {index, time};
}

void
serving_note(uint64 index, uint64 time)
{
	ServingTimes times = member_shared->serving;

	if (time <= times.confirmed || !commands_reach_leader())
		return;
	times.confirmed = time;
	publish(&times);
	if (index <= worker->applied)
		publish_applied(time);
	else
		keep_until_applied(index, time);
}
