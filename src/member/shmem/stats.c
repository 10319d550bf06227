/*-------------------------------------------------------------------------
 *
 * stats.c
 *	  Counters of the member's activity, in shared memory.
 *
 * Each counter is written by one process only, so that it needs neither a lock
 * nor an atomic addition.  Any process can read it at any time.  A reset must
 * not write to the counters, because other processes own them.  Instead it
 * saves their current values, and these are subtracted when the counters are
 * shown.
 *
 * The counters last until the server is restarted.  A restart of the raft
 * worker does not reset them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/stats.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "member/shmem/shared.h"
#include "member/shmem/stats.h"

/* A new round-trip time has a weight of 1/RTT_PART in the smoothed one. */
#define RTT_PART				8

typedef struct SharedHistogram
{
	Gauge buckets[STATS_BUCKETS + 1];
	Gauge		sum_usec;
} SharedHistogram;

typedef struct PeerSlot
{
	Gauge		id;				/* 0: free; else the id of a member */
	Gauge		counters[PEER_STAT_COUNT];
	Gauge		rtt_usec;
	SharedHistogram rtt;
	/* values at the last reset; under the mutex */
	uint64		before[PEER_STAT_COUNT];
} PeerSlot;

typedef struct StatsShared
{
	Gauge		counters[STAT_COUNT];
	PeerSlot	peers[MEMBER_MAX_PEERS];
	SharedHistogram histograms[HISTOGRAM_COUNT];

	slock_t		mutex;
	uint64		before[STAT_COUNT];
	TimestampTz since;
} StatsShared;

Size
stats_shmem_size(void)
{
	return sizeof(StatsShared);
}

