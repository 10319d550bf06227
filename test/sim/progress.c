/*-------------------------------------------------------------------------
 *
 * progress.c
 *	  The promises of progress about writes and leaders.
 *
 * - Writes succeed at the pace of the majority.
 * - Leadership comes to rest, and no election takes long.
 *
 * A client in each server writes a few times a second.  Its writes and the
 * leader are looked at all the time, so a failure is near its cause.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "client.h"
#include "holders.h"
#include "progress.h"
#include "server.h"
#include "service.h"
#include "workload.h"

#define LOOK_EVERY			(10 * MS)

/* What a write takes at most, where disks and links are fast */
#define FAST_PACE			(250 * MS)

/* So many election timeouts leave room for several split votes */
#define ELECTION_TIMEOUTS	12

static enum
{
	BEFORE_DEMANDS,
	DURING_DEMANDS,
	AFTER_DEMANDS
}			stage;

static Demands demands;
static ClockTime demanded_at;
static int	new_leaders;		/* since then */

static uint64 led_term;			/* of the last leader */
static ClockTime led_at;		/* the last look that has found a leader */
static ClockTime unled_at;		/* and the last that has found none, or a new
								 * one */
static ClockTime leaderless;

/* By server: when the present write has begun, or CLOCK_NEVER */
static ClockTime writing_since[SIM_MAX_SERVERS];

/* By server: how many snapshots it had installed then */
static uint64 snapshots_before[SIM_MAX_SERVERS];

/* The number of the last put, with which its value begins */
static uint64 last_put;

/* ---------- checks ---------- */

SimServer *
progress_leader(void)
{
	SimServer  *leader = server_leader();

	if (leader == NULL || (set_of(leader) & demands.unable) != 0 ||
		leader->worker->applied_term != leader->worker->meta.term)
		return NULL;
	return leader;
}

ClockTime
progress_leaderless(void)
{
	return leaderless;
}

/*
 * Nothing moves leadership away from a member whose link is slow, or whose disk
 * stalls for moments.  All writes go through it, so it is no minority.
 */
ClockTime
progress_pace(void)
{
	SimServer  *leader = server_leader();

	if (leader != NULL && (set_of(leader) & demands.laggard) != 0)
		return demands.pace + 3 * ELECTION_TIMEOUT;
	return demands.pace;
}

static void
check_rest(void)
{
	SimServer  *leader = server_leader();

	if (leader == NULL || leader->worker->meta.term <= led_term)
		return;
	led_term = leader->worker->meta.term;
	unled_at = sim.now;
	new_leaders++;
	sim_check(new_leaders <= demands.new_leaders,
			  "leadership does not rest: %s is new leader number %d",
			  leader->name, new_leaders);
}

bool
progress_stands_still(SimServer *server)
{
	SimServer  *old = sim_enter(server);
	ClockTime	silence = clock_now() - gauge_get(&member_shared->worker_seen);

	sim_enter(old);
	return silence > setting_heartbeat_interval * MS + LOOK_EVERY;
}

static void
check_election(void)
{
	if (progress_leader() != NULL)
	{
		/* nobody can renew a lease then either */
		if (progress_stands_still(progress_leader()))
			leaderless += LOOK_EVERY;
		led_at = sim.now;
		return;
	}
	unled_at = sim.now;
	leaderless += LOOK_EVERY;
	sim_check(sim.now - led_at <= demands.election,
			  "no leader has come in %d ms", (int) (demands.election / MS));
}

static void
check_pace(const SimServer *server)
{
	ClockTime	since = writing_since[server->number];

	if (!server->up || since == CLOCK_NEVER)
		return;
	since = Max(since, Max(unled_at, demanded_at));
	sim_check(sim.now - since <= progress_pace(),
			  "a write through %s takes more than the %d ms of the majority",
			  server->name, (int) (progress_pace() / MS));
}

/* Each key has one writer, so the numbers of its puts only grow */
static void
check_order(const Change *change)
{
	if (change->key[0] != 'p' || change->before == NULL)
		return;
	sim_check(change->value_head > change->before->value_head,
			  "a put of key \"%s\" is done twice, or too late", change->key);
}

static void
look(void *arg)
{
	if (stage != DURING_DEMANDS)
		return;
	check_rest();
	check_election();
	foreach_server(server, demands.serving)
		check_pace(server);
	service_look(&demands, Max(unled_at, demanded_at));
	holders_look();
	sim_after(LOOK_EVERY, look, NULL);
}

/* ---------- the clients ---------- */

bool
progress_put(const char *key, int64 bytes)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;

	put.key = bytes_of_string(key);
	put.value = bytes_of(palloc0(bytes), bytes);
	last_put++;
	memcpy(put.value.data, &last_put, sizeof(last_put));
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &put;
	if (client_execute(&command, &result) != OUTCOME_DONE)
		return false;
	sim_check(result->error != STORE_NO_SPACE, "the alarm NOSPACE is on");
	return result->error == STORE_OK;
}

bool
progress_is_writing(const SimServer *server)
{
	return writing_since[server->number] != CLOCK_NEVER;
}

bool
progress_expects_answer(SimServer *server)
{
	return progress_is_writing(server) &&
		server_snapshots(server) == snapshots_before[server->number];
}

ClockTime
progress_writing_since(const SimServer *server)
{
	return writing_since[server->number];
}

static bool
writer_step(void *arg)
{
	ClockTime  *since = &writing_since[sim.server->number];
	bool		done;

	sim_sleep(sim_between(100 * MS, 700 * MS));
	if (stage != DURING_DEMANDS)
		return false;
	*since = sim.now;
	snapshots_before[sim.server->number] = server_snapshots(sim.server);
	done = progress_put(psprintf("p%d", sim.server->number), 8);
	sim_check(done || (set_of(sim.server) & demands.serving) == 0 ||
			  *since < demanded_at || stage != DURING_DEMANDS,
			  "a write through the majority has failed");
	*since = CLOCK_NEVER;
	return true;
}

static void
progress_start(SimServer *server)
{
	writing_since[server->number] = CLOCK_NEVER;
	if (stage != DURING_DEMANDS)
		return;
	client_spawn(server, "writer", writer_step, NULL);
	holders_start(server);
}

static bool
progress_begin(void)
{
	return sim.slow;
}

const Workload progress_workload = {
	.begin = progress_begin,
	.start = progress_start,
	.changed = check_order
};

/* ---------- demands ---------- */

Demands
progress_default_demands(void)
{
	Demands		usual = {.serving = founders(), .pace = FAST_PACE};

	usual.election = ELECTION_TIMEOUTS * ELECTION_TIMEOUT;
	return usual;
}

void
progress_demand(Demands new_demands)
{
	SimServer  *leader = server_leader();

	demands = new_demands;
	demanded_at = led_at = sim.now;
	led_term = leader != NULL ? leader->worker->meta.term : 0;
	new_leaders = 0;
	if (stage == DURING_DEMANDS)
		return;
	stage = DURING_DEMANDS;
	foreach_server(server, founders())
	{
		if (server->up)
			progress_start(server);
	}
	sim_after(LOOK_EVERY, look, NULL);
}

void
progress_end(void)
{
	stage = AFTER_DEMANDS;
	holders_end();
}
