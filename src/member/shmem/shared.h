/*-------------------------------------------------------------------------
 *
 * shared.h
 *	  Shared memory that several parts of the member use.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/shared.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SHARED_H
#define PGQ_MEMBER_SHARED_H

#include "miscadmin.h"
#include "storage/spin.h"

#include "member/shmem/damage.h"
#include "util/clock.h"
#include "lockfree/gauge.h"
#include "member/shmem/revision.h"
#include "member/shmem/status.h"
#include "member/process/workers.h"
#include "room/room.h"

/* Of logins/logins_worker.c */
typedef struct LoginsState
{
	uint32		rechecks;		/* how often sessions have asked for a run */
	uint32		done;			/* the last run that has succeeded */
	bool		given_up;
} LoginsState;

#define TOKEN_KEY_BYTES			32
#define CLUSTER_SECRET_LEN		32

typedef struct MemberShared
{
	/* the member's state as other processes see it; under the mutex */
	slock_t		mutex;
	MemberStatus status;
	int			npeers;
	MemberPeer	peers[MEMBER_MAX_PEERS];
	MemberReport report;
	int			nleader_changes;
	LeaderChange leader_changes[MEMBER_LEADER_CHANGES];

	RevisionState revision;
	struct RequestsShared *requests;
	struct StatsShared *stats;
	struct SessionLeases *session_leases;
	struct HeldRows *held_rows; /* one for each backend */

	/*
	 * The key for signing tokens (token_key.c).  The number is 0 if there
	 * is none.  Only the raft worker writes these; the key is under the mutex.
	 */
	Gauge		token_key_number;
	uint8		token_key[TOKEN_KEY_BYTES];
	uint64		token_key_cluster;	/* the cluster id, and */
	uint64		token_key_enabled_at;	/* StoreMeta.auth_enabled_at, for which
										 * the key was made */
	struct TokenUses *token_uses;	/* tokens/token_uses.c */

	/* why the gateway does not serve clients as configured; under the mutex */
	char		gateway_problem[MEMBER_REASON_LEN];

	/*
	 * quorum.rejoin() has given up a store of this revision, and the new one
	 * has not come yet; 0: no.  Whether the old one had another history.  How
	 * often the new one lacked revisions of the old one, and the last revision
	 * that both had then (status.c).  Under the mutex.
	 */
	int64		left_revision;
	bool		left_diverged;
	Gauge		went_back;
	int64		kept_revision;

	/* See member_replacements().  Only the raft worker uses the other two. */
	Gauge		replacements;
	uint64		history_cluster;	/* the cluster id; 0 at first */
	int64		history_import; /* StoreMeta.imported_revision */

	/*
	 * the store contains everything that was committed before this time of
	 * staleness_clock(); 0: not known (reports/staleness.c)
	 */
	Gauge		fresh_since;

	ServingTimes serving;		/* under the mutex */

	/* process numbers (pgprocno); -1: not running */
	int			worker_procno;
	int			flusher_procno;
	int			caller_procno;	/* the gateway (requests/calls.c) */

	/* is the raft worker asleep? (wakeup.c) */
	slock_t		sleep_mutex;
	int			worker_sleeps;

	ClockTime	workers_began[MEMBER_WORKERS];	/* last start (workers.c) */
	bool		workers_due[MEMBER_WORKERS];	/* has ended, and is not back */
	ClockTime	first_began;	/* first start of any of them; 0: none yet */

	/* bytes that each worker waits for at its next start (failure.c) */
	Size		memory_wanted[MEMBER_WORKERS];

	/*
	 * Number of raft workers in a row that have not worked for long enough,
	 * including the present one.
	 */
	uint32		worker_failures;

	Gauge		sessions;		/* all that have logged in (reserve.c) */

	/* the end of the server (shutdown.c, leave.c) */
	Gauge		shutting_down;
	Gauge		peer_sessions;	/* number of sessions of other members */
	Gauge		peers_dismissed;	/* must those sessions end? */

	/* for the flusher: LSNs; it is idle when flush_done >= flush_wanted */
	Gauge		flush_wanted;
	uint64		flush_done;		/* the flusher changes it under the mutex, */
	uint64		flush_usec;		/* with the duration of that flush */
	Gauge		writeback_asked;	/* number of requests
									 * (upkeep/compaction.c) */

	/* does the database of the store exist?  (database.c) */
	Gauge		database_asked;
	uint64		database_answered;	/* the flusher changes it under the mutex */
	bool		database_exists;	/* as of database_answered */

	/* when the raft worker last went through its loop, a ClockTime */
	Gauge		worker_seen;

	/* when a leader last answered the courier (courier/), a ClockTime */
	Gauge		courier_answered;

	/* as the watchdog has counted them */
	Gauge		stalled_workers;

	/* what the flusher has measured (volume/disks.c) */
	DiskSizes	disk_sizes;		/* under the mutex */
	Gauge		wal_limit;		/* an LSN */
	Gauge		disks_asked;	/* must it measure again at once? */

	MemberSizes member_sizes;	/* under the mutex (upkeep/suspend.c) */
	Gauge		space_in_use;	/* bytes of the store (upkeep/space.c) */
	/*
	 * the leader says that no majority of the voters has enough disk space, so
	 * the store must not grow (upkeep/suspend.c)
	 */
	Gauge		most_disks_low;
	char		store_path[MAXPGPATH];	/* under the mutex */

	Gauge		checker_runs;	/* is the worker of upkeep/corrupt.c
								 * running? */
	LoginsState logins;			/* under the mutex */
	DamageNote	damage;			/* likewise */

	/* only for the raft worker (membership/takeover.c) */
	char		takeover_refusal[MEMBER_REASON_LEN];

	/*
	 * while this is above 0, compaction removes no old revisions from the
	 * store (member_hold_history())
	 */
	Gauge		history_holds;

	/* numbers of requests (upkeep/shrink.c) */
	Gauge		shrink_asked;
	Gauge		shrink_done;
	Gauge		shrink_put_off;

	Gauge		next_number;	/* unique, even after a restart */
	uint64		first_logins_index; /* the store's at the raft worker's start;
									 * under the mutex */
	uint64		run_id;			/* random; the origin of commands that are
								 * proposed during this run of the server */

	struct KeyWaitShared *queues;	/* leases/keywait.c */
	struct Released *released;	/* leases/released.c */
	struct Renewals *renewals;	/* leases/renewals.c */
	struct StoredLists *stored; /* stored.c */
	struct ChangeRing *changes; /* recent_changes.c */
	struct ClientTable *clients;	/* clients.c */
	struct Seats *seats;		/* admission/seats.c */
	struct UsageTable *usage;	/* usage.c */
} MemberShared;

extern MemberShared *member_shared;

/* For the raft worker: have the flusher flush the WAL at least up to here */
extern void flusher_ask(uint64 lsn);

extern Size shared_shmem_size(void);
extern void shared_shmem_init(void);

#endif							/* PGQ_MEMBER_SHARED_H */