static void
init_histogram(SharedHistogram *histogram)
{
	int			i;

	for (i = 0; i <= STATS_BUCKETS; i++)
		gauge_init(&histogram->buckets[i], 0);
	gauge_init(&histogram->sum_usec, 0);
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
stats_shmem_init(void)
{
	StatsShared *stats;
	bool		found;
	int			i;
	int			k;

	stats = ShmemInitStruct("pg_quorum counters", sizeof(StatsShared), &found);
	member_shared->stats = stats;
	if (found)
		return;
	memset(stats, 0, sizeof(*stats));
	SpinLockInit(&stats->mutex);
	stats->since = GetCurrentTimestamp();
	for (i = 0; i < STAT_COUNT; i++)
		gauge_init(&stats->counters[i], 0);
	for (i = 0; i < HISTOGRAM_COUNT; i++)
		init_histogram(&stats->histograms[i]);
	for (i = 0; i < MEMBER_MAX_PEERS; i++)
	{
		init_histogram(&stats->peers[i].rtt);
		gauge_init(&stats->peers[i].id, 0);
		gauge_init(&stats->peers[i].rtt_usec, 0);
		for (k = 0; k < PEER_STAT_COUNT; k++)
			gauge_init(&stats->peers[i].counters[k], 0);
	}
}

/* ---------- counting ---------- */

static inline void
count_up(Gauge *counter, uint64 n)
{
	gauge_set(counter, gauge_get(counter) + n);
}

/*
 * stats_add() -- add to a counter.  Only the process that owns it may do this.
 */
void
stats_add(MemberCounter counter, uint64 n)
{
	count_up(&member_shared->stats->counters[counter], n);
}

/*
 * Find a slot for another member: a free one, or the slot of a member that has
 * left the cluster.
 *
 * Called by the raft worker only.  It may read the list of peers without a
 * lock, because no other process writes the list.
 */
static PeerSlot *
free_slot(void)
{
	PeerSlot   *slot = member_shared->stats->peers;
	int			i;
	int			k;

	for (i = 0; i < MEMBER_MAX_PEERS; i++)
	{
		uint64		id;

		slot = &member_shared->stats->peers[i];
		id = gauge_get(&slot->id);
		if (id == 0)
			return slot;
		for (k = 0; k < member_shared->npeers; k++)
			if (member_shared->peers[k].id == id)
				break;
		if (k == member_shared->npeers)
			break;
	}
	gauge_set(&slot->id, 0);
	gauge_set(&slot->rtt_usec, 0);
	for (k = 0; k <= STATS_BUCKETS; k++)
		gauge_set(&slot->rtt.buckets[k], 0);
	gauge_set(&slot->rtt.sum_usec, 0);
	SpinLockAcquire(&member_shared->stats->mutex);
	for (k = 0; k < PEER_STAT_COUNT; k++)
	{
		gauge_set(&slot->counters[k], 0);
		slot->before[k] = 0;
	}
	SpinLockRelease(&member_shared->stats->mutex);
	return slot;
}

/*
 * The slot of another member; a new one if it has none yet.
 */
static PeerSlot *
peer_slot(uint64 peer)
{
	PeerSlot   *slot;
	int			i;

	for (i = 0; i < MEMBER_MAX_PEERS; i++)
	{
		slot = &member_shared->stats->peers[i];
		if (gauge_get(&slot->id) == peer)
			break;
	}
	if (i == MEMBER_MAX_PEERS)
	{
		slot = free_slot();
		gauge_set(&slot->id, peer);
	}
	return slot;
}

void
stats_add_peer(uint64 peer, PeerCounter counter, uint64 n)
{
	count_up(&peer_slot(peer)->counters[counter], n);
}

static void
observe(SharedHistogram *histogram, uint64 usec)
{
	count_up(&histogram->buckets[stats_bucket(usec)], 1);
	count_up(&histogram->sum_usec, usec);
}

/*
 * stats_observe() -- add a time to a histogram.  Only the process that owns
 * the histogram may do this.
 */
void
stats_observe(MemberHistogram which, uint64 usec)
{
	observe(&member_shared->stats->histograms[which], usec);
}

/*
 * stats_peer_rtt() -- note a round-trip time to another member.
 */
void
stats_peer_rtt(uint64 peer, uint64 usec)
{
	PeerSlot   *slot = peer_slot(peer);
	uint64		old = gauge_get(&slot->rtt_usec);

	observe(&slot->rtt, usec);
	gauge_set(&slot->rtt_usec,
			  Max(old == 0 ? usec : (old * (RTT_PART - 1) + usec) /
				  RTT_PART, 1));
}

/* ---------- showing ---------- */

/*
 * member_get_stats() -- read the counters since the last reset.
 */
void
member_get_stats(MemberStats *stats)
{
	uint64		before[STAT_COUNT];
	int			i;

	member_require_preload();
	SpinLockAcquire(&member_shared->stats->mutex);
	memcpy(before, member_shared->stats->before, sizeof(before));
	stats->since = member_shared->stats->since;
	SpinLockRelease(&member_shared->stats->mutex);
	for (i = 0; i < STAT_COUNT; i++)
		stats->counters[i] =
			gauge_get(&member_shared->stats->counters[i]) - before[i];
}

static void
read_histogram(SharedHistogram *shared, StatsHistogram *histogram)
{
	int			i;

	for (i = 0; i <= STATS_BUCKETS; i++)
		histogram->buckets[i] = gauge_get(&shared->buckets[i]);
	histogram->sum_usec = gauge_get(&shared->sum_usec);
}

/*
 * member_get_histogram() -- read a histogram, which covers the time since the
 * server started.
 */
void
member_get_histogram(MemberHistogram which, StatsHistogram *histogram)
{
	member_require_preload();
	read_histogram(&member_shared->stats->histograms[which], histogram);
}

/*
 * member_get_peer_stats() -- read the counters and the histogram of each other
 * member.
 *
 * Writes at most max elements to stats and returns their number.
 */
int
member_get_peer_stats(PeerStats *stats, int max)
{
	uint64		before[PEER_STAT_COUNT];
	int			n = 0;
	int			i;
	int			k;

	member_require_preload();
	for (i = 0; i < MEMBER_MAX_PEERS && n < max; i++)
	{
		PeerSlot   *slot = &member_shared->stats->peers[i];

		stats[n].id = gauge_get(&slot->id);
		if (stats[n].id == 0)
			continue;
		SpinLockAcquire(&member_shared->stats->mutex);
		memcpy(before, slot->before, sizeof(before));
		SpinLockRelease(&member_shared->stats->mutex);
		for (k = 0; k < PEER_STAT_COUNT; k++)
			stats[n].counters[k] = gauge_get(&slot->counters[k]) - before[k];
		stats[n].rtt_usec = gauge_get(&slot->rtt_usec);
		read_histogram(&slot->rtt, &stats[n].rtt);
		n++;
	}
	return n;
}

/*
 * member_reset_stats() -- let all counters start from zero again.
 */
void
member_reset_stats(void)
{
	TimestampTz now = GetCurrentTimestamp();
	uint64		counters[STAT_COUNT];
	uint64		peers[MEMBER_MAX_PEERS][PEER_STAT_COUNT];
	int			i;
	int			k;

	member_require_preload();
	for (i = 0; i < STAT_COUNT; i++)
		counters[i] = gauge_get(&member_shared->stats->counters[i]);
	for (i = 0; i < MEMBER_MAX_PEERS; i++)
		for (k = 0; k < PEER_STAT_COUNT; k++)
			peers[i][k] =
				gauge_get(&member_shared->stats->peers[i].counters[k]);

	SpinLockAcquire(&member_shared->stats->mutex);
	memcpy(member_shared->stats->before, counters, sizeof(counters));
	for (i = 0; i < MEMBER_MAX_PEERS; i++)
		memcpy(member_shared->stats->peers[i].before, peers[i],
			   sizeof(peers[i]));
	member_shared->stats->since = now;
	SpinLockRelease(&member_shared->stats->mutex);
}
