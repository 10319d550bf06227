/*-------------------------------------------------------------------------
 *
 * worker_state.h
 *	  The state of the raft worker, in its own memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/worker_state.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WORKER_STATE_H
#define PGQ_MEMBER_WORKER_STATE_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "util/clock.h"
#include "member/state/phase.h"
#include "peer.pb-c.h"
#include "raft.h"
#include "storage/storage.h"
#include "store/writer.h"
#include "util/timers.h"

#define MEMBER_META_FORMAT		1

/* The instance that last sent messages as this member (trust/instances.c) */
typedef struct PeerPin
{
	uint64		id;
	uint64		instance;
	uint64		incarnation;
	uint64		nonce;
} PeerPin;

/* A member remembers so many of its starts before the last one */
#define MEMBER_EARLIER_STARTS	10

/*
 * How far a copy of a member's files has got towards taking that member's
 * place (start/stopped_copy.c).  The numbers are stored.
 */
typedef enum CopyStage
{
	COPY_NONE = 0,
	COPY_QUARANTINED = 1,		/* only because its files are copies */
	COPY_WAITING = 2,			/* it has a new generation, and asks the others */
	COPY_CONFIRMED = 3			/* all others say that it has forgotten nothing */
} CopyStage;

/*
 * What the log's meta page stores for the member: its identity, and Raft's
 * hard state without the commit index.
 *
 * The commit index must not become durable before the entries that it commits,
 * but this page is written before them.  So after a start the member begins
 * with the store's applied index as commit index, and learns the current one
 * from the leader.
 */
typedef struct MemberMeta
{
	uint32		format;
	uint32		timeline;
	uint64		cluster_id;
	uint64		member_id;
	uint64		system_identifier;
	uint64		incarnation;	/* increases at every start */
	uint64		fence;			/* the number that the file pg_quorum.identity
								 * must contain too (membership/fence.c) */
	uint64		term;
	uint64		vote;
	uint64		replaces;		/* while joining: the member id that it had
								 * before */
	bool		joining;		/* asks to join a cluster */
	bool		founding;		/* becomes a new cluster of one member at the
								 * next start */
	char		reason[MEMBER_REASON_LEN];	/* why it is quarantined; else
											 * empty */
	uint64		instance;		/* random number, drawn when this instance
								 * began with an empty log */
	uint64		fence_before;	/* also valid until the file is replaced; else
								 * 0 */
	uint32		npins;
	PeerPin		pins[MEMBER_MAX_PEERS];
	uint64		address;		/* hash of its own address in the settings when
								 * it last took part; 0: not known */
	bool		keeps_store;	/* while joining: store and log are still those
								 * of the old id (membership/joining.c) */
	bool		diverged;		/* and they differ from the cluster's */
	uint8		cause;			/* the MemberCause that goes with the reason */
	uint64		etcd_term;		/* the term with which it began, if that was
								 * etcd's; else 0 */
	TimestampTz forced_at;		/* the last start of the server at which
								 * pg_quorum.force_new_cluster took effect */
	int64		skip_revisions; /* the revision rises as this says at the log */
	uint64		skip_index;		/* entry with this index (new_cluster.c) */
	uint64		former_cluster; /* while founding: the id that it had, */
	bool		was_copy;		/* and may its original still be there? */

	/* uids of successors beside which its cluster has worked (lineage/) */
	uint64		outlived[MEMBER_OUTLIVED];

	/* while it keeps its store: the only address at which it asks, or empty */
	char		joins_at[MEMBER_ADDRESS_LEN];
	uint64		last_nonce;		/* of the last start that took part */

	/* fingerprints of the starts before that one (trust/history.c) */
	uint16		earlier_starts[MEMBER_EARLIER_STARTS];
	uint8		copy_stage;		/* a CopyStage */
	bool		took_members;	/* in a takeover, the others' list of members
								 * has replaced that of its directory */
	bool		owes_jump;		/* a copy has taken its original's place, and
								 * the revision has not jumped since */
} MemberMeta;

StaticAssertDecl(sizeof(MemberMeta) <= LOGRING_MAX_META_BYTES,
				 "MemberMeta does not fit on the log's meta page");

/* What the members tell each other of their RoomState (upkeep/suspend.c) */
typedef enum DiskRoom
{
	DISK_FINE,
	DISK_LOW,
	DISK_FULL
} DiskRoom;

