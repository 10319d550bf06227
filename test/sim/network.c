/*-------------------------------------------------------------------------
 *
 * network.c
 *	  The simulated network between the members (member/network/network.h).
 *
 * Messages keep their order within a connection, as with TCP.  Everything else
 * can happen: connections overtake each other, an old one is still read beside
 * its successor, and one that breaks loses its tail.  A cut holds up what one
 * server sends to another, or only its large messages.
 *
 * The connections on a narrow route share its bandwidth, segment by segment.
 * A sender is blocked while more is unread than the sockets' buffers hold.
 *
 * An address is "host=nK", where K is the number of the server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/network.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"

#include "member/trust/certificates.h"
#include "member/network/network.h"
#include "member/links/peer_head.h"
#include "member/links/peers.h"
#include "member/state/timeouts.h"
#include "network.h"
#include "operator.h"
#include "server.h"

/* What passes where large packets are lost */
#define SMALL_BYTES			1400

/* A narrow route serves each connection for so long, or for one packet */
#define SEGMENT_TIME		(5 * MS)

typedef struct Message
{
	struct Message *next;
	ClockTime	arrives;		/* CLOCK_NEVER while a part is unsent */
	uint32		unsent;
	uint32		len;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} Message;

/* Both ends of a connection.  It lasts as long as the run. */
struct Outgoing
{
	SimServer  *from;
	SimServer  *to;

	/* the sender's end */
	dlist_node	in_sender;
	bool		closed;
	OutgoingState state;
	PeerError	error;
	bool		may_pause;		/* see network_allow_pauses() */
	uint64		waiting;		/* see network_waiting() */
	ClockTime	since;			/* opened; if blocked: something was taken */

	/* what has not been read; from "flying" on, it has not arrived either */
	Message    *first;
	Message    *flying;
	Message    *last;
	uint64		unread;
	bool		moving;			/* is move() scheduled? */
	ClockTime	held_since;		/* by a cut; else CLOCK_NEVER */
	bool		dropped;		/* a firewall drops its packets */
	bool		swallowed;		/* see network_swallow() */
	bool		astray;			/* it will never reach the server */
	uint64		served;			/* Cable.bytes after its last segment */

	/* the receiver's end */
	dlist_node	in_receiver;
	bool		accepted;		/* false again when the receiver has ended it */
	bool		paused;
	bool		discarded;		/* see network_discard() */
	Incoming	incoming;
	ClockTime	heard_at;		/* when bytes last arrived, or it was paused */
};

/* What carries the bytes of a route */
typedef struct Cable
{
	SimServer  *from;
	SimServer  *to;
	bool		busy;			/* is transmit() scheduled? */
	uint64		bytes;			/* that it has carried */
} Cable;

typedef struct SimHost
{
	dlist_head	outgoing;
	dlist_head	incoming;
	Outgoing   *delivering;
	ClockTime	received_at;	/* the last network_receive() */
	Route		routes[SIM_MAX_SERVERS];
	Cable		cables[SIM_MAX_SERVERS];
} SimHost;

static ClockTime longest_delay;
static uint64 window;			/* more unread bytes block the sender */
static int	straggle_one_in;
static int	break_one_in;

static Route *
route_of(const Outgoing *out)
{
	return network_route(out->from, out->to);
}

static ClockTime
delay(const Outgoing *out)
{
	if (sim.healed)
		return route_of(out)->latency + sim_between(50, 500);
	if (route_of(out)->slow_until > sim.now || sim_one_in(straggle_one_in))
		return sim_spread(10 * MS, 3 * SECOND);
	return sim_between(longest_delay / 10, longest_delay);
}

/* Can a packet of this size not pass now? */
static bool
is_cut(const Outgoing *out, uint32 len)
{
	const Route *route = route_of(out);

	return route->cut_until > sim.now || out->dropped ||
		(len > SMALL_BYTES && route->small_until > sim.now);
}

/* TCP sends a lost packet again */
static void
try_again(void (*function) (void *arg), Outgoing *out)
{
	sim_after(sim_between(50 * MS, 400 * MS), function, out);
}

/* ---------- the end of a connection ---------- */

/* Lose a message and all after it */
static void
lose_from(Outgoing *out, Message *lost)
{
	Message   **link = &out->first;

	out->last = NULL;
	for (; *link != lost; link = &(*link)->next)
		out->last = *link;
	*link = NULL;
	while (lost != NULL)
	{
		Message    *next = lost->next;

		if (out->flying == lost)
			out->flying = NULL;
		out->unread -= lost->len;
		pfree(lost);
		lost = next;
	}
}

