/*-------------------------------------------------------------------------
 *
 * raft.h
 *	  Public interface of the consensus core.
 *
 * The core is a deterministic state machine that implements Raft.  It does no
 * I/O, reads no clock, starts no thread, keeps no global state and never sees
 * the payload of an entry.  The program that embeds it is called the host: the
 * raft worker of a PostgreSQL instance, a simulator or a test.  The host feeds
 * the core messages, clock ticks and proposals, tells it which writes are
 * durable and which entries are applied, and carries out what the core asks
 * for.  A process may have many instances, but two threads must not use the
 * same instance at once.
 *
 * The host loop
 * -------------
 * The core collects its output until the host takes it with raft_ready().  One
 * such batch of output is called a ready, as in etcd's library.
 *
 *		raft_step(), raft_propose(), raft_read(), raft_tick() ...
 *		while (raft_has_ready(r))
 *		{
 *			raft_ready(r, &rd);
 *			1. if (rd.has_write): write rd.install, or the hard state and
 *			   rd.append, to the log under the number rd.seq; do not wait
 *			   for the flush
 *			2. send rd.msgs; attach to each RAFT_MSG_APP the entries
 *			   (index, index + n_entries] from the log.  A host that has
 *			   them in memory may do this before step 1
 *			3. queue the entries rd.apply_lo .. rd.apply_hi for apply
 *			4. complete rd.reads
 *		}
 *		after a flush:					raft_persisted(r, seq)
 *		at each applied conf entry:		raft_apply_conf(), raft_cancel_conf()
 *		after entries were applied:		raft_applied(r, index)
 *
 * The host may take the next ready before the writes of the previous ones are
 * durable.  Writes must reach the disk in the order of their sequence numbers,
 * so that one number, "durable up to seq", describes the state of the disk.
 * One flush can make several writes durable (group commit).
 *
 * Some messages must not leave before a write is durable: an answer that
 * confirms a vote, an entry or a snapshot, and a request for votes.  The core
 * holds such a message back until raft_persisted() covers the write that it
 * depends on, and hands it out in rd.msgs of a later ready.  The host can
 * therefore send everything in rd.msgs at once.  The leader's own appends do
 * not wait: the followers write in parallel with the leader (thesis, section
 * 10.2.1).
 *
 * Ownership
 * ---------
 * - raft_entry.data given to raft_step() or raft_propose() is not copied.  It
 *   must stay valid until the host has used the rd.append (or the
 *   RAFT_MSG_PROP) of the first raft_ready() that follows.  The core reads the
 *   raft_entry arrays, the raft_msg and its snap only during the call.
 * - All arrays and pointers in a raft_ready belong to the core.  They stay
 *   valid until the next raft_ready() or raft_free() on the instance.
 * - The core reserves the memory that a call may need before it changes any
 *   state.  After RAFT_NOMEM the state is unchanged.
 *
 * Errors
 * ------
 * Every call that can fail returns enum raft_rc.  When an internal check
 * (invariant) fails, the instance is poisoned: every later call returns
 * RAFT_FATAL, and there is no more output.  The host should then stop the
 * member.  Malformed input never poisons an instance.  A peer that breaks the
 * protocol can, for example a second leader of the same term that rewrites
 * committed entries: going on would do more harm than stopping.
 *
 * Time is counted in calls of raft_tick(); the core knows no other unit.  Log
 * indexes start at 1.  The value 0 means "none" for indexes, terms and ids.
 *
 * "Thesis" in the comments of this folder is D. Ongaro, "Consensus: Bridging
 * Theory and Practice", 2014.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/raft.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_RAFT_H
#define PGQ_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef uint64_t raft_id;		/* member id; 0 = none */
typedef uint64_t raft_term;
typedef uint64_t raft_index;
typedef uint64_t raft_seq;		/* number of a write given to the host */

/*
 * Maximum number of members in one list of a configuration (for example the
 * voters), and in all lists together.
 */
#define RAFT_MAX_MEMBERS	16
#define RAFT_MAX_PEERS		32

/* Maximum number of single changes in one configuration change. */
#define RAFT_MAX_CHANGES	32

/*
 * Bytes that an entry counts in addition to its payload when the size of a
 * message, or of the entries to apply, is limited.  Without this, empty
 * entries would be free.  The limits on uncommitted bytes and on bytes in
 * flight count payloads only.
 */
#define RAFT_ENTRY_OVERHEAD 24

#define RAFT_NO_LIMIT		UINT64_MAX

enum raft_rc
{
	RAFT_OK = 0,
	RAFT_DROPPED,				/* refused now, for example during a leadership
								 * transfer; the caller may retry */
	RAFT_NOT_LEADER,			/* only the leader can do this; see
								 * raft_status.leader */
	RAFT_NO_LEADER,				/* this member is not the leader and knows
								 * none */
	RAFT_BUSY,					/* a quota or a queue is full, or a
								 * configuration change is pending */
	RAFT_TOO_BIG,				/* entry over max_entry_bytes: do not retry */
	RAFT_UNKNOWN_PEER,			/* no such member in the configuration */
	RAFT_COMPACTED,				/* index is before the start of the log */
	RAFT_INVALID,				/* invalid argument or malformed message */
	RAFT_NOMEM,					/* out of memory; the state is unchanged */
	RAFT_LOG_LOST,				/* the leader has proof that this member once
								 * had entries that are now missing: it lost
								 * its disk; see raft_status.log_lost */
	RAFT_DIVERGED,				/* the leader has another entry than this
								 * member where this member knows its own to be
								 * committed; see raft_status.diverged_index */
	RAFT_FATAL					/* the instance is poisoned: a check failed */
};

