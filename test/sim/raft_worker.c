/*-------------------------------------------------------------------------
 *
 * raft_worker.c
 *	  The process that drives the member, as src/member/worker/worker.c does.
 *
 * The member gets a turn only after input, or when its timers say so.  So a
 * wake-up that it forgets is lost here as in a real server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/raft_worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "disk.h"
#include "forks.h"
#include "ledger.h"
#include "member/links/peers.h"
#include "member/membership/takeover.h"
#include "member/worker/leave.h"
#include "member/worker/machine.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "member/upkeep/shrink.h"
#include "network.h"
#include "repairs.h"
#include "server.h"
#include "takeovers.h"
#include "util/subxact.h"
#include "workload.h"

/* A worker that has run so many turns without sleeping will never sleep */
#define MAX_TURNS_IN_A_ROW	20000

/* What a turn takes, besides its reads and flushes */
#define TURN_TIME			20

static int	probe_one_in;

/* The last term in which a leader was seen, and which one */
static uint64 led_term;
static uint64 led_by;

/* The highest index that any member has applied, and its term */
static uint64 applied_index;
static uint64 applied_term;

/* The highest commit index on which a member may have acted */
static uint64 committed;

static bool probing;

void
raft_worker_begin(void)
{
	probe_one_in = sim_swarm(2, 20);
	sim_trait("many_probes", probe_one_in != 0 && probe_one_in < 4);
}

/* ---------- checks ---------- */

static void
check_leader(void)
{
	if (worker->role != MEMBER_LEADER || worker->meta.term < led_term)
		return;
	sim_check(worker->meta.term > led_term || worker->meta.member_id == led_by,
			  "term " UINT64_FORMAT " has two leaders", led_term);
	if (worker->meta.term > led_term)
		sim_count("leaders elected");
	led_term = worker->meta.term;
	led_by = worker->meta.member_id;
}

static void
check_applied(void)
{
	if (worker->applied <= applied_index)
		return;
	sim_check(worker->applied_term >= applied_term,
			  "entry " UINT64_FORMAT " has an older term than one before it",
			  worker->applied);
	applied_index = worker->applied;
	applied_term = worker->applied_term;
	if (applied_index >= committed)
		workloads_applied();
}

/* The next tick would hide a message that is held for too long */
static void
check_held(const HeldMessage *held, const char *what)
{
	if (held->until == 0)
		return;
	sim_count(what);
	sim_check(held->until <= clock_plus_ms(clock_now(), SPARE_MS) &&
			  machine_next_turn() <= held->until,
			  "a message is held back for too long");
}

static void
check_dispatch(void)
{
	for (int i = 0; i < worker->npeers && worker->role == MEMBER_LEADER; i++)
	{
		const Peer *peer = &worker->peers[i];

		check_held(&peer->held_round, "turns that hold a round back");
		check_held(&peer->held_append, peer->held_append.msg.n_entries > 0 ?
				   "turns that hold entries back" : "turns that hold a commit back");
	}
}

/* This would do harm only after a crash that no leader follows */
static void
check_secret(void)
{
	SimDisk    *disk = sim.server->disk;
	const Quorum__StoreMeta *meta;

	if (worker->raft == NULL || worker->store == NULL ||
		worker->cluster_uid != 0 || worker->meta.keeps_store)
		return;
	meta = store_meta(worker->store);
	if (meta->secret.len == 0 ||
		meta->configuration_index != meta->applied_index)
		return;

	/* the flush of a snapshot follows at once, as that of the log does */
	sim_check(Max(disk->flushed, worker->lsn_written) == disk_wal_end(disk),
			  "a crash could take the cluster's secret away again");
}

