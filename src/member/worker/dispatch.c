/*-------------------------------------------------------------------------
 *
 * dispatch.c
 *	  Sending the messages of the consensus core, at once or a little later.
 *
 * Each message wakes a follower, whose answer wakes the leader.  That costs
 * more than the rest of a small call.  So a leader holds back three kinds:
 *
 * - An append that only tells a new commit index waits for the next entries.
 * - A follower that the quorum can do without (raft/spare.c) gets the entries
 *	 of SPARE_MS in one append, and so flushes once for all of them.
 * - Such a follower hears of a read round only if that lasts for SPARE_MS.
 *
 * To the core this is a network that delays or loses a message, so no promise
 * rests on these times.  The heartbeats of a tick are never held.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/dispatch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/codec.h"
#include "member/links/peers.h"
#include "member/membership/catchup.h"
#include "member/state/timeouts.h"
#include "member/worker/dispatch.h"
#include "member/worker/entries.h"

/* More entries than this gain nothing from sharing a message and a flush */
#define HELD_BYTES		(64 * 1024)

/* ---------- sending ---------- */

/*
 * Add the entries from lo to hi to an append message.
 */
static void
attach_entries(Quorum__PeerMessage *out, uint64 lo, uint64 hi)
{
	Quorum__PeerEntry *array;
	uint64		index = lo;
	int			n = 0;

	array = palloc((hi - lo + 1) * sizeof(Quorum__PeerEntry));
	out->entries = palloc((hi - lo + 1) * sizeof(Quorum__PeerEntry *));
	while (index <= hi)
	{
		const LogEntry *entry = entries_get(index);
		LogEntry   *read;
		int			count = 1;
		int			i;

		if (entry == NULL)
		{
			count = logring_read(worker->log_rel, index, hi, UINT64_MAX, &read);
			if (count == 0)
				ereport(ERROR,
						(errdamage(worker->log_rel),
						 errmsg("log entry " UINT64_FORMAT " is missing",
								index)));
			entry = read;
		}
		for (i = 0; i < count; i++)
		{
			Quorum__PeerEntry *e = &array[n];

			quorum__peer_entry__init(e);
			e->term = entry[i].term;
			e->type = entry[i].type;
			e->data.data = (uint8_t *) entry[i].data;
			e->data.len = entry[i].size;
			out->entries[n++] = e;
		}
		index += count;
	}
	out->n_entries = n;
}

/*
 * Is the round-trip time to a peer being measured?  A heartbeat without an
 * answer after a second counts as lost.
 */
static bool
heartbeat_under_way(const Peer *peer)
{
	return peer->heartbeat_at != 0 &&
		!clock_exceeds(peer->heartbeat_at, clock_now(), RECHECK_MS);
}

static void
send_message(Peer *peer, const struct raft_msg *msg)
{
	Quorum__PeerMessage *out = encode_message(msg);

	if (msg->type == RAFT_MSG_HEARTBEAT && !heartbeat_under_way(peer))
		peer->heartbeat_at = clock_now();
	if (msg->type == RAFT_MSG_APP)
		peer->sent_commit = msg->commit;
	if (msg->type == RAFT_MSG_APP && msg->n_entries > 0)
	{
		raft_index	lo;
		raft_index	hi;

		if (raft_send_range(worker->raft, msg, &lo, &hi) != RAFT_OK)
			return;
		attach_entries(out, lo, hi);
		peer->entries_at = clock_now();
	}
	peers_queue_message(peer, out);
}

/* ---------- holding ---------- */

/* A message that takes the place of another must not put it off */
static void
hold(HeldMessage *held, const struct raft_msg *msg, ClockTime until)
{
	held->msg = *msg;
	if (held->until == 0)
		held->until = until;
}

/* In a later term, the log may have other entries than the message means */
static void
release(Peer *peer, HeldMessage *held)
{
	struct raft_status status;

	held->until = 0;
	raft_status(worker->raft, &status);
	if (held->msg.term == status.term)
		send_message(peer, &held->msg);
}

static bool
is_replicating_voter(const Peer *peer)
{
	struct raft_peer_status progress;

	return peers_progress(peer->id, &progress) &&
		progress.state == RAFT_REPLICATE && !progress.learner;
}