static void
lose_tail(Outgoing *out)
{
	Message    *lost = out->flying;

	while (lost != NULL && sim_one_in(2))
		lost = lost->next;
	if (lost != NULL)
		sim_count("tails of connections lost");
	lose_from(out, lost);
}

static void
set_error(Outgoing *out, const char *sqlstate, const char *message)
{
	out->error = (PeerError) {sqlstate, message, "", "", "", false};
}

/* The sender notices by itself that the connection has failed */
static void
fail(Outgoing *out, const char *sqlstate, const char *message)
{
	if (out->state == OUTGOING_FAILED || out->closed)
		return;
	set_error(out, sqlstate, message);
	out->state = OUTGOING_FAILED;
	lose_tail(out);
	sim_wake(out->from->worker_process);
}

static void
error_arrives(void *arg)
{
	Outgoing   *out = arg;

	if (out->closed || out->swallowed)
		return;
	if (is_cut(out, 0))
		try_again(error_arrives, out);
	else
	{
		out->state = OUTGOING_FAILED;
		sim_wake(out->from->worker_process);
	}
}

/* The receiver ends a connection; the sender learns it after this time */
static void
hang_up(Outgoing *out, ClockTime after)
{
	dlist_delete(&out->in_receiver);
	out->accepted = false;
	lose_from(out, out->first);
	if (out->closed || out->state == OUTGOING_FAILED)
		return;
	if (out->error.message == NULL)
		set_error(out, "", "connection closed");
	sim_after(after, error_arrives, out);
}

static void
hang_up_all(SimServer *server, bool silently)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &server->host->incoming)
	{
		Outgoing   *out = dlist_container(Outgoing, in_receiver, iter.cur);

		hang_up(out, silently ? sim_spread(MS, 10 * SECOND) : delay(out));
	}
}

void
network_hang_up(void)
{
	hang_up_all(sim.server, false);
}

/* Names are looked up at each dial here */
void
network_expire_names(void)
{
}

/* What is under way still arrives, unless it has not left the process */
void
network_close(Outgoing *out)
{
	sim_check(!out->closed, "a connection is closed twice");
	dlist_delete(&out->in_sender);
	out->closed = true;
	if (out->dropped)
		lose_from(out, out->flying);
	else if (out->waiting > 0)
		lose_tail(out);
}

void
network_worker_ends(SimServer *server, bool crashed)
{
	dlist_mutable_iter iter;

	hang_up_all(server, crashed);
	dlist_foreach_modify(iter, &server->host->outgoing)
	{
		Outgoing   *out = dlist_container(Outgoing, in_sender, iter.cur);

		if (crashed)
			lose_tail(out);
		network_close(out);
	}
}

/* ---------- sending ---------- */

static void
reach_server(void *arg)
{
	Outgoing   *out = arg;
	SimServer  *to = out->to;

	if (out->closed || out->state != OUTGOING_OPENING || out->astray)
		return;
	if (route_of(out)->nameless_until > sim.now)
		fail(out, "", "Name or service not known");
	else if (is_cut(out, 0) || to->paused_until > sim.now)
		try_again(reach_server, out);
	else if (!to->up || route_of(out)->refused_until > sim.now)
		fail(out, "", "Connection refused");
	else if (to->worker == NULL || to->shared->status.role == MEMBER_STOPPED)
		fail(out, PEER_NOT_READY, "member is not ready to receive messages");
	else
	{
		out->state = OUTGOING_UP;
		out->accepted = true;
		dlist_push_tail(&to->host->incoming, &out->in_receiver);
		sim_wake(out->from->worker_process);
	}
}

Outgoing *
network_open(const char *member, const char *conninfo)
{
	Outgoing   *out = MemoryContextAllocZero(sim.memory, sizeof(Outgoing));
	const char *host = strchr(conninfo, 'n');

	sim_check(host != NULL, "member \"%s\" has the address \"%s\"", member,
			  conninfo);
	out->from = sim.server;
	out->to = &sim.servers[atoi(host + 1)];
	out->state = OUTGOING_OPENING;
	out->since = sim.now;
	out->held_since = CLOCK_NEVER;
	out->astray = route_of(out)->astray_until > sim.now;
	dlist_push_tail(&sim.server->host->outgoing, &out->in_sender);
	sim_after(4 * delay(out), reach_server, out);
	return out;
}

