/*-------------------------------------------------------------------------
 *
 * blocking.c
 *	  In test builds, ends a worker that blocks on the network.
 *
 * A worker may wait for the network only in its wait event set, which uses
 * epoll.  Libraries wait in other system calls: libpq and the resolver in
 * poll(), OpenSSL in those of a blocking socket.  A thread asks the kernel
 * where the worker sleeps.  So a busy machine, a slow disk or a stopped process
 * raise no alarm, as they would with a limit on the time of a turn.
 *
 * Test builds are those with assertions or fault points.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/blocking.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "blocking.h"

#if defined(USE_FAULT_POINTS) || defined(USE_ASSERT_CHECKING)

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "miscadmin.h"
#include "postmaster/bgworker.h"

#include "thread.h"

/* The worker must be found in the same call so many times in a row */
#define LOOK_EVERY_MS			100
#define LOOKS					3

/* Read a file of /proc about the main thread; "" if that is not possible */
static void
read_own(const char *name, char *text, size_t size)
{
	char		path[64];
	ssize_t		len = -1;
	int			fd;

	snprintf(path, sizeof(path), "/proc/self/%s", name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
	{
		len = read(fd, text, size - 1);
		close(fd);
	}
	text[Max(len, 0)] = '\0';
}

/* call is a line of /proc/self/syscall: the number, then the arguments */
static bool
waits_for_network(const char *call)
{
	char	   *arguments;
	long		number = strtol(call, &arguments, 10);
	struct stat file;

	if (arguments == call)
		return false;			/* "running" */
	switch (number)
	{
#ifdef SYS_poll
		case SYS_poll:
#endif
		case SYS_ppoll:
			return true;
		case SYS_accept4:
		case SYS_connect:
		case SYS_read:
		case SYS_recvfrom:
		case SYS_recvmsg:
		case SYS_sendmsg:
		case SYS_sendto:
		case SYS_write:
		case SYS_writev:
			return fstat((int) strtol(arguments, NULL, 16), &file) == 0 &&
				S_ISSOCK(file.st_mode);
		default:
			return false;
	}
}

/* Does the main thread sleep by its own will, and not for a lock or debugger? */
static bool
sleeps(void)
{
	char		line[128];
	const char *name_end;

	read_own("stat", line, sizeof(line));
	name_end = strrchr(line, ')');
	return name_end != NULL && strncmp(name_end, ") S", 3) == 0;
}

static void *
watch(void *arg)
{
	char		call[256];
	char		report[512];
	int			seen = 0;
	int			len;

	while (seen < LOOKS)
	{
		(void) usleep(LOOK_EVERY_MS * 1000);
		read_own("syscall", call, sizeof(call));
		seen = waits_for_network(call) && sleeps() ? seen + 1 : 0;
	}
	len = snprintf(report, sizeof(report),
				   "TRAP: %s [%d] blocks outside of its wait, in system call %s",
				   MyBgworkerEntry->bgw_name, MyProcPid, call);
	if (write(STDERR_FILENO, report, len) < 0)
		_exit(2);
	abort();
}

void
blocking_forbid(void)
{
	if (!thread_start(watch, NULL))
		elog(LOG, "could not start the thread that watches for blocking calls");
}

#else

void
blocking_forbid(void)
{
}

#endif