enum raft_role
{
	RAFT_FOLLOWER = 0,
	RAFT_CANDIDATE,
	RAFT_LEADER,
	RAFT_PRE_CANDIDATE
};

/*
 * Entry types.  The core itself appends two kinds of entries without payload
 * (size 0, data NULL).  A RAFT_ENTRY_NORMAL one opens each leader's term; the
 * state machine must ignore it.  A RAFT_ENTRY_CONF one means "leave the joint
 * configuration"; for it the host calls raft_apply_conf() with an empty
 * change.  The host proposed every other entry.
 */
enum raft_entry_type
{
	RAFT_ENTRY_NORMAL = 0,
	RAFT_ENTRY_CONF = 1			/* a configuration change, encoded by the
								 * host */
};

/* ---------- configurations and their changes ---------- */

enum raft_change_type
{
	RAFT_ADD_VOTER = 0,			/* add as voter, or promote a learner */
	RAFT_REMOVE,
	RAFT_UPDATE,				/* no effect in the core; for the host's own
								 * data */
	RAFT_ADD_LEARNER			/* add as learner, or demote a voter */
};

enum raft_transition
{
	RAFT_TRANSITION_AUTO = 0,	/* simple if there is one change; otherwise
								 * joint, left automatically */
	RAFT_TRANSITION_IMPLICIT,	/* joint, left automatically */
	RAFT_TRANSITION_EXPLICIT	/* joint until the host proposes an empty
								 * change */
};

struct raft_change
{
	enum raft_change_type type;
	raft_id		id;				/* 0: the change is ignored */
};

/*
 * A configuration change.  n == 0 with RAFT_TRANSITION_AUTO leaves the joint
 * configuration.
 */
struct raft_conf_change
{
	enum raft_transition transition;
	uint32_t	n;
	struct raft_change changes[RAFT_MAX_CHANGES];
};

/*
 * A configuration: the members and their roles.  Lists are sorted by ascending
 * id.  In a joint configuration, voters is the new ("incoming") half and
 * outgoing is the old half; a decision needs a majority of each.
 * learners_next lists outgoing voters that become learners when the joint
 * configuration is left.
 */
struct raft_conf
{
	uint8_t		n_voters;
	uint8_t		n_outgoing;
	uint8_t		n_learners;
	uint8_t		n_learners_next;
	bool		auto_leave;
	raft_id		voters[RAFT_MAX_MEMBERS];
	raft_id		outgoing[RAFT_MAX_MEMBERS];
	raft_id		learners[RAFT_MAX_MEMBERS];
	raft_id		learners_next[RAFT_MAX_MEMBERS];
};

/*
 * Describes a snapshot; the data of the snapshot never passes through the
 * core.
 */
struct raft_snap
{
	raft_index	index;
	raft_term	term;
	struct raft_conf conf;		/* configuration as of index */
};

/* ---------- entries and messages ---------- */

struct raft_entry
{
	raft_term	term;			/* set by the core for proposals */
	uint32_t	size;			/* bytes of payload */
	uint8_t		type;			/* enum raft_entry_type */
	const void *data;			/* borrowed; NULL if size is 0 */

	/*
	 * Only for proposals of RAFT_ENTRY_CONF: the change in decoded form, or
	 * NULL for an empty change.  Only read during the call.  Entries of a
	 * RAFT_MSG_APP do not need it.
	 */
	const struct raft_conf_change *change;
};

/*
 * Message types.  The hosts send these numbers over the network: only add new
 * ones at the end.
 */
enum raft_msg_type
{
	RAFT_MSG_NONE = 0,
	RAFT_MSG_APP = 1,			/* append entries */
	RAFT_MSG_APP_RESP = 2,
	RAFT_MSG_VOTE = 3,
	RAFT_MSG_VOTE_RESP = 4,
	RAFT_MSG_PRE_VOTE = 5,
	RAFT_MSG_PRE_VOTE_RESP = 6,
	RAFT_MSG_HEARTBEAT = 7,
	RAFT_MSG_HEARTBEAT_RESP = 8,
	RAFT_MSG_SNAP = 9,			/* a snapshot is to be sent, or has arrived */
	RAFT_MSG_TIMEOUT_NOW = 10,	/* start an election now (leadership
								 * transfer) */
	RAFT_MSG_PROP = 11,			/* proposal on its way to the leader */
	RAFT_MSG_READ_INDEX = 12,	/* follower asks the leader for a read index */
	RAFT_MSG_READ_INDEX_RESP = 13,
	RAFT_MSG_TRANSFER = 14,		/* follower asks the leader to hand over */
	RAFT_MSG_DIVERGED = 15,		/* the leader contradicts a committed entry of
								 * the sender, which has stopped */
	RAFT_MSG_LAST = RAFT_MSG_DIVERGED
};

