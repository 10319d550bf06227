/*-------------------------------------------------------------------------
 *
 * counters.c
 *	  Keeps gcov's counters in a shared file; for make COVERAGE=1.
 *
 * gcov writes the counts of a process at its exit, but most servers of the
 * tests are killed or stopped in immediate mode.  So counters.ld gathers the
 * counters on pages of their own, and every process maps the file COUNTERS
 * there.
 *
 * Only a process that has PGQ_WRITE_COUNTS in its environment writes gcov's
 * files, with the counts of all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/instrument/counters.c
 *
 *-------------------------------------------------------------------------
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

extern char counters_begin[];
extern char counters_end[];

/* NOLINTBEGIN(bugprone-reserved-identifier): the names of ld's --wrap */
extern void __real___gcov_exit(void);
extern void __wrap___gcov_exit(void);

void
__wrap___gcov_exit(void)
{
	if (getenv("PGQ_WRITE_COUNTS") != NULL)
		__real___gcov_exit();
}

/* NOLINTEND(bugprone-reserved-identifier) */

static void
__attribute__((constructor))
share_counters(void)
{
	size_t		size = (size_t) counters_end - (size_t) counters_begin;
	int			fd = open(COUNTERS, O_RDWR);

	if (fd < 0 || ftruncate(fd, (off_t) size) != 0 ||
		mmap(counters_begin, size, PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_FIXED, fd, 0) == MAP_FAILED)
	{
		perror("could not map the counters of coverage in \"" COUNTERS "\"");
		_exit(1);
	}
	close(fd);
}
