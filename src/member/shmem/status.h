/*-------------------------------------------------------------------------
 *
 * status.h
 *	  The state and the revision of this member, for all processes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/status.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STATUS_H
#define PGQ_MEMBER_STATUS_H

#include "datatype/timestamp.h"

#include "judge/judge.h"
#include "member/shmem/contact.h"
#include "member/shmem/known_client.h"
#include "util/clock.h"

#define MEMBER_NAME_LEN			254 /* MEMBER_NAME_MAX, and a zero byte */
#define MEMBER_MAX_PEERS		32
#define MEMBER_REASON_LEN		512
#define MEMBER_ADDRESS_LEN		288 /* enough for one host and its port */
#define MEMBER_CONNINFO_LEN		1024	/* for several hosts */
#define MEMBER_OUTLIVED			3

/*
 * Why a member does not take part.  A sentence with the details goes with it.
 * The numbers are stored on the log's meta page.
 */
typedef enum MemberCause
{
	CAUSE_NONE = 0,
	CAUSE_LOST_STATE = 1,		/* it is a copy, or has gone back in time */
	CAUSE_REMOVED = 2,			/* it must be added again */
	CAUSE_NOT_REPLACED = 3,		/* rejoin() of a copy whose original runs */
	CAUSE_DIVERGED = 4,			/* it has changes that the cluster has not */
	CAUSE_UNSAFE_SETTING = 5,	/* until the setting is on */
	CAUSE_CLUSTER_EXISTS = 6,	/* a founding member has lost its data */
	CAUSE_DAMAGED = 9,			/* never stored; it may still vote */
	CAUSE_DISK_FULL = 7,
	CAUSE_SUPERSEDED = 8		/* its cluster was recovered without it */
} MemberCause;

typedef enum MemberRole
{
	MEMBER_STOPPED,				/* the worker does not run, or has not finished
								 * starting */
	MEMBER_IDLE,				/* the worker runs, but the extension does not
								 * exist */
	MEMBER_FOLLOWER,
	MEMBER_CANDIDATE,			/* also during a pre-vote */
	MEMBER_LEADER,
	MEMBER_LEARNER,
	MEMBER_SUSPENDED,			/* does not take part until the reason in the
								 * status is gone */
	MEMBER_QUARANTINED,			/* does not take part in the cluster; the
								 * status says why */
	MEMBER_JOINING				/* asks to join the cluster, or receives its
								 * first state */
} MemberRole;

/* Does the raft worker of a member with this role run Raft with the others? */
static inline bool
member_role_takes_part(MemberRole role)
{
	return role == MEMBER_FOLLOWER || role == MEMBER_CANDIDATE ||
		role == MEMBER_LEADER || role == MEMBER_LEARNER;
}

/* What the reason in the status is about, if no MemberCause tells */
typedef enum MemberTrouble
{
	TROUBLE_OTHER = 0,
	TROUBLE_FOUNDING,			/* it waits for the other first members */
	TROUBLE_CONTENTS,			/* the store is not filled yet */
	TROUBLE_DISKS,				/* of this member or others are almost full */
	TROUBLE_SLOW_DISK,
	TROUBLE_DAMAGE,
	TROUBLE_TIME_OF_DAY,
	TROUBLE_CERTIFICATE,
	TROUBLE_OLDER_MEMBERS,
	TROUBLE_OUTDATED_MEMBERS,	/* so old that they are refused */
	TROUBLE_REFUSED
} MemberTrouble;

typedef struct MemberStatus
{
	uint64		cluster_id;
	uint64		cluster_uid;	/* see PeerHead */
	uint64		member_id;
	uint64		instance;
	char		name[MEMBER_NAME_LEN];
	MemberRole	role;
	bool		asks_to_rejoin; /* and still has its old store */
	bool		stays_learner;	/* a learner, until an operator promotes it */
	uint64		leader_id;		/* 0: none known */
	ClockTime	leader_lost_at; /* 0: a leader is known, or none has been since
								 * the start */
	uint64		term;
	uint64		commit_index;
	uint64		applied_index;
	uint64		first_index;	/* of the log */
	uint64		last_index;
	int64		revision;
	int64		compacted_revision;
	uint32		cluster_version;	/* 0 without a store */
	MemberCause cause;
	char		reason[MEMBER_REASON_LEN];	/* what is wrong with this member;
											 * else empty */
	bool		impaired;		/* it cannot serve requests for this reason */
	MemberTrouble trouble;

	/*
	 * That there is no leader, and who cannot be reached; else empty.  Not a
	 * part of the reason, because etcd's API has its own words for this.
	 */
	char		no_leader[MEMBER_REASON_LEN];
} MemberStatus;

