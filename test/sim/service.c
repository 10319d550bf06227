/*-------------------------------------------------------------------------
 *
 * service.c
 *	  The oracle for what a member says of its service.
 *
 * A member that says that it serves has the leader's changes in time, and
 * answers its writer.  A member of a majority that works never sends its
 * clients away, however slow that majority is, as long as its raft workers run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/service.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/reports/serving.h"
#include "member/state/timeouts.h"
#include "member/worker/flush.h"
#include "server.h"
#include "service.h"

/* Enough looks for the time that is promised */
#define SAMPLES			1024

/* What the leader had applied at a look; 0 if there was none */
typedef struct Sample
{
	ClockTime	time;
	uint64		applied;
} Sample;

static Sample samples[SAMPLES];
static uint64 nsamples;

/* By server: the last look at which it has not claimed to serve */
static ClockTime declined_at[SIM_MAX_SERVERS];

/* The last look at which a worker of the majority has missed its tick */
static ClockTime stood_still_at;

static Serving
serving_of(SimServer *server)
{
	SimServer  *old;
	Serving		serving;

	if (!server->up || server->worker == NULL)
		return SERVING_SOON;
	old = sim_enter(server);
	serving = member_serving();
	sim_enter(old);
	return serving;
}

bool
service_is_claimed(SimServer *server)
{
	return serving_of(server) == SERVING;
}

/* What each leader has had during the promised time; 0 if that is not known */
static uint64
applied_by_leaders(void)
{
	ClockTime	since = sim.now - SERVES_FOR_MS * MS * 11 / 10;
	uint64		least = PG_UINT64_MAX;

	for (uint64 i = 1; i <= Min(nsamples, SAMPLES); i++)
	{
		const Sample *sample = &samples[(nsamples - i) % SAMPLES];

		least = Min(least, sample->applied);
		if (sample->time <= since)
			return least;
	}
	return 0;
}

/* A write may be lost once, and then wait for a member that is behind */
static void
check_writer(SimServer *server, ClockTime steady_since)
{
	ClockTime	limit = 2 * SERVES_FOR_MS * MS + progress_pace();
	ClockTime	since = Max(steady_since, declined_at[server->number]);

	if (!progress_expects_answer(server))
		return;
	since = Max(since, progress_writing_since(server));
	sim_check(sim.now - since <= limit,
			  "%s says that it serves, but has answered no write in %d ms",
			  server->name, (int) (limit / MS));
}

/*
 * Does its own flush keep a member from following this leader?  The leader
 * hears of a later term only when that is on the disk.  And the apply goes
 * ahead of a flush only while the WAL buffers have room.
 */
static bool
waits_for_own_disk(SimServer *server, const SimServer *leader)
{
	SimServer  *old;
	bool		waits;

	if (!server->up || server->worker == NULL || server->worker->raft == NULL)
		return false;
	old = sim_enter(server);
	waits = worker->meta.term > leader->worker->meta.term ||
		flush_delays_apply();
	sim_enter(old);
	return waits;
}

/* A leader whose own link or disk is slow may keep the others waiting */
static bool
must_serve(SimServer *server, const Demands *demands, ClockTime steady_since)
{
	SimServer  *leader = progress_leader();

	return (set_of(server) & demands->serving) != 0 && leader != NULL &&
		(set_of(leader) & demands->laggard) == 0 &&
		!waits_for_own_disk(server, leader) &&
		sim.now - Max(steady_since, stood_still_at) > SERVES_FOR_MS * MS;
}

/* A worker that hangs in a write or a flush neither asks nor confirms */
static void
look_at_workers(ServerSet set)
{
	foreach_server(server, set)
	{
		if (server->up && progress_stands_still(server))
			stood_still_at = sim.now;
	}
}

void
service_look(const Demands *demands, ClockTime steady_since)
{
	SimServer  *leader = server_leader();
	uint64		due;

	samples[nsamples++ % SAMPLES] = (Sample) {
		sim.now, leader != NULL ? leader->worker->applied : 0
	};
	due = applied_by_leaders();
	look_at_workers(demands->serving | (leader != NULL ? set_of(leader) : 0));
	foreach_server(server, founders())
	{
		Serving		serving = serving_of(server);

		if (serving != SERVING)
			declined_at[server->number] = sim.now;
		else
		{
			sim_check(server->worker->applied >= due,
					  "%s says that it serves, but lacks changes that are overdue",
					  server->name);
			check_writer(server, steady_since);
		}
		sim_check(!serving_is_lapse(serving) ||
				  !must_serve(server, demands, steady_since),
				  "%s sends its clients away: %s", server->name,
				  serving_is_lapse(serving) ? serving_describe(serving) : "");
	}
}
