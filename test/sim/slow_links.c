/*-------------------------------------------------------------------------
 *
 * slow_links.c
 *	  Stories of connections that look well and carry nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow_links.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "network.h"
#include "operator.h"
#include "progress.h"
#include "service.h"
#include "slow.h"

/* Followers that have nothing to say to each other talk every five seconds */
#define ROUND_TIME			(12 * SECOND)

/* More than any packet */
#define LARGE_VALUE			(20 * KB)

/* ---------- proxies ---------- */

static void
swallow(ServerSet senders, ServerSet receivers, int one_in)
{
	sim_trace("proxies swallow one in %d connections from servers %x to %x",
			  one_in, senders, receivers);
	sim_count("slow: proxies that pass nothing on");
	foreach_server(from, senders)
	{
		foreach_server(to, receivers)
			network_swallow(from, to, one_in);
	}
}

/* A follower's machine dies, and it returns at an address that is new */
static void
move_follower(Demands demands)
{
	SimServer  *server = slow_choose(~set_of(slow_await_leader()));
	ClockTime	away = sim_spread(100 * MS, 8 * SECOND);

	sim_count("slow: moves behind proxies");
	demands.serving &= ~set_of(server);
	progress_demand(demands);
	swallow(founders(), set_of(server), 1);
	swallow(set_of(server), founders(), 1);
	foreach_server(other, founders())
		network_route(other, server)->astray_until = sim.now + away;
	slow_stop(server);
	sim_sleep(away);
	sim_server_start(server);
	sim_sleep(2 * ELECTION_TIMEOUT);
	sim_check(service_is_claimed(server),
			  "%s does not serve at its new address", server->name);
}

/* Connections fall silent, and new ones work.  No client should notice much. */
void
story_of_proxies(void)
{
	Demands		demands = progress_default_demands();

	slow_settle(founders());
	demands.pace += 2 * ELECTION_TIMEOUT;
	for (int i = 0; i < 3; i++)
	{
		ServerSet	one = set_of(slow_choose(founders()));
		int64		choice = sim_between(1, 5);

		progress_demand(demands);
		sim_sleep(sim_between(1, SECOND));
		if (choice == 1)
			swallow(founders(), founders(), 1);
		else if (choice == 2)
			swallow(founders(), founders(), 2);
		else if (choice == 3)
			swallow(one, founders(), 1);
		else if (choice == 4)
			swallow(founders(), one, 1);
		else
			move_follower(demands);
		sim_sleep(ROUND_TIME);
		foreach_server(server, founders())
			sim_check(!network_has_orphan(server),
					  "%s keeps a connection that was given up", server->name);
	}
}

/* ---------- half connections ---------- */

typedef enum Obstacle
{
	REFUSES_DIALS,
	DROPS_DIALS,
	LACKS_NAMES,
	LOSES_LARGE_PACKETS,
	OBSTACLES
} Obstacle;

static const char *const obstacle_names[OBSTACLES] = {
	"slow: dials refused", "slow: dials dropped", "slow: names unknown",
	"slow: large packets lost"
};

static void
obstruct(const SimServer *from, const SimServer *to, Obstacle obstacle)
{
	Route	   *route = network_route(from, to);

	if (obstacle == LOSES_LARGE_PACKETS)
	{
		route->small_until = CLOCK_NEVER;
		return;
	}
	if (obstacle == REFUSES_DIALS)
		route->refused_until = CLOCK_NEVER;
	else if (obstacle == DROPS_DIALS)
		route->astray_until = CLOCK_NEVER;
	else
		route->nameless_until = CLOCK_NEVER;

	/* one of a member's links may outlast the other */
	if (sim_one_in(3))
		network_swallow(from, to, (int) sim_between(1, 2));
	else
		network_reset(from, to, (int) sim_between(1, 2));
}

static bool
put_large(void *arg)
{
	(void) progress_put("x", LARGE_VALUE);
	return false;
}

/*
 * A minority can talk to the others in one direction only.  It need not serve,
 * but must not say that it does.
 */
void
story_of_half_connections(void)
{
	Demands		demands = progress_default_demands();
	ServerSet	minority;

	slow_settle(founders());
	minority = slow_choose_minority(~set_of(slow_await_leader()));
	demands.serving &= ~minority;
	progress_demand(demands);
	foreach_server(server, minority)
	{
		Obstacle	obstacle = sim_between(0, OBSTACLES - 1);
		bool		outward = sim_one_in(2);

		sim_trace("%s, %s %s", obstacle_names[obstacle],
				  outward ? "from" : "to", server->name);
		sim_count(obstacle_names[obstacle]);
		foreach_server(other, demands.serving)
			obstruct(outward ? server : other, outward ? other : server,
					 obstacle);
	}
	foreach_server(server, founders())
		client_spawn(server, "large writer", put_large, NULL);
	sim_sleep(2 * ROUND_TIME);

	network_heal();
	operator_await(founders(), service_is_claimed,
				   "a member does not serve again");
}