void
raft_worker_note_output(void)
{
	struct raft_status status;

	sim_check(!probing, "the member has gone to sleep, but had to send or answer");
	if (worker == NULL || worker->raft == NULL)
		return;
	raft_status(worker->raft, &status);
	committed = Max(committed, status.commit);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern void __real_publish_revision(int64 revision, KeyGroups changed);
extern void __wrap_publish_revision(int64 revision, KeyGroups changed);

/* NOLINTEND(bugprone-reserved-identifier) */

/* The history has each revision before any client hears of it */
void
__wrap_publish_revision(int64 revision, KeyGroups changed)
{
	if (!sim.forks)
		history_look();
	check_secret();
	__real_publish_revision(revision, changed);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern enum raft_rc __real_raft_persisted(struct raft *raft, raft_seq seq);
extern enum raft_rc __wrap_raft_persisted(struct raft *raft, raft_seq seq);

/* NOLINTEND(bugprone-reserved-identifier) */

/* This would do harm only if a quorum crashed at the same moment */
enum raft_rc
__wrap_raft_persisted(struct raft *raft, raft_seq seq)
{
	sim_check(seq < worker->seq_written ||
			  worker->lsn_written <= sim.server->disk->flushed,
			  "a write that is not flushed counts as durable");
	return __real_raft_persisted(raft, seq);
}

static uint64
last_index(void)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	return status.last;
}

/*
 * The member says that it has nothing to do, and neither input has come nor
 * time has passed.  If a turn does something all the same, it has forgotten to
 * ask for that turn.  In a real server the next tick would hide that.
 */
static void
probe_for_lost_wakeup(void)
{
	uint64		last = last_index();
	uint64		applied = worker->applied;
	const char *work;

	probing = sim.checking = true;
	machine_turn(SIM_LOG, SIM_TREE);
	probing = sim.checking = false;
	work = worker->raft == NULL ? "stop its core" :
		worker->applied != applied ? "apply" :
		last_index() != last ? "propose" : NULL;
	sim_check(work == NULL, "the member has gone to sleep, but had to %s", work);
}

/* ---------- the process ---------- */

static bool
wants_turn(void)
{
	return sim_is_woken() || machine_next_turn() <= clock_now();
}

static void
end_worker(void *arg)
{
	SimServer  *server = arg;

	if (server->terminated)
		raft_worker_fail(server);
}

static void
call_machine_turn(void *arg)
{
	machine_turn(SIM_LOG, SIM_TREE);
}

/* Only a run with bad pages may have errors, and only those about them */
static bool
is_expected(const ErrorData *error)
{
	return sim.damage && storage_error_is_damage(error->sqlerrcode);
}

/* As src/member/process/failure.c.  The process ends here. */
static void
fail_of_damage(const ErrorData *error)
{
	sim_trace("ERROR: %s", error->message);
	sim_count("damage: workers that fail");
	if (!sim.server->terminated)
		damage_note_failure(true);
	sim.server->terminated = true;
	sim_after(0, end_worker, sim.server);
	for (;;)
		sim_sleep(SECOND);
}

static void
run_turn(void)
{
	uint64		steps = sim.steps;
	const ErrorData *error;

	if (sim.server->reload && !worker->applying)
	{
		sim.server->reload = false;
		machine_reload();
	}
	if (worker->phase <= PHASE_IDLE && takeover_refusal()[0] != '\0')
	{
		machine_idle(takeover_refusal());
		return;
	}
	if (sim.now < sim.server->locked_until && !worker->applying)
	{
		machine_locked_out();
		return;
	}
	if (sim.seed % 3 == 0 && !sim.healed && sim_one_in(200))
		(void) shrink_request();
	error = subxact_try(call_machine_turn, NULL, is_expected);
	if (error != NULL)
		fail_of_damage(error);
	if (sim.forks)
		forks_check_member();
	if (sim.takeover)
		takeovers_check_member();
	if (sim.damage)
		repairs_check_member();
	if (worker->raft == NULL)
		return;
	sim.checking = true;
	/* each cluster, and each history of one, has its own terms */
	if (!sim.recovers && !sim.forks)
	{
		check_leader();
		check_applied();
	}
	if (phase_takes_part())
		check_dispatch();
	ledger_look();
	sim.checking = false;
	if (sim.steps == steps && !wants_turn() && sim_one_in(probe_one_in))
		probe_for_lost_wakeup();
}

/* Without a fault, nobody has to wait for an election timeout */
static void
check_planned_end(const Leave *leave)
{
	SimServer  *leader = server_leader();

	sim_check(leader != NULL && leader != sim.server,
			  "the worker ends, and no other member leads");
	sim_check(!clock_exceeds(leave->told_at, clock_now(),
							 setting_election_timeout),
			  "the worker has taken an election timeout to end");
	sim_check(member_shared->caller_procno < 0,
			  "the worker ends before the gateway");
}

static void
worker_main(void *arg)
{
	Leave		leave = {0};
	int			in_a_row = 0;

	sim.server->terminated = false;
	machine_create(CurrentMemoryContext);
	sim.server->worker = worker;
	member_shared->worker_procno = server_procno(sim.process);
	for (;;)
	{
		ClockTime	until = machine_next_turn();
		bool		due;

		in_a_row = wants_turn() ? in_a_row + 1 : 0;
		sim_check(in_a_row < MAX_TURNS_IN_A_ROW, "the member never sleeps");
		if (sim.server->terminated)
			until = Min(until, clock_plus_ms(clock_now(), POLL_MS));
		due = server_wait_until(until) || machine_next_turn() <= clock_now();
		sim_work(TURN_TIME);
		if (leave_is_done(&leave, sim.server->terminated))
			break;
		if (due)
			run_turn();
	}
	if (sim.calm)
		check_planned_end(&leave);
	sim_count("workers that end as planned");
	sim_after(0, end_worker, sim.server);
	sim_sleep(SECOND);
}

void
raft_worker_start(SimServer *server)
{
	server->worker_process = sim_spawn(server, "worker", worker_main, NULL);
}

/* In the place of the postmaster */
static void
start_again(void *arg)
{
	sim_sleep(sim_spread(MS, 2 * SECOND));
	if (!shutdown_is_known())
		raft_worker_start(sim.server);
}

void
raft_worker_fail(SimServer *server)
{
	SimServer  *old;

	if (server->worker == NULL)
		return;
	old = sim_enter(server);
	sim_trace("worker ends");
	machine_exit();
	network_worker_ends(server, false);
	sim_kill(server->worker_process);
	server->worker = NULL;
	server->worker_process = NULL;
	(void) sim_spawn(server, "postmaster", start_again, NULL);
	sim_enter(old);
}

void
raft_worker_terminate(SimServer *server)
{
	server->terminated = true;
	sim_wake(server->worker_process);
}
