/*-------------------------------------------------------------------------
 *
 * priority.c
 *	  Lets the workers go before new sessions if processor time is limited.
 *
 * A login costs milliseconds before any code of an extension runs.  On a
 * fraction of a core, fifty at once keep the raft worker from its heartbeats,
 * and the member loses its leadership and its clients' leases.
 *
 * Only root may raise a priority.  So the postmaster's is lowered once the
 * workers run, and its later children inherit that.  Without a limit this is
 * not done, because the sessions would then give way to other programs too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/priority.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>
#include <sys/resource.h>

#include "storage/fd.h"

#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/upkeep/priority.h"

#define CGROUP_ROOT				"/sys/fs/cgroup"

/* A process then gets a ninth of a worker's time */
#define NICENESS				10

/* A file with a quota begins with "max" or "-1" if there is none */
static bool
names_quota(const char *root, const char *group, const char *name)
{
	char		path[MAXPGPATH];
	FILE	   *file;
	bool		is_number;

	snprintf(path, sizeof(path), "%s%s/%s", root, group, name);
	if ((file = AllocateFile(path, "r")) == NULL)
		return false;
	is_number = isdigit(fgetc(file));
	FreeFile(file);
	return is_number;
}

/* Of this group or one above it.  A container may see only the topmost. */
static bool
has_quota(const char *root, char *group, const char *name)
{
	char	   *slash;

	while (!names_quota(root, group, name))
	{
		if ((slash = strrchr(group, '/')) == NULL)
			return false;
		*slash = '\0';
	}
	return true;
}

/* A line is "ID:CONTROLLERS:GROUP"; version 2 names no controllers */
static bool
line_has_quota(char *line)
{
	char	   *controllers;

	(void) strsep(&line, ":");
	controllers = strsep(&line, ":");
	if (line == NULL)
		return false;
	line[strcspn(line, "\n")] = '\0';
	if (controllers[0] == '\0')
		return has_quota(CGROUP_ROOT, line, "cpu.max");
	while (controllers != NULL)
	{
		if (strcmp(strsep(&controllers, ","), "cpu") == 0)
			return has_quota(CGROUP_ROOT "/cpu", line, "cpu.cfs_quota_us");
	}
	return false;
}

static bool
time_is_limited(void)
{
	FILE	   *file = AllocateFile("/proc/self/cgroup", "r");
	char		line[MAXPGPATH];
	bool		is_limited = false;

	if (file == NULL)
		return false;
	while (!is_limited && fgets(line, sizeof(line), file) != NULL)
		is_limited = line_has_quota(line);
	FreeFile(file);
	return is_limited;
}

/* A proxy has none of them, so an application's own server stays as it is */
static bool
workers_run(void)
{
	return member_shared->worker_procno >= 0 &&
		member_shared->flusher_procno >= 0 &&
		(member_shared->caller_procno >= 0 || !settings_want_gateway());
}

/* A limit can be set while the server runs */
void
priority_look(void)
{
	static ClockTime looked_at = 0;
	static bool is_lowered = false;

	if (is_lowered || !workers_run() ||
		!clock_exceeds(looked_at, clock_now(), RECHECK_MS))
		return;
	looked_at = clock_now();
	if (!time_is_limited())
		return;
	is_lowered = true;
	if (setpriority(PRIO_PROCESS, PostmasterPid,
					getpriority(PRIO_PROCESS, 0) + NICENESS) != 0)
		ereport(LOG,
				(errmsg("could not lower the priority of new sessions: %m")));
}
