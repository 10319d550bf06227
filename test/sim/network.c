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
#include "member/state/timeouts.h"
#include "network.h"
#include "operator.h"
#include "server.h"

/* What passes where large packets are lost */
#define SMALL_BYTES			1400

typedef struct Message
{
	struct Message *next;
	ClockTime	arrives;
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
	uint64		waiting;		/* see network_waiting() */
	ClockTime	since;			/* opened; if blocked: something was taken */

	/* what has not been read; from "flying" on, it has not arrived either */
	Message    *first;
	Message    *flying;
	Message    *last;
	uint64		unread;
	bool		moving;			/* is move() scheduled? */
	ClockTime	held_since;		/* by a cut; else CLOCK_NEVER */

	/* the receiver's end */
	dlist_node	in_receiver;
	bool		accepted;		/* false again when the receiver has ended it */
	bool		heard;
	bool		paused;
};

/* What one server sends to another one */
typedef struct Route
{
	ClockTime	cut_until;
	ClockTime	small_until;	/* large messages are cut off until then */
	ClockTime	slow_until;
} Route;

typedef struct SimHost
{
	dlist_head	outgoing;
	dlist_head	incoming;
	Outgoing   *delivering;
	Route		routes[SIM_MAX_SERVERS];
} SimHost;

static ClockTime longest_delay;
static uint64 window;			/* more unread bytes block the sender */
static int	straggle_one_in;
static int	break_one_in;

static Route *
route_of(const Outgoing *out)
{
	return &out->from->host->routes[out->to->number];
}

static ClockTime
delay(const Outgoing *out)
{
	if (sim.healed)
		return sim_between(50, 500);
	if (route_of(out)->slow_until > sim.now || sim_one_in(straggle_one_in))
		return sim_spread(10 * MS, 3 * SECOND);
	return sim_between(longest_delay / 10, longest_delay);
}

