/*-------------------------------------------------------------------------
 *
 * instances.c
 *	  Which instance is which member.
 *
 * A member id alone does not say which PostgreSQL instance uses it.  The ids of
 * founding members are hashes of their names, so a member whose disk was
 * replaced gets the same id again, and so does a member of another cluster with
 * the same names.  Such an instance does not have what the member has promised.
 * So each instance also has a random number, which it draws when it begins with
 * an empty log.
 *
 * The leader records in the log which instance is which member
 * (membership/membership.c).  Before that is known, and for the incarnation of
 * a peer, this file keeps a table in the log's meta page, the pins.  The worker
 * flushes it before it acts on the first message of a new instance or
 * incarnation.  So a peer that has lost its data or has gone back in time is
 * refused for ever, even if all other members have been restarted.
 *
 * Two founding members do not know each other's number at first.  A batch that
 * does not name the receiver's instance has no effect, except that the receiver
 * sends a batch that names the sender.  It sends it to the address that it has
 * for that member.  So two instances take messages from each other only after
 * each has received one at the address that the other one knows.  If an address
 * leads to a member of another cluster, none of the two gets that far.
 *
 * A copy of the data directory that is started beside the original has the
 * number of the instance, and the higher incarnation.  So a new start of a
 * member is accepted only when it has proved that it is at the member's
 * address: its batches name one that this member has sent there since its own
 * start.  The first exchange of messages proves it, so no time limit is
 * needed.  A copy at another address cannot prove it, even if this member has
 * lost contact with the original or was restarted itself.  If the original
 * answers a batch that was sent after the new start was first heard, both are
 * running.  Only then is the new start refused, and it quarantines itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/instances.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/trust/instances.h"
#include "member/links/link.h"
#include "member/reports/disk_meter.h"
#include "member/reports/reach.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"

PeerPin *
instances_find_pin(uint64 id)
{
	uint32		i;

	for (i = 0; i < worker->meta.npins; i++)
		if (worker->meta.pins[i].id == id)
			return &worker->meta.pins[i];
	return NULL;
}

/*
 * A free place in the table.  If there is none, that of an id that is not a
 * member any more.  There are more places than a cluster can have members.
 */
static PeerPin *
new_pin(void)
{
	uint32		i;

	if (worker->meta.npins < MEMBER_MAX_PEERS)
		return &worker->meta.pins[worker->meta.npins++];
	for (i = 0; i < MEMBER_MAX_PEERS - 1; i++)
		if (peers_find(worker->meta.pins[i].id) == NULL)
			break;
	return &worker->meta.pins[i];
}

/*
 * instances_pinned() -- the number of the instance that is this member, from
 * the log or from the pins.
 */
uint64
instances_pinned(const Peer *peer)
{
	const PeerPin *pin;

	if (peer->claim != 0)
		return peer->claim;
	pin = instances_find_pin(peer->id);
	return pin != NULL ? pin->instance : 0;
}

/*
 * instances_known() -- the number of the instance to send messages to.  This
 * may be one that was only heard of so far.
 */
uint64
instances_known(const Peer *peer)
{
	uint64		instance = instances_pinned(peer);

	if (instance == 0)
		instance = peer->met != 0 ? peer->met : peer->heard;
	return instance;
}

const char *
instances_objection(const PeerHead *head)
{
	Peer	   *peer = peers_find(head->from);
	const PeerPin *pin = instances_find_pin(head->from);
	uint64		known = peer != NULL ? instances_pinned(peer) :
		pin != NULL ? pin->instance : 0;

	if (known != 0 && known != head->from_instance)
		return "This instance has lost the data of the member, or belongs to another cluster.";
	/* instances_judge() decides about a start that is not known yet */
	if (pin == NULL || pin->instance != known ||
		head->incarnation > pin->incarnation)
		return peer != NULL && peer->copy != 0 && peer->copy == head->nonce ?
			"The member is running at its address, and this instance is a copy of it." :
			NULL;
	if (peer != NULL)
		peer->last_heard = clock_now();
	return NULL;
}

