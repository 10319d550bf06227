/*-------------------------------------------------------------------------
 *
 * slowdisk.c
 *	  A library for LD_PRELOAD that makes flushes to disk slow.
 *
 * The environment variable PGQ_SLOWDISK names a file that contains one 64-bit
 * number: the time in milliseconds that each fsync() and fdatasync() takes
 * longer.  The file is mapped, so a change takes effect immediately, in a
 * server and all its processes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/slowdisk.c
 *
 *-------------------------------------------------------------------------
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *delay;

static void __attribute__((constructor))
start(void)
{
	const char *path = getenv("PGQ_SLOWDISK");
	int			fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	void	   *map = fd < 0 ? MAP_FAILED :
		mmap(NULL, sizeof(*delay), PROT_READ, MAP_SHARED, fd, 0);

	if (map == MAP_FAILED)
	{
		fprintf(stderr,
				"slowdisk: PGQ_SLOWDISK names no file that could be mapped\n");
		_exit(1);
	}
	close(fd);
	delay = map;
}

/* Signals do not shorten the delay, as with a disk */
static void
wait_for_disk(void)
{
	int64_t		waited = 0;
	int64_t		ms;

	/* in parts, so that a test can end a long delay */
	while (delay != NULL && (ms = *delay - waited) > 0)
	{
		struct timespec left = {ms >= 1000, ms >= 1000 ? 0 : ms * 1000000};

		waited += ms >= 1000 ? 1000 : ms;
		while (nanosleep(&left, &left) != 0 && errno == EINTR)
			;
	}
}

int
fdatasync(int fd)
{
	static int	(*real) (int fd);

	if (real == NULL)
		*(void **) &real = dlsym(RTLD_NEXT, "fdatasync");
	wait_for_disk();
	return real(fd);
}

int
fsync(int fd)
{
	static int	(*real) (int fd);

	if (real == NULL)
		*(void **) &real = dlsym(RTLD_NEXT, "fsync");
	wait_for_disk();
	return real(fd);
}
