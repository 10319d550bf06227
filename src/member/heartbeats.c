/*-------------------------------------------------------------------------
 *
 * heartbeats.c
 *	  The leader sends a read round only to as many members as it needs.
 *
 * For each read round the core has a heartbeat for every member, but the
 * answers of a quorum are enough.  A member whose last answer came after its
 * round was confirmed is spare.  It gets a round only if the others have not
 * confirmed it within BATCH_MS.  If it then answers first, they become spare.
 *
 * A heartbeat that has a new tick or commit index is always sent.  To the core,
 * one that is left out is a lost message.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/heartbeats.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/heartbeats.h"
#include "member/links/codec.h"
#include "member/shared/stats.h"
#include "member/shared/timeouts.h"

static void
send_now(Peer *peer)
{
	/* for the round-trip time; after a second, an answer counts as lost */
	if (peer->heartbeat_at == 0 ||
		clock_exceeds(peer->heartbeat_at, clock_now(), RECHECK_MS))
		peer->heartbeat_at = clock_now();
	peer->heartbeat_due = 0;
	peers_queue_message(peer, encode_message(&peer->heartbeat));
}

/* Does this leader still wait for the round of a heartbeat, or of an answer? */
static bool
round_is_open(const struct raft_msg *msg)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	return status.role == RAFT_LEADER && status.term == msg->term &&
		status.reads_confirmed < msg->ctx;
}

void
heartbeats_send(Peer *peer, const struct raft_msg *msg)
{
	const struct raft_msg *last = &peer->heartbeat;
	bool		waits = peer->spare && msg->term == last->term &&
		msg->echo == last->echo && msg->commit == last->commit;

	if (waits && (peer->heartbeat_due == 0 || !round_is_open(last)))
		peer->heartbeat_due = clock_plus_ms(clock_now(), BATCH_MS);
	peer->heartbeat = *msg;
	if (!waits)
		send_now(peer);
}

void
heartbeats_answered(const struct raft_msg *msg)
{
	Peer	   *peer = peers_find(msg->from);

	if (peer == NULL)
		return;
	if (msg->ctx != 0)
		peer->spare = !round_is_open(msg);
	if (peer->heartbeat_at != 0)
		stats_peer_rtt(peer->id, clock_now() - peer->heartbeat_at);
	peer->heartbeat_at = 0;
}

void
heartbeats_turn(void)
{
	ClockTime	next = CLOCK_NEVER;

	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (peer->heartbeat_due == 0)
			continue;
		if (!round_is_open(&peer->heartbeat))
			peer->heartbeat_due = 0;
		else if (peer->heartbeat_due <= clock_now())
			send_now(peer);
		else
			next = Min(next, peer->heartbeat_due);
	}
	if (next == CLOCK_NEVER)
		timer_clear(&worker->heartbeat_timer);
	else
		worker_wake_at(&worker->heartbeat_timer, next);
}