/* Another cluster that shares a past with this one (lineage/) */
typedef struct Relative
{
	uint64		uid;			/* see PeerHead; 0: there is none */
	uint64		cluster_id;
	Contact		relation;
	bool		works;			/* it has a leader */
	uint32		voters;
	uint32		recoveries;		/* in its past */
	int64		revision;
	int64		parted_at;		/* the revision from which the later of the
								 * two was recovered */
	char		member[MEMBER_NAME_LEN];	/* who has answered, */
	char		address[MEMBER_ADDRESS_LEN];	/* and where */
} Relative;

/* What a damaged member leaves out.  Each includes those before it. */
typedef enum Handicap
{
	HANDICAP_NONE,
	HANDICAP_NO_UPKEEP,			/* it frees no pages of the store */
	HANDICAP_NO_APPLY,			/* it only keeps the log, and votes */
	HANDICAP_STOPPED			/* it only exchanges reports */
} Handicap;

/* May a damaged member take a fresh copy?  The leader says. */
typedef enum Repair
{
	REPAIR_DENIED,
	REPAIR_ALLOWED,				/* if an operator asks for it */
	REPAIR_DUE
} Repair;

/* See damage/README.md */
typedef struct DamageReport
{
	TimestampTz found_at;		/* 0: no damage is known */
	Handicap	handicap;
	Repair		repair;
	uint32		repairs;		/* recent ones */
	TimestampTz repaired_at;	/* the last of them */
	uint64		verified;		/* the damage of others, as a number, since
								 * which it has read all of its own pages */
} DamageReport;

/* What a member spends its time on (reports/effort.c) */
typedef struct Effort
{
	bool		known;			/* false until the member has reported */
	bool		slow_disk;
	uint32		flush_ms;		/* of its recent flushes; 0: below 1 ms */

	/* over the last second */
	uint32		waiting;		/* percent in which its worker was blocked */
	uint32		working;		/* and in which it computed */
	uint64		unflushed;		/* mean bytes of the log not yet durable */
} Effort;

/* What keeps a member from catching up faster.  Reports have these numbers. */
typedef enum Bottleneck
{
	BOTTLENECK_UNKNOWN = 0,
	BOTTLENECK_LINK = 1,
	BOTTLENECK_DISK = 2,
	BOTTLENECK_PROCESSOR = 3
} Bottleneck;

/* Does it gain on the writes?  Likewise. */
typedef enum Outlook
{
	OUTLOOK_UNKNOWN = 0,
	OUTLOOK_GAINS = 1,
	OUTLOOK_NO_GAIN = 2
} Outlook;

/* How a member catches up, as the leader measures it (reports/pace.c) */
typedef struct CatchUpReport
{
	uint64		term;			/* of that leader; 0: it does not catch up */
	bool		by_snapshot;
	uint64		bytes_left;
	uint64		rate;			/* bytes that it takes in a second */
	uint64		write_rate;		/* bytes by which the log grows meanwhile */
	Outlook		outlook;
	uint64		seconds_left;	/* if it gains */
	Bottleneck	bottleneck;
} CatchUpReport;

/* What a member says of its health (reports/reports.c) */
typedef struct MemberReport
{
	char		version[32];	/* empty: only the lag is known */
	uint64		size;			/* bytes of the store that are in use */
	uint64		disk_free;		/* bytes; PG_UINT64_MAX: not known */
	uint64		size_that_fits; /* on its volume; 0: any, or not known */
	int			nunreached;
	uint64		unreached[MEMBER_MAX_PEERS];	/* do not answer it */
	bool		stalled;		/* one of its workers makes no progress */
	uint32		clients;		/* sessions, without those of members */
	uint32		room;			/* for so many of them; 0: not known */
	ClientReport client_report;
	DamageReport damage;
	Effort		effort;
	CatchUpReport catch_up;
	uint64		lag;			/* entries of the leader that it lacks */
	uint64		lag_term;		/* of that leader; 0: the lag is not known */
	Standing	standing;		/* not its own word: see reports/standing.c */
	Relative	relative;		/* the foremost of those that it finds */
	bool		never_led;		/* it has known no leader since its start */
	uint64		outlived[MEMBER_OUTLIVED];	/* as in MemberMeta */
} MemberReport;

/* See reports/serving.c.  The times are of staleness_clock(); 0: never. */
typedef struct ServingTimes
{
	uint64		confirmed;		/* the last one that a leader has confirmed */
	uint64		applied;		/* the last of those that it has caught up to */
	uint64		resumed;		/* the end of the last lapse */
	uint64		lapses;			/* that have ended */
	uint32		recent_lapses;	/* those that were close to each other */
} ServingTimes;

