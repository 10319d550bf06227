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
#include "progress.h"

typedef struct Holder
{
	SimLease   *lease;
	SimServer  *server;			/* through which it renews */
	int			starts;			/* of that server */
	SimProcess *process;
} Holder;

typedef struct Abandoned
{
	const SimLease *lease;
	ClockTime	at;				/* when its last answer came */
	ClockTime	leaderless;		/* progress_leaderless() then */
} Abandoned;

static List *holders;
static List *abandoned;
static ServerSet may_leave;
static SimProcess *abandoners[SIM_MAX_SERVERS];
static bool over;

/* ---------- leases that are renewed ---------- */

static void move_on(Holder *holder);

static void
holder_main(void *arg)
{
	Holder	   *holder = arg;

	while (!over && holder->process == sim.process)
	{
		if (leases_renew(holder->lease) > 0)
		{
			if (sim_one_in(4))
				leases_ask_time_left(holder->lease);
			sim_sleep(holder->lease->ttl * SECOND / 3);
			continue;
		}
		sim_sleep(100 * MS);
		if (holder->process == sim.process &&
			(set_of(sim.server) & may_leave) != 0)
			move_on(holder);
	}
}

static void
connect_to(Holder *holder, SimServer *server)
{
	sim_trace("the holder of lease " INT64_FORMAT " goes to %s",
			  holder->lease->id, server->name);
	holder->server = server;
	holder->starts = server->starts;
	holder->process = sim_spawn(server, "holder", holder_main, holder);
}

static void
move_on(Holder *holder)
{
	SimServer  *server = sim_any_server();

	while (server == holder->server)
		server = sim_any_server();
	sim_count("slow: holders that go elsewhere");
	connect_to(holder, server);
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
holders_may_leave(SimServer *server)
{
	may_leave |= set_of(server);
}

/* As the gateway, which is not simulated */
static bool
sends_clients_away(SimServer *server)
{
	SimServer  *old = sim_enter(server);
	bool		hangs = member_worker_hangs() > 0;

	sim_enter(old);
	return hangs;
}

static void
look_at_holder(Holder *holder)
{
	SimServer  *server = holder->server;

	sim_check(holder->lease->ended == 0,
			  "lease " INT64_FORMAT " has ended, although it is renewed through %s",
			  holder->lease->id, server->name);
	if (!server->up || server->starts != holder->starts ||
		((set_of(server) & may_leave) != 0 && sends_clients_away(server)))
		move_on(holder);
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
	if (answer > 0)
		abandon(lease);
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
 * The revocation is a write, and may have to wait for the one before it.  So
 * the time of two writes is added.
 */
static void
look_at_abandoned(const Abandoned *entry)
{
	ClockTime	leaderless = progress_leaderless() - entry->leaderless;
	ClockTime	age = sim.now - entry->at;

	sim_check(age - leaderless <=
			  2 * entry->lease->ttl * SECOND + 2 * progress_pace(),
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
