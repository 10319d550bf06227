/*-------------------------------------------------------------------------
 *
 * holders.c
 *	  The promises of progress about leases.
 *
 * - A lease that nobody renews ends within twice its TTL, plus the time without
 *   a leader.
 * - A lease stays while its holder renews it.  The holder waits for each
 *   answer, and goes elsewhere only if its server is down or sends it away.
 *
 * leases.c checks that neither ends earlier than an answer has promised.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/holders.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "holders.h"
#include "leases.h"
#include "member/courier/courier.h"
#include "progress.h"

typedef struct Holder
{
	SimLease   *lease;
	SimServer  *server;			/* through which it renews */
	int			starts;			/* of that server */
	SimProcess *process;
	bool		waits;			/* for an answer */
} Holder;

typedef struct Abandoned
{
	const SimLease *lease;
	ClockTime	at;				/* when its last answer came */
	ClockTime	leaderless;		/* progress_leaderless() then */
} Abandoned;

static List *holders;
static List *abandoned;
static SimProcess *abandoners[SIM_MAX_SERVERS];
static bool stay;
static bool over;

/* ---------- leases that are renewed ---------- */

/* In a process of its own, since only renewals pass a worker that hangs */
static void
ask_time_left(void *arg)
{
	leases_ask_time_left(arg);
}

static void
holder_main(void *arg)
{
	Holder	   *holder = arg;
	SimLease   *lease = holder->lease;

	while (!over && holder->process == sim.process)
	{
		bool		renewed;

		holder->waits = true;
		renewed = leases_renew(lease) > 0;
		if (holder->process != sim.process)
			return;
		holder->waits = false;
		if (renewed && sim_one_in(4))
			(void) sim_spawn(sim.server, "holder", ask_time_left, lease);
		sim_sleep(renewed ? lease->ttl * SECOND / 3 : 100 * MS);
	}
}

static void
connect_to(Holder *holder, SimServer *server)
{
	sim_trace("the holder of lease " INT64_FORMAT " goes to %s",
			  holder->lease->id, server->name);
	holder->server = server;
	holder->starts = server->starts;
	holder->waits = false;
	holder->process = sim_spawn(server, "holder", holder_main, holder);
}

static void
grant(void *arg)
{
	((Holder *) arg)->lease = leases_grant(sim_between(5, 8));
}

void
holders_add(SimServer *server)
{
	Holder	   *holder = MemoryContextAllocZero(sim.memory, sizeof(Holder));
	MemoryContext old;

	(void) client_visit(server, grant, holder);
	sim_check(holder->lease != NULL, "%s grants no lease", server->name);
	old = MemoryContextSwitchTo(sim.memory);
	holders = lappend(holders, holder);
	MemoryContextSwitchTo(old);
	connect_to(holder, server);
}

void
holders_stay(void)
{
	stay = true;
}

/* As leader_is_out_of_reach() of the gateway, which is not simulated */
static bool
sends_clients_away(SimServer *server)
{
	SimServer  *old = sim_enter(server);
	bool		away = member_lacks_leader(setting_election_timeout) &&
		!courier_has_leader(3 * (int64) setting_election_timeout);

	sim_enter(old);
	return away;
}

static void
look_at_holder(Holder *holder)
{
	SimServer  *server = holder->server;

	sim_check(holder->lease->ended == 0,
			  "lease " INT64_FORMAT " has ended, although it is renewed through %s",
			  holder->lease->id, server->name);
	if (stay)
		return;
	if (server->up && server->starts == holder->starts &&
		!(holder->waits && sends_clients_away(server)))
		return;
	server = sim_any_server();
	if (!sends_clients_away(server))
		connect_to(holder, server);
}

/* ---------- leases that are abandoned ---------- */

static void
abandon(const SimLease *lease)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Abandoned  *entry = palloc(sizeof(Abandoned));

	*entry = (Abandoned) {lease, sim.now, progress_leaderless()};
	abandoned = lappend(abandoned, entry);
	MemoryContextSwitchTo(old);
}

/* A renewal without an answer may take effect at any time, and tells nothing */
static bool
abandoner_step(void *arg)
{
	SimLease   *lease;
	int64		answer = 1;

	abandoners[sim.server->number] = sim.process;
	sim_sleep(sim_between(100 * MS, SECOND));
	if (over)
		return false;
	lease = leases_grant(sim_between(2, 6));
	if (lease == NULL)
		return true;
	while (answer > 0 && !over && !sim_one_in(3))
	{
		(void) sim_wait(sim_between(MS, lease->ttl * SECOND));
		answer = leases_renew(lease);
	}
	if (answer <= 0)
		return true;
	abandon(lease);

	/* later changes of leader would hide that the next one counts too little */
	(void) sim_spawn(sim_any_server(), "holder", ask_time_left, lease);
	return true;
}

void
holders_start(SimServer *server)
{
	client_spawn(server, "abandon", abandoner_step, NULL);
}

void
holders_hurry(SimServer *server)
{
	sim_wake(abandoners[server->number]);
}

/*
 * A new leader adds an election timeout, and a checkpoint makes that last.  And
 * the revocation is a write, which may have to wait for the one before it.
 */
static void
look_at_abandoned(const Abandoned *entry)
{
	ClockTime	leaderless = progress_leaderless() - entry->leaderless;
	ClockTime	age = sim.now - entry->at;
	int64		checkpoints =
		(entry->lease->ttl - 1) / setting_lease_checkpoint_interval;
	ClockTime	grace = (1 + checkpoints) * ELECTION_TIMEOUT +
		2 * progress_pace();

	sim_check(age - leaderless <= 2 * entry->lease->ttl * SECOND + grace,
			  "lease " INT64_FORMAT " of %d s still lives %d ms after its last renewal, %d ms of them without a leader",
			  entry->lease->id, (int) entry->lease->ttl, (int) (age / MS),
			  (int) (leaderless / MS));
}

void
holders_look(void)
{
	ListCell   *cell;

	foreach(cell, holders)
		look_at_holder(lfirst(cell));
	foreach(cell, abandoned)
	{
		const Abandoned *entry = lfirst(cell);

		if (entry->lease->ended == 0)
		{
			look_at_abandoned(entry);
			continue;
		}
		sim_count("slow: abandoned leases that end in time");
		abandoned = foreach_delete_current(abandoned, cell);
	}
}

void
holders_end(void)
{
	over = true;
}
