/*-------------------------------------------------------------------------
 *
 * faults.c
 *	  The faults of servers.  Those of the network are in network_faults.c.
 *
 * Each run leaves out about half of the kinds, and has the others with very
 * different weights.  A run that has a little of everything goes far in no
 * direction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/faults.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "faults.h"
#include "member/shmem/shutdown.h"
#include "network.h"
#include "operator.h"
#include "server.h"
#include "settings/settings.h"

/* A step of a long apply; more than a real one, so that there are fewer */
#define LONG_STEP		(10 * MS)

/* In a calm run, so long after a start the members are connected again */
#define SETTLE_TIME		(4 * SECOND)

typedef struct Fault
{
	const char *name;
	void		(*strike) (SimServer *server);
} Fault;

static ClockTime interval;
static ClockTime started_at;	/* of the last server */
static int	after_promise_one_in;
static int	after_renewal_one_in;
static int	at_point_one_in;
static int	one_round_one_in;
static int	hold_apply_one_in;
static SimDisk *backups[SIM_MAX_SERVERS];

/* Shorter or longer than an election timeout, or than a lease */
static ClockTime
choose_duration(void)
{
	return sim_one_in(2) ? sim_spread(MS, 8 * SECOND) :
		sim_between(MS, 3 * MS * setting_election_timeout);
}

/* The leader's faults are the most interesting */
static SimServer *
choose_server(void)
{
	SimServer  *leader = server_leader();

	return leader != NULL && sim_one_in(2) ? leader : sim_any_server();
}

/* ---------- the kinds ---------- */

static void
restart(void *arg)
{
	SimServer  *server = arg;

	if (!server->in_service || server->up)
		return;
	sim_server_start(server);
	started_at = sim.now;
}

static void
crash(SimServer *server)
{
	sim_server_crash(server);
	sim_after(choose_duration(), restart, server);
}

static void
crash_processes(SimServer *server)
{
	sim_server_kill(server);
	sim_after(choose_duration(), restart, server);
}

static void
crash_all(SimServer *server)
{
	while ((server = sim_any_server()) != NULL)
		crash(server);
}

static void
switch_off(void *arg)
{
	SimServer  *server = arg;
	SimDisk    *disk = server->disk;

	/* as in fence.c, a copy cannot say that its original has stopped */
	bool		closed = sim.launcher && (disk->closed || !disk->is_copy);

	if (!server->up)
		return;
	disk->flushed = disk_wal_end(disk);
	crash(server);
	disk->closed = closed;
}

/* What the postmaster does at a fast shutdown */
static void
shutdown_main(void *arg)
{
	if (shutdown_is_known())
		return;
	gauge_set(&member_shared->shutting_down, 1);
	raft_worker_terminate(sim.server);
	client_stop_gateway();
	while (sim.server->worker != NULL)
		sim_sleep(MS);
	sim_after(0, switch_off, sim.server);
}

void
faults_shut_down(SimServer *server)
{
	(void) sim_spawn(server, "postmaster", shutdown_main, NULL);
}

/* A careful operator restarts one member at a time */
static bool
all_are_settled(void)
{
	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
		if (s->in_service && (s->worker == NULL || s->terminated))
			return false;
	return sim.now > started_at + SETTLE_TIME;
}

static void
shut_down(SimServer *server)
{
	if (!sim.calm || all_are_settled())
		faults_shut_down(server);
}

static void
pause_server(SimServer *server)
{
	server->paused_until = sim.now + choose_duration();
}

static void
pause_worker(SimServer *server)
{
	sim_pause(server->worker_process, choose_duration());
}

static void
isolate(SimServer *server)
{
	network_isolate(server, choose_duration());
}

static void
change_disk_speed(SimServer *server)
{
	server->disk->flush_time = sim_spread(100, 300 * MS);
}

static void
hang_disk(SimServer *server)
{
	server->disk->hangs_until = sim.now + choose_duration();
	server->disk->writes_hang = sim_one_in(3);
}

static void
free_disk(void *arg)
{
	((SimDisk *) arg)->free_bytes = PG_INT64_MAX;
	((SimDisk *) arg)->wal_is_full = false;
}

static void
fill_disk(SimServer *server)
{
	server->disk->free_bytes = sim_between(0, (int64) setting_disk_reserve << 20);
	server->disk->wal_is_full = server->disk->free_bytes % 2 == 0;
	sim_after(SECOND + choose_duration(), free_disk, server->disk);
}

static void
change_speed(SimServer *server)
{
	server->work_time = sim_spread(1, 2 * MS);
}

static void
hold_applies(SimServer *server)
{
	server->held_until = sim.now + sim_between(100 * MS, 5 * SECOND);
}

static void
lock_relations(SimServer *server)
{
	server->locked_until = sim.now + choose_duration();
}

/* All members get another heartbeat interval and election timeout */
static void
change_timeouts(SimServer *server)
{
	setting_heartbeat_interval = sim_one_in(4) ? 50 : 100;
	setting_election_timeout = setting_heartbeat_interval *
		(int) sim_between(8, 12);
	for (int i = 0; i < sim.nservers; i++)
		sim.servers[i].reload = true;
}

static void
replace_disk(SimServer *server, SimDisk *disk)
{
	crash(server);
	server->disk = disk;
	backups[server->number] = NULL;
}