/*
 * Record the sender of a batch.  On a slow disk the flusher makes that durable,
 * so that the restart of one member does not stop the others.
 */
static void
pin_sender(Peer *peer, PeerPin *pin, const PeerHead *head)
{
	if (pin == NULL)
		pin = new_pin();
	pin->id = head->from;
	pin->instance = head->from_instance;
	pin->incarnation = head->incarnation;
	pin->nonce = head->nonce;
	peer->pin_lsn = logring_write_meta(worker->log_rel, &worker->meta,
									   sizeof(MemberMeta));
	if (!disk_flushes_within(FLUSH_WAIT_MAX_USEC) &&
		member_shared->flusher_procno >= 0)
		flusher_ask(peer->pin_lsn);
	else
		world_flush(peer->pin_lsn);
}

/* The worker acts on the batches of a start only when its pin is durable */
static SenderTrust
trust_pinned(Peer *peer)
{
	if (peer == NULL || peer->pin_lsn == InvalidXLogRecPtr)
		return SENDER_ACCEPTED;
	if (world_flushed() < peer->pin_lsn)
		return SENDER_IGNORED;
	peer->pin_lsn = InvalidXLogRecPtr;
	return SENDER_ACCEPTED;
}

/*
 * A start of a member has sent a batch, and has not proved that it is at the
 * member's address.  Ask who is there.
 */
static void
ask_who_is_there(Peer *peer, const PeerHead *head)
{
	if (peer->newcomer != head->nonce)
	{
		peer->newcomer = head->nonce;
		peer->newcomer_since = worker->links->batches;
	}
	peers_greet(peer);
}

/*
 * The start of a member that is known has sent a batch.  If it has received one
 * that was sent after another start appeared, both are running: refuse the
 * other one from now on.
 */
static void
find_copy(Peer *peer, const PeerHead *head)
{
	if (peer->newcomer == 0 || head->heard_nonce != worker->nonce ||
		(int32) (head->heard_batch - peer->newcomer_since) <= 0)
		return;
	peer->copy = peer->newcomer;
	peer->newcomer = 0;
}

/*
 * instances_judge() -- may the worker act on a batch with this head?  In a
 * turn.  admission_refusal() has just accepted it.
 */
SenderTrust
instances_judge(const PeerHead *head)
{
	Peer	   *peer = peers_find(head->from);
	PeerPin    *pin = instances_find_pin(head->from);

	Assert(head->to == worker->meta.member_id);
	Assert(head->cluster_id == worker->meta.cluster_id);
	Assert(head->to_instance == 0 ||
		   head->to_instance == worker->meta.instance);
	if (peer != NULL)
	{
		peer->heard_nonce = head->nonce;
		peer->heard_batch = head->batch;
		reach_note_batch(peer, head);
		if (head->asks)
			peers_greet(peer);
	}
	if (head->to_instance == 0)
	{
		if (peer != NULL)
		{
			peer->heard = head->from_instance;
			peer->asks = true;
			peers_greet(peer);
		}
		return SENDER_IGNORED;
	}
	if (phase_is_unfounded() && pin == NULL)
	{
		/* the pins are stored all at once (membership/founding.c) */
		if (peer != NULL)
			peer->met = head->from_instance;
		return peer != NULL ? SENDER_ACCEPTED : SENDER_IGNORED;
	}
	if (pin != NULL && pin->instance == head->from_instance &&
		head->incarnation <= pin->incarnation)
	{
		Assert(head->incarnation == pin->incarnation &&
			   head->nonce == pin->nonce);
		if (peer != NULL)
			find_copy(peer, head);
		return trust_pinned(peer);
	}
	if (peer == NULL)
		return SENDER_UNPROVED;
	if (head->heard_nonce != worker->nonce)
	{
		ask_who_is_there(peer, head);
		return SENDER_UNPROVED;
	}
	peer->newcomer = 0;
	pin_sender(peer, pin, head);
	peer->last_heard = clock_now();
	return trust_pinned(peer);
}
