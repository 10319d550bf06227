/*-------------------------------------------------------------------------
 *
 * peers.c
 *	  The other members, and the messages to and from them.
 *
 * All messages that are queued for a link during a turn of the worker are sent
 * as one batch (link.c).
 *
 * Messages can be lost here at any time: if a link is down, or if too much
 * data is waiting to be sent.  The consensus core expects this of a network.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/peers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "member/trust/admission.h"
#include "member/links/arrivals.h"
#include "member/links/link.h"
#include "member/links/moving.h"
#include "member/links/peers.h"
#include "member/links/pieces.h"
#include "member/links/sending.h"
#include "member/links/spare.h"
#include "member/reports/reports.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "member/reports/tenures.h"
#include "member/tokens/token_key.h"
#include "member/tokens/token_uses.h"

/*
 * A batch is sent early when it has reached this size.  It is larger if a
 * single message is.
 */
#define BATCH_BYTES				((size_t) 1024 * 1024)

/* The most that may wait on a link; above it, messages are dropped */
#define MAX_BYTES_WAITING		((uint64) 64 * 1024 * 1024)

void
peers_create(const PeerCallbacks *callbacks)
{
	worker->links = MemoryContextAllocZero(worker->context, sizeof(Links));
	worker->links->callbacks = callbacks;
	worker->links->staleness = staleness_create();
	worker->links->confirmations = serving_create();
}

/*
 * peers_poll() -- make as much progress with each link as is possible without
 * waiting.
 */
void
peers_poll(void)
{
	int			i;
	int			k;

	for (i = 0; i < worker->npeers; i++)
	{
		for (k = 0; k < LINK_COUNT; k++)
		{
			link_poll(worker->peers[i].links[k]);
			spare_poll(worker->peers[i].links[k]);
		}
	}
	for (i = 0; i < worker->npeers; i++)
		moving_poll(&worker->peers[i]);
}

/* Begin an attempt to connect again, if it may be going to an old address */
static void
redial_if_outdated(Link *link)
{
	LinkConnection *attempt = link->ready ? &link->spare : &link->current;

	if (attempt->sent > 0 || !sending_is_outdated(attempt))
		return;
	sending_close(attempt);
	sending_open(link, attempt);
	worker_again();
}

/*
 * peers_tick() -- find the connections that do not deliver.
 */
void
peers_tick(void)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		arrivals_tick(&worker->peers[i]);
		for (int k = 0; k < LINK_COUNT; k++)
		{
			redial_if_outdated(worker->peers[i].links[k]);
			spare_tick(worker->peers[i].links[k]);
		}
	}
}

/* ---------- receiving ---------- */

/*
 * A member that connects is available again.  This counts once for each
 * connection, so a member that refuses ours is not called more often.
 *
 * If it has started anew, what its former start has read is probably dead, and
 * its name may lead to another address.
 */
static void
note_connection(Peer *peer, const PeerHead *head)
{
	bool		has_started = head->to != 0 && head->nonce != peer->heard_nonce;

	if (has_started)
		network_expire_names();
	for (int k = 0; k < LINK_COUNT; k++)
	{
		Link	   *link = peer->links[k];
		LinkConnection *attempt = link->ready ? &link->spare : &link->current;

		link_retry_now(link);
		if (has_started && attempt->out != NULL)
			attempt->outdated = true;
		if (has_started && link->current.arrived > 0)
			spare_suspect(link);
	}
}

/* A NetworkDeliver */
static const PeerError *
deliver(const char *bytes, uint32 len, bool first)
{
	const PeerError *refusal = admission_refusal(bytes, len, first);
	PeerHead	head;
	Peer	   *peer;

	if (refusal != NULL)
		return refusal;
	memcpy(&head, bytes, sizeof(head));
	peer = peers_find(head.from);
	if (first && peer != NULL)
		note_connection(peer, &head);

	if (head.offset == 0 && head.length == len - sizeof(head))
		worker->links->callbacks->take(bytes, len);
	else if (peer != NULL && head.link < LINK_COUNT)
		pieces_take(peer->links[head.link], &head, bytes + sizeof(head),
					len - sizeof(head));
	return NULL;
}

void
peers_receive(void)
{
	network_receive(deliver);
}