OutgoingState
network_poll(Outgoing *out)
{
	if (out->state == OUTGOING_OPENING &&
		clock_exceeds(out->since, sim.now, LINK_TIMEOUT_MS))
		fail(out, "", "no answer in time");
	else if ((out->waiting > 0 &&
			  clock_exceeds(out->since, sim.now,
							out->may_pause ? FOLLOWER_WAIT_MS : LINK_DEAD_MS)) ||
			 clock_exceeds(out->held_since, sim.now, LINK_DEAD_MS))
		fail(out, "", "Connection timed out");
	return out->state;
}

void
network_allow_pauses(Outgoing *out)
{
	out->may_pause = true;
}

/* Let the messages arrive whose time has come */
static void
move(void *arg)
{
	Outgoing   *out = arg;

	for (; out->flying != NULL; out->flying = out->flying->next)
	{
		if (out->flying->unsent > 0)
			break;
		if (out->flying->arrives > sim.now)
		{
			sim_after(out->flying->arrives - sim.now, move, out);
			return;
		}
		if (is_cut(out, out->flying->len))
		{
			out->held_since = Min(out->held_since, sim.now);
			try_again(move, out);
			return;
		}
		out->held_since = CLOCK_NEVER;
		sim_wake(out->to->worker_process);
	}
	out->moving = false;
}

/* The last byte of a message has left its sender by this time */
static void
launch(Outgoing *out, Message *message, ClockTime left_at)
{
	message->arrives = left_at + delay(out);
	if (!out->moving)
		sim_after(message->arrives - sim.now, move, out);
	out->moving = true;
}

/* The first message of a connection that has not left completely, or NULL */
static Message *
first_unsent(const Outgoing *out)
{
	Message    *message = out->flying;

	while (message != NULL && message->unsent == 0)
		message = message->next;
	return message;
}

/* The connection that has waited longest for a cable; NULL if none waits */
static Outgoing *
next_to_serve(const Cable *cable)
{
	Outgoing   *next = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &cable->to->host->incoming)
	{
		Outgoing   *out = dlist_container(Outgoing, in_receiver, iter.cur);

		if (out->from != cable->from || first_unsent(out) == NULL)
			continue;
		if (next == NULL || out->served < next->served)
			next = out;
	}
	return next;
}

/* Send one segment over a route that is narrow, or has just been */
static void
transmit(void *arg)
{
	Cable	   *cable = arg;
	const Route *route = network_route(cable->from, cable->to);
	Outgoing   *out = next_to_serve(cable);
	Message    *message;
	int64		bytes;
	ClockTime	duration = 0;

	cable->busy = out != NULL;
	if (out == NULL)
		return;
	message = first_unsent(out);
	bytes = message->unsent;
	if (route->narrow_until > sim.now)
	{
		int64		segment = route->bandwidth * SEGMENT_TIME / SECOND;

		bytes = Min(bytes, Max(segment, SMALL_BYTES));
		duration = bytes * SECOND / route->bandwidth;
	}
	message->unsent -= bytes;
	cable->bytes += bytes;
	out->served = cable->bytes;
	if (out->flying == message && !is_cut(out, message->len))
		out->heard_at = sim.now + duration;

	/* the socket takes more, unless the receiver has stopped reading */
	if (out->first == out->flying)
		out->since = sim.now;
	if (message->unsent == 0)
		launch(out, message, sim.now + duration);
	sim_after(duration, transmit, cable);
}

/* Send a message at once, or let it wait for its cable */
static void
dispatch(Outgoing *out, Message *message)
{
	Cable	   *cable = &out->from->host->cables[out->to->number];

	if (route_of(out)->narrow_until <= sim.now)
	{
		message->unsent = 0;
		cable->bytes += message->len;
		launch(out, message, sim.now + message->len / 1000);
		return;
	}
	message->unsent = message->len;
	message->arrives = CLOCK_NEVER;
	if (!cable->busy)
		sim_after(0, transmit, cable);
	cable->busy = true;
}