/* Can a packet of this size not pass now? */
static bool
is_cut(const Outgoing *out, uint32 len)
{
	const Route *route = route_of(out);

	return route->cut_until > sim.now ||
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

	if (out->closed)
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

/* What is under way still arrives, unless it has not left the process */
void
network_close(Outgoing *out)
{
	sim_check(!out->closed, "a connection is closed twice");
	dlist_delete(&out->in_sender);
	out->closed = true;
	if (out->waiting > 0)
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

	if (out->closed || out->state != OUTGOING_OPENING)
		return;
	if (is_cut(out, 0) || to->paused_until > sim.now)
		try_again(reach_server, out);
	else if (!to->up)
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
	else if (out->waiting > 0 &&
			 clock_exceeds(out->since, sim.now, LINK_BLOCKED_MS))
		fail(out, "", "nothing was taken in time");
	else if (clock_exceeds(out->held_since, sim.now, LINK_BLOCKED_MS))
		fail(out, "", "Connection timed out");
	return out->state;
}

/* Let the messages arrive whose time has come */
static void
move(void *arg)
{
	Outgoing   *out = arg;

	for (; out->flying != NULL; out->flying = out->flying->next)
	{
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
	if (out->state == OUTGOING_FAILED || !out->accepted)
		return out->state == OUTGOING_UP;

	message = MemoryContextAlloc(sim.memory, offsetof(Message, bytes) + len);
	message->next = NULL;
	message->arrives = sim.now + delay(out) + len / 1000;
	message->len = len;
	memcpy(message->bytes, bytes, len);
	*(out->last != NULL ? &out->last->next : &out->first) = message;
	out->last = message;
	if (out->flying == NULL)
		out->flying = message;
	if (!out->moving)
		sim_after(message->arrives - sim.now, move, out);
	out->moving = true;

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

bool
network_is_stalled(Outgoing *out)
{
	return clock_exceeds(out->held_since, sim.now, setting_election_timeout);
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
		refusal = deliver(message->bytes, message->len, !out->heard);
		pfree(message);
		out->heard = true;
		operator_check_member();
		if (refusal != NULL)
		{
			refuse(out, refusal);
			return;
		}
	}
	if (out->first == NULL && (out->closed || out->state == OUTGOING_FAILED))
		hang_up(out, 0);
}

void
network_receive(NetworkDeliver deliver)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &sim.server->host->incoming)
		receive_from(dlist_container(Outgoing, in_receiver, iter.cur), deliver);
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

/* ---------- faults ---------- */

static void
cut(int from, int to, ClockTime until)
{
	Route	   *route = &sim.servers[from].host->routes[to];

	route->cut_until = Max(route->cut_until, until);
}

void
network_deafen(SimServer *server, ClockTime duration)
{
	for (int i = 0; i < sim.nservers; i++)
		cut(i, server->number, sim.now + duration);
}

void
network_mute(SimServer *server, ClockTime duration)
{
	for (int i = 0; i < sim.nservers; i++)
		cut(server->number, i, sim.now + duration);
}

void
network_isolate(SimServer *server, ClockTime duration)
{
	network_deafen(server, duration);
	network_mute(server, duration);
}

typedef enum NetworkFault
{
	FAULT_PARTITION,
	FAULT_ONE_WAY,
	FAULT_PAIR,
	FAULT_SMALL_ONLY,
	FAULT_SLOW,
	FAULT_BREAK,
	NETWORK_FAULTS
} NetworkFault;

static const char *const fault_names[NETWORK_FAULTS] = {
	"fault: partition", "fault: one-way partition", "fault: cut between two",
	"fault: loss of large packets", "fault: slow routes",
	"fault: broken connections"
};

static bool allowed[NETWORK_FAULTS];
static ClockTime interval;

static void
break_connections(SimServer *from, int to)
{
	dlist_iter	iter;

	dlist_foreach(iter, &from->host->outgoing)
	{
		Outgoing   *out = dlist_container(Outgoing, in_sender, iter.cur);

		if (out->to->number == to && sim_one_in(2))
			fail(out, "", "Connection reset by peer");
	}
}

/* The fault concerns the routes from some of the servers to the others */
static void
strike_routes(NetworkFault fault, uint32 some, uint32 others, ClockTime until)
{
	for (int from = 0; from < sim.nservers; from++)
	{
		for (int to = 0; to < sim.nservers; to++)
		{
			Route	   *route = &sim.servers[from].host->routes[to];

			if (!(some & 1 << from) || !(others & 1 << to))
				continue;
			if (fault == FAULT_SMALL_ONLY)
				route->small_until = until;
			else if (fault == FAULT_SLOW)
				route->slow_until = until;
			else if (fault == FAULT_BREAK)
				break_connections(&sim.servers[from], to);
			else
				cut(from, to, until);
			if (fault == FAULT_PARTITION || fault == FAULT_PAIR)
				cut(to, from, until);
		}
	}
}

static void
strike(void *arg)
{
	NetworkFault fault = sim_between(0, NETWORK_FAULTS - 1);
	uint32		some = (uint32) sim_between(1, (1 << sim.nservers) - 1);
	uint32		others = ~some;
	ClockTime	duration = sim_spread(100 * MS, 12 * SECOND);

	if (sim.healed)
		return;
	sim_after(sim_between(1, 2 * interval), strike, NULL);
	if (!allowed[fault])
		return;
	if (fault == FAULT_PAIR)
	{
		some = 1 << sim_between(0, sim.nfounders - 1);
		others = 1 << sim_between(0, sim.nfounders - 1);
	}
	sim_trace("%s, from servers %x to %x, for %d ms", fault_names[fault], some,
			  others & ((1 << sim.nservers) - 1), (int) (duration / MS));
	sim_count(fault_names[fault]);
	strike_routes(fault, some, others, sim.now + duration);
}

void
network_begin(void)
{
	for (int i = 0; i < sim.nservers; i++)
	{
		SimHost    *host = MemoryContextAllocZero(sim.memory, sizeof(SimHost));

		dlist_init(&host->outgoing);
		dlist_init(&host->incoming);
		sim.servers[i].host = host;
	}
	longest_delay = sim_spread(100, sim.calm ? MS : 30 * MS);
	window = sim_spread(16 * 1024, 4 * 1024 * 1024);
	straggle_one_in = break_one_in = 0;
	if (sim.calm)
		return;
	straggle_one_in = sim_swarm(300, 10000);
	break_one_in = sim_swarm(100, 5000);
	for (int i = 0; i < NETWORK_FAULTS; i++)
		allowed[i] = sim_one_in(2);
	interval = sim_spread(SECOND, 6 * SECOND);
	sim_after(sim_between(1, 2 * interval), strike, NULL);
}

void
network_heal(void)
{
	for (int i = 0; i < sim.nservers; i++)
		memset(sim.servers[i].host->routes, 0,
			   sizeof(sim.servers[i].host->routes));
}