/* ---------- sending ---------- */

static void link_send_batch(Link *link);

static bool
link_can_send(Link *link)
{
	return link->ready &&
		network_waiting(link->current.out) < MAX_BYTES_WAITING;
}

/*
 * Add a message with so many bytes to one of the arrays of a link's batch.
 * They are in the turn's memory context, and double when they are full.
 */
#define QUEUE(link, field, message, bytes) \
	do { \
		size_t		n_ = (link)->batch.n_##field++; \
		\
		if (n_ == 0) \
			(link)->batch.field = palloc(16 * sizeof(void *)); \
		else if (n_ >= 16 && (n_ & (n_ - 1)) == 0) \
			(link)->batch.field = repalloc((link)->batch.field, \
										   2 * n_ * sizeof(void *)); \
		(link)->batch.field[n_] = (message); \
		(link)->queued = true; \
		(link)->batch_bytes += (bytes); \
		if ((link)->batch_bytes >= BATCH_BYTES) \
			link_send_batch(link); \
	} while (0)

/*
 * The link to use for a message; NULL if it cannot be sent.  If the express
 * link is down, the bulk link takes its messages.
 */
static Link *
link_for(Peer *peer, LinkKind kind)
{
	Link	   *link = peer->links[kind];

	if (!link_can_send(link) && kind == LINK_EXPRESS)
		link = peer->links[LINK_BULK];
	return link_can_send(link) ? link : NULL;
}

/*
 * Queue a message of the core on the link for its type.  It is dropped if the
 * link is down.
 *
 * One for the express link is also dropped while the bulk link is stalled.  If
 * the network loses only large packets, heartbeats would otherwise keep a
 * leader that can neither get commands nor commit them.  Entries still queue
 * up, since the peer would reject all that follows a gap.
 */
void
peers_queue_message(Peer *peer, Quorum__PeerMessage *message)
{
	bool		bulk = message->type == RAFT_MSG_APP ||
		message->type == RAFT_MSG_PROP;
	Link	   *link = link_for(peer, bulk ? LINK_BULK : LINK_EXPRESS);
	size_t		bytes = 0;
	size_t		i;

	if (link == NULL || (!bulk && peer->links[LINK_BULK]->stalled))
		return;
	for (i = 0; i < message->n_entries; i++)
		bytes += message->entries[i]->data.len;
	QUEUE(link, messages, message, bytes);
}

/*
 * Queue a command for the leader.  Returns false if the link is down.  command
 * must stay valid until peers_flush().
 */
bool
peers_queue_forward(Peer *peer, uint64 term, uint64 request,
					const char *command, uint32 len)
{
	Link	   *link = link_for(peer, LINK_BULK);
	Quorum__Forward *forward;

	if (link == NULL)
		return false;
	forward = palloc(sizeof(*forward));
	quorum__forward__init(forward);
	forward->term = term;
	forward->request = request;
	forward->command.data = (uint8_t *) command;
	forward->command.len = len;
	QUEUE(link, forwards, forward, len);
	return true;
}

/*
 * Tell a member that the command it forwarded was not proposed, and why.
 */
void
peers_queue_refusal(Peer *peer, const Quorum__Forward *forward,
					Quorum__Refusal__Reason reason)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);
	Quorum__Refusal *refusal;

	if (link == NULL)
		return;
	refusal = palloc(sizeof(*refusal));
	quorum__refusal__init(refusal);
	refusal->request = forward->request;
	refusal->reason = reason;
	QUEUE(link, refused, refusal, 0);
}

/*
 * Ask the leader for a receipt.  The request follows the commands on their
 * link, since the leader drops those that it overtakes.
 */
void
peers_queue_receipt_request(Peer *peer, uint64 number)
{
	Link	   *link = link_for(peer, LINK_BULK);

	if (link == NULL)
		return;
	link->batch.receipt_request = number;
	link->queued = true;
}

/*
 * Queue a receipt.  If the link is down it is dropped, and the member asks
 * again.
 */
