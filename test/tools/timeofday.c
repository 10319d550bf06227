/*-------------------------------------------------------------------------
 *
 * timeofday.c
 *	  A library for LD_PRELOAD that changes the time of day.
 *
 * The environment variable PGQ_TIMEOFDAY names a file that contains one 64-bit
 * number: the seconds to add to the machine's time.  The file is mapped, so a
 * change takes effect immediately, in a server and all its processes.  Only
 * the time of day changes, not the monotonic clocks.  Without the variable,
 * the file is /run/timeofday, which each host of the test bed has.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/timeofday.c
 *
 *-------------------------------------------------------------------------
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *offset;
static int	(*real_clock_gettime) (clockid_t clock, struct timespec *now);

static void __attribute__((constructor))
start(void)
{
	const char *path = getenv("PGQ_TIMEOFDAY");
	int			fd = open(path ? path : "/run/timeofday", O_RDONLY | O_CLOEXEC);
	void	   *map = fd < 0 ? MAP_FAILED :
		mmap(NULL, sizeof(*offset), PROT_READ, MAP_SHARED, fd, 0);

	if (map == MAP_FAILED)
	{
		fprintf(stderr,
				"timeofday: PGQ_TIMEOFDAY names no file that could be mapped\n");
		_exit(1);
	}
	close(fd);
	offset = map;
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	int			rc;

	/* other constructors may call this before start() */
	if (real_clock_gettime == NULL)
		*(void **) &real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
	rc = real_clock_gettime(clock, now);
	if (rc == 0 && offset != NULL &&
		(clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
		now->tv_sec += *offset;
	return rc;
}

int
gettimeofday(struct timeval *restrict now, void *restrict zone)
{
	struct timespec time;

	(void) zone;
	if (clock_gettime(CLOCK_REALTIME, &time) != 0)
		return -1;
	now->tv_sec = time.tv_sec;
	now->tv_usec = time.tv_nsec / 1000;
	return 0;
}

time_t
time(time_t *now)
{
	struct timespec time;

	clock_gettime(CLOCK_REALTIME, &time);
	if (now != NULL)
		*now = time.tv_sec;
	return time.tv_sec;
}
