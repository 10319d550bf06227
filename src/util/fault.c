/*-------------------------------------------------------------------------
 *
 * fault.c
 *	  Fault points: places where a test can make a process fail.
 *
 * A test starts the server with PGQ_FAULTS=1 in the environment.  To make the
 * next process fail that reaches FAULT_POINT("name"), it creates the file
 * fault.name in the data directory, with one of these words as its content:
 *
 *	  note		do nothing; the file is gone, which shows that a process came by
 *	  error		raise an ERROR
 *	  terminate	end the process as pg_terminate_backend() does
 *	  kill		end the process as kill -9 does
 *	  pause		do nothing for FAULT_PAUSE_MS, then go on
 *	  block		wait for FAULT_PAUSE_MS as libpq does, which blocking.c forbids
 *	  stop		do nothing until the test sends SIGCONT
 *	  loop		compute for ever, but check for interrupts
 *	  spin		compute for ever
 *	  sleep		sleep for ever
 *	  deadlock	take WALWriteLock, and then wait for it
 *
 * The file is removed first, so that only one process fails.  If the word
 * "always" follows, the file stays, and every process fails there until the
 * test removes it.
 *
 * FAULT_WANTED("name") only tells whether the file exists.
 *
 * PGQ_CLOCK in the environment names a file with one int64: the microseconds by
 * which the test has advanced the clock of clock.h.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/fault.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/lwlock.h"

#include "clock.h"
#include "fault.h"

#ifdef USE_FAULT_POINTS

#define FAULT_PAUSE_MS			4000

static const int64 no_advance = 0;
const volatile int64 *clock_advance = &no_advance;

/*
 * Map the test's clock.  All processes of the server inherit the mapping.
 */
void
fault_init(void)
{
	const char *path = getenv("PGQ_CLOCK");
	int			fd;
	void	   *map;

	if (path == NULL)
		return;
	fd = open(path, O_RDONLY);
	if (fd < 0)
		elog(FATAL, "could not open file \"%s\": %m", path);
	map = mmap(NULL, sizeof(int64), PROT_READ, MAP_SHARED, fd, 0);
	if (map == MAP_FAILED)
		elog(FATAL, "could not map file \"%s\": %m", path);
	close(fd);
	clock_advance = map;
}

static bool
faults_enabled(void)
{
	static int	enabled = -1;

	if (enabled < 0)
		enabled = getenv("PGQ_FAULTS") != NULL;
	return enabled;
}

/*
 * Does a test want the process to behave differently here?
 */
bool
fault_wanted(const char *name)
{
	char		path[MAXPGPATH];

	if (!faults_enabled())
		return false;
	snprintf(path, sizeof(path), "fault.%s", name);
	return access(path, F_OK) == 0;
}

/*
 * Fail here if a test wants it.
 */
void
fault_point(const char *name)
{
	char		path[MAXPGPATH];
	char		action[16] = "";
	char		always[16] = "";
	FILE	   *file;
	int			words;

	if (!faults_enabled())
		return;
	snprintf(path, sizeof(path), "fault.%s", name);
	file = fopen(path, "r");
	if (file == NULL)
		return;
	words = fscanf(file, "%15s %15s", action, always);
	fclose(file);
	if (words < 1)
		return;					/* the test is still writing it */
	if (words < 2 && unlink(path) != 0)
		return;					/* another process fails here */

	if (strcmp(action, "note") == 0)
		return;
	if (strcmp(action, "pause") == 0)
	{
		pg_usleep(FAULT_PAUSE_MS * 1000L);
		return;
	}
	if (strcmp(action, "block") == 0)
	{
		ClockTime	end = clock_plus_ms(clock_now(), FAULT_PAUSE_MS);

		while (clock_now() < end)
			(void) poll(NULL, 0, FAULT_PAUSE_MS);
		return;
	}
	if (strcmp(action, "stop") == 0)
	{
		(void) raise(SIGSTOP);
		return;
	}
	while (strcmp(action, "loop") == 0)
		CHECK_FOR_INTERRUPTS();
	while (strcmp(action, "spin") == 0)
		(void) clock_now();
	while (strcmp(action, "sleep") == 0)
		(void) pause();
	while (strcmp(action, "deadlock") == 0)
		(void) LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	if (strcmp(action, "kill") == 0)
		(void) raise(SIGKILL);
	if (strcmp(action, "terminate") == 0)
		ereport(FATAL,
				(errcode(ERRCODE_ADMIN_SHUTDOWN),
				 errmsg("terminated at fault point \"%s\"", name)));
	elog(ERROR, "fault point \"%s\"", name);
}

#endif							/* USE_FAULT_POINTS */