static void
lose_disk(SimServer *server)
{
	if (!operator_allows_loss(server))
		return;
	replace_disk(server, disk_create());
	sim_count("disks lost");
}

static void
back_up_or_restore(SimServer *server)
{
	if (backups[server->number] == NULL)
		backups[server->number] = disk_copy(server->disk);
	else if (operator_allows_loss(server))
	{
		replace_disk(server, backups[server->number]);
		sim_count("backups restored");
	}
}

/* Calm runs have only one of the first two */
static const Fault kinds[] = {
	{"fault: long applies", hold_applies},
	{"fault: planned restart", shut_down},
	{"fault: termination of the worker", raft_worker_terminate},
	{"fault: crash", crash},
	{"fault: crash of the processes", crash_processes},
	{"fault: crash of all servers", crash_all},
	{"fault: error of the worker", raft_worker_fail},
	{"fault: pause of the server", pause_server},
	{"fault: pause of the worker", pause_worker},
	{"fault: isolation", isolate},
	{"fault: speed of the disk", change_disk_speed},
	{"fault: hanging disk", hang_disk},
	{"fault: full disk", fill_disk},
	{"fault: speed of the processor", change_speed},
	{"fault: locked relations", lock_relations},
	{"fault: new timeouts", change_timeouts},
	{"fault: lost disk", lose_disk},
	{"fault: backup or restore", back_up_or_restore}
};

static int	weights[lengthof(kinds)];
static int	total_weight;

/* ---------- when they strike ---------- */

/* An event; arg is the server, or NULL for any */
static void
strike(void *arg)
{
	SimServer  *server = arg != NULL ? arg : choose_server();
	int64		lot;
	int			i = 0;

	if (sim.healed || total_weight == 0 || server == NULL || !server->up)
		return;
	for (lot = sim_between(1, total_weight); lot > weights[i]; i++)
		lot -= weights[i];
	sim_trace("%s, at %s", kinds[i].name, server->name);
	sim_count(kinds[i].name);
	kinds[i].strike(server);
}

static void
strike_repeatedly(void *arg)
{
	strike(NULL);
	if (!sim.healed)
		sim_after(sim_between(1, 2 * interval), strike_repeatedly, NULL);
}

void
faults_after_promise(void)
{
	if (sim_one_in(after_promise_one_in))
		sim_after(sim_spread(1, 2 * MS), strike, NULL);
}

static void
crash_leader(void *arg)
{
	if (sim.healed || server_leader() == NULL)
		return;
	if (sim_one_in(2))
		crash(server_leader());
	else
		crash_processes(server_leader());
}

void
faults_after_renewal(void)
{
	if (sim_one_in(after_renewal_one_in))
		sim_after(0, crash_leader, NULL);
}

static void
fail_worker(void *arg)
{
	if (!sim.healed && ((SimServer *) arg)->up)
		raft_worker_fail(arg);
}

/* FAULT_POINT() of the member: a fault strikes exactly here */
void
fault_point(const char *name)
{
	if (sim.healed || sim.checking || !sim_one_in(at_point_one_in))
		return;
	sim_trace("fault point \"%s\"", name);
	sim_count("faults at fault points");
	sim_after(0, sim_one_in(2) ? fail_worker : strike, sim.server);
	sim_sleep(0);
}

bool
fault_wanted(const char *name)
{
	if (strcmp(name, "hold_apply") != 0)
		return strcmp(name, "one_round") == 0 && sim_one_in(one_round_one_in);
	if (sim.now >= sim.server->held_until || sim.checking)
		return !sim.healed && sim_one_in(hold_apply_one_in);
	sim_work(LONG_STEP);
	return true;
}

void
faults_begin(void)
{
	interval = sim.calm ? 2 * SECOND : sim_spread(SECOND, 10 * SECOND);
	sim_after(sim_between(1, 2 * interval), strike_repeatedly, NULL);
	if (sim.calm)
	{
		/* in turns, so that a few seeds have both kinds */
		total_weight = weights[sim.seed % 16 == 4] = 1;
		sim_trait("long_applies", weights[0] != 0);
		sim_trait("planned_restarts", weights[1] != 0);
		return;
	}
	total_weight = weights[0] = sim_swarm(4, 30);
	for (size_t i = 1; i < lengthof(kinds); i++)
	{
		weights[i] = sim_swarm(1, 10);
		total_weight += weights[i];
	}
	after_promise_one_in = sim_swarm(10, 100);
	after_renewal_one_in = sim_one_in(4) ? (int) sim_between(3, 10) : 0;
	at_point_one_in = sim_swarm(100, 2000);
	hold_apply_one_in = sim_swarm(2, 20);
	one_round_one_in = sim_swarm(1, 10);
	sim_trait("many_faults", interval < 2 * SECOND);
	sim_trait("crashes_after_renewals", after_renewal_one_in != 0);
	sim_trait("fault_points", at_point_one_in != 0 && at_point_one_in < 500);
}

/* What lasts for a time ends by itself */
void
faults_heal(void)
{
	for (int i = 0; i < sim.nservers; i++)
	{
		SimServer  *server = &sim.servers[i];

		server->work_time = 1;
		server->disk->flush_time = Min(server->disk->flush_time, 10 * MS);
	}
}
