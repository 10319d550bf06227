/*-------------------------------------------------------------------------
 *
 * slow_members.c
 *	  Stories of slow runs in which some members are slow, or all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow_members.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bitutils.h"

#include "disk.h"
#include "holders.h"
#include "network.h"
#include "progress.h"
#include "slow.h"

/* Longer than any run */
#define FOR_GOOD			(3600 * SECOND)

/* The range in which leadership is promised to rest */
#define SLOWEST_FLUSH		(5 * ELECTION_TIMEOUT)
#define LONGEST_ROUND_TRIP	(ELECTION_TIMEOUT / 2)

typedef enum Trouble
{
	IS_DOWN,
	IS_FROZEN,
	IS_ISOLATED,
	IS_DEAF,
	IS_MUTE,
	IS_REFUSED,
	DISK_HANGS,
	DISK_IS_SLOW,
	DISK_FLICKERS,
	LINK_IS_NARROW,
	LINK_IS_LONG,
	TROUBLES
} Trouble;

static const char *const trouble_names[TROUBLES] = {
	"slow: member down", "slow: member frozen", "slow: member isolated",
	"slow: member deaf", "slow: member mute", "slow: member refused",
	"slow: disk that hangs", "slow: disk that is slow",
	"slow: disk that flickers", "slow: narrow link", "slow: long link"
};

/* Give a server a fault for good, and note what is left to demand of it */
static void
afflict(SimServer *server, Trouble trouble, Demands *demands)
{
	sim_trace("%s, at %s", trouble_names[trouble], server->name);
	sim_count(trouble_names[trouble]);
	switch (trouble)
	{
		case IS_FROZEN:
			slow_freeze(server);
			break;
		case IS_ISOLATED:
			network_isolate(server, FOR_GOOD);
			break;
		case IS_DEAF:
			network_deafen(server, FOR_GOOD);
			break;
		case IS_MUTE:
			network_mute(server, FOR_GOOD);
			break;
		case IS_REFUSED:
			network_firewall(server, founders(), true, FOR_GOOD);
			break;
		case DISK_HANGS:
			server->disk->writes_hang = sim_one_in(2);
			server->disk->hangs_until = sim.now + FOR_GOOD;
			break;
		case DISK_IS_SLOW:
			server->disk->flush_time = sim_spread(100 * MS, SLOWEST_FLUSH);
			break;
		case DISK_FLICKERS:
			server->disk->writes_hang = sim_one_in(2);
			slow_flicker(set_of(server), sim_spread(100 * MS, SLOWEST_FLUSH),
						 sim_spread(50 * MS, 3 * SECOND));
			break;
		case LINK_IS_NARROW:
			network_narrow(server, sim_spread(50 * KB, MB));
			break;
		case LINK_IS_LONG:
			network_delay(server, sim_between(50 * MS, LONGEST_ROUND_TRIP));
			break;
		default:
			slow_stop(server);
			break;
	}
	demands->serving &= ~set_of(server);
	if (trouble <= DISK_HANGS)
		demands->unable |= set_of(server);
	else if (trouble != DISK_IS_SLOW)
		demands->laggard |= set_of(server);
}

/*
 * A minority has faults for good.  Either they follow the other faults without
 * a pause, or they strike a cluster that has recovered.
 */
void
story_of_minority(void)
{
	Demands		demands = progress_default_demands();
	ServerSet	minority;

	if (sim_one_in(2))
		slow_settle(founders());
	minority = slow_choose_minority(founders());

	/* the leader's faults are the most interesting */
	while (progress_leader() != NULL && !sim_one_in(3) &&
		   (minority & set_of(progress_leader())) == 0)
		minority = slow_choose_minority(founders());
	foreach_server(server, minority)
		afflict(server, sim_between(0, TROUBLES - 1), &demands);
	slow_settle(demands.serving);

	/* each of the minority may still lead, and lose that */
	demands.new_leaders = pg_popcount32(minority);
	progress_demand(demands);
	foreach_server(server, demands.serving)
		holders_add(server);
	sim_sleep(20 * SECOND);
}

