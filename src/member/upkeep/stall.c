/*-------------------------------------------------------------------------
 *
 * stall.c
 *	  Why a worker shows no progress.
 *
 * A worker is excused if another one in its place would fare no better: it
 * waits for the disk, for a user's lock, for a processor, or for work.  The
 * kernel's state of the process and PostgreSQL's wait event tell that.  Both
 * are read without a lock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/stall.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "member/shmem/shared.h"
#include "member/upkeep/stall.h"
#include "member/volume/disk_probe.h"
#include "settings/settings.h"

/* Numbers of fields in /proc/PID/stat; see proc(5) */
#define FIELD_STATE				3
#define FIELD_UTIME				14
#define FIELD_STIME				15

typedef struct Task
{
	char		state;			/* '?' if the kernel does not tell */
	uint64		ticks;
} Task;

static Task
read_task(int pid)
{
	Task		task = {.state = '?'};
	char		text[512];
	char	   *field;
	ssize_t		len;
	int			fd;

	/* the time of its other threads does not count */
	snprintf(text, sizeof(text), "/proc/%d/task/%d/stat", pid, pid);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return task;
	len = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[Max(len, 0)] = '\0';

	field = strrchr(text, ')');
	for (int i = FIELD_STATE; field != NULL && i <= FIELD_STIME; i++)
	{
		field = strchr(field + 1, ' ');
		if (field != NULL && i == FIELD_STATE)
			task.state = field[1];
		else if (field != NULL && i >= FIELD_UTIME)
			task.ticks += strtoull(field, NULL, 10);
	}
	return task;
}

static bool
is_stopped(Task task)
{
	return task.state == 'T' || task.state == 't';
}

static uint32
wait_class(const volatile PGPROC *proc)
{
	return proc->wait_event_info & 0xFF000000U;
}

/* Page faults have no wait event, and some filesystems have no state D */
static bool
waits_for_disk(const PGPROC *proc, Task task)
{
	return task.state == 'D' ||
		(wait_class(proc) == PG_WAIT_IO && !is_stopped(task));
}

static bool
anybody_waits_for_disk(void)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const PGPROC *proc = &ProcGlobal->allProcs[i];
		int			pid = proc->pid;

		/* an entry that is free can still have the pid of its last owner */
		if (pid != 0 && proc->procLatch.owner_pid == pid &&
			waits_for_disk(proc, read_task(pid)))
			return true;
	}
	return false;
}

/* Whoever reads the server log from a pipe may wait for a disk too */
static bool
log_is_blocked(void)
{
	struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};

	return poll(&output, 1, 0) == 0;
}

Stall
stall_examine(int procno, uint64 *ticks)
{
	const PGPROC *proc = &ProcGlobal->allProcs[procno];
	Task		task = read_task(all_progress[procno].pid);
	bool		has_run = task.ticks != *ticks;

	*ticks = task.ticks;
	if (waits_for_disk(proc, task))
		return STALL_DISK;
	if (is_stopped(read_task(PostmasterPid)))
		return STALL_NONE;
	if (is_stopped(task))
		return STALL_STOPPED;
	if (wait_class(proc) == PG_WAIT_LOCK)
		return STALL_NONE;
	if (task.state == 'R')
		return has_run ? STALL_SPINS : STALL_NONE;
	if (wait_class(proc) == PG_WAIT_EXTENSION)
		return all_progress[procno].idle && !proc->procLatch.is_set ?
			STALL_NONE : STALL_SLEEPS;

	if (log_is_blocked())
		return STALL_NONE;

	/* PostgreSQL does not record for whom a process waits */
	if (wait_class(proc) != 0 && anybody_waits_for_disk())
		return STALL_DISK;

	/*
	 * Some calls have no wait event, such as PostgreSQL's flushes for a new
	 * file of the WAL, or a write to the server log.  Without the state D, a
	 * wait in them looks like any sleep.
	 */
	if (disk_probe_is_late())
		return STALL_DISK;
	return wait_class(proc) == PG_WAIT_LWLOCK ? STALL_LWLOCK : STALL_SLEEPS;
}

bool
stall_is_excused(Stall stall)
{
	return stall == STALL_NONE || stall == STALL_DISK;
}

static bool
has_made_no_step(const Progress *worker)
{
	return worker->pid != 0 && worker->steps == worker->seen_steps;
}

bool
stall_raft_worker_waits_for_disk(void)
{
	int			procno = member_shared->worker_procno;

	return procno >= 0 && has_made_no_step(&all_progress[procno]) &&
		all_progress[procno].stall == STALL_DISK;
}

bool
stall_is_evident(const Progress *worker)
{
	return has_made_no_step(worker) && !stall_is_excused(worker->stall) &&
		worker->stalled_for >= MIN_STALL_TIMEOUT;
}

const char *
stall_describe(Stall stall)
{
	switch (stall)
	{
		case STALL_STOPPED:
			return "It is stopped by a signal or a debugger.";
		case STALL_SPINS:
			return "It uses the processor, but finishes nothing.";
		case STALL_LWLOCK:
			return "It waits for a lightweight lock that is not released.";
		default:
			return "It sleeps, and waits neither for the disk nor for a user's lock.";
	}
}
