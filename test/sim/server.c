/*-------------------------------------------------------------------------
 *
 * server.c
 *	  A server: its start, its crash, and its shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/server.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/mman.h>

#include "storage/shmem.h"
#include "utils/memutils.h"

#include "bad_pages.h"
#include "client.h"
#include "disk.h"
#include "member/shmem/stats.h"
#include "member/shmem/wakeup.h"
#include "member/shmem.h"
#include "network.h"
#include "server.h"
#include "settings/settings.h"
#include "takeovers.h"
#include "workload.h"

/* An area of shared memory */
typedef struct Area
{
	MemoryContextCallback callback;
	void	   *start;
	Size		size;
} Area;

static List *numbered;			/* processes, by server_procno() */

void
servers_begin(void)
{
	sim.nservers = SIM_MAX_SERVERS;
	for (int i = 0; i < sim.nservers; i++)
	{
		SimServer  *server = &sim.servers[i];

		server->number = i;
		snprintf(server->name, sizeof(server->name), "n%d", i);
		server->work_time = sim_spread(1, 20);
		server->disk = disk_create();
	}
}

SimServer *
sim_enter(SimServer *server)
{
	SimServer  *old = sim.server;

	sim.server = server;
	worker = server == NULL ? NULL : server->worker;
	member_shared = server == NULL ? NULL : server->shared;
	if (server != NULL)
	{
		setting_member_name = server->name;
		setting_initial_cluster = server->initial_cluster;
		setting_initial_cluster_state = server->initial_cluster_state;
	}
	return old;
}

SimServer *
sim_any_server(void)
{
	int			first = (int) sim_between(0, sim.nservers - 1);
	int			stride = (int) sim_between(1, sim.nservers - 1);

	StaticAssertStmt(SIM_MAX_SERVERS == 7, "the number must be prime");
	for (int i = 0; i < sim.nservers; i++)
		if (sim.servers[(first + i * stride) % sim.nservers].up)
			return &sim.servers[(first + i * stride) % sim.nservers];
	return NULL;
}

SimServer *
server_leader(void)
{
	SimServer  *leader = NULL;

	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
		if (s->worker != NULL && s->worker->role == MEMBER_LEADER &&
			(leader == NULL || s->worker->meta.term > leader->worker->meta.term))
			leader = s;
	return leader;
}

uint64
server_snapshots(SimServer *server)
{
	SimServer  *old = sim_enter(server);
	MemberStats stats;

	member_get_stats(&stats);
	sim_enter(old);
	return stats.counters[STAT_SNAPSHOTS_RECEIVED];
}

/* ---------- shared memory ---------- */

static void
unmap_area(void *arg)
{
	Area	   *area = arg;

	munmap(area->start, area->size);
}

/* Most of it is never touched, and then costs nothing */
void *
ShmemInitStruct(const char *name, Size size, bool *found)
{
	Area	   *area = MemoryContextAlloc(sim.server->memory, sizeof(Area));

	area->size = size;
	area->start = mmap(NULL, size, PROT_READ | PROT_WRITE,
					   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (area->start == MAP_FAILED)
		elog(ERROR, "could not map memory for \"%s\": %m", name);
	area->callback.func = unmap_area;
	area->callback.arg = area;
	MemoryContextRegisterResetCallback(sim.server->memory, &area->callback);
	*found = false;
	return area->start;
}

/* ---------- start and end ---------- */

void
sim_server_start(SimServer *server)
{
	SimServer  *old = sim_enter(server);

	Assert(!server->up);
	sim_trace("server starts");
	server->in_service = server->up = true;
	server->starts++;
	server->paused_until = server->locked_until = 0;

	/* the monotonic clock begins anew with the machine */
	server->clock_offset = sim_spread(SECOND, 1000 * SECOND) - sim.now;
	server->memory = AllocSetContextCreate(sim.memory, "simulated server",
										   ALLOCSET_DEFAULT_SIZES);
	disk_recover(server);
	member_shmem_init();
	server->shared = member_shared;

	if (sim.damage)
		bad_pages_start_server(server);
	flusher_start(server);
	raft_worker_start(server);
	detour_start_courier(server);
	client_start_gateway(server);
	if (sim.takeover)
		takeovers_start_server(server);
	else
		workloads_start(server);
	sim_enter(old);
}

/*
 * Has this copy of a stopped member not yet stored what it is?  After a crash
 * it could not show that any more, and the operator would copy the disk again.
 */
static bool
is_fresh_copy(const SimServer *server)
{
	return server->disk->is_copy && server->disk->closed &&
		(server->worker == NULL || server->worker->phase != PHASE_QUARANTINED);
}

void
sim_server_crash(SimServer *server)
{
	SimServer  *old = sim_enter(server);
	bool		is_copied_again = is_fresh_copy(server);

	Assert(server->up);
	sim_trace("server crashes");
	network_worker_ends(server, true);
	sim_kill_all(server);
	disk_crash(server);
	server->disk->closed = is_copied_again;
	MemoryContextDelete(server->memory);
	server->up = false;
	server->memory = NULL;
	server->shared = NULL;
	server->worker = NULL;
	server->worker_process = NULL;
	server->gateway = NULL;
	sim_enter(old);
}

void
sim_server_kill(SimServer *server)
{
	network_worker_ends(server, false);
	sim_server_crash(server);
}

void
sim_server_retire(SimServer *server)
{
	if (server->up)
		sim_server_crash(server);
	server->in_service = false;
	server->disk = disk_create();
}

/* ---------- waking ---------- */

int
server_procno(SimProcess *process)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);

	numbered = lappend(numbered, process);
	MemoryContextSwitchTo(old);
	return list_length(numbered) - 1;
}

void
wake_procno(int procno)
{
	if (procno < 0)
		return;
	raft_worker_note_output();
	sim_wake(list_nth(numbered, procno));
}

void
wake_worker(void)
{
	sim_wake(sim.server->worker_process);
}

bool
server_wait_until(ClockTime time)
{
	return sim_wait(time == CLOCK_NEVER ? time : Max(time - clock_now(), 0));
}
