/*-------------------------------------------------------------------------
 *
 * disk_probe.c
 *	  Finding out whether the disks answer, without waiting for them.
 *
 * A probe is a thread that flushes the data directory and that of the WAL.  It
 * calls nothing of PostgreSQL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/disk_probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog_internal.h"

#include "member/volume/disk_probe.h"
#include "util/clock.h"
#include "util/thread.h"

/* Less than the time between two looks of the watchdog */
#define LATE_MS					500

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool running;

/* Returns the value before */
static bool
set_running(bool value)
{
	bool		before;

	pthread_mutex_lock(&mutex);
	before = running;
	running = value;
	pthread_mutex_unlock(&mutex);
	return before;
}

/* An error is an answer too */
static void
flush_folder(const char *path)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void) fsync(fd);
	close(fd);
}

static void *
probe_main(void *arg)
{
	flush_folder(".");
	flush_folder(XLOGDIR);
	(void) set_running(false);
	return NULL;
}

bool
disk_probe_is_late(void)
{
	static ClockTime began;

	if (set_running(true))
		return clock_exceeds(began, clock_now(), LATE_MS);
	began = clock_now();
	if (!thread_start(probe_main, NULL))
		(void) set_running(false);
	return false;
}
