/*-------------------------------------------------------------------------
 *
 * peers.c
 *	  The other members, and the messages that are sent to them.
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

#include "member/links/link.h"
#include "member/links/peers.h"
#include "member/links/staleness.h"
#include "member/links/token_key.h"
#include "member/links/token_uses.h"

/*
 * A batch is sent early when it has reached this size.  It is larger if a
 * single message is.
 */
#define BATCH_BYTES				((size_t) 1024 * 1024)

/*
 * The most that may wait in libpq's output buffer; above it, messages are
 * dropped.
 */
#define MAX_BYTES_WAITING		((uint64) 64 * 1024 * 1024)

const PeerCallbacks *peer_callbacks;

/*
 * peers_init() -- set the callbacks.  Called once, before there are any peers.
 */
void
peers_init(const PeerCallbacks *callbacks)
{
	peer_callbacks = callbacks;
}

static void
link_forget_batch(Link *link)
{
	/* the arrays are in the turn's memory context, which frees them */
	quorum__peer_batch__init(&link->batch);
	link->messages_size = link->forwards_size = link->refused_size = 0;
	link->questions_size = link->answers_size = 0;
	link->batch_bytes = 0;
}

/*
 * peers_poll() -- make as much progress with each link as is possible without
 * waiting.
 */
void
peers_poll(void)
{
	ClockTime	now = clock_now();
	int			i;
	int			k;

	for (i = 0; i < worker->npeers; i++)
		for (k = 0; k < LINK_COUNT; k++)
			link_poll(worker->peers[i].links[k], now);
}

/*
 * peers_came_back() -- a member has connected to this one, so it is available
 * again: connect to it without waiting for the end of the pause.
 *
 * This is called once for each incoming connection, when its first batch has
 * been accepted.  So a member that refuses our connections is not called more
 * often, even if we accept its messages.
 */
void
peers_came_back(uint64 id)
{
	Peer	   *peer = peers_find(id);
	int			k;

	for (k = 0; peer != NULL && k < LINK_COUNT; k++)
		link_retry_now(peer->links[k]);
}

/* ---------- sending ---------- */

static void link_send_batch(Link *link);

static bool
link_can_send(Link *link)
{
	return link->state == LINK_READY && link->bytes_waiting < MAX_BYTES_WAITING;
}

/*
 * Make space for one more element in an array in the turn's memory context.
 */
static void *
grow_array(void *array, size_t n, size_t *size, size_t element)
{
	if (n < *size)
		return array;
	*size = Max(*size * 2, 16);
	return array == NULL ? palloc(*size * element) :
		repalloc(array, *size * element);
}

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
 * It is also dropped while the bulk link is stalled.  If the network loses only
 * large packets, heartbeats would otherwise keep a leader that can neither get
 * commands nor commit them.
 */
void
peers_queue_message(Peer *peer, Quorum__PeerMessage *message)
{
	bool		bulk = message->type == RAFT_MSG_APP ||
		message->type == RAFT_MSG_PROP;
	Link	   *link = link_for(peer, bulk ? LINK_BULK : LINK_EXPRESS);
	size_t		i;

	if (link == NULL || link_is_stalled(peer->links[LINK_BULK]))
		return;
	link->batch.messages = grow_array(link->batch.messages,
									  link->batch.n_messages,
									  &link->messages_size, sizeof(void *));
	link->batch.messages[link->batch.n_messages++] = message;
	for (i = 0; i < message->n_entries; i++)
		link->batch_bytes += message->entries[i]->data.len;
	if (link->batch_bytes >= BATCH_BYTES)
		link_send_batch(link);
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
	link->batch.forwards = grow_array(link->batch.forwards,
									  link->batch.n_forwards,
									  &link->forwards_size, sizeof(void *));
	link->batch.forwards[link->batch.n_forwards++] = forward;
	link->batch_bytes += len;
	if (link->batch_bytes >= BATCH_BYTES)
		link_send_batch(link);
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
	refusal->term = forward->term;
	refusal->reason = reason;
	link->batch.refused = grow_array(link->batch.refused, link->batch.n_refused,
									 &link->refused_size, sizeof(void *));
	link->batch.refused[link->batch.n_refused++] = refusal;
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
	link->batch.questions = grow_array(link->batch.questions,
									   link->batch.n_questions,
									   &link->questions_size, sizeof(void *));
	link->batch.questions[link->batch.n_questions++] = question;
	link->batch_bytes += question->payload.len;
	if (link->batch_bytes >= BATCH_BYTES)
		link_send_batch(link);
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

	if (link == NULL)
		return;
	link->batch.answers = grow_array(link->batch.answers, link->batch.n_answers,
									 &link->answers_size, sizeof(void *));
	link->batch.answers[link->batch.n_answers++] = answer;
	link->batch_bytes += answer->payload.len;
	if (link->batch_bytes >= BATCH_BYTES)
		link_send_batch(link);
}