void
peers_queue_receipt(Peer *peer, uint64 number, uint64 term, uint64 last_index)
{
	Quorum__PeerBatch *batch = peers_batch(peer);

	if (batch == NULL)
		return;
	batch->receipt = palloc(sizeof(Quorum__Receipt));
	quorum__receipt__init(batch->receipt);
	batch->receipt->number = number;
	batch->receipt->term = term;
	batch->receipt->last_index = last_index;
}

/*
 * Queue a question for the leader.  Returns false if the link is down.  The
 * question must stay valid until peers_flush().
 */
bool
peers_queue_question(Peer *peer, Quorum__Question *question)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link == NULL)
		return false;
	QUEUE(link, questions, question, question->payload.len);
	return true;
}

/*
 * Queue the answer to a member's question.  If the link is down the answer is
 * dropped, and the member asks again.
 */
void
peers_queue_answer(Peer *peer, Quorum__Answer *answer)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link != NULL)
		QUEUE(link, answers, answer, answer->payload.len);
}

/* Send a batch whose arrival counts, unlike that of a mere answer */
static void
put_awaited(Link *link, Quorum__PeerBatch *batch)
{
	link_put(link, batch);
	if (link->ready)
		arrivals_await(&link->current);
}

/*
 * Send the batch that has been collected for a link.
 *
 * If the link has gone down meanwhile, the forwarded commands in the batch
 * were certainly not sent.  They are reported, so that they can be tried
 * again.
 */
static void
link_send_batch(Link *link)
{
	size_t		i;

	if (link->ready)
	{
		if (link->kind == LINK_EXPRESS)
		{
			staleness_attach(link->peer, &link->batch);
			token_key_attach(link->peer, &link->batch);
			token_uses_attach(link->peer, &link->batch);
			reports_attach(link->peer, &link->batch);
			if (link->peer->arrivals_due)
				arrivals_attach(link->peer, &link->batch);
		}
		/* any link may carry a vote, and a new leader must know other clocks */
		link->batch.time_of_day = (uint64) GetCurrentTimestamp();
		tenures_attach(link, &link->batch);
		put_awaited(link, &link->batch);
	}
	else
		for (i = 0; i < link->batch.n_forwards; i++)
			worker->links->callbacks->refused(link->batch.forwards[i]->request,
											  QUORUM__REFUSAL__REASON__NOT_NOW);
	quorum__peer_batch__init(&link->batch);
	link->queued = false;
	link->batch_bytes = 0;
}

/*
 * peers_flush() -- send all that was queued since the last call, as one batch
 * for each link.
 */
void
peers_flush(void)
{
	int			i;
	int			k;

	for (i = 0; i < worker->npeers; i++)
	{
		for (k = 0; k < LINK_COUNT; k++)
		{
			Link	   *link = worker->peers[i].links[k];

			if (link->queued ||
				(link->kind == LINK_EXPRESS && link->ready &&
				 (link->peer->key_due || link->peer->probe_due ||
				  token_uses_due(link->peer))))
				link_send_batch(link);
		}
	}
}

/*
 * Send a chunk of a snapshot, a request to join or its answer, and open the
 * link for it if necessary.  Returns false if it cannot be sent now.
 *
 * The last two are addressed to member 0, because an instance that joins does
 * not know its id, and may not know which one is in use at the peer's address.
 */
bool
peers_send_state(Peer *peer, Quorum__PeerBatch *batch)
{
	Link	   *link = peer->links[LINK_STATE];

	if (!link->wanted)
		worker_again();
	link->wanted = true;
	if (!link->ready || network_waiting(link->current.out) > 0)
		return false;
	if (batch->chunk != NULL)
		put_awaited(link, batch);
	else
		link_put_to(link, 0, batch);
	return link->ready;
}

bool
peers_send_join(Peer *peer, Quorum__JoinRequest *join)
{
	Quorum__PeerBatch batch = QUORUM__PEER_BATCH__INIT;

	batch.join = join;
	return peers_send_state(peer, &batch);
}

Quorum__PeerBatch *
peers_batch(Peer *peer)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link == NULL)
		return NULL;
	link->queued = true;
	return &link->batch;
}

void
peers_greet(Peer *peer)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);
	Quorum__PeerBatch batch = QUORUM__PEER_BATCH__INIT;

	if (link == NULL)
		return;
	arrivals_attach(peer, &batch);
	link_put(link, &batch);
}

