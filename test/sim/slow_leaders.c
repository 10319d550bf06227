/*-------------------------------------------------------------------------
 *
 * slow_leaders.c
 *	  Stories of slow runs about changes of leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow_leaders.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "holders.h"
#include "network.h"
#include "operator.h"
#include "progress.h"
#include "slow.h"

/* ---------- frequent changes ---------- */

static void
hurry(void *arg)
{
	holders_hurry(arg);
}

/* It has a successor when this returns, and is back */
static void
crash_leader(SimServer *leader)
{
	sim_count("slow: leaders that crash");
	if (sim_one_in(2))
		sim_server_kill(leader);
	else
		sim_server_crash(leader);
	(void) slow_await_leader();
	sim_server_start(leader);
}

/* The others take it for dead, while it still answers renewals */
static void
lock_leader_out(SimServer *leader)
{
	ClockTime	heartbeat = setting_heartbeat_interval * MS;

	sim_count("slow: leaders that all refuse");
	network_firewall(leader, founders(), true, sim_spread(100 * MS, SECOND));
	sim_after(sim_between(MS, 2 * heartbeat), hurry, leader);
}

/*
 * Leadership moves while commands of a distant follower are on their way.  It
 * has sent them to the new leader when the old one's refusals arrive.
 */
static void
outrun_follower(Demands demands)
{
	SimServer  *distant = slow_choose(~set_of(slow_await_leader()));
	ClockTime	round_trip = ELECTION_TIMEOUT / 3;

	network_delay(distant, round_trip);
	demands.pace += 3 * round_trip;
	progress_demand(demands);
	for (int i = 0; i < 6; i++)
	{
		SimServer  *leader = slow_await_leader();

		network_route(leader, distant)->latency =
			sim_between(round_trip, 2 * round_trip);
		operator_move_leader(slow_choose(~(set_of(leader) | set_of(distant))));
		sim_sleep(sim_between(ELECTION_TIMEOUT, 2 * ELECTION_TIMEOUT));
		network_delay(distant, round_trip);
	}
}

/* No leader lasts as long as a lease */
void
story_of_restless_leaders(void)
{
	Demands		demands = progress_default_demands();
	ClockTime	reign = sim_spread(200 * MS, 2 * SECOND);
	int			crash_one_in = sim_swarm(1, 4);
	int			refuse_one_in = sim_swarm(2, 6);
	ClockTime	end;

	sim_trait("refused_leaders", refuse_one_in != 0);
	slow_begin_story();
	demands.serving = 0;
	demands.new_leaders = INT_MAX;
	progress_demand(demands);
	for (end = sim.now + 25 * SECOND; sim.now < end;)
	{
		SimServer  *leader;

		sim_sleep(sim_between(reign / 2, reign));
		leader = slow_await_leader();
		if (sim_one_in(refuse_one_in))
		{
			lock_leader_out(leader);
			sim_sleep(SECOND);
			continue;
		}

		/* a renewal that only this leader knows of */
		holders_hurry(leader);
		sim_sleep(sim_spread(100, 20 * MS));
		if (sim_one_in(crash_one_in))
			crash_leader(leader);
		else
			operator_move_leader(slow_choose(~set_of(leader)));
	}
	outrun_follower(demands);
}

/* ---------- a leader that is dead, and one that only seems so ---------- */

static void
write_once(void *arg)
{
	sim_check(progress_put("p", 8), "a write after a crash has failed");
}

/* The leader's processes crash, and its machine says so */
void
story_of_crashes(void)
{
	Demands		demands = progress_default_demands();
	int			split_votes = 0;

	slow_begin_story();
	demands.serving = 0;
	demands.new_leaders = 1;
	for (int i = 0; i < 3; i++)
	{
		SimServer  *leader = slow_await_leader();
		uint64		term = leader->worker->meta.term;
		ClockTime	crashed_at = sim.now;
		ClockTime	pause;
		ClockTime	allowed = ELECTION_TIMEOUT / 2;

		progress_demand(demands);
		sim_server_kill(leader);
		(void) client_visit(slow_choose(~set_of(leader)), write_once, NULL);
		pause = sim.now - crashed_at;

		/* a split vote is rare, so one in a run may cost more time */
		if (slow_await_leader()->worker->meta.term > term + 1)
		{
			split_votes++;
			if (split_votes == 1)
				allowed += 2 * ELECTION_TIMEOUT;
		}
		sim_check(pause <= allowed,
				  "writes have paused for %d ms after a crash of the leader's processes",
				  (int) (pause / MS));
		sim_sleep(sim_spread(MS, 2 * SECOND));
		sim_server_start(leader);
		slow_settle(founders());
	}
}

/* Break one connection between the leader and one of a set, in any direction */
static void
break_one(SimServer *leader, ServerSet set, bool silently)
{
	SimServer  *other = slow_choose(set);

	sim_trace("a connection of %s is %s", other->name,
			  silently ? "dropped" : "reset");
	sim_count("slow: single connections broken");
	if (sim_one_in(2))
		network_break_one(leader, other, silently);
	else
		network_break_one(other, leader, silently);
}

/*
 * Connections of the leader are reset while commands are on them.  Writes
 * through all members must succeed, and none twice.
 */
static void
reset_busy_connections(SimServer *leader)
{
	Demands		demands = progress_default_demands();
	ClockTime	round_trip = ELECTION_TIMEOUT / 10;

	network_delay(leader, round_trip);
	demands.pace += ELECTION_TIMEOUT + 5 * round_trip;
	progress_demand(demands);
	for (int i = 0; i < 12; i++)
	{
		SimServer  *follower = slow_choose(founders() & ~set_of(leader));

		while (!progress_is_writing(follower))
			sim_sleep(10 * MS);
		sim_trace("connections of %s are reset", follower->name);
		sim_count("slow: busy connections reset");
		if (sim_one_in(2))
			network_strand(follower, leader, sim_between(1, demands.pace));
		else
			network_reset(follower, leader, 2);
		network_reset(leader, follower, 2);
		sim_sleep(demands.pace);
	}
	network_heal();
}

/*
 * Anything happens between the leader and a minority, and single connections to
 * the others are reset.  The leader must stay.
 */
void
story_of_firewalls(void)
{
	Demands		demands = progress_default_demands();
	SimServer  *leader;
	ServerSet	minority;
	bool		drops_single = sim_one_in(2);

	slow_settle(founders());
	leader = slow_await_leader();
	minority = slow_choose_minority(~set_of(leader));

	/* a member that still hears the leader does not send its clients away */
	foreach_server(server, drops_single ? founders() & ~minority : founders())
		holders_add(server);
	reset_busy_connections(leader);

	demands.serving = set_of(leader);
	demands.pace += ELECTION_TIMEOUT / 2;	/* for connecting again */
	progress_demand(demands);
	for (int i = 0; i < 12; i++)
	{
		int64		choice = sim_between(1, 4);

		if (choice == 1)
			break_one(leader, founders() & ~minority & ~set_of(leader), false);
		else if (choice == 2)
			break_one(leader, minority, drops_single);
		else
		{
			sim_trace("a firewall %s servers %x",
					  choice == 3 ? "refuses" : "drops", minority);
			sim_count("slow: firewalls");
			network_firewall(leader, minority, choice == 3,
							 sim_spread(10 * MS, 8 * SECOND));
		}
		sim_sleep(sim_between(ELECTION_TIMEOUT, 2 * ELECTION_TIMEOUT));
	}
}