bool
network_put(Outgoing *out, const char *bytes, uint32 len)
{
	Message    *message;

	sim_check(out->state != OUTGOING_OPENING && !out->closed,
			  "a message is put into a connection that is not up");
	sim_check(len <= PEER_MESSAGE_MAX, "a message has %u bytes", len);
	raft_worker_note_output();
	if (!sim.healed && sim_one_in(break_one_in))
		fail(out, "", "Connection reset by peer");

	/* a machine that has started again resets the connections of before */
	if (sim.healed && out->state == OUTGOING_UP && !out->accepted && out->to->up)
		sim_after(2 * delay(out), error_arrives, out);
	if (out->state == OUTGOING_FAILED || !out->accepted || out->swallowed)
		return out->state == OUTGOING_UP;

	message = MemoryContextAlloc(sim.memory, offsetof(Message, bytes) + len);
	message->next = NULL;
	message->len = len;
	memcpy(message->bytes, bytes, len);
	*(out->last != NULL ? &out->last->next : &out->first) = message;
	out->last = message;
	if (out->flying == NULL)
		out->flying = message;
	dispatch(out, message);

	out->unread += len;
	if (out->waiting == 0)
		out->since = sim.now;
	if (out->unread > window)
		out->waiting += len;
	return true;
}

uint64
network_waiting(const Outgoing *out)
{
	return out->waiting;
}

const PeerError *
network_error(const Outgoing *out)
{
	sim_check(out->state == OUTGOING_FAILED, "a connection has no error");
	return &out->error;
}

/* ---------- receiving ---------- */

static void
refuse(Outgoing *out, const PeerError *refusal)
{
	sim_trace("refuses server %d: %s", out->from->number, refusal->message);
	sim_count("connections refused");
	if (out->state == OUTGOING_UP)
	{
		set_error(out, MemoryContextStrdup(sim.memory, refusal->sqlstate),
				  MemoryContextStrdup(sim.memory, refusal->message));
		out->error.detail = MemoryContextStrdup(sim.memory, refusal->detail);
		out->error.proof = MemoryContextStrdup(sim.memory, refusal->proof);
	}
	hang_up(out, delay(out));
}

/* The worker may sleep in deliver(), and anything may happen meanwhile */
static void
receive_from(Outgoing *out, NetworkDeliver deliver)
{
	if (out->discarded)
	{
		hang_up(out, delay(out));
		return;
	}
	while (out->first != NULL && out->first != out->flying && !out->paused)
	{
		Message    *message = out->first;
		const PeerError *refusal;

		out->first = message->next;
		if (out->first == NULL)
			out->last = NULL;
		out->unread -= message->len;
		out->since = sim.now;
		if (out->waiting > 0 && out->unread <= window && !out->closed)
		{
			out->waiting = 0;
			sim_wake(out->from->worker_process);
		}
		sim.server->host->delivering = out;
		incoming_count(&out->incoming, message->bytes, message->len);
		refusal = deliver(message->bytes, message->len,
						  out->incoming.messages == 1);
		pfree(message);
		operator_check_member();
		if (refusal != NULL)
		{
			refuse(out, refusal);
			return;
		}
	}
	if (out->first == NULL && !out->swallowed &&
		(out->closed || out->state == OUTGOING_FAILED))
		hang_up(out, 0);
}

void
network_receive(NetworkDeliver deliver)
{
	dlist_mutable_iter iter;

	sim.server->host->received_at = sim.now;
	dlist_foreach_modify(iter, &sim.server->host->incoming)
	{
		Outgoing   *out = dlist_container(Outgoing, in_receiver, iter.cur);

		if (out->paused || out->first != out->flying)
			out->heard_at = sim.now;
	}
	dlist_foreach_modify(iter, &sim.server->host->incoming)
		receive_from(dlist_container(Outgoing, in_receiver, iter.cur), deliver);
}

List *
network_incoming(uint64 from)
{
	SimHost    *host = sim.server->host;
	List	   *found = NIL;
	dlist_iter	iter;

	dlist_foreach(iter, &host->incoming)
	{
		Outgoing   *out = dlist_container(Outgoing, in_receiver, iter.cur);

		if (out->discarded || out->incoming.from != from)
			continue;
		out->incoming.silent_ms = clock_ms_between(out->heard_at,
												   host->received_at);
		found = lappend(found, &out->incoming);
	}
	return found;
}

void
network_discard(Incoming *incoming)
{
	Outgoing   *out = (Outgoing *) ((char *) incoming -
									offsetof(Outgoing, incoming));

	sim_count("connections discarded");
	out->discarded = true;
}

void
network_pause(void)
{
	sim_count("connections paused");
	sim.server->host->delivering->paused = true;
}

void
network_resume(void)
{
	dlist_iter	iter;

	dlist_foreach(iter, &sim.server->host->incoming)
		dlist_container(Outgoing, in_receiver, iter.cur)->paused = false;
}

/* These links have no certificates */
void
certificates_tick(void)
{
}

const char *
certificates_problem(void)
{
	return "";
}

/* No backend stands between a connection and the worker */
Size
network_shmem_size(void)
{
	return 0;
}

