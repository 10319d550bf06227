/*-------------------------------------------------------------------------
 *
 * stats.h
 *	  Counters of the member's activity, in shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/stats.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STATS_H
#define PGQ_MEMBER_STATS_H

#include "datatype/timestamp.h"

/*
 * Counters of the member.  The raft worker writes all of them except the two
 * of the flusher.  Times are in microseconds.
 */
typedef enum MemberCounter
{
	/* commands of clients of this member, proposed here or forwarded */
	STAT_PROPOSALS,
	STAT_FORWARDED,				/* those that were forwarded to the leader */
	STAT_COMMITS,				/* entries known to be committed */
	STAT_APPLIES,				/* entries applied */
	STAT_APPLY_USEC,
	/* batches that took longer than STATS_SLOW_APPLY_MS */
	STAT_SLOW_APPLIES,
	STAT_READS,					/* linearizable reads answered */
	STAT_READ_ROUNDS,
	STAT_FSYNCS,				/* by the raft worker */
	STAT_FSYNC_USEC,
	STAT_FLUSHER_FSYNCS,		/* by the flusher */
	STAT_FLUSHER_FSYNC_USEC,
	STAT_MESSAGES_SENT,
	STAT_MESSAGES_RECEIVED,
	STAT_BYTES_SENT,
	STAT_BYTES_RECEIVED,
	STAT_SNAPSHOTS_SENT,
	STAT_SNAPSHOTS_RECEIVED,
	STAT_LEADER_CHANGES,
	/* read rounds that failed, or took longer than STATS_SLOW_ROUND_MS */
	STAT_SLOW_ROUNDS,
	STAT_LATE_HEARTBEATS,		/* by more than their interval */
	STAT_EXPIRED_LEASES,
	STAT_KEYS_PUT,				/* by the entries that were applied */
	STAT_KEYS_DELETED,
	STAT_COUNT
} MemberCounter;

#define STATS_SLOW_APPLY_MS		100
#define STATS_SLOW_ROUND_MS		500

/* Counters for each other member; the raft worker writes them. */
typedef enum PeerCounter
{
	PEER_STAT_MESSAGES_SENT,
	PEER_STAT_MESSAGES_RECEIVED,
	PEER_STAT_BYTES_SENT,
	PEER_STAT_BYTES_RECEIVED,
	PEER_STAT_CONNECTS,			/* connections made */
	PEER_STAT_FAILURES,			/* connections that were lost or could not be
								 * made */
	PEER_STAT_COUNT
} PeerCounter;

/*
 * Histograms of times.  Each is written by one process.  Bucket i counts the
 * times that are above STATS_BUCKET_USEC(i - 1) and not above
 * STATS_BUCKET_USEC(i).  The last bucket counts the times above all bounds.
 */
typedef enum MemberHistogram
{
	HISTOGRAM_FSYNC,			/* by the raft worker */
	HISTOGRAM_FLUSHER_FSYNC,	/* by the flusher */
	HISTOGRAM_APPLY,			/* applying a batch of entries, by the raft
								 * worker */
	/* reading ranges for clients of the gateway, by the gateway worker */
	HISTOGRAM_RANGE,
	HISTOGRAM_RANGE_FAILED,
	HISTOGRAM_COUNT
} MemberHistogram;

/*
 * Rules and dashboards name bounds, so these are all that etcd has for the same
 * histograms: doubling from 0.1 ms and from 1 ms, and Prometheus' defaults.
 */
static const uint32 stats_bounds_usec[] = {
	100, 200, 400, 800, 1000, 1600, 2000, 3200, 4000, 5000, 6400, 8000, 10000,
	12800, 16000, 25000, 25600, 32000, 50000, 51200, 64000, 100000, 102400,
	128000, 204800, 250000, 256000, 409600, 500000, 512000, 819200, 1000000,
	1024000, 1638400, 2048000, 2500000, 3276800, 4096000, 5000000, 6553600,
	8192000, 10000000, 13107200, 26214400, 52428800
};

#define STATS_BUCKETS			((int) lengthof(stats_bounds_usec))
#define STATS_BUCKET_USEC(i)	(stats_bounds_usec[i])

typedef struct StatsHistogram
{
	uint64		buckets[STATS_BUCKETS + 1];
	uint64		sum_usec;
} StatsHistogram;

static inline int
stats_bucket(uint64 usec)
{
	int			i = 0;

	while (i < STATS_BUCKETS && usec > STATS_BUCKET_USEC(i))
		i++;
	return i;
}

typedef struct MemberStats
{
	uint64		counters[STAT_COUNT];
	TimestampTz since;			/* start of the server, or last reset */
} MemberStats;

typedef struct PeerStats
{
	uint64		id;
	uint64		counters[PEER_STAT_COUNT];
	uint64		rtt_usec;		/* smoothed round-trip time; 0: not known */
	StatsHistogram rtt;			/* histogram of round-trip times */
} PeerStats;

/* For any process */
extern void member_get_stats(MemberStats *stats);
extern int	member_get_peer_stats(PeerStats *stats, int max);
extern void member_get_histogram(MemberHistogram which,
								 StatsHistogram *histogram);
/* Set the counters to 0, but not the histograms */
extern void member_reset_stats(void);

/* Only for the process that writes the counter or histogram */
extern void stats_add(MemberCounter counter, uint64 n);
extern void stats_add_peer(uint64 peer, PeerCounter counter, uint64 n);
extern void stats_peer_rtt(uint64 peer, uint64 usec);
extern void stats_observe(MemberHistogram which, uint64 usec);

extern Size stats_shmem_size(void);
extern void stats_shmem_init(void);

#endif							/* PGQ_MEMBER_STATS_H */