/*
 * A message between two cores.  All fields except "bytes", "entries" and
 * "snap" are plain numbers that the host transmits unchanged.  A field that is
 * not listed for a type is zero, and an encoding may leave it out.  The words
 * in parentheses say what the field holds.  "prev" is the entry before the
 * first one sent.
 *
 *	APP				term index(prev) log_term(of prev) commit n_entries
 *	APP_RESP		term index(acknowledged, or rejected prev) reject
 *					hint log_term(of hint)
 *	VOTE, PRE_VOTE	term index(last) log_term(of last) commit commit_term
 *					force priority
 *	.._VOTE_RESP	term reject commit commit_term
 *	HEARTBEAT		term commit ctx(read round) echo
 *	HEARTBEAT_RESP	term ctx echo
 *	SNAP			term snap
 *	TIMEOUT_NOW		term
 *	PROP			n_entries entries; term is 0
 *	READ_INDEX		ctx(request number of the sender) echo(its term, or 0);
 *					term is 0
 *	READ_INDEX_RESP	term index(read index) ctx
 *	TRANSFER		term target
 *	DIVERGED		term index log_term(of the sender's entry)
 *
 * The core hands out a RAFT_MSG_APP without its entries.  The host reads the
 * entries index + 1 .. index + n_entries from its own log (see
 * raft_send_range()).  It does so while it handles the ready that contains the
 * message, after it has written rd.append of that ready, and before the next
 * call that may change the log.
 *
 * A host may hold back a message with can_wait for a moment, to save work.  It
 * may join such an append with the next ones, if the term is still the same
 * when it reads their entries.  It may drop such a heartbeat once no read is
 * pending.  The heartbeats of a tick never have the mark.
 *
 * Outgoing RAFT_MSG_SNAP: the host opens a stream and sends the state as of
 * snap->index or any later applied index.  Incoming: the host first receives
 * the whole state and stores it separately from the state in use.  Only then
 * does it call raft_step(), with snap describing what was received.  It
 * switches to the new state when a ready asks for it (rd.install).
 */
struct raft_msg
{
	uint8_t		type;			/* enum raft_msg_type */
	bool		reject;
	bool		force;			/* vote request of a leadership transfer:
								 * granted even while a leader is active */
	bool		can_wait;		/* outgoing APP or HEARTBEAT only: the quorum
								 * that answered first last time does not
								 * include the receiver; not transmitted */
	raft_id		from;
	raft_id		to;
	raft_id		target;
	raft_term	term;
	raft_term	log_term;
	raft_index	index;
	raft_index	commit;
	raft_term	commit_term;
	raft_index	hint;
	uint64_t	ctx;
	uint64_t	echo;
	int64_t		priority;
	uint32_t	n_entries;
	uint64_t	bytes;			/* outgoing APP only: payload bytes of the
								 * entries; information for the host, not
								 * transmitted */
	const struct raft_entry *entries;	/* outgoing PROP only: the entries to
										 * send; their data is borrowed from
										 * raft_propose() */
	const struct raft_snap *snap;	/* SNAP only */
};

/* ---------- configuration of an instance ---------- */

struct raft_event;

/*
 * The only callback of the core, except for the memory allocator.  It is
 * called with every structured event (see raft_trace.h).  It must return
 * normally (no longjmp) and must not call the core.
 */
typedef void (*raft_trace_fn) (void *arg, const struct raft_event *ev);

struct raft_config
{
	raft_id		id;				/* this member; not 0 */
	uint64_t	seed;			/* seed of the random election timeouts;
								 * must differ between members and between
								 * restarts */

	/* time, in ticks */
	uint32_t	election_tick;	/* followers wait a random time in
								 * [election_tick, 2 * election_tick) */
	uint32_t	heartbeat_tick;
	uint32_t	snapshot_tick;	/* a snapshot without a progress report for
								 * this long counts as lost; 0 = wait for
								 * ever */
	uint32_t	lease_margin_tick;	/* safety margin of lease reads, for clock
									 * drift */

	/* features */
	bool		pre_vote;
	bool		check_quorum;	/* a leader that hears from no quorum steps
								 * down, and followers ignore vote requests
								 * while they hear from a leader */
	bool		lease_reads;	/* answer raft_read() from the leader's lease;
								 * needs check_quorum and bounded clock drift */
	bool		forward_proposals;	/* followers forward proposals to the
									 * leader; otherwise they return
									 * RAFT_NOT_LEADER */
	bool		step_down_on_removal;	/* a leader that is removed or demoted
										 * becomes a follower when the change
										 * is applied */
	bool		vote_carries_commit;	/* vote messages carry the commit
										 * index, so that a configuration
										 * change that is committed, but that
										 * few members know to be committed,
										 * cannot block elections */
	bool		snapshot_at_applied;	/* the host can stream its state as of
										 * the applied index at any time;
										 * otherwise only the snapshot named by
										 * raft_snapshot_ready() */
	bool		apply_unstable; /* hand out committed entries for apply before
								 * they are durable here; only for a host whose
								 * state machine cannot become durable before
								 * its log */
	bool		no_conf_validation; /* accept any configuration change as a
									 * proposal */
	int64_t		priority;		/* a voter refuses a candidate with a lower
								 * priority than its own, unless the
								 * candidate's log is more up to date; no
								 * effect if equal everywhere */