/* A leader that this member has come to know; without a name, its loss */
typedef struct LeaderChange
{
	TimestampTz time;
	uint64		term;
	char		name[MEMBER_NAME_LEN];
} LeaderChange;

#define MEMBER_LEADER_CHANGES	32

/*
 * Another member.  Only the leader knows match_index and state, except that
 * every member knows who is suspended.
 */
typedef struct MemberPeer
{
	uint64		id;
	char		name[MEMBER_NAME_LEN];
	char		address[MEMBER_CONNINFO_LEN];	/* empty if it is too long */
	bool		connected;
	Contact		contact;
	uint64		match_index;	/* 0 if this member is not the leader */
	char		state[16];		/* probe, replicate, snapshot, ...; empty if
								 * this member is not the leader */
	ClockTime	last_heard;		/* 0: never */
	bool		older;			/* it knows only an older cluster version */
	bool		disk_low;		/* it has less than its reserve */
	MemberReport report;
} MemberPeer;

/* Raise ERROR 55000, with a hint, unless the library was preloaded */
extern void member_require_preload(void);

extern void member_get_status(MemberStatus *status);

/* Why the gateway does not serve clients as configured; "" if it does */
extern void member_set_gateway_problem(const char *problem);
extern void member_get_gateway_problem(char problem[MEMBER_REASON_LEN]);

/*
 * For how long the raft worker has done nothing, in ms, if it should work; 0 if
 * that is not unusual
 */
extern long member_worker_hangs(void);

/* The same in any role, for a caller who knows that the worker is in a turn */
extern long member_turn_overdue(void);

/*
 * Only the ids and the term, which etcd's API has in the header of each answer
 */
extern void member_get_identity(uint64 *cluster_id, uint64 *member_id,
								uint64 *term);

/* For the raft worker, ahead of its next whole status */
extern void member_set_identity(uint64 cluster_id, uint64 member_id);

/*
 * Does the leader say that the store must not grow, because the disks of most
 * members are almost full?
 */
extern bool member_most_disks_low(void);

/* Is this instance that member of that cluster, and not quarantined? */
extern bool member_takes_part(uint64 member_id, uint64 cluster_uid);

/*
 * Is this member a learner for etcd's API?  One that was added as a voter is
 * none while it catches up.  Reads shared memory without a lock.
 */
extern bool member_is_learner(void);

/*
 * Is this member quarantined, removed, or too damaged to apply entries?  Then
 * its store gets no changes.  Reads shared memory without a lock.
 */
extern bool member_is_quarantined(void);

/*
 * Does this instance have a store, but no place in a cluster?  It was removed,
 * or asks to be taken in again.  It learns of no new keys and of no withdrawn
 * access, so it serves only its operator.  Reads shared memory without a lock.
 */
extern bool member_is_outside(void);

/* Has this member known no leader for at least so many ms? */
extern bool member_lacks_leader(int64 ms);

/*
 * Is this member still starting?  Then its store may lack what it had applied
 * before a crash, and it may not have found its leader yet.  It ends within
 * START_MAX_MS, also without a quorum.  Reads shared memory without a lock.
 */
extern bool member_is_starting(void);

/* Wait until it is not */
extern void member_await_start(void);
extern int	member_get_peers(MemberPeer *peers, int max);
extern void member_get_report(MemberReport *report);	/* its own */

/* The last changes since the start of the server, the oldest first */
extern int	member_get_leader_changes(LeaderChange *changes);
extern const char *member_role_name(MemberRole role);	/* "leader", ... */

/*
 * Has quorum.rejoin() given this member a store without some revisions that the
 * old one had?  *seen is the number of times that the caller knows of; this
 * function updates it.  *kept is the last revision that both stores have.
 * Whoever has been told later changes must start again.
 */
extern bool member_store_went_back(uint32 *seen, int64 *kept);

/* For the raft worker: a store was given up, and the new one is there */
extern void publish_store_left(bool diverged);
extern void publish_store_replaced(int64 revision);

/*
 * Counts the events after which clients cannot go on with what they know: the
 * history was replaced, as by an import or a recovery, or all tokens have ended.
 */
extern uint64 member_replacements(void);

/* For the raft worker: such an event, and what identifies the present history */
extern void publish_replacement(void);
extern void publish_history(uint64 cluster_id, int64 imported_revision);

#endif							/* PGQ_MEMBER_STATUS_H */
