/*-------------------------------------------------------------------------
 *
 * time_of_day.c
 *	  Comparing the members' time of day.
 *
 * Consensus, leases and timeouts do not depend on the time of day (clock.h).
 * But the tokens and certificates of clients expire by it, and revisions have
 * it.  So a member says in its status if its time of day differs from that of
 * the others.
 *
 * Every batch contains the sender's time.  A leader hears from all members, and
 * compares its time with that of the majority.  A follower can only compare it
 * with the leader's.
 *
 * A batch may be late, for example if this process was frozen.  So a difference
 * counts only if all batches of the last few seconds show it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/time_of_day.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "member/links/link.h"
#include "member/reports/time_of_day.h"
#include "member/state/timeouts.h"
#include "store/provenance/reader.h"

/*
 * time_of_day_receive() -- compare the time in a batch with ours.
 */
void
time_of_day_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(from);

	if (peer == NULL || batch->time_of_day == 0)
		return;
	peer->time_offset = (int64) batch->time_of_day - clock_now();
	peer->time_ahead = (int64) batch->time_of_day - GetCurrentTimestamp();
	if (llabs(peer->time_ahead) < CLOCK_TOLERANCE)
		peer->time_differs_since = 0;
	else if (peer->time_differs_since == 0)
		peer->time_differs_since = clock_now();
}

static int
compare_times(const void *a, const void *b)
{
	TimestampTz x = *(const TimestampTz *) a;
	TimestampTz y = *(const TimestampTz *) b;

	return (x > y) - (x < y);
}

/*
 * time_of_day_agreed() -- see time_of_day.h.
 *
 * The others' times run on with the monotonic clock, so a jump of ours shows at
 * once.  Of two medians the earlier counts: a time that is too early is left
 * behind, but one that is too late would stay with all later revisions.
 */
TimestampTz
time_of_day_agreed(void)
{
	TimestampTz times[RAFT_MAX_PEERS + 1];
	TimestampTz own = GetCurrentTimestamp();
	ClockTime	now = clock_now();
	int			close = 1;
	int			n = 0;

	times[n++] = own;
	for (int i = 0; i < worker->npeers && n < (int) lengthof(times); i++)
	{
		if (worker->peers[i].time_offset == 0)
			continue;
		times[n] = now + worker->peers[i].time_offset;
		close += llabs(times[n++] - own) < CLOCK_TOLERANCE;
	}
	if (likely(close > n / 2))
		return own;
	qsort(times, n, sizeof(TimestampTz), compare_times);
	return times[(n - 1) / 2];
}

/*
 * time_of_day_check() -- see time_of_day.h.
 */
void
time_of_day_check(char *reason, size_t size)
{
	ClockTime	now = 0;
	bool		leading = worker->role == MEMBER_LEADER;
	struct raft_status status;
	const Peer *other = NULL;
	int			differ = 0;
	int			i;

	for (i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];

		if (peer->time_differs_since == 0)
			continue;
		if (now == 0)
		{
			now = clock_now();
			raft_status(worker->raft, &status);
		}
		if (!clock_exceeds(peer->time_differs_since, now, 3 * RECHECK_MS) ||
			(!leading && peer->id != status.leader))
			continue;
		differ++;
		other = peer;
	}
	if (other == NULL || (leading && differ <= worker->npeers / 2))
		return;
	snprintf(reason, size,
			 "The time of day is %lld s %s that of member %s.",
			 (long long) (llabs(other->time_ahead) / USECS_PER_SEC),
			 other->time_ahead > 0 ? "behind" : "ahead of", other->name);
	if (worker_may_log(&worker->links->time_of_day_logged))
		ereport(LOG,
				(errmsg("time of day differs from that of other members"),
				 errdetail("%s", reason),
				 errhint("Synchronize the clocks.  Tokens and certificates of clients expire by the time of day.")));
}