	/* limits */
	uint64_t	max_msg_bytes;	/* limit for the entries of one append; at
								 * least one entry is always sent */
	uint64_t	max_apply_bytes;	/* limit for entries handed out for
									 * apply that raft_applied() has not yet
									 * reported */
	uint64_t	max_uncommitted_bytes;	/* limit for the payload that a leader
										 * has accepted and that is not yet
										 * committed; if there is none, one
										 * entry of any size is accepted */
	uint64_t	max_unapplied_bytes;	/* with more committed payload that is
										 * not applied here, a leader accepts
										 * no payload, and a follower no
										 * entries: protects the host's log,
										 * which cannot be trimmed before */
	uint64_t	max_entry_bytes;	/* larger proposals get RAFT_TOO_BIG */
	uint32_t	max_inflight_msgs;	/* appends sent to a peer and not yet
									 * acknowledged */
	uint64_t	max_inflight_bytes; /* payload sent to a peer and not yet
									 * acknowledged */
	uint32_t	max_pending_reads;	/* reads that wait for a confirmation */

	/*
	 * Only for tests: lets a test decide the order of everything.  Messages
	 * that must wait for a write are listed in rd.gated.  The host delivers
	 * them itself, including those that the instance sends to itself
	 * (raft_step() with from == to == id).  raft_persisted() then only
	 * advances the durable index.  A configuration change that is refused
	 * becomes an empty entry instead of an error.  A repeated probe has
	 * entries.
	 */
	bool		scripted;

	raft_trace_fn trace;		/* NULL = none */
	void	   *trace_arg;

#ifdef RAFT_BREAK
	uint64_t	break_mask;		/* bugs to switch on, see raft_break.h */
#endif
};

/*
 * Memory allocator.  fn(arg, NULL, n) allocates, fn(arg, p, n) resizes,
 * fn(arg, p, 0) frees.  It returns NULL on failure and must not longjmp (in
 * PostgreSQL: use MCXT_ALLOC_NO_OOM).
 */
struct raft_alloc
{
	void	   *(*fn) (void *arg, void *ptr, size_t size);
	void	   *arg;
};

/* ---------- durable state at boot ---------- */

/* Consecutive entries of the same term in the durable log. */
struct raft_run
{
	raft_index	first;
	uint64_t	count;			/* > 0 */
	raft_term	term;
	uint64_t	bytes;			/* total payload.  The core assumes the average
								 * for each entry; an estimate is good enough */
};

/*
 * The durable state of a member, from which raft_new() starts.  The log holds
 * the entries base_index + 1 .. last, described by runs in ascending order
 * without gaps.  base_index and base_term belong to the last entry before the
 * log: the last one that was compacted, or the last one covered by the
 * snapshot from which the log starts.  Both are 0 for a log that was never
 * compacted.
 *
 * Required: base_index <= applied <= last and commit <= last.  A commit index
 * below applied is raised to it.  Losing the commit index costs time, not
 * safety.  If the state machine is behind base_index or ahead of the log,
 * entries are missing: the host must first restore the state machine or the
 * log.
 *
 * A new cluster starts in one of two ways.  Its founders start from a common
 * first snapshot: base_index = applied = commit = 1 or more, base_term = 1,
 * term = 1, and conf = the founders.  Members that wait until a leader
 * contacts them start with an empty log and an empty conf.
 */
struct raft_boot
{
	raft_term	term;			/* term, vote and commit are the hard state */
	raft_id		vote;
	raft_index	commit;
	raft_index	applied;		/* index up to which the durable state machine
								 * has applied the log */
	raft_index	base_index;
	raft_term	base_term;
	struct raft_conf conf;		/* configuration as of applied */
	const struct raft_run *runs;
	size_t		n_runs;
	const raft_index *conf_entries; /* indexes of the RAFT_ENTRY_CONF entries
									 * in the log after applied, ascending */
	size_t		n_conf_entries;
};

enum raft_boot_fault
{
	RAFT_BOOT_OK = 0,
	RAFT_BOOT_CONFIG,			/* raft_config_check() failed */
	RAFT_BOOT_RUNS,				/* runs with gaps, or with decreasing terms */
	RAFT_BOOT_TERM,				/* an entry has a later term than the hard
								 * state */
	RAFT_BOOT_COMMIT,			/* commit is after the end of the log: entries
								 * are missing */
	RAFT_BOOT_APPLIED,			/* applied is outside the log: entries are
								 * missing */
	RAFT_BOOT_CONF,				/* invalid configuration */
	RAFT_BOOT_CONF_ENTRIES		/* not ascending, or outside the log */
};