/* Returns the longest that a flush takes from now on */
static ClockTime
slow_down_disks(void)
{
	ClockTime	longest = sim_spread(ELECTION_TIMEOUT / 4, SLOWEST_FLUSH);
	bool		even = sim_one_in(2);
	bool		flickers = sim_one_in(4);

	sim_trait("uneven_flushes", !even && !flickers &&
			  longest > ELECTION_TIMEOUT * 2 / 3 &&
			  longest < 2 * ELECTION_TIMEOUT);
	sim_trait("long_flushes", longest > 2 * ELECTION_TIMEOUT && !flickers);
	if (flickers)
	{
		bool		writes_hang = sim_one_in(2);

		foreach_server(server, founders())
			server->disk->writes_hang = writes_hang;
		slow_flicker(founders(), longest, sim_spread(50 * MS, 3 * SECOND));
		return longest;
	}
	sim_trace("flushes take %s %d ms", even ? "just" : "up to",
			  (int) (longest / MS));
	foreach_server(server, founders())
	{
		server->disk->is_even = even;
		server->disk->flush_time = even ? longest : longest * 2 / 3;
	}
	return longest;
}

/* All disks are slow, or all links, or both.  Then the leader may be lost. */
void
story_of_slow_cluster(void)
{
	Demands		demands = progress_default_demands();
	ClockTime	flush = 0;
	ClockTime	round_trip = 0;
	SimServer  *leader;

	slow_begin_story();
	sim_sleep(SECOND);
	if (sim_trait("slow_disks", !sim_one_in(5)))
		flush = slow_down_disks();
	if (flush == 0 || sim_one_in(3))
		round_trip = sim_between(ELECTION_TIMEOUT / 10, LONGEST_ROUND_TRIP);
	sim_trace("round trips take %d ms", (int) (round_trip / MS));
	foreach_server(server, founders())
		network_delay(server, round_trip);

	/* a write waits for the flush before its own, and so may its forwarding */
	demands.pace += 3 * flush + 3 * round_trip;
	demands.election += 12 * (flush + round_trip);

	/* a worker that hangs in a write holds up the answer's two hops as well */
	if (sim.servers[0].disk->writes_hang)
		demands.pace += 2 * flush;

	/* workers that hang in writes send no heartbeats, and answer none */
	demands.new_leaders = sim.servers[0].disk->writes_hang ? INT_MAX : 1;
	progress_demand(demands);
	sim_sleep(15 * SECOND + 8 * flush);

	leader = slow_await_leader();
	if (sim_one_in(2))
		return;
	afflict(leader, IS_DOWN, &demands);
	demands.new_leaders = Max(demands.new_leaders, 2);

	/* a follower that lacks entries asks for them before it forwards again */
	demands.pace += round_trip;
	progress_demand(demands);
	(void) slow_await_leader();
	sim_sleep(10 * SECOND + 4 * flush);
}

/*
 * A fast disk stalls for longer than any lease lasts.  Its member must go on
 * passing renewals, even if its raft worker hangs.
 */
void
story_of_stall(void)
{
	Demands		demands = progress_default_demands();
	SimServer  *server;

	foreach_server(each, founders())
		each->disk->flush_time = sim_spread(100, 2 * MS);
	slow_begin_story();
	holders_stay();
	sim_sleep(sim_between(3 * SECOND, 5 * SECOND));
	server = slow_choose(founders());
	server->disk->writes_hang = sim_trait("hanging_writes", sim_one_in(3));
	sim_trace("the disk of %s takes no %s", server->name,
			  server->disk->writes_hang ? "writes" : "flushes");
	server->disk->hangs_until = sim.now + FOR_GOOD;
	demands.serving &= ~set_of(server);
	demands.unable = set_of(server);
	demands.new_leaders = server == progress_leader() ? 1 : 0;
	progress_demand(demands);
	sim_sleep(14 * SECOND);
}