bool
peers_take_bulk(Peer *peer)
{
	return peer->links[LINK_BULK]->ready && !peer->links[LINK_BULK]->stalled;
}

bool
peers_connected(Peer *peer)
{
	return peer->links[LINK_EXPRESS]->ready || peer->links[LINK_BULK]->ready;
}

bool
peers_any_connected(void)
{
	int			i;

	for (i = 0; i < worker->npeers; i++)
		if (peers_connected(&worker->peers[i]))
			return true;
	return false;
}

/*
 * Since when has the express link been ready?  CLOCK_NEVER: it is not ready.
 */
ClockTime
peers_connected_since(Peer *peer)
{
	Link	   *link = peer->links[LINK_EXPRESS];

	return link->ready ? link->ready_at : CLOCK_NEVER;
}

/* ---------- the set of peers ---------- */

Peer *
peers_find(uint64 id)
{
	int			i;

	for (i = 0; i < worker->npeers; i++)
		if (worker->peers[i].id == id)
			return &worker->peers[i];
	return NULL;
}

bool
peers_unreachable(Peer *peer)
{
	const Link *link = peer->links[LINK_EXPRESS];

	return !link->ready && link->last_error != NULL;
}

/*
 * peers_progress() -- on the leader: what the core knows about a member.
 * False: it is none.
 */
bool
peers_progress(uint64 id, struct raft_peer_status *progress)
{
	struct raft_peer_status all[RAFT_MAX_PEERS];
	size_t		n = raft_peers(worker->raft, all, RAFT_MAX_PEERS);

	for (size_t i = 0; i < n; i++)
	{
		if (all[i].id == id)
		{
			*progress = all[i];
			return true;
		}
	}
	return false;
}

static void
peer_set(Peer *peer, const Quorum__Member *member)
{
	moving_set(peer, member);
	if (peer->name == NULL || strcmp(peer->name, member->name) != 0)
	{
		if (peer->name != NULL)
			pfree(peer->name);
		peer->name = MemoryContextStrdup(worker->context, member->name);
	}
	peer->is_learner = member->is_learner;
	peer->promote = member->promote;
	peer->awaited = member->awaited;
	peer->claim = member->claim;
	/*
	 * while the member's instance has not joined, there is nothing at its
	 * address, or an instance with another id
	 */
	peer->links[LINK_EXPRESS]->wanted = peer->links[LINK_BULK]->wanted =
		!member->awaited;
}

/*
 * peers_set() -- replace the list of peers.  The links to peers that remain
 * are kept.
 */
void
peers_set(List *members)
{
	Peer	   *old = worker->peers;
	int			nold = worker->npeers;
	ListCell   *lc;
	int			i;
	int			k;

	worker->peers = MemoryContextAllocZero(worker->context,
										   sizeof(Peer) *
										   Max(list_length(members), 1));
	worker->npeers = 0;
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);
		Peer	   *peer;

		if (member->id == worker->meta.member_id || member->conninfo[0] == '\0')
			continue;
		Assert(member->id != 0 && peers_find(member->id) == NULL);
		peer = &worker->peers[worker->npeers++];
		for (i = 0; i < nold; i++)
		{
			if (old[i].id == member->id)
			{
				*peer = old[i];
				old[i].id = 0;
			}
		}
		if (peer->id == 0)
		{
			peer->id = member->id;
			for (k = 0; k < LINK_COUNT; k++)
				peer->links[k] = link_create(peer, k);
		}
		for (k = 0; k < LINK_COUNT; k++)
			peer->links[k]->peer = peer;
		peer_set(peer, member);
	}
	for (i = 0; i < nold; i++)
	{
		if (old[i].id == 0)
			continue;
		for (k = 0; k < LINK_COUNT; k++)
			link_free(old[i].links[k]);
		moving_free(&old[i]);
		pfree(old[i].name);
		pfree(old[i].conninfo);
	}
	if (old != NULL)
		pfree(old);
	/* to open the new links */
	worker_again();
}

/*
 * peers_shutdown() -- close the connections to and from all peers, and forget
 * the peers.
 */
void
peers_shutdown(void)
{
	peers_set(NIL);
	network_hang_up();
}
