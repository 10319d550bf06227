/*-------------------------------------------------------------------------
 *
 * backend.c
 *	  Requests of SQL sessions, through the code that backends run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/backend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "storage/proc.h"

#include "backend.h"
#include "lockfree/parking.h"
#include "member/requests/author.h"
#include "member/shmem/usage.h"
#include "server.h"

typedef struct Backend
{
	SimProcess *process;		/* NULL: its slot is free */
	int			starts;			/* of the server, when it took the slot */
	Parking    *parking;		/* on which it is parked, or NULL */
	uint32		events;
} Backend;

/* Fewer than the MaxBackends of run.sh */
#define BACKENDS_PER_SERVER		30

static Backend backends[SIM_MAX_SERVERS][BACKENDS_PER_SERVER];

/* From these a backend learns which slot is its own */
#if PG_VERSION_NUM >= 170000
ProcNumber	MyProcNumber;
#else
static PGPROC my_proc;
PGPROC	   *MyProc = &my_proc;
#endif

static bool
is_free(const Backend *backend)
{
	return backend->process == NULL || backend->starts != sim.server->starts;
}

/* Finds the slot of a process, or a free one for NULL, and makes it "my slot" */
static Backend *
find_backend(const SimProcess *process)
{
	for (int i = 0; i < BACKENDS_PER_SERVER; i++)
	{
		Backend    *backend = &backends[sim.server->number][i];

		if (is_free(backend) ? process != NULL : backend->process != process)
			continue;
#if PG_VERSION_NUM >= 170000
		MyProcNumber = i;
#else
		my_proc.pgprocno = i;
#endif
		return backend;
	}
	return NULL;
}

int
backend_call(void (*function) (void *arg), void *arg)
{
	MemoryContext context = CurrentMemoryContext;
	Backend    *backend = find_backend(NULL);
	volatile int sqlstate = 0;

	if (backend == NULL)
	{
		sim_trace("all backends are busy");
		return ERRCODE_TOO_MANY_CONNECTIONS;
	}
	*backend = (Backend) {.process = sim.process, .starts = sim.server->starts};
	PG_TRY();
	{
		function(arg);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		sqlstate = geterrcode();
		if (sqlstate == ERRCODE_INTERNAL_ERROR)
			sim_fail_with_error();
		sim_trace("ERROR: %s", CopyErrorData()->message);
		FlushErrorState();
	}
	PG_END_TRY();
	backend->process = NULL;
	return sqlstate;
}

/* ---------- what they call ---------- */

/* The clients of one name are an application */
Application
usage_of_session(void)
{
	return usage_find(sim_process_name());
}

char *
session_author(void)
{
	return psprintf("%s at %s", sim_process_name(), sim.server->name);
}

void
parking_init(Parking *parking)
{
	pg_atomic_init_u32(&parking->wakeups, 0);
}

uint32
parking_ticket(Parking *parking)
{
	return pg_atomic_read_u32(&parking->wakeups);
}

void
park(Parking *parking, uint32 ticket, uint32 events, long timeout_ms,
	 uint32 wait_event)
{
	Backend    *backend = find_backend(sim.process);

	if (parking_ticket(parking) != ticket)
		return;
	backend->parking = parking;
	backend->events = events;
	(void) sim_wait(timeout_ms * MS);
	find_backend(sim.process)->parking = NULL;
}

void
unpark(Parking *parking, uint32 events)
{
	pg_atomic_fetch_add_u32(&parking->wakeups, 1);
	for (int i = 0; i < BACKENDS_PER_SERVER; i++)
	{
		Backend    *backend = &backends[sim.server->number][i];

		if (is_free(backend) || backend->parking != parking ||
			(backend->events & events) == 0)
			continue;
		raft_worker_note_output();
		sim_wake(backend->process);
	}
}

void
pg_usleep(long microseconds)
{
	sim_sleep(microseconds);
	(void) find_backend(sim.process);
}

void
before_shmem_exit(pg_on_exit_callback function, Datum arg)
{
}
