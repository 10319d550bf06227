/*-------------------------------------------------------------------------
 *
 * priority.c
 *	  Lets the workers go before new sessions within the server's control group.
 *
 * A login costs milliseconds before any code of an extension runs.  On a
 * fraction of a core, fifty at once keep the raft worker from its heartbeats,
 * and the member loses its leadership and its clients' leases.  Fifty busy
 * sessions do the same.  A limit can leave the server so little, and so can
 * other programs.
 *
 * Only root may raise a priority.  So the postmaster's is lowered once the
 * workers run, and its later children inherit that.  This is done only if the
 * kernel gives processor time to the server's group as a whole.  Otherwise the
 * sessions would give way to other programs too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/priority.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/resource.h>
#include <unistd.h>

#include "storage/fd.h"

#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/upkeep/priority.h"

#define CGROUP_ROOT				"/sys/fs/cgroup"

/* A process then gets a ninth of a worker's time */
#define NICENESS				10

/*
 * A line is "ID:CONTROLLERS:GROUP".  Version 2 names no controllers, and gives
 * a weight to each group that has the processor's, except the machine's root.
 */
static bool
line_names_group(char *line)
{
	char	   *controllers;

	(void) strsep(&line, ":");
	controllers = strsep(&line, ":");
	if (line == NULL)
		return false;
	line[strcspn(line, "\n")] = '\0';
	if (controllers[0] == '\0')
	{
		char		weight[MAXPGPATH];

		snprintf(weight, sizeof(weight), CGROUP_ROOT "%s/cpu.weight", line);
		return access(weight, F_OK) == 0;
	}
	while (controllers != NULL)
	{
		if (strcmp(strsep(&controllers, ","), "cpu") == 0)
			return strcmp(line, "/") != 0;
	}
	return false;
}

static bool
is_scheduled_as_group(void)
{
	FILE	   *file = AllocateFile("/proc/self/cgroup", "r");
	char		line[MAXPGPATH];
	bool		is_group = false;

	if (file == NULL)
		return false;
	while (!is_group && fgets(line, sizeof(line), file) != NULL)
		is_group = line_names_group(line);
	FreeFile(file);
	return is_group;
}

/* A proxy has none of them, so an application's own server stays as it is */
static bool
workers_run(void)
{
	return member_shared->worker_procno >= 0 &&
		member_shared->flusher_procno >= 0 &&
		(member_shared->caller_procno >= 0 || !settings_want_gateway());
}

/* A group gets the controller when a limit is set, also while the server runs */
void
priority_look(void)
{
	static ClockTime looked_at = 0;
	static bool is_lowered = false;

	if (is_lowered || !workers_run() ||
		!clock_exceeds(looked_at, clock_now(), RECHECK_MS))
		return;
	looked_at = clock_now();
	if (!is_scheduled_as_group())
		return;
	is_lowered = true;
	if (setpriority(PRIO_PROCESS, PostmasterPid,
					getpriority(PRIO_PROCESS, 0) + NICENESS) != 0)
		ereport(LOG,
				(errmsg("could not lower the priority of new sessions: %m")));
}
