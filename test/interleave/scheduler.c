/*-------------------------------------------------------------------------
 *
 * scheduler.c
 *	  Runs the processes of a scenario in the order that a seed chooses.
 *
 * A process is a coroutine with its own copy of the variables that private.ld
 * collects.  Each seed runs in a child of the program.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/scheduler.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/wait.h>
#include <ucontext.h>
#include <unistd.h>

#include "common/pg_prng.h"

#include "interleave.h"

#define MAX_STEPS				1000000
#define STACK_BYTES				(256 * 1024)
#define PRIVATE_BYTES			((Size) (private_end - private_begin))

typedef struct Process
{
	void		(*function) (void);
	const bool *awaited;
	bool		is_client;
	bool		started;
	bool		ended;
	bool		has_timeout;
	int			held_until;		/* before this step, all others go first */
	char	   *variables;
	ucontext_t	context;
	char		stack[STACK_BYTES];
} Process;

extern char private_begin[];
extern char private_end[];

int			me = -1;
bool		crashed;

static Process processes[MAX_PROCESSES];
static int	nprocesses;
static char *postmaster_variables;
static ucontext_t scheduler;
static pg_prng_state prng;
static int	steps;

/* Each seed has its own odds, as "one in so many"; 0: never */
static struct
{
	int			change;
	int			hold;
	int			hold_at_lock;
	int			timeout;
	int			signal;
	int			kill;
}			odds;

void
fail(const char *format, ...)
{
	va_list		args;

	printf("step %d, process %d: ", steps, me);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	printf("\n");
	exit(1);
}

int
random_below(int n)
{
	return (int) (pg_prng_uint32(&prng) % n);
}

bool
one_in(int n)
{
	return n > 0 && random_below(n) == 0;
}

/* ---------- in a process ---------- */

void
yield(void)
{
	swapcontext(&processes[me].context, &scheduler);
}

static void
hold(int most_steps)
{
	processes[me].held_until = steps + random_below(most_steps);
	yield();
}

void
step(void)
{
	if (++steps > MAX_STEPS)
		fail("the run does not end");
	if (!crashed && one_in(odds.kill))
	{
		crashed = processes[me].ended = true;
		yield();
	}
	if (one_in(odds.signal))
		server_signal(one_in(2));
	if (one_in(odds.hold))
		hold(2000);
	else if (one_in(odds.change))
		yield();
}

/* Between two critical sections, a delay matters most */
void
step_to_lock(void)
{
	step();
	if (one_in(odds.hold_at_lock))
		hold(500);
}

void
wait_until(const bool *condition)
{
	processes[me].awaited = condition;
	if (!*condition)
		yield();
	processes[me].awaited = NULL;
}

bool
wait_or_time_out(const bool *condition)
{
	if (one_in(odds.timeout))
		hold(300);
	else
	{
		processes[me].has_timeout = true;
		wait_until(condition);
		processes[me].has_timeout = false;
	}
	return *condition;
}

void
restart(void)
{
	processes[me].started = false;
	processes[me].ended = crashed;
	yield();
	abort();
}

static void
process_main(void)
{
	server_begin_process();
	processes[me].function();
	server_end_process();
	processes[me].ended = true;
}

/* ---------- between them ---------- */

void
start_worker(void (*function) (void))
{
	check(nprocesses < MAX_PROCESSES);
	processes[nprocesses].function = function;
	processes[nprocesses++].variables = malloc(PRIVATE_BYTES);
}

void
start_client(void (*function) (void))
{
	start_worker(function);
	processes[nprocesses - 1].is_client = true;
}

/* After a crash, a client can count only on its timeouts */
static bool
can_run(const Process *process)
{
	return !process->ended &&
		(process->awaited == NULL || *process->awaited ||
		 (crashed && process->is_client && process->has_timeout));
}

static int
choose(void)
{
	int			first = random_below(nprocesses);
	int			held = -1;

	for (int i = 0; i < nprocesses; i++)
	{
		int			n = (first + i) % nprocesses;

		if (!can_run(&processes[n]))
			continue;
		if (processes[n].held_until <= steps)
			return n;
		held = n;
	}
	return held;
}

static void
resume(Process *process)
{
	if (!process->started)
	{
		process->started = true;
		memcpy(process->variables, postmaster_variables, PRIVATE_BYTES);
		getcontext(&process->context);
		process->context.uc_stack.ss_sp = process->stack;
		process->context.uc_stack.ss_size = STACK_BYTES;
		process->context.uc_link = &scheduler;
		makecontext(&process->context, process_main, 0);
	}
	memcpy(private_begin, process->variables, PRIVATE_BYTES);
	swapcontext(&scheduler, &process->context);
	memcpy(process->variables, private_begin, PRIVATE_BYTES);
}

/* One that waits for a lock after a crash is left to the postmaster */
static int
unfinished_client(void)
{
	for (int i = 0; i < nprocesses; i++)
		if (processes[i].is_client && !processes[i].ended &&
			(!crashed || can_run(&processes[i])))
			return i;
	return -1;
}

static void
run(long seed)
{
	int			client;

	pg_prng_seed(&prng, seed);
	odds.change = 4 << random_below(7);
	odds.hold = 32 << random_below(7);
	odds.hold_at_lock = 4 << random_below(4);
	odds.timeout = one_in(3) ? 0 : 2 << random_below(3);
	odds.signal = one_in(2) ? 0 : 200 << random_below(4);
	odds.kill = one_in(4) ? 200 << random_below(6) : 0;
	server_begin();
	scenario_begin();
	postmaster_variables = malloc(PRIVATE_BYTES);
	memcpy(postmaster_variables, private_begin, PRIVATE_BYTES);
	while ((client = unfinished_client()) >= 0)
	{
		me = choose();
		if (me < 0)
			fail("nobody wakes process %d", client);
		resume(&processes[me]);
	}
}

int
main(int argc, char **argv)
{
	if (argc != 3)
	{
		fprintf(stderr, "usage: %s FIRST_SEED LAST_SEED\n", argv[0]);
		return 2;
	}
	for (long seed = atol(argv[1]); seed <= atol(argv[2]); seed++)
	{
		pid_t		child = fork();
		int			status = -1;

		if (child == 0)
		{
			run(seed);
			return 0;
		}
		if (child < 0 || waitpid(child, &status, 0) < 0 || status != 0)
		{
			printf("seed %ld FAILED (wait status %d)\n", seed, status);
			return 1;
		}
	}
	return 0;
}
