/*-------------------------------------------------------------------------
 *
 * scheduler.c
 *	  Simulated time: a heap of events, and processes that wait for them.
 *
 * A process is a coroutine.  So the raft worker can wait for a flush, be
 * paused or crash in the middle of a turn, and clients are straight-line code.
 *  Only one of them runs at a time, and only this file decides which.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/scheduler.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "utils/memutils.h"

#include "util/coroutine.h"
#include "sim.h"

/* A process lets time pass when its work adds up to this */
#define WORK_QUANTUM		200

/* More steps without any time passing are an endless loop */
#define MAX_STEPS_AT_ONCE	100000

typedef struct Event
{
	pairingheap_node node;
	ClockTime	at;
	uint64		number;			/* orders events of the same time */
	bool		queued;
	void		(*function) (void *arg);	/* NULL: arg is a process to
											 * resume */
	void	   *arg;
} Event;

/* It is never freed, so that a pointer to one that has ended does no harm */
struct SimProcess
{
	dlist_node	node;
	const char *name;
	SimServer  *server;
	void		(*function) (void *arg);
	void	   *arg;

	bool		ended;
	bool		waiting;		/* in sim_wait() */
	bool		woken;
	ClockTime	paused_until;
	ClockTime	work;			/* done, but the time has not passed yet */
	Event		resumption;

	MemoryContext memory;
	Coroutine  *coroutine;
};

Sim			sim;

static pairingheap *events;
static uint64 next_number;
static int	steps_at_once;
static dlist_head processes;

/* ---------- events ---------- */

static int
compare_events(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const Event *x = pairingheap_const_container(Event, node, a);
	const Event *y = pairingheap_const_container(Event, node, b);

	if (x->at != y->at)
		return x->at < y->at ? 1 : -1;
	return x->number < y->number ? 1 : -1;
}

void
sim_scheduler_begin(void)
{
	events = pairingheap_allocate(compare_events, NULL);
}

static void
cancel(Event *event)
{
	if (event->queued)
		pairingheap_remove(events, &event->node);
	event->queued = false;
}

static void
schedule(Event *event, ClockTime at)
{
	cancel(event);
	event->at = Max(at, sim.now);
	event->number = next_number++;
	event->queued = true;
	pairingheap_add(events, &event->node);
}

void
sim_after(ClockTime delay, void (*function) (void *arg), void *arg)
{
	Event	   *event = MemoryContextAllocZero(sim.memory, sizeof(Event));

	event->function = function;
	event->arg = arg;
	schedule(event, sim.now + delay);
}

/* ---------- switching ---------- */

/* From a process to the scheduler */
static void
suspend(void)
{
	SimServer  *server = sim.server;

	sim_check(!sim.checking,
			  "a check, or a turn that nothing has asked for, has to wait");
	coroutine_pause(sim.process->coroutine);
	sim_enter(server);
}

static void
free_process(SimProcess *process)
{
	cancel(&process->resumption);
	dlist_delete(&process->node);
	MemoryContextDelete(process->memory);
}

/* From the scheduler to a process, and back */
static void
resume(SimProcess *process)
{
	ClockTime	not_before = process->paused_until;

	if (process->server != NULL)
		not_before = Max(not_before, process->server->paused_until);
	if (not_before > sim.now)
	{
		schedule(&process->resumption, not_before);
		return;
	}
	sim.process = process;
	if (coroutine_run(process->coroutine))
		process->ended = true;
	sim.process = NULL;
	if (process->ended)
		free_process(process);
}

bool
sim_step(void)
{
	Event	   *event;

	if (pairingheap_is_empty(events))
		return false;
	event = pairingheap_container(Event, node, pairingheap_remove_first(events));
	event->queued = false;
	steps_at_once = event->at == sim.now ? steps_at_once + 1 : 0;
	sim_check(steps_at_once < MAX_STEPS_AT_ONCE, "time does not pass");
	sim.now = event->at;
	sim.steps++;
	sim_hash(&sim.now, sizeof(sim.now));
	if (event->function == NULL)
		resume(event->arg);
	else
	{
		event->function(event->arg);
		pfree(event);
	}
	sim_enter(NULL);
	return true;
}

/* ---------- processes ---------- */

static void
process_main(void)
{
	SimProcess *self = sim.process;

	sim_enter(self->server);
	MemoryContextSwitchTo(AllocSetContextCreate(self->memory, "its function",
												ALLOCSET_DEFAULT_SIZES));
	self->function(self->arg);
}

SimProcess *
sim_spawn(SimServer *server, const char *name, void (*function) (void *arg),
		  void *arg)
{
	SimProcess *process = MemoryContextAllocZero(sim.memory, sizeof(SimProcess));
	MemoryContext old;

	Assert(server == NULL || server->up);
	process->name = name;
	process->server = server;
	process->function = function;
	process->arg = arg;
	process->memory = AllocSetContextCreate(sim.memory, "simulated process",
											ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(process->memory);
	process->coroutine = coroutine_create(process_main);
	MemoryContextSwitchTo(old);
	dlist_push_tail(&processes, &process->node);
	process->resumption.arg = process;
	schedule(&process->resumption, sim.now);
	return process;
}

void
sim_kill(SimProcess *process)
{
	if (process == NULL || process->ended)
		return;
	process->ended = true;
	if (process == sim.process)
		suspend();
	else
		free_process(process);
}

void
sim_kill_all(SimServer *server)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &processes)
	{
		SimProcess *process = dlist_container(SimProcess, node, iter.cur);

		Assert(process->server != server || process != sim.process);
		if (process->server == server)
			sim_kill(process);
	}
}

const char *
sim_process_name(void)
{
	return sim.process == NULL ? "" : sim.process->name;
}

/* ---------- waiting ---------- */

void
sim_sleep(ClockTime duration)
{
	SimProcess *self = sim.process;

	schedule(&self->resumption, sim.now + self->work + duration);
	self->work = 0;
	suspend();
}

void
sim_work(ClockTime duration)
{
	sim.process->work += duration;
	if (sim.process->work >= WORK_QUANTUM)
		sim_sleep(0);
}

bool
sim_wait(ClockTime timeout)
{
	SimProcess *self = sim.process;
	bool		woken;

	if (!self->woken)
	{
		if (timeout != CLOCK_NEVER)
			schedule(&self->resumption, sim.now + timeout);
		self->waiting = true;
		suspend();
		self->waiting = false;
	}
	woken = self->woken;
	self->woken = false;
	return woken;
}

void
sim_wake(SimProcess *process)
{
	if (process == NULL || process->ended || process->woken)
		return;
	process->woken = true;
	if (process->waiting)
		schedule(&process->resumption, sim.now);
}

bool
sim_is_woken(void)
{
	return sim.process->woken;
}

void
sim_pause(SimProcess *process, ClockTime duration)
{
	if (process != NULL)
		process->paused_until = Max(process->paused_until, sim.now + duration);
}