/* Until when may an append wait?  0 or a time that has passed: not at all. */
static ClockTime
append_may_wait_until(const Peer *peer, const struct raft_msg *msg, ClockTime now)
{
	if (msg->n_entries == 0)
		return msg->commit > peer->sent_commit && is_replicating_voter(peer) ?
			clock_plus_ms(now, BATCH_MS) : 0;

	/* a client there would wait for its member's flush after the commit */
	if (!msg->can_wait || msg->bytes > HELD_BYTES ||
		!clock_exceeds(peer->hurried_at, now, setting_heartbeat_interval))
		return 0;
	return clock_plus_ms(peer->entries_at, SPARE_MS);
}

/* Put the entries of a held append in front of the next one, if they fit */
static bool
join_appends(const struct raft_msg *first, struct raft_msg *next)
{
	if (first->term != next->term ||
		first->index + first->n_entries != next->index ||
		first->bytes + next->bytes > HELD_BYTES)
		return false;
	next->index = first->index;
	next->log_term = first->log_term;
	next->n_entries += first->n_entries;
	next->bytes += first->bytes;
	return true;
}

static void
take_append(Peer *peer, struct raft_msg msg)
{
	HeldMessage *held = &peer->held_append;
	ClockTime	now = clock_now();
	ClockTime	until;

	if (held->until != 0 && held->msg.n_entries > 0 &&
		!join_appends(&held->msg, &msg))
		release(peer, held);
	until = append_may_wait_until(peer, &msg, now);
	if (until <= now)
	{
		held->until = 0;
		send_message(peer, &msg);
		return;
	}
	hold(held, &msg, until);
	if (msg.n_entries > 0)
		held->until = until;	/* later than a commit index alone may wait */
}

static void
take_heartbeat(Peer *peer, const struct raft_msg *msg)
{
	if (msg->can_wait)
		hold(&peer->held_round, msg, clock_plus_ms(clock_now(), SPARE_MS));
	else
	{
		peer->held_round.until = 0;
		send_message(peer, msg);
	}
}

static void
take_message(const struct raft_msg *msg)
{
	Peer	   *peer = peers_find(msg->to);

	/* a member that has not joined yet cannot answer */
	if (peer == NULL || peer->awaited)
	{
		if (msg->type == RAFT_MSG_SNAP)
			(void) raft_report_snapshot(worker->raft, msg->to, RAFT_SNAP_FAILED);
		return;
	}
	if (msg->type == RAFT_MSG_READ_INDEX_RESP)
		peer->is_hurried = true;	/* its reader needs the commit index too */
	if (msg->type == RAFT_MSG_SNAP)
		catchup_start(peer, msg);
	else if (msg->type == RAFT_MSG_APP)
		take_append(peer, *msg);
	else if (msg->type == RAFT_MSG_HEARTBEAT)
		take_heartbeat(peer, msg);
	else
		send_message(peer, msg);
}

static bool
round_is_open(void)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	return status.pending_reads > 0;
}

/* Returns the time at which it is due, if the message is still held */
static ClockTime
release_if_due(Peer *peer, HeldMessage *held)
{
	if (held->until != 0 && held->until <= clock_now())
		release(peer, held);
	return held->until != 0 ? held->until : CLOCK_NEVER;
}

/* ---------- see dispatch.h ---------- */

void
dispatch_ready(const struct raft_ready *rd)
{
	for (size_t i = 0; i < rd->n_msgs; i++)
		take_message(&rd->msgs[i]);
	dispatch_flush();
}

void
dispatch_hurry(void)
{
	if (worker->role != MEMBER_LEADER)
		return;
	for (int i = 0; i < worker->npeers; i++)
		worker->peers[i].is_hurried = true;
}

void
dispatch_flush(void)
{
	ClockTime	next = CLOCK_NEVER;

	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		ClockTime	append_due;
		ClockTime	round_due;

		if (peer->is_hurried)
		{
			peer->is_hurried = false;
			peer->hurried_at = clock_now();
			if (peer->held_append.until != 0)
				release(peer, &peer->held_append);
		}
		if (peer->held_round.until != 0 && !round_is_open())
			peer->held_round.until = 0;
		append_due = release_if_due(peer, &peer->held_append);
		round_due = release_if_due(peer, &peer->held_round);
		next = Min(next, Min(append_due, round_due));
	}
	if (next != CLOCK_NEVER)
		worker_wake_at(&worker->held_until, next);
	else
		timer_clear(&worker->held_until);
	peers_flush();
}
