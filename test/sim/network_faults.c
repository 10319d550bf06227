/*-------------------------------------------------------------------------
 *
 * network_faults.c
 *	  The faults of the network.  Those of servers are in faults.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/network_faults.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "network.h"

typedef enum NetworkFault
{
	FAULT_PARTITION,
	FAULT_ONE_WAY,
	FAULT_PAIR,
	FAULT_SMALL_ONLY,
	FAULT_SLOW,
	FAULT_BREAK,
	FAULT_NARROW,
	FAULT_REFUSAL,
	FAULT_NO_DIAL,
	FAULT_NO_NAME,
	FAULT_PROXY,
	NETWORK_FAULTS
} NetworkFault;

static const char *const fault_names[NETWORK_FAULTS] = {
	"fault: partition", "fault: one-way partition", "fault: cut between two",
	"fault: loss of large packets", "fault: slow routes",
	"fault: broken connections", "fault: narrow routes",
	"fault: firewall that refuses", "fault: no dialing in one direction",
	"fault: unknown names", "fault: proxies that pass nothing on"
};

static bool allowed[NETWORK_FAULTS];
static ClockTime interval;

static void
cut(const SimServer *from, const SimServer *to, ClockTime until)
{
	Route	   *route = network_route(from, to);

	route->cut_until = Max(route->cut_until, until);
}

static void
refuse(const SimServer *from, const SimServer *to, ClockTime until)
{
	network_route(from, to)->refused_until = until;
	network_reset(from, to, 1);
}

static void
narrow(const SimServer *from, const SimServer *to, int64 bandwidth,
	   ClockTime until)
{
	network_route(from, to)->bandwidth = bandwidth;
	network_route(from, to)->narrow_until = until;
}

/* ---------- faults of one server's routes ---------- */

void
network_deafen(SimServer *server, ClockTime duration)
{
	foreach_server(other, ALL_SERVERS)
		cut(other, server, sim.now + duration);
}

void
network_mute(SimServer *server, ClockTime duration)
{
	foreach_server(other, ALL_SERVERS)
		cut(server, other, sim.now + duration);
}

void
network_isolate(SimServer *server, ClockTime duration)
{
	network_deafen(server, duration);
	network_mute(server, duration);
}

void
network_firewall(SimServer *server, ServerSet others, bool refuses,
				 ClockTime duration)
{
	foreach_server(other, others & ~set_of(server))
	{
		(refuses ? refuse : cut) (server, other, sim.now + duration);
		(refuses ? refuse : cut) (other, server, sim.now + duration);
	}
}

void
network_narrow(SimServer *server, int64 bandwidth)
{
	foreach_server(other, ALL_SERVERS)
	{
		narrow(server, other, bandwidth, CLOCK_NEVER);
		narrow(other, server, bandwidth, CLOCK_NEVER);
	}
}

void
network_delay(SimServer *server, ClockTime round_trip)
{
	foreach_server(other, ALL_SERVERS)
	{
		network_route(server, other)->latency = round_trip / 2;
		network_route(other, server)->latency = round_trip / 2;
	}
}

/* ---------- faults at random ---------- */

static void
strike_route(NetworkFault fault, const SimServer *from, const SimServer *to,
			 ClockTime until)
{
	switch (fault)
	{
		case FAULT_SMALL_ONLY:
			network_route(from, to)->small_until = until;
			break;
		case FAULT_SLOW:
			network_route(from, to)->slow_until = until;
			break;
		case FAULT_BREAK:
			network_reset(from, to, 2);
			break;
		case FAULT_NARROW:
			narrow(from, to, sim_spread(2 * KB, MB), until);
			break;
		case FAULT_REFUSAL:
			refuse(from, to, until);
			refuse(to, from, until);
			break;
		case FAULT_NO_DIAL:
			network_route(from, to)->astray_until = until;
			network_reset(from, to, 2);
			break;
		case FAULT_NO_NAME:
			network_route(from, to)->nameless_until = until;
			network_reset(from, to, 2);
			break;
		case FAULT_PROXY:
			network_swallow(from, to, 2);
			break;
		case FAULT_ONE_WAY:
			cut(from, to, until);
			break;
		default:
			cut(from, to, until);
			cut(to, from, until);
			break;
	}
}

/* The fault concerns the routes from some of the servers to the others */
static void
strike(void *arg)
{
	NetworkFault fault = sim_between(0, NETWORK_FAULTS - 1);
	ServerSet	some = (ServerSet) sim_between(1, (1 << sim.nservers) - 1);
	ServerSet	others = ~some;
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
	foreach_server(from, some)
	{
		foreach_server(to, others)
			strike_route(fault, from, to, sim.now + duration);
	}
}

void
network_faults_begin(void)
{
	if (sim.calm)
		return;
	for (int i = 0; i < NETWORK_FAULTS; i++)
		allowed[i] = sim_one_in(2);
	interval = sim_spread(SECOND, 6 * SECOND);
	sim_after(sim_between(1, 2 * interval), strike, NULL);
}

void
network_heal(void)
{
	foreach_server(from, ALL_SERVERS)
	{
		foreach_server(to, ALL_SERVERS)
		{
			*network_route(from, to) = (Route) {0};
			network_end_proxies(from, to);
		}
	}
}
