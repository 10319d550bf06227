/*-------------------------------------------------------------------------
 *
 * peers.h
 *	  The other members, as the raft worker sees them, and the links to them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/peers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PEERS_H
#define PGQ_MEMBER_PEERS_H

#include "util/clock.h"
#include "member/shmem/shared.h"
#include "member/state/worker_state.h"
#include "peer.pb-c.h"

/* The kinds of links.  Each link is one connection to a peer. */
typedef enum LinkKind
{
	LINK_EXPRESS,				/* heartbeats, votes, acknowledgements, reads */
	LINK_BULK,					/* entries, forwarded commands */
	LINK_STATE,					/* snapshots, joining; opened when needed */
	LINK_COUNT
} LinkKind;

typedef struct Link Link;

/* A message of the core that is not sent yet */
typedef struct HeldMessage
{
	ClockTime	until;			/* 0: there is none */
	struct raft_msg msg;
} HeldMessage;

/* Another member, as the worker sees it. */
typedef struct Peer
{
	uint64		id;
	char	   *name;
	char	   *conninfo;		/* the address that the links use */
	struct Move *move;			/* NULL unless it has two (moving.c) */
	bool		is_learner;
	/* a learner that becomes a voter when it has caught up */
	bool		promote;
	bool		awaited;		/* no instance has joined as this member yet */
	uint64		claim;			/* the instance that is this member, as the log
								 * says; 0: not recorded yet */
	uint64		heard;			/* the instance that last said so itself */
	bool		asks;			/* it does not know this instance yet */
	bool		refuses;		/* it says, perhaps without a proof, that this
								 * instance is not the member */
	bool		other_history;	/* it refuses this instance for that, without
								 * dismissing it (trust/dismissal.c) */
	ClockTime	outdated_at;	/* its last refusal by outdated.c, or 0 */
	uint32		version;		/* the newest cluster version that both know;
								 * 0: not heard yet */

	/* the last batch from this member, as in PeerHead */
	uint64		heard_nonce;
	uint32		heard_batch;

	/* does it answer?  (reach.c) */
	Contact		failure;		/* of the express link, until it works again */
	ClockTime	failed_attempt; /* when the last attempt that failed began */
	ClockTime	link_ended_at;	/* when the express link last broke */
	bool		has_gone;		/* it could not be opened again right after */
	bool		probe_due;		/* the next batch asks for an answer */
	ClockTime	unanswered_since;	/* 0: no answer is awaited */
	uint32		answered_batch; /* the last one of ours that it has named */

	/* what arrives of its batches, and of ours (arrivals.c) */
	bool		arrivals_due;	/* the next batch tells it */

	/* commands that it has forwarded before this batch are late (batch.c) */
	uint64		forward_nonce;
	uint64		forward_term;
	uint32		forward_batch;

	/*
	 * a start of the member that has not proved yet that it is at the member's
	 * address (instances.c); 0: none
	 */
	uint64		newcomer;
	uint32		newcomer_since; /* batches sent before it was first heard */
	XLogRecPtr	pin_lsn;		/* of its pin, until that is durable; else 0 */
	uint64		copy;			/* a start that runs beside it; 0: none */
	ClockTime	last_heard;		/* from the known start; 0: never */

	/* while the cluster is being founded (membership/founding.c) */
	uint64		met;			/* the instance that has named this one since
								 * the express link was opened */
	uint64		founders;		/* the set of instances that it knows, or 0 */
	bool		founders_stored;	/* it has stored them */
	bool		founding;		/* it takes no part yet */
	const char *disagrees;		/* how its origin differs; NULL: it does not */

	/* since its last batch, it has answered PEER_STRANGER or PEER_HAS_DATA */
	bool		stranger;
	bool		has_data;
	uint64		stranger_ids[2];	/* of its cluster; see STRANGER_DETAIL */

	/* of its directory of etcd; zeros: not known (membership/takeover.c) */
	Quorum__EtcdPosition etcd_position;

	uint64		round_target;	/* leader: the commit index when this learner
								 * was last checked (membership.c) */
	Link	   *links[LINK_COUNT];

	/* on the leader (worker/dispatch.c) */
	HeldMessage held_append;
	HeldMessage held_round;
	uint64		sent_commit;
	ClockTime	entries_at;		/* when entries were last sent */
	bool		is_hurried;		/* a client may wait for held_append, */
	ClockTime	hurried_at;		/* and when one last did */

	/*
	 * times of the peer's clock (staleness.c): asked_* is waiting for proof,
	 * latest_* is the newest one received, proved_* is the last one that was
	 * proved, and confirmed_* the same without the need of a commit
	 */
	uint64		asked_time;
	uint64		asked_tick;
	uint64		latest_time;
	uint64		latest_tick;
	uint64		proved_time;
	uint64		proved_commit;
	uint64		confirmed_time;
	uint64		confirmed_applied;

	/* the key for signing tokens (token_key.c) */
	bool		asks_key;		/* it has asked with this public key, and has
								 * no answer yet */
	uint8		key_request[TOKEN_KEY_BYTES];
	bool		key_due;		/* a request or an answer should be sent now */

	DiskRoom	disk;			/* as the peer last said */
	uint32		longest_flush_ms;	/* likewise; see Worker */
	uint32		recent_trouble; /* likewise */

	/* how far its time of day is ahead of ours, in us (time_of_day.c) */
	int64		time_ahead;
	int64		time_offset;	/* and ahead of clock_now(); 0: not known */
	ClockTime	time_differs_since; /* 0: the difference is small */

	/* uses of tokens (token_uses.c) */
	ClockTime	uses_connection;	/* since when the connection exists on which
									 * they were last sent */
	uint64		uses_nonce;		/* heard_nonce at that time */
	uint64		uses_sent;		/* the number of the last one */
	ClockTime	uses_sent_at;

	ClockTime	heartbeat_at;	/* when the heartbeat was sent that is not
								 * answered yet; 0: none */

	/* round-trip times of a member that does not lead (reach.c) */
	ClockTime	timed_at;		/* when the last probe was sent */
	uint32		timed_after;	/* the number of the batch before it */
	bool		timing;			/* it is not answered yet */

	MemberReport report;		/* reports.c */
	Repair		repair;			/* on the leader (damage/repair.c) */
	ClockTime	reported_at;	/* when reports were last sent to it */
	ClockTime	naming_sent_at; /* and with the rules of naming.c */
} Peer;