static void
link_put(Link *link, Quorum__PeerBatch *batch)
{
	batch->disk = worker->disk;
	batch->most_disks_low = worker->role == MEMBER_LEADER &&
		pg_atomic_read_u32(&member_shared->most_disks_low) != 0;
	link_put_to(link, link->peer->id, batch);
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

	if (link->state == LINK_READY)
	{
		if (link->kind == LINK_EXPRESS)
		{
			staleness_attach(link->peer, &link->batch);
			token_key_attach(link->peer, &link->batch);
			link->batch.time_of_day = (uint64) GetCurrentTimestamp();
			token_uses_attach(link->peer, &link->batch);
		}
		link_put(link, &link->batch);
	}
	else
		for (i = 0; i < link->batch.n_forwards; i++)
			peer_callbacks->refused(link->batch.forwards[i]->request,
									link->batch.forwards[i]->term,
									QUORUM__REFUSAL__REASON__NOT_NOW);
	link_forget_batch(link);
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

			if (link->batch.n_messages > 0 || link->batch.n_forwards > 0 ||
				link->batch.n_refused > 0 || link->batch.report != NULL ||
				link->batch.n_questions > 0 || link->batch.n_answers > 0 ||
				link->batch.n_members > 0 || link->batch.removed ||
				link->batch.refused_claim != 0 ||
				(link->kind == LINK_EXPRESS && link->state == LINK_READY &&
				 (link->peer->key_due || link->peer->probe_due ||
				  token_uses_due(link->peer))))
				link_send_batch(link);
		}
	}
}

/*
 * Send a chunk of a snapshot, and open the link for it if necessary.  Returns
 * false if the chunk cannot be sent now.
 */
bool
peers_send_state(Peer *peer, Quorum__PeerBatch *batch)
{
	Link	   *link = peer->links[LINK_STATE];

	link->wanted = true;
	if (link->state != LINK_READY || link->blocked)
		return false;
	link_put(link, batch);
	return link->state == LINK_READY;
}

/*
 * Send a request to join.  It is addressed to member 0, because this instance
 * may not know which member id is in use at the peer's address.
 */
bool
peers_send_join(Peer *peer, Quorum__JoinRequest *join)
{
	Link	   *link = peer->links[LINK_STATE];
	Quorum__PeerBatch batch;

	link->wanted = true;
	if (link->state != LINK_READY || link->blocked)
		return false;
	quorum__peer_batch__init(&batch);
	batch.join = join;
	link_put_to(link, 0, &batch);
	return link->state == LINK_READY;
}

/*
 * Tell an instance that has asked to join which member it is now.  Addressed
 * to member 0 for the same reason.
 */
void
peers_send_welcome(Peer *peer, Quorum__Welcome *welcome)
{
	Link	   *link = peer->links[LINK_STATE];
	Quorum__PeerBatch batch;

	link->wanted = true;
	if (link->state != LINK_READY || link->blocked)
		return;
	quorum__peer_batch__init(&batch);
	batch.welcome = welcome;
	link_put_to(link, 0, &batch);
}

/*
 * Send a member the list of all members as of a configuration entry.  members
 * must stay valid until peers_flush().
 */
void
peers_queue_members(Peer *peer, Quorum__Member **members, int n, uint64 index)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link == NULL)
		return;
	link->batch.members = members;
	link->batch.n_members = n;
	link->batch.members_index = index;
}

/*
 * Tell a member that it was removed from the cluster.
 */
void
peers_queue_removed(Peer *peer)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link != NULL)
		link->batch.removed = true;
}

/*
 * Tell a member that has passed on the request of a joining instance to refuse
 * that instance (admission_refuse_claim()).
 */
void
peers_queue_refused_claim(Peer *peer, uint64 claim)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link != NULL)
		link->batch.refused_claim = claim;
}

void
peers_send_report(Peer *peer, Quorum__StateReport *report)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);

	if (link != NULL)
		link->batch.report = report;
}

void
peers_greet(Peer *peer)
{
	Link	   *link = link_for(peer, LINK_EXPRESS);
	Quorum__PeerBatch empty = QUORUM__PEER_BATCH__INIT;

	if (link != NULL)
		link_put(link, &empty);
}