void
network_shmem_init(void)
{
}

/* ---------- for faults and checks ---------- */

Route *
network_route(const SimServer *from, const SimServer *to)
{
	return &from->host->routes[to->number];
}

uint64
network_bytes(const SimServer *from, const SimServer *to)
{
	return from->host->cables[to->number].bytes;
}

static List *
connections(const SimServer *from, const SimServer *to)
{
	List	   *found = NIL;
	dlist_iter	iter;

	dlist_foreach(iter, &from->host->outgoing)
	{
		Outgoing   *out = dlist_container(Outgoing, in_sender, iter.cur);

		if (out->to == to)
			found = lappend(found, out);
	}
	return found;
}

void
network_reset(const SimServer *from, const SimServer *to, int one_in)
{
	ListCell   *cell;

	foreach(cell, connections(from, to))
	{
		if (sim_one_in(one_in))
			fail(lfirst(cell), "", "Connection reset by peer");
	}
}

void
network_strand(const SimServer *from, const SimServer *to, ClockTime lateness)
{
	ListCell   *cell;

	foreach(cell, connections(from, to))
	{
		Outgoing   *out = lfirst(cell);

		if (out->flying == NULL)
			continue;

		/* the other messages wait behind the first */
		out->flying->arrives += lateness;

		/* the receiver discards a silent one, but not one that trickles */
		if (!sim_one_in(4))
			out->heard_at = out->flying->arrives;
	}
	network_reset(from, to, 1);
}

void
network_break_one(const SimServer *from, const SimServer *to, bool silently)
{
	List	   *all = connections(from, to);
	Outgoing   *out;

	if (all == NIL)
		return;
	out = list_nth(all, (int) sim_between(0, list_length(all) - 1));
	if (silently)
		out->dropped = true;
	else
		fail(out, "", "Connection reset by peer");
}

void
network_swallow(const SimServer *from, const SimServer *to, int one_in)
{
	ListCell   *cell;

	foreach(cell, connections(from, to))
	{
		Outgoing   *out = lfirst(cell);

		if (out->state != OUTGOING_UP || !sim_one_in(one_in))
			continue;
		out->swallowed = true;
		out->held_since = CLOCK_NEVER;
		out->waiting = 0;
		lose_from(out, out->flying);
		sim_wake(from->worker_process);
	}
}

void
network_end_proxies(const SimServer *from, const SimServer *to)
{
	ListCell   *cell;

	foreach(cell, connections(from, to))
	{
		Outgoing   *out = lfirst(cell);

		if (out->swallowed)
			fail(out, "", "Connection reset by peer");
	}
}

bool
network_has_orphan(const SimServer *server)
{
	dlist_iter	iter;

	dlist_foreach(iter, &server->host->incoming)
	{
		const Outgoing *out = dlist_container(Outgoing, in_receiver, iter.cur);

		if (out->swallowed && out->closed && !out->discarded &&
			out->incoming.from != 0)
			return true;
	}
	return false;
}

bool
network_works(const SimServer *from, const SimServer *to)
{
	List	   *all = connections(from, to);
	ListCell   *cell;

	foreach(cell, all)
	{
		const Outgoing *out = lfirst(cell);

		if (out->state != OUTGOING_UP || !out->accepted || out->dropped ||
			out->held_since != CLOCK_NEVER)
			return false;
		if (out->last != NULL && out->first->arrives > sim.now + 10 * MS)
			return false;
	}

	/* the link for snapshots is opened only when it is needed */
	return list_length(all) >= LINK_COUNT - 1;
}

void
network_begin(void)
{
	foreach_server(server, ALL_SERVERS)
	{
		SimHost    *host = MemoryContextAllocZero(sim.memory, sizeof(SimHost));

		dlist_init(&host->outgoing);
		dlist_init(&host->incoming);
		for (int i = 0; i < sim.nservers; i++)
			host->cables[i] = (Cable) {.from = server, .to = &sim.servers[i]};
		server->host = host;
	}
	longest_delay = sim_spread(100, sim.calm ? MS : 30 * MS);

	/* in a slow run the bandwidth is the limit, and not the buffers */
	window = sim_spread((sim.slow ? 256 : 16) * KB, 4 * MB);
	if (sim.calm)
		return;
	straggle_one_in = sim_swarm(300, 10000);
	break_one_in = sim_swarm(100, 5000);
	sim_trait("long_delays", longest_delay > 8 * MS);
	sim_trait("stragglers", straggle_one_in != 0 && straggle_one_in < 1000);
}