/* ---------- output ---------- */

struct raft_read
{
	uint64_t	ctx;			/* as given to raft_read() */
	enum raft_rc rc;			/* RAFT_OK, or why there is no answer:
								 * RAFT_NO_LEADER (the leader changed) or
								 * RAFT_DROPPED (no answer within an election
								 * timeout); the caller may ask again */
	raft_index	index;			/* serve the read once this index is applied */
};

struct raft_ready
{
	/*
	 * Writes.  If has_write is set, the host writes everything in this block
	 * under the number seq.  It writes the hard state first (if hard_changed),
	 * and then either the snapshot "install" or the entries append[0 ..
	 * n_append).  The entries start at append_first and replace everything
	 * that the log holds from there on.  One flush may cover several writes.
	 *
	 * After a crash, any prefix of a write may be on disk (an install
	 * completely or not at all).  Therefore term and vote must not be written
	 * after the entries, and commit never covers entries or a snapshot of the
	 * same write; it may be behind raft_status.commit.
	 *
	 * If must_sync is false, only the commit index has changed.  The host need
	 * not start a flush for it, but must not write it after a write with a
	 * higher number.
	 */
	bool		has_write;
	bool		must_sync;
	bool		hard_changed;
	raft_seq	seq;			/* number of this write; of the last one if
								 * there is none */
	raft_term	term;			/* hard state, always filled in */
	raft_id		vote;
	raft_index	commit;
	raft_index	append_first;
	const struct raft_entry *append;
	size_t		n_append;

	/*
	 * The host must switch the state machine to the snapshot that it received,
	 * and start a new, empty log after it.  When raft_persisted(seq) reports
	 * this as durable, the core counts snap->index as applied.  NULL if there
	 * is nothing to install.
	 */
	const struct raft_snap *install;

	/*
	 * Messages to send now; messages to the same peer must stay in this order.
	 */
	const struct raft_msg *msgs;
	size_t		n_msgs;

	/*
	 * Range of committed entries to apply, both ends inclusive; 0, 0 if none.
	 */
	raft_index	apply_lo;
	raft_index	apply_hi;

	/* Answers to raft_read(). */
	const struct raft_read *reads;
	size_t		n_reads;

	/* Did the role or the leader change since the last ready? */
	bool		soft_changed;
	raft_id		leader;			/* 0 = none; always filled in */
	enum raft_role role;

	/*
	 * Only with config.scripted: messages that must wait until seq is durable.
	 */
	const struct raft_msg *gated;
	size_t		n_gated;
};

/* ---------- status ---------- */

enum raft_peer_state
{
	RAFT_PROBE = 0,				/* where its log matches is not known yet: one
								 * append at a time */
	RAFT_REPLICATE,				/* appends are sent without waiting for
								 * answers */
	RAFT_SNAPSHOT,				/* needs a snapshot; no appends meanwhile */
	RAFT_PEER_DIVERGED			/* has other committed entries than the leader:
								 * nothing is sent any more */
};

struct raft_peer_status
{
	raft_id		id;
	bool		learner;		/* does not count towards a quorum */
	bool		voter;			/* voter of the incoming half, or of a
								 * configuration that is not joint */
	bool		outgoing;		/* voter of the outgoing half */
	/* the following fields are meaningful on a leader only */
	enum raft_peer_state state;
	raft_index	match;			/* last entry known to be durable on the peer */
	raft_index	next;			/* next entry to send */
	raft_index	sent_commit;	/* newest commit index sent to it */
	raft_index	pending_snapshot;	/* index of the snapshot being sent */
	uint32_t	snapshot_ticks; /* ticks since the snapshot was started, or
								 * since the last progress report */
	bool		paused;			/* no appends are sent at the moment */
	bool		recent_active;	/* heard from since the last quorum check */
	uint32_t	silent_ticks;	/* ticks since it was last heard from */
	uint32_t	inflight_msgs;
	uint64_t	inflight_bytes;
	bool		inflight_full;
};

struct raft_status
{
	raft_id		id;
	enum raft_role role;
	raft_id		leader;
	raft_term	term;
	raft_id		vote;
	raft_index	commit;
	raft_index	applied;
	raft_index	applying;		/* last entry handed out for apply */
	raft_index	first;			/* first index of the log (base + 1) */
	raft_index	last;
	raft_term	last_term;
	raft_index	durable;		/* last entry known to be durable here */
	raft_index	handed;			/* last entry handed out for writing */
	raft_seq	seq_handed;		/* last write handed out */
	raft_seq	seq_durable;	/* last write known to be durable */
	bool		member;			/* part of the configuration */
	bool		learner;
	bool		joint;
	bool		promotable;		/* may campaign */
	raft_id		transferee;		/* leadership is being transferred to it */
	raft_index	pending_conf;	/* leader: no configuration change may be
								 * proposed before this index is applied */
	uint64_t	uncommitted_bytes;
	size_t		pending_reads;
	uint32_t	election_elapsed;	/* ticks */
	uint32_t	election_timeout;	/* randomized, ticks */