bool
peers_connected(Peer *peer)
{
	return peer->links[LINK_EXPRESS]->state == LINK_READY ||
		peer->links[LINK_BULK]->state == LINK_READY;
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
 * A member that was heard from comes first, because one that is frozen stays
 * connected for a while.  It cannot be a condition: right after the core has
 * checked for a quorum, no member has been heard from since.
 */
static bool
is_better_successor(const struct raft_peer_status *peer,
					const struct raft_peer_status *best)
{
	if (peer->recent_active != best->recent_active)
		return peer->recent_active;
	return peer->match > best->match;
}

/*
 * peers_successor() -- the member that should lead in place of this leader: the
 * connected voter with the most complete log.  0: there is none.
 *
 * The core's own choice can be a member that was stopped a moment ago, because
 * the core knows nothing about connections.
 */
uint64
peers_successor(void)
{
	struct raft_peer_status progress[RAFT_MAX_PEERS];
	size_t		n = raft_peers(worker->raft, progress, RAFT_MAX_PEERS);
	const struct raft_peer_status *best = NULL;
	size_t		i;

	for (i = 0; i < n; i++)
	{
		Peer	   *peer = peers_find(progress[i].id);

		if (peer != NULL && peers_connected(peer) && progress[i].voter &&
			!progress[i].learner && peer->disk != DISK_FULL &&
			(best == NULL || is_better_successor(&progress[i], best)))
			best = &progress[i];
	}
	return best != NULL ? best->id : 0;
}

/*
 * Since when has the express link been ready?  CLOCK_NEVER: it is not ready.
 */
ClockTime
peers_connected_since(Peer *peer)
{
	Link	   *link = peer->links[LINK_EXPRESS];

	return link->state == LINK_READY ? link->ready_at : CLOCK_NEVER;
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

static void
peer_set(Peer *peer, const Quorum__Member *member)
{
	if (peer->conninfo == NULL || strcmp(peer->conninfo, member->conninfo) != 0)
	{
		int			k;

		if (peer->conninfo != NULL)
			pfree(peer->conninfo);
		peer->conninfo = MemoryContextStrdup(worker->context, member->conninfo);
		for (k = 0; k < LINK_COUNT; k++)
			if (peer->links[k]->state != LINK_DOWN)
				link_close(peer->links[k], NULL);
	}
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
		{
			link_close(old[i].links[k], NULL);
			if (old[i].links[k]->last_error != NULL)
				pfree(old[i].links[k]->last_error);
			pfree(old[i].links[k]);
		}
		pfree(old[i].name);
		pfree(old[i].conninfo);
	}
	if (old != NULL)
		pfree(old);
	links_changed = true;
}

/*
 * peers_shutdown() -- close all links and empty the list of peers.
 */
void
peers_shutdown(void)
{
	Peer	   *peers = worker->peers;
	int			n = worker->npeers;
	int			i;
	int			k;

	worker->peers = NULL;
	worker->npeers = 0;
	for (i = 0; i < n; i++)
	{
		for (k = 0; k < LINK_COUNT; k++)
			link_free(peers[i].links[k]);
		pfree(peers[i].name);
		pfree(peers[i].conninfo);
	}
	if (peers != NULL)
		pfree(peers);
	links_changed = true;
}

/* ---------- waiting ---------- */

/*
 * Must the wait event set be built again, because a socket was opened, closed
 * or replaced?
 */
bool
peers_events_stale(void)
{
	return links_changed;
}

/*
 * Add all open sockets to a new wait event set.
 */
int
peers_add_events(WaitEventSet *set)
{
	int			n = 0;
	int			i;
	int			k;

	for (i = 0; i < worker->npeers; i++)
	{
		for (k = 0; k < LINK_COUNT; k++)
		{
			Link	   *link = worker->peers[i].links[k];
			pgsocket	socket = link_socket(link);

			link->event_pos = -1;
			if (socket == PGINVALID_SOCKET)
				continue;
			link->event_mask = link_events(link);
			link->event_pos = AddWaitEventToSet(set, link->event_mask,
												socket, NULL, link);
			n++;
		}
	}
	links_changed = false;
	return n;
}

/*
 * Note an event on a socket; peers_poll() reacts to it.
 */
void
peers_event(void *link_ptr, uint32 events)
{
	Link	   *link = link_ptr;

	if ((events & WL_SOCKET_READABLE) && link->state == LINK_READY)
		link->has_input = true;
	/* the peer has taken something, though there may be much more to send */
	if ((events & WL_SOCKET_WRITEABLE) && link->blocked)
		link->since = clock_now();
}

/*
 * Update the events that are waited for on each socket.
 */
void
peers_prepare_wait(WaitEventSet *set)
{
	int			i;
	int			k;

	for (i = 0; i < worker->npeers; i++)
	{
		for (k = 0; k < LINK_COUNT; k++)
		{
			Link	   *link = worker->peers[i].links[k];
			uint32		mask;

			if (link->event_pos < 0)
				continue;
			mask = link_events(link);
			if (mask != link->event_mask)
			{
				link->event_mask = mask;
				ModifyWaitEvent(set, link->event_pos, mask, NULL);
			}
		}
	}
}
