/*-------------------------------------------------------------------------
 *
 * shutdown.c
 *	  Is the server being shut down?
 *
 * A process that receives SIGTERM does not know whether the whole server stops
 * or only this process.  After a smart shutdown was requested, the processes
 * receive no signal at all until the last client has disconnected.  So this file
 * reads the state that the postmaster writes into postmaster.pid for pg_ctl.
 * The postmaster writes it before it sends any signal.
 *
 * But systemd stops a unit of etcd with SIGTERM to all its processes at once.
 * So a signal from the launcher's parent also means that the server stops.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/shutdown.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "utils/pidfile.h"

#include "member/process/launcher.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"

/* The working directory of all processes is the data directory */
#define PID_FILE				"postmaster.pid"

static pid_t supervisor;
static volatile sig_atomic_t told_by_supervisor = false;

static void
handle_sigterm(int signo, siginfo_t *info, void *context)
{
	int			saved_errno = errno;

	if (info->si_pid == supervisor)
	{
		told_by_supervisor = true;
		(void) kill(PostmasterPid, SIGINT); /* if no other process was told */
	}
	ShutdownRequestPending = true;
	SetLatch(MyLatch);
	errno = saved_errno;
}

/* Before PostgreSQL 19, pqsignal() does not tell who has sent a signal */
void
shutdown_handle_sigterm(void)
{
	struct sigaction action = {
		.sa_sigaction = handle_sigterm,
		.sa_flags = SA_SIGINFO | SA_RESTART
	};

	supervisor = launcher_supervisor();
	sigemptyset(&action.sa_mask);
	if (sigaction(SIGTERM, &action, NULL) != 0)
		elog(ERROR, "could not handle SIGTERM: %m");
}

static bool
read_state(void)
{
	char		text[4 * MAXPGPATH];
	const char *line = text;
	ssize_t		n;
	int			fd;
	int			i;

	fd = open(PID_FILE, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	if (n <= 0)
		return false;
	text[n] = '\0';
	for (i = 1; i < LOCK_FILE_LINE_PM_STATUS && line != NULL; i++)
	{
		line = strchr(line, '\n');
		if (line != NULL)
			line++;
	}
	return line != NULL &&
		strncmp(line, PM_STATUS_STOPPING, strlen(PM_STATUS_STOPPING)) == 0;
}

bool
shutdown_is_known(void)
{
	return gauge_get(&member_shared->shutting_down) != 0;
}

bool
shutdown_has_begun(void)
{
	if (!shutdown_is_known() && (told_by_supervisor || read_state()))
	{
		gauge_set(&member_shared->shutting_down, 1);
		launcher_tell("stopping", "");
	}
	return shutdown_is_known();
}

bool
shutdown_must_stay(void)
{
	return member_shared->worker_procno >= 0 && shutdown_has_begun();
}