/* Functions that a link calls to inform other parts of the worker */
typedef struct PeerCallbacks
{
	/* a batch has arrived; it begins with a PeerHead */
	void		(*take) (const char *bytes, uint32 len);

	/* a command that was queued for the leader was not sent */
	void		(*refused) (uint64 request, Quorum__Refusal__Reason reason);

	/* the link for snapshots has been closed */
	void		(*state_lost) (uint64 peer);

	/* a member refuses to let this instance join; detail may be NULL */
	void		(*not_admitted) (const char *message, const char *detail);

	/* the member that this instance asks to replace is running */
	void		(*not_replaced) (void);
} PeerCallbacks;

extern void peers_create(const PeerCallbacks *callbacks);

/*
 * Replace the list of peers by these Quorum__Members; keeps the links to peers
 * that remain
 */
extern void peers_set(List *members);
extern void peers_shutdown(void);
extern Peer *peers_find(uint64 id);
extern bool peers_progress(uint64 id, struct raft_peer_status *progress);
extern bool peers_connected(Peer *peer);
extern bool peers_any_connected(void);
extern ClockTime peers_connected_since(Peer *peer);

/* Can commands and entries get to it, as far as this member knows? */
extern bool peers_take_bulk(Peer *peer);

/* Is the express link down after an attempt that has failed? */
extern bool peers_unreachable(Peer *peer);

/*
 * Queue messages, which peers_flush() sends.  Everything that the arguments
 * point to must stay valid until then.  False: the link is down
 */
extern void peers_queue_message(Peer *peer, Quorum__PeerMessage *message);
extern bool peers_queue_forward(Peer *peer, uint64 term, uint64 request,
								const char *command, uint32 len);
extern void peers_queue_refusal(Peer *peer, const Quorum__Forward *forward,
								Quorum__Refusal__Reason reason);
extern void peers_queue_receipt_request(Peer *peer, uint64 number);
extern void peers_queue_receipt(Peer *peer, uint64 number, uint64 term,
								uint64 last_index);
extern bool peers_queue_question(Peer *peer, Quorum__Question *question);
extern void peers_queue_answer(Peer *peer, Quorum__Answer *answer);

/* The next batch on the express link, to set a field in it; NULL: it is down */
extern Quorum__PeerBatch *peers_batch(Peer *peer);

/* Send a batch that only says who we are, and what has arrived */
extern void peers_greet(Peer *peer);
extern void peers_flush(void);	/* send all that is queued */

/* Send at once, without queueing.  False: the link is down or busy */
extern bool peers_send_state(Peer *peer, Quorum__PeerBatch *batch);
extern bool peers_send_join(Peer *peer, Quorum__JoinRequest *join);

/* Connect, and notice failures */
extern void peers_poll(void);
extern void peers_tick(void);

/* Take or refuse the batches that have arrived.  In a turn. */
extern void peers_receive(void);

#endif							/* PGQ_MEMBER_PEERS_H */