/* A "turn" is one iteration of the worker's event loop. */
typedef struct Worker
{
	MemoryContext context;		/* reset when the member starts over */
	MemoryContext turn;			/* reset after every turn */

	MemberMeta	meta;
	int64		skip_requested; /* goes with WAY_OUT_NEW_CLUSTER */
	const char *address_requested;	/* with WAY_OUT_JOIN_ANY; may be NULL */
	uint64		nonce;			/* random number of this start */

	Phase		phase;
	Phase		last_phase;
	MemberCause cause;			/* why it does not take part, */
	char		reason[MEMBER_REASON_LEN];	/* and the same for people */
	Phase		next_phase;		/* see phase_enter_later(); else PHASE_NEW */
	MemberCause next_cause;
	char		next_reason[MEMBER_REASON_LEN];

	MemberRole	role;			/* in Raft; MEMBER_STOPPED without a core */
	uint64		last_leader;	/* the last one that it has known */
	ClockTime	may_take_lead_at;	/* migration/member/take_lead.c */
	bool		may_campaign;	/* as of the last tick (lineage/supersede.c) */
	bool		leaving;		/* the process is to end */
	ClockTime	locked_since;	/* since when another session has locked the
								 * relations; 0: they are free */
	bool		locked_out;		/* for so long that others must lead */
	DiskRoom	disk;			/* on this member */
	uint32		recent_trouble; /* its gravest HandoverReason of the last
								 * minute, up to HANDOVER_DAMAGE */
	Handicap	handicap;		/* because of damage, since the start */
	bool		store_lost;		/* its meta or members cannot be read */
	bool		log_lost;		/* likewise its meta, with the identity */

	/* settings as they were at the start */
	int			heartbeat_interval;
	int			election_timeout;
	const char *unsafe_setting; /* NULL if there is none */

	struct raft *raft;
	LogRing    *ring;
	Store	   *store;
	Oid			log_oid;
	Oid			tree_oid;

	/* open during a turn only */
	Relation	log_rel;
	Relation	tree_rel;

	/* writes that are not durable yet */
	raft_seq	seq_written;	/* written to WAL, which ends at lsn_written */
	raft_seq	seq_durable;
	XLogRecPtr	lsn_written;

	/* apply */
	uint64		apply_to;		/* committed entries up to here may be
								 * applied */
	uint64		leader_commit;	/* in the last append received; 0: none */
	uint64		applied;
	uint64		applied_term;
	bool		applying;		/* a batch is half applied; see worker/apply.c */

	/* of the last minute or two (reports/disk_meter.c) */
	uint32		longest_flush_ms;

	/* from the secret of the cluster (trust/proof.c); 0: not known yet */
	uint64		cluster_uid;

	struct Peer *peers;			/* links/peers.h */
	int			npeers;
	bool		peers_changed;

	Timers		timers;			/* nothing else wakes it, but input */
	Timer		again;			/* see worker_again() */
	Timer		tick;
	ClockTime	next_tick;

	/* the state of each part, which its PART_create() makes in the context */

	/* ./ */
	ClockTime	settled_at;		/* machine.c */
	ClockTime	upkeep_at;
	bool		upkeep_behind;
	ClockTime	peers_published_at; /* worker/publish.c */
	Timer		held_until;		/* dispatch.c: the first held message is due */
	struct Apply *apply;
	ClockTime	malformed_at;	/* batch.c: when that was last logged */
	ClockTime	apply_by;		/* applydelay.c: when its delay ends */
	Timer		apply_timer;
	struct Entries *entries;
	struct Flush *flush;

	/* upkeep/ */
	ClockTime	checker_began_at;	/* corrupt.c */
	ClockTime	checker_logged_at;
	struct Suspension *suspension;
	struct AutoCompaction *autocompaction;	/* NULL before the first tick */
	struct CompactionPace *compaction;
	bool		history_held;	/* it waits for an export or a reader */
	struct Shrink *shrink;
	struct Space *space;
	struct Trim *trim;
	Repair		repair;			/* what a leader has last said, */
	ClockTime	repair_at;		/* and when (reports/reports.c) */
	uint64		permitted;		/* whom this leader has last allowed to go, */
	ClockTime	permitted_at;	/* and when (damage/repair.c) */

	/* volume/ */
	struct Throttle *throttle;

	/* membership/ */
	uint64		founders;		/* founding.c: the set of the founding members'
								 * instances; 0: not all are connected */
	struct Takeover *takeover;	/* NULL unless etcd's directory is open */
	Quorum__EtcdPosition *etcd_position;	/* likewise */
	bool		founded_otherwise;	/* with other members of etcd */
	int64		start_revision; /* for revision_jump.c */
	ClockTime	join_refused_at;	/* joining.c */
	ClockTime	join_logged_at;
	bool		join_has_leader;
	struct Membership *membership;
	struct Reconfigure *reconfigure;
	struct Catchup *catchup;
	struct Handover *handover;

	/* start/ */
	struct Broadcast *vacancy;	/* NULL until it is looked for */
	struct StoppedCopy *stopped_copy;	/* NULL unless it waits as one */

	/* leases/ */
	struct Lessor *lessor;		/* NULL unless this member leads */
	uint64		lessor_term;	/* the last entry that a former lessor */
	uint64		lessor_index;	/* of this member has proposed */
	Timer		sessions_due;
	struct GoneKeys *gone_keys; /* keywait.c */
	struct RowLockQueue *row_locks; /* NULL before the first */
	struct RowLockKeeper *row_lock_keeper;	/* likewise */

	/* requests/ */
	struct Requests *requests;
	struct Admission *admission;
	struct SpaceCheck *space_check;
	struct InFlight *in_flight;
	struct Neighbours *neighbours;
	struct Generations *generations;
	struct Questions *questions;
	struct Reads *reads;
	struct Rounds *rounds;

	/* links/ */
	struct Links *links;

	/* reports/ */
	struct AgeKeeper *ages;		/* NULL while no time limits the history */
	struct Tenures *tenures;
	struct DiskMeter *disk_meter;
	struct EffortMeter *effort; /* NULL before the first turn */
	struct Backlogs *backlogs;	/* NULL unless this member leads */
	CatchUpReport catch_up;		/* what a leader has last said of this one, */
	ClockTime	catch_up_at;	/* and when (reports.c) */

	/* lineage/ */
	struct Search *search;
} Worker;

extern Worker *worker;

/*
 * Run a turn at this time.  The timer is cleared at the start of that turn, and
 * nothing is called: each part runs in every turn.
 */
static inline void
worker_wake_at(Timer *timer, ClockTime at)
{
	if (timer->at != at)
		timers_add(&worker->timers, timer, at, NULL);
}

/* Run another turn at once */
static inline void
worker_again(void)
{
	worker_wake_at(&worker->again, CLOCK_START);
}

/* Must the revision jump before this member serves?  See revision_jump.c. */
extern bool worker_awaits_jump(void);

/* May a message that repeats be logged again? */
extern bool worker_may_log(ClockTime *last);

#endif							/* PGQ_MEMBER_WORKER_STATE_H */
