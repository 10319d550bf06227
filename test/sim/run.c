/*-------------------------------------------------------------------------
 *
 * run.c
 *	  One run: options from the seed, a time with faults, and the progress after it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/run.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "clocks.h"
#include "disk.h"
#include "faults.h"
#include "forks.h"
#include "ledger.h"
#include "member/shmem/shared.h"
#include "network.h"
#include "operator.h"
#include "report.h"
#include "server.h"
#include "settings/settings.h"
#include "workload.h"

/* After the faults, everything must be done within this time */
#define PROGRESS_WITHIN		(120 * SECOND)

static const Workload *const all_workloads[] = {
	&key_workload, &bulk_workload, &lease_workload, &lock_workload,
	&watch_workload, &command_workload, &import_workload, &retention_workload,
	&poll_workload, &progress_workload, &stage_workload
};

static const Workload *workloads[lengthof(all_workloads)];
static int	nworkloads;
static bool clients_are_done;

/* ---------- the workloads of this run ---------- */

void
workloads_start(SimServer *server)
{
	for (int i = 0; i < nworkloads; i++)
		if (workloads[i]->start != NULL && !clients_are_done)
			workloads[i]->start(server);
}

void
workloads_changed(const Change *change)
{
	for (int i = 0; i < nworkloads; i++)
		if (workloads[i]->changed != NULL)
			workloads[i]->changed(change);
}

void
workloads_applied(void)
{
	for (int i = 0; i < nworkloads; i++)
		if (workloads[i]->applied != NULL)
			workloads[i]->applied();
}

/* ---------- the beginning ---------- */

static bool
suits_run(const Workload *workload)
{
	/* the stories of a slow run bring their own load */
	if (sim.slow)
		return workload == &key_workload || workload == &lease_workload ||
			workload == &progress_workload;
	return !sim.forks && workload->administers == sim.administered;
}

/* Those that are the same on all servers */
static void
choose_settings(void)
{
	setting_heartbeat_interval = sim_one_in(4) ? 50 : 100;
	setting_election_timeout = setting_heartbeat_interval * 10;
	setting_catchup_entries = (int) sim_spread(10, 1000);
	setting_lease_checkpoint_interval = sim_one_in(4) ? 300 :
		(int) sim_between(1, 2);
	setting_request_timeout = sim.calm ? 60000 : (int) sim_spread(2000, 10000);
	setting_listen_client_urls = "http://localhost:2379";	/* for its slots */
	setting_corrupt_check_interval = 0; /* needs a real process */
	setting_auto_rejoin = sim.launcher;
	if (sim.administered && sim_one_in(4))
		setting_auto_compaction_retention = "5s";
	sim_trait("checkpoints", setting_lease_checkpoint_interval <= 2);
	sim_trait("short_log", setting_catchup_entries < 32);
	sim_trait("long_timeout", setting_request_timeout > 5000);
}

/* ---------- the end ---------- */

/* What has not happened yet since the faults ended; NULL if everything has */
static const char *
missing_progress(void)
{
	const char *missing = NULL;

	if (!operator_is_done())
		return operator_awaited();
	if (sim.forks)
		return NULL;
	for (int i = 0; i < nworkloads && missing == NULL; i++)
		if (workloads[i]->missing != NULL)
			missing = workloads[i]->missing();
	for (int i = 0; i < sim.nservers && missing == NULL; i++)
	{
		SimServer  *server = &sim.servers[i];

		if (!server->in_service)
			continue;
		sim_enter(server);
		if (server->worker == NULL ||
			!(sim.administered ? ledger_is_current() :
			  member_published_revision() == history_revision()))
			missing = psprintf("%s does not catch up", server->name);
		else if (gauge_get(&member_shared->shrink_done) <
				 gauge_get(&member_shared->shrink_asked))
			missing = psprintf("%s does not shrink", server->name);
		sim_enter(NULL);
	}
	return missing;
}

static void
report_damage(const char *relation, BlockNumber block, const char *finding,
			  void *arg)
{
	sim_fail("block %u of \"%s\": %s", block, relation, finding);
}

/* Nothing that was acknowledged is lost, on any member */
static void
check_stores(void)
{
	sim.checking = true;
	for (int i = 0; i < sim.nservers; i++)
	{
		if (!sim.servers[i].in_service)
			continue;
		sim_enter(&sim.servers[i]);
		sim_check(sim.administered || sim.forks ||
				  history_check_read(0, history_revision()) != 0,
				  "the store cannot be read");
		storage_check(SIM_TREE, STORAGE_TREE, report_damage, NULL);
		storage_check(SIM_LOG, STORAGE_LOG, report_damage, NULL);
	}
}

static void
direct_run(void *arg)
{
	bool	   *over = arg;
	const char *missing;
	ClockTime	deadline;

	if (sim.forks)
		forks_await_end_of_faults();
	else if (sim.slow)
		sim_sleep(sim_between(3 * SECOND, 15 * SECOND));
	else
		sim_sleep(sim_between(20 * SECOND, 60 * SECOND));
	sim_trace("the faults end");
	sim.healed = true;
	faults_heal();
	network_heal();

	deadline = sim.now + PROGRESS_WITHIN;
	if (sim.recovers || sim.forks || sim.slow)
		deadline += PROGRESS_WITHIN;
	while ((missing = missing_progress()) != NULL)
	{
		sim_check(sim.now < deadline, "no progress: %s", missing);
		sim_sleep(250 * MS);
	}
	clients_are_done = true;
	retention_play_nights();
	check_stores();
	*over = true;
}

void
sim_run(uint64 seed, bool tracing)
{
	bool		over = false;

	sim.seed = seed;
	sim.tracing = tracing;
	sim.memory = AllocSetContextCreate(TopMemoryContext, "simulation",
									   ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(sim.memory);
	sim_trace_messages();
	PG_TRY();
	{
		sim_seed_random(seed);
		sim.calm = sim_trait("calm", seed % 8 == 4);
		sim.administered = IS_ADMINISTERED(seed);
		sim.recovers = sim_trait("recoveries",
								 sim.administered && seed % 8 == 7);
		sim.forks = HAS_FORKS(seed);
		sim.takeover = HAS_TAKEOVER(seed);
		sim.damage = HAS_DAMAGE(seed);
		sim.slow = IS_SLOW(seed);
		sim.launcher = sim.forks;
		sim_trait("ordinary", !sim.calm && !sim.administered && !sim.forks &&
				  !sim.takeover && !sim.damage && !sim.slow);
		choose_settings();
		sim_scheduler_begin();
		history_begin();
		servers_begin();
		raft_worker_begin();
		for (size_t i = 0; i < lengthof(all_workloads); i++)
			if (suits_run(all_workloads[i]) && all_workloads[i]->begin())
				workloads[nworkloads++] = all_workloads[i];
		network_begin();
		network_faults_begin();
		faults_begin();
		clocks_begin();
		operator_begin();
		(void) sim_spawn(NULL, "run", direct_run, &over);
		while (!over)
			sim_check(sim_step(), "nothing happens any more");
	}
	PG_CATCH();
	{
		sim_fail_with_error();
	}
	PG_END_TRY();
	report->duration = sim.now;
}
