/*-------------------------------------------------------------------------
 *
 * renames.c
 *	  A library for LD_PRELOAD with which a test halts a program just before or
 *	  after it renames, links or truncates a file.
 *
 * While somebody listens on the socket /run/renames, each such call connects to
 * it.  It sends a line such as "postgres rename a.tmp a", and waits for a byte.
 * If the call then succeeds, it sends "done", and waits again.  When the test
 * closes the connection, the program goes on too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/renames.c
 *
 *-------------------------------------------------------------------------
 */
#undef _FORTIFY_SOURCE			/* it would define open() */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define NOBODY_LISTENS	(-1)
#define LOOK_USEC		1000

/* A halt must not look like a worker that blocks on the network (blocking.c) */
static void
tell_and_wait(int test, const char *line)
{
	char		byte;

	if (send(test, line, strlen(line), MSG_NOSIGNAL) < 0)
		return;
	while (recv(test, &byte, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN)
		usleep(LOOK_USEC);
}

static int
connect_to_test(void)
{
	struct sockaddr_un address = {AF_UNIX, "/run/renames"};
	int			test = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (test < 0)
		return NOBODY_LISTENS;
	if (connect(test, (struct sockaddr *) &address, sizeof(address)) == 0)
		return test;
	close(test);
	return NOBODY_LISTENS;
}

/* The target is empty if the link cannot be read */
static void
read_link(const char *path, char target[PATH_MAX])
{
	ssize_t		len = readlink(path, target, PATH_MAX - 1);

	target[len < 0 ? 0 : len] = '\0';
}

/* Returns the connection for after() */
static int
before(const char *call, const char *path, const char *new_path)
{
	int			saved_errno = errno;
	int			test = connect_to_test();

	if (test != NOBODY_LISTENS)
	{
		char		program[PATH_MAX];
		char		line[3 * PATH_MAX];

		read_link("/proc/self/exe", program);
		snprintf(line, sizeof(line), "%s %s %s%s%s\n", basename(program), call,
				 path, new_path ? " " : "", new_path ? new_path : "");
		tell_and_wait(test, line);
	}
	errno = saved_errno;
	return test;
}

/* Returns the result of the call */
static int
after(int test, long result)
{
	int			saved_errno = errno;

	if (test != NOBODY_LISTENS)
	{
		if (result >= 0)
			tell_and_wait(test, "done\n");
		close(test);
	}
	errno = saved_errno;
	return (int) result;
}

static bool
exists(int folder, const char *path)
{
	return faccessat(folder, path, F_OK, AT_EACCESS | AT_SYMLINK_NOFOLLOW) == 0;
}

int
renameat2(int folder, const char *path, int new_folder, const char *new_path,
		  unsigned int flags)
{
	int			test = NOBODY_LISTENS;

	/* programs also try renames that must fail, and those are no aim */
	if (exists(folder, path) &&
		((flags & RENAME_NOREPLACE) == 0 || !exists(new_folder, new_path)))
		test = before("rename", path, new_path);
	return after(test, syscall(SYS_renameat2, folder, path, new_folder,
							   new_path, flags));
}

int
renameat(int folder, const char *path, int new_folder, const char *new_path)
{
	return renameat2(folder, path, new_folder, new_path, 0);
}

int
rename(const char *path, const char *new_path)
{
	return renameat2(AT_FDCWD, path, AT_FDCWD, new_path, 0);
}

int
link(const char *path, const char *new_path)
{
	int			test = before("link", path, new_path);

	return after(test, syscall(SYS_linkat, AT_FDCWD, path, AT_FDCWD, new_path,
							   0));
}

int
ftruncate(int fd, off_t length)
{
	char		descriptor[32];
	char		path[PATH_MAX];
	int			test;

	snprintf(descriptor, sizeof(descriptor), "/proc/self/fd/%d", fd);
	read_link(descriptor, path);
	test = before("truncate", path, NULL);
	return after(test, syscall(SYS_ftruncate, fd, length));
}

int
open(const char *path, int flags, ...)
{
	mode_t		mode = 0;
	int			test = NOBODY_LISTENS;

	if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE)
	{
		va_list		arguments;

		va_start(arguments, flags);
		mode = va_arg(arguments, mode_t);
		va_end(arguments);
	}
	if ((flags & O_TRUNC) != 0)
		test = before("truncate", path, NULL);
	return after(test, syscall(SYS_openat, AT_FDCWD, path, flags, mode));
}