	/*
	 * Leader only: an entry of its own term is committed, so that it can answer
	 * reads and accept configuration changes.
	 */
	bool		commit_in_term;

	/*
	 * Other roles: ticks since the last message from the leader.  0 on the
	 * leader.
	 */
	uint32_t	leader_silent_ticks;

	/*
	 * log_lost: the leader has proof that this member acknowledged entries
	 * that it does not have any more.  The member neither votes nor campaigns
	 * until it has received them again.  If that does not happen, it must
	 * rejoin the cluster as a new member.
	 *
	 * disk_failed: see raft_persist_failed().
	 *
	 * diverged_index > 0: the leader has an entry of term diverged_theirs at
	 * this index, where this member has a committed one of term
	 * diverged_ours.  One of the two has lost entries that a majority had
	 * confirmed.  This instance takes part in nothing any more: every
	 * raft_step() returns RAFT_DIVERGED, and nothing more is applied.
	 */
	bool		log_lost;
	bool		disk_failed;
	raft_index	diverged_index;
	raft_term	diverged_ours;
	raft_term	diverged_theirs;
	int			fault_line;		/* > 0: poisoned; source line of the check that
								 * failed */
	const char *fault_file;		/* static text */
};

/*
 * What the leader knows from the answers of a quorum, to judge whether it is
 * still the leader.
 *
 * active: a quorum has answered within the last election_tick ticks.
 *
 * lease_ticks: no other leader can be elected for this many more ticks,
 * provided that the clocks of the members run at nearly the same speed; 0 = no
 * lease.
 *
 * echo_ticks: a quorum has answered a heartbeat that was sent this many ticks
 * ago.  At that time there was no leader of a later term.  UINT32_MAX: there
 * was no such heartbeat.
 */
struct raft_quorum_status
{
	bool		active;
	uint32_t	lease_ticks;
	uint32_t	echo_ticks;
};

struct raft;

/* ---------- setup ---------- */

/*
 * Fill in the default settings: etcd's, and those of the features that only
 * this core has.  The host must still set id and seed.
 *
 * Election timeout 10 ticks, heartbeat 1 tick; pre-vote, check-quorum,
 * step-down on removal and forwarding of proposals are on; limits are 1 MiB an
 * append, 512 messages and 32 MiB in flight to a peer, 64 MiB handed out for
 * apply, 256 MiB uncommitted.
 */
extern void raft_config_default(struct raft_config *cfg);

/*
 * Returns RAFT_INVALID if a setting is out of range or if settings contradict
 * each other.
 */
extern enum raft_rc raft_config_check(const struct raft_config *cfg);

/*
 * Returns the first error found in a durable state; RAFT_BOOT_OK if there is
 * none.
 */
extern enum raft_boot_fault raft_boot_check(const struct raft_config *cfg,
											const struct raft_boot *boot);

/*
 * Create an instance from durable state.  It starts as a follower.  cfg, boot
 * and everything they point to are copied.  If alloc is NULL, malloc() is
 * used.  Returns RAFT_INVALID (see raft_boot_check()) or RAFT_NOMEM on
 * failure.
 */
extern enum raft_rc raft_new(const struct raft_config *cfg,
							 const struct raft_boot *boot,
							 const struct raft_alloc *alloc,
							 struct raft **out);

/* Free the instance; r may be NULL. */
extern void raft_free(struct raft *r);

/* ---------- input ---------- */

/*
 * Advance the clock by one tick.  Drives election timeouts, heartbeats, the
 * leader's quorum check, and the deadlines of snapshots, transfers and
 * forwarded reads.  After a pause of the process, call it once, not once for
 * each tick missed.
 */
extern enum raft_rc raft_tick(struct raft *r);

/*
 * Change election_tick and snapshot_tick of the configuration.  The role and
 * the term stay.  RAFT_INVALID if raft_config_check() would refuse the result,
 * and with lease_reads, whose safety rests on the earlier timeout.
 */
extern enum raft_rc raft_change_timeouts(struct raft *r, uint32_t election_tick,
										 uint32_t snapshot_tick);

/*
 * Process one message from a peer.  "entries" are the msg->n_entries entries
 * of a RAFT_MSG_APP or RAFT_MSG_PROP, otherwise NULL; msg->entries is not
 * read.  In a RAFT_MSG_PROP, entries of type RAFT_ENTRY_CONF need "change" in
 * decoded form.
 *
 * The host must have verified that the message comes from msg->from.  The
 * message may be old, repeated or out of order.
 *
 * Returns, besides RAFT_OK:
 * RAFT_INVALID		malformed, or addressed to another member
 * RAFT_UNKNOWN_PEER	a response from an unknown member
 * RAFT_LOG_LOST		see raft_status.log_lost
 * RAFT_DIVERGED		see raft_status.diverged_index.  The host should send
 *					the messages of the next ready, which tell the leader,
 *					and then stop the member for good.
 * RAFT_DROPPED, RAFT_NOT_LEADER, RAFT_NO_LEADER, RAFT_BUSY, RAFT_TOO_BIG
 *					a forwarded proposal was not accepted, as for
 *					raft_propose()
 */
