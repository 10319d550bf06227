/*-------------------------------------------------------------------------
 *
 * slow.c
 *	  The operator of slow runs, and what its stories share.
 *
 * A slow run begins as an ordinary one.  When its faults end, a story leaves a
 * majority that can work, keeps other faults for good, and demands progress
 * (progress.c, holders.c).  Only then is everything healed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "disk.h"
#include "history.h"
#include "holders.h"
#include "network.h"
#include "operator.h"
#include "progress.h"
#include "report.h"
#include "slow.h"

typedef struct Story
{
	const char *name;
	void		(*play) (void);
} Story;

static const Story stories[SLOW_STORIES] = {
	{"slow: story of a minority", story_of_minority},
	{"slow: story of a slow cluster", story_of_slow_cluster},
	{"slow: story of catching up", story_of_catching_up},
	{"slow: story of a stall", story_of_stall},
	{"slow: story of restless leaders", story_of_restless_leaders},
	{"slow: story of crashes", story_of_crashes},
	{"slow: story of firewalls", story_of_firewalls},
	{"slow: story of falling behind", story_of_falling_behind},
	{"slow: story of proxies", story_of_proxies},
	{"slow: story of half connections", story_of_half_connections},
	{"slow: story of greedy applications", story_of_greed}
};

typedef struct Flicker
{
	ServerSet	set;
	ClockTime	hang;
	ClockTime	rest;
} Flicker;

static bool story_is_over;
static ServerSet settling;

/* ---------- servers ---------- */

SimServer *
slow_choose(ServerSet set)
{
	for (;;)
	{
		SimServer  *server = &sim.servers[sim_between(0, sim.nfounders - 1)];

		if ((set_of(server) & set) != 0)
			return server;
	}
}

ServerSet
slow_choose_minority(ServerSet set)
{
	ServerSet	minority = 0;

	for (int i = 0; i < (sim.nfounders - 1) / 2; i++)
		minority |= set_of(slow_choose(set & ~minority));
	return minority;
}

void
slow_stop(SimServer *server)
{
	if (server->up)
		sim_server_crash(server);
	server->in_service = false;
}

SimServer *
slow_await_leader(void)
{
	while (progress_leader() == NULL)
		sim_sleep(10 * MS);
	return progress_leader();
}

/* Some of the ordinary faults outlast the time in which they strike */
static bool
has_fault(const SimServer *server)
{
	return server->terminated || server->reload ||
		server->paused_until > sim.now || server->held_until > sim.now ||
		server->locked_until > sim.now || server->disk->hangs_until > sim.now ||
		server->disk->free_bytes != PG_INT64_MAX;
}

static bool
is_settled(SimServer *server)
{
	const SimServer *leader = progress_leader();

	if (leader == NULL || !operator_sees_voter(server) || has_fault(server))
		return false;
	if (progress_stands_still(server) || server->worker->disk != DISK_FINE ||
		server->worker->applied_term != leader->worker->meta.term ||
		server->worker->applied + 3 < leader->worker->applied)
		return false;
	foreach_server(other, settling & ~set_of(server))
	{
		if (!network_works(server, other))
			return false;
	}
	return true;
}

/* Twice, since a leader may be about to be deposed by what was before */
void
slow_settle(ServerSet set)
{
	settling = set;
	operator_await(set, is_settled, "the majority does not come to work");
	sim_sleep(2 * ELECTION_TIMEOUT);
	operator_await(set, is_settled, "the majority does not come to work");
	operator_expect("the story does not end");
	sim_trace("servers %x have settled", set);
}

void
slow_begin_story(void)
{
	slow_settle(founders());
	foreach_server(server, founders())
		holders_add(server);
	progress_demand(progress_default_demands());
}

/* ---------- faults that last ---------- */

static void
flicker_again(void *arg)
{
	const Flicker *flicker = arg;

	if (story_is_over)
		return;
	sim_trace("the disks of servers %x hang for %d ms", flicker->set,
			  (int) (flicker->hang / MS));
	foreach_server(server, flicker->set)
		server->disk->hangs_until = sim.now + flicker->hang;
	sim_after(flicker->hang + flicker->rest, flicker_again, arg);
}

void
slow_flicker(ServerSet set, ClockTime hang, ClockTime rest)
{
	Flicker    *flicker = MemoryContextAlloc(sim.memory, sizeof(Flicker));

	*flicker = (Flicker) {set, hang, rest};
	flicker_again(flicker);
}

static void
freeze_again(void *arg)
{
	if (story_is_over)
		return;
	((SimServer *) arg)->paused_until = sim.now + 2 * SECOND;
	sim_after(SECOND, freeze_again, arg);
}

void
slow_freeze(SimServer *server)
{
	freeze_again(server);
}

static void
heal(void)
{
	sim_trace("the story is over");
	story_is_over = true;
	progress_end();
	network_heal();
	foreach_server(server, founders())
	{
		server->disk->flush_time = MS;
		server->disk->bandwidth = 0;
		server->disk->hangs_until = 0;
		if (!server->up)
			sim_server_start(server);
	}
}

/* ---------- the operator ---------- */

void
slow_main(void *arg)
{
	const Story *story = &stories[SLOW_STORY(sim.seed)];

	/* to found a cluster, a majority is not enough */
	operator_await(founders(), operator_sees_voter, "no cluster is founded");
	while (!sim.healed)
		sim_sleep(MS);
	foreach_server(server, founders())
		server->disk->writes_hang = false;

	/* no client gives up before the checks do */
	setting_request_timeout = 100000;
	sim_trace("%s", story->name);
	sim_count(story->name);
	story->play();
	(void) slow_await_leader();
	heal();
	*(bool *) arg = true;
}
