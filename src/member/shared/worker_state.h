/*-------------------------------------------------------------------------
 *
 * worker_state.h
 *	  The state of the raft worker, in its own memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shared/worker_state.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WORKER_STATE_H
#define PGQ_MEMBER_WORKER_STATE_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "clock.h"
#include "member/shared/status.h"
#include "raft.h"
#include "storage/storage.h"
#include "store/store.h"
#include "timers.h"

#define MEMBER_META_FORMAT		1

/* The instance that last sent messages as this member (links/instances.c) */
typedef struct PeerPin
{
	uint64		id;
	uint64		instance;
	uint64		incarnation;
	uint64		nonce;
} PeerPin;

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
} MemberMeta;

StaticAssertDecl(sizeof(MemberMeta) <= LOGRING_MAX_META_BYTES,
				 "MemberMeta does not fit on the log's meta page");

/* Must the worker close everything and initialize itself again? */
typedef enum StartOver
{
	START_OVER_NOT,
	START_OVER_SAME,			/* with the same store, to use new settings */
	START_OVER_OTHER			/* the store was dropped or replaced */
} StartOver;

/* How much room there is on a member's disks (upkeep/suspend.c) */
typedef enum DiskRoom
{
	DISK_FINE,
	DISK_LOW,					/* less than pg_quorum.disk_reserve */
	DISK_FULL					/* less than half of it: the member is
								 * suspended */
} DiskRoom;

/* A "turn" is one iteration of the worker's event loop. */
typedef struct Worker
{
	MemoryContext context;		/* lives as long as the worker */
	MemoryContext turn;			/* reset after every turn */

	MemberMeta	meta;
	uint64		nonce;			/* random number of this start */
	MemberRole	role;
	StartOver	start_over;
	char		quarantine[MEMBER_REASON_LEN];	/* not empty: quarantine begins
												 * in the next turn, for this
												 * reason */
	/* setting that keeps the member from taking part; NULL if there is none */
	const char *unsafe_setting;
	char		locked_out[MEMBER_REASON_LEN];	/* not empty: why the worker
												 * cannot run a turn now */

	DiskRoom	disk;			/* on this member */
	/* not empty: the member refuses its clients for lack of disk space */
	char		suspension[MEMBER_REASON_LEN];
	bool		suspended;		/* and does nothing else either */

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
	bool		flush_delegated;	/* the flusher is flushing them */
	/* the flusher has been busy for half an election timeout */
	bool		flush_hangs;
	uint64		flush_usec;		/* how long the last flush took */
	ClockTime	disk_slow_until;	/* the status says so until then */

	/* apply */
	uint64		apply_to;		/* committed entries up to here may be
								 * applied */
	uint64		applied;
	uint64		applied_term;
	bool		applying;		/* worker_service() is running between two
								 * slices of applying entries */

	/* from the secret of the cluster (links/proof.c); 0: not known yet */
	uint64		cluster_uid;

	struct Peer *peers;			/* links/peers.h */
	int			npeers;
	bool		peers_changed;

	char		note[MEMBER_REASON_LEN];	/* why a joining or founding
											 * member does not take part yet */

	/* founding the cluster (membership/founding.c) */
	bool		unfounded;		/* this founding member does not know yet
								 * whether a leader may be elected */
	bool		refused;		/* a peer says that it has lost its data */
	uint64		founders;		/* the set of the founding members' instances;
								 * 0: not all of them are connected */

	Timers		timers;			/* nothing else wakes it, but input */
	Timer		again;			/* see worker_again() */

	bool		holding;		/* a message with a new commit index is being
								 * held back for some peer (ready.c) */
	ClockTime	held_since;

	/* the state of each part, which its PART_create() makes in the context */

	/* ./ */

	/* upkeep/ */

	/* membership/ */

	/* leases/ */

	/* requests/ */
	struct Rounds *rounds;
	struct Reads *reads;

	/* links/ */
} Worker;

extern Worker *worker;

extern void worker_set_role(MemberRole role, const char *reason);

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

/* May a message that repeats be logged again? */
extern bool worker_may_log(ClockTime *last);

#endif							/* PGQ_MEMBER_WORKER_STATE_H */