extern enum raft_rc raft_step(struct raft *r, const struct raft_msg *msg,
							  const struct raft_entry *entries);

/*
 * Propose n > 0 entries; either all are accepted or none.  The core sets their
 * terms.
 *
 * On a leader the entries are appended to its log, and *first (may be NULL) is
 * set to the index of the first one.  An entry is committed when it is handed
 * out for apply.  It is lost if an entry with another term is handed out at
 * its index.
 *
 * A follower with forward_proposals sends the entries to the leader as a
 * RAFT_MSG_PROP and sets *first to 0.  It does not learn whether they are ever
 * committed.
 *
 * Errors: RAFT_NOT_LEADER; RAFT_NO_LEADER; RAFT_DROPPED (a leadership transfer
 * is in progress, or this leader is not in the configuration any more);
 * RAFT_BUSY (limit of uncommitted or unapplied bytes reached, or a
 * configuration change among the entries cannot be accepted now);
 * RAFT_TOO_BIG.
 */
extern enum raft_rc raft_propose(struct raft *r,
								 const struct raft_entry *entries, size_t n,
								 raft_index *first);

/*
 * Propose one configuration change.  data and size are the host's own encoding
 * of the change, which comes back at apply; an empty change needs none.
 * *index is set as *first in raft_propose().
 *
 * RAFT_BUSY: an earlier change may not be applied yet; or the configuration is
 * joint and the change does not leave it; or the change leaves a joint
 * configuration and there is none.  RAFT_INVALID: the change is not possible
 * in the current configuration.
 */
extern enum raft_rc raft_propose_conf(struct raft *r,
									  const struct raft_conf_change *change,
									  const void *data, uint32_t size,
									  raft_index *index);

/*
 * Request an index at which a linearizable read can be served.  The answer
 * comes in rd.reads with the same ctx, exactly once, also when the request
 * fails later.  All reads since the last ready share one round of heartbeats.
 * A follower asks its leader.  Errors: RAFT_NO_LEADER, RAFT_BUSY
 * (max_pending_reads reached).
 */
extern enum raft_rc raft_read(struct raft *r, uint64_t ctx);

/*
 * Start an election now (with pre_vote: a pre-vote first).  RAFT_INVALID: this
 * member may not campaign.  RAFT_DROPPED: it may not campaign until it has
 * applied a committed configuration change.  On a leader nothing happens, and
 * the result is RAFT_OK.
 */
extern enum raft_rc raft_campaign(struct raft *r);

/*
 * Transfer leadership to a voter; with to == 0 the leader chooses the voter
 * with the most complete log.  The leader gives up after an election timeout;
 * until then it drops proposals.  A follower sends the request to the leader.
 *
 * RAFT_OK does not mean that the transfer will succeed: watch who is leader.
 * Errors: RAFT_NO_LEADER; RAFT_UNKNOWN_PEER; RAFT_INVALID (the target is a
 * learner, or there is no suitable voter).
 */
extern enum raft_rc raft_transfer(struct raft *r, raft_id to);

/*
 * Tell the core that the leader is gone, as found out by other means.  The
 * member forgets the leader and can vote for another one at once.  No effect
 * on a leader.  Returns RAFT_INVALID with lease_reads, because leases rely on
 * members not doing this.
 */
extern enum raft_rc raft_forget_leader(struct raft *r);

/*
 * Tell the core that the connection to a peer broke, and that messages on
 * their way were lost.  A leader then sends one append at a time until the
 * peer answers.  Errors: RAFT_UNKNOWN_PEER.
 */
extern enum raft_rc raft_report_unreachable(struct raft *r, raft_id id);

enum raft_snap_report
{
	RAFT_SNAP_OK = 0,			/* the peer received all of it */
	RAFT_SNAP_FAILED,			/* it failed; the core tries again later */
	RAFT_SNAP_ALIVE				/* still in progress: restarts the
								 * snapshot_tick deadline */
};

/*
 * Report on the snapshot that a RAFT_MSG_SNAP asked for.  Errors:
 * RAFT_UNKNOWN_PEER, RAFT_NOT_LEADER.
 */
extern enum raft_rc raft_report_snapshot(struct raft *r, raft_id id,
										 enum raft_snap_report report);

/* ---------- output ---------- */

/*
 * Is there any output to take?  Cheap.  Also true if the instance is poisoned,
 * so that the host learns of it from raft_ready().
 */
extern bool raft_has_ready(const struct raft *r);

/*
 * Take all output.  Also returns RAFT_OK when there is none; *rd is then
 * empty.  RAFT_FATAL: the instance is poisoned, *rd is empty.  RAFT_NOMEM: out
 * of memory, call it again.
 */
extern enum raft_rc raft_ready(struct raft *r, struct raft_ready *rd);

/*
 * Which entries to attach to an outgoing RAFT_MSG_APP: *lo .. *hi, both
 * inclusive; none if *lo > *hi.  RAFT_COMPACTED: the entries are no longer in
 * the log; do not send the message.
 */
extern enum raft_rc raft_send_range(const struct raft *r,
									const struct raft_msg *msg,
									raft_index *lo, raft_index *hi);

/* ---------- completed work ---------- */

/*
 * Report that every write with a number <= seq is durable.  The core then
 * releases the messages that waited for it, and counts the leader's own
 * entries and a candidate's own vote.  Numbers may be skipped; a number lower
 * than an earlier one has no effect.  RAFT_INVALID: no write with this number
 * was handed out.
 */
extern enum raft_rc raft_persisted(struct raft *r, raft_seq seq);

/*
 * Report that the write with number seq, or an earlier one, failed.  A leader
 * steps down.  The member does not campaign until the host has repeated the
 * write and reported it with raft_persisted().  Messages that wait for the
 * write stay held back.  RAFT_INVALID: this write is not outstanding.
 */
extern enum raft_rc raft_persist_failed(struct raft *r, raft_seq seq);

/*
 * Report that the state machine has applied everything up to index, which must
 * have been handed out for apply.  This frees room under max_apply_bytes,
 * allows the next configuration change, and leaves a joint configuration with
 * auto_leave.  The host must have called
 * raft_apply_conf() or raft_cancel_conf() for each RAFT_ENTRY_CONF entry up to
 * index before.
 */
extern enum raft_rc raft_applied(struct raft *r, raft_index index);

/*
 * The host applies the RAFT_ENTRY_CONF entry at index: switch to the changed
 * configuration.  The new configuration is returned in *conf (may be NULL);
 * the host must store it together with the applied index.  change == NULL is
 * the empty change, which leaves a joint configuration.
 *
 * RAFT_INVALID: the entry was not handed out for apply, or the change is not
 * possible.  In the latter case the host must call raft_cancel_conf(); every
 * member comes to the same result.
 */
extern enum raft_rc raft_apply_conf(struct raft *r, raft_index index,
									const struct raft_conf_change *change,
									struct raft_conf *conf);

/*
 * The host applies the RAFT_ENTRY_CONF entry at index without any effect.
 * Every member must do the same.
 */
extern enum raft_rc raft_cancel_conf(struct raft *r, raft_index index);

/*
 * Report the newest snapshot that the host can send.  Only needed without
 * snapshot_at_applied.  *snap is copied.  RAFT_INVALID if it is after the last
 * entry that was handed out for apply.
 */
extern enum raft_rc raft_snapshot_ready(struct raft *r,
										const struct raft_snap *snap);

/*
 * The host is about to remove its log up to index: forget the terms and sizes
 * of these entries.  RAFT_INVALID: the entries are not all applied and
 * durable.  RAFT_COMPACTED: they were removed before; nothing happens.
 */
extern enum raft_rc raft_compact(struct raft *r, raft_index index);

/* ---------- inspection ---------- */

extern void raft_status(const struct raft *r, struct raft_status *st);
extern void raft_quorum_status(const struct raft *r,
							   struct raft_quorum_status *st);

/*
 * Status of the peers by ascending id, including this member; returns how many
 * were stored.
 */
extern size_t raft_peers(const struct raft *r, struct raft_peer_status *out,
						 size_t max);

extern void raft_current_conf(const struct raft *r, struct raft_conf *conf);

/*
 * Returns the term of an entry in *term; the entry at base_index is included.
 * RAFT_COMPACTED: before that.  RAFT_INVALID: after the end of the log.
 */
extern enum raft_rc raft_term_of(const struct raft *r, raft_index index,
								 raft_term *term);

/*
 * Compute what a change would make of a configuration.  Needs no instance, so
 * that a host can check a change before it proposes it.  RAFT_INVALID: the
 * change is not possible.
 */
extern enum raft_rc raft_conf_preview(const struct raft_conf *conf,
									  const struct raft_conf_change *change,
									  struct raft_conf *result);

/*
 * Check all invariants.  If one is broken, the instance is poisoned and the
 * result is RAFT_FATAL.
 */
extern enum raft_rc raft_check(struct raft *r);

/*
 * The entry before the longest tail of the log that ends at "index" and has at
 * most "bytes" of payload: a host that keeps the log within a size can remove
 * everything up to it.  Entries before a restart count with their average size.
 */
extern raft_index raft_tail_start(const struct raft *r, raft_index index,
								  uint64_t bytes);

/*
 * Where the entry "index" ends in the log, in bytes of payload and overhead.
 * Only differences mean something.  On a leader they stay valid when the log is
 * compacted.  An index outside of the log counts as its nearer end.
 */
extern uint64_t raft_log_offset(const struct raft *r, raft_index index);

/* Hash of the complete state, to compare two runs in tests. */
extern uint64_t raft_hash(const struct raft *r);

/*
 * Only for tests: set the election timeout, until the core draws the next
 * random one.
 */
extern enum raft_rc raft_set_election_timeout(struct raft *r, uint32_t ticks);

/* Names of enum values, for messages of the host. */
extern const char *raft_rc_name(enum raft_rc rc);
extern const char *raft_role_name(enum raft_role role);
extern const char *raft_msg_name(int type);
extern const char *raft_peer_state_name(enum raft_peer_state state);

#endif							/* PGQ_RAFT_H */
