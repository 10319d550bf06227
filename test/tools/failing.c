/*-------------------------------------------------------------------------
 *
 * failing.c
 *	  A library for LD_PRELOAD that makes one step of a Perl program fail.
 *
 * A step is a system call of Perl, or the start of another program.  All
 * processes count them together: each adds a byte to the file of its kind in
 * the folder PGQ_STEPS.  PGQ_FAILING_STEP chooses one, for example "write 3".
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/failing.c
 *
 *-------------------------------------------------------------------------
 */
#undef _FORTIFY_SOURCE			/* it would define read() */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

static bool is_perl;

/* Count a step */
static bool
is_chosen(const char *kind)
{
	const char *folder = getenv("PGQ_STEPS");
	const char *chosen = getenv("PGQ_FAILING_STEP");
	char		text[PATH_MAX];
	int			fd;

	if (folder == NULL || chosen == NULL)
		return false;
	snprintf(text, sizeof(text), "%s/%s", folder, kind);
	fd = open(text, O_WRONLY | O_CREAT | O_APPEND, 0600);
	if (fd < 0 || REAL(write) (fd, ".", 1) != 1)
		abort();
	snprintf(text, sizeof(text), "%s %ld", kind, (long) lseek(fd, 0, SEEK_CUR));
	REAL(close) (fd);
	return strcmp(text, chosen) == 0;
}

static bool
fails(const char *kind, int error)
{
	if (!is_perl || !is_chosen(kind))
		return false;
	errno = error;
	return true;
}

static bool
has_type(int fd, mode_t type)
{
	struct stat status;

	return fstat(fd, &status) == 0 && (status.st_mode & S_IFMT) == type;
}

static void
set_disk_full(bool is_full)
{
	struct rlimit limit;

	getrlimit(RLIMIT_FSIZE, &limit);
	limit.rlim_cur = is_full ? 0 : limit.rlim_max;
	setrlimit(RLIMIT_FSIZE, &limit);
	signal(SIGXFSZ, SIG_IGN);
}

static void
__attribute__((constructor))
start(void)
{
	const char *name = program_invocation_short_name;

	set_disk_full(false);
	is_perl = strncmp(name, "perl", 4) == 0;
	if (is_perl)
		return;
	if (is_chosen("killed"))
		raise(SIGKILL);
	if (is_chosen("failed"))
		_exit(1);

	/* What PostgreSQL does is not a step of the command. */
	if (strcmp(name, "postgres") == 0 || strcmp(name, "pg_ctl") == 0 ||
		strcmp(name, "initdb") == 0)
		unsetenv("PGQ_STEPS");
	else if (strcmp(name, "psql") != 0)
		set_disk_full(is_chosen("full"));
}

ssize_t
write(int fd, const void *buf, size_t n)
{
	if (has_type(fd, S_IFREG) ? fails("write", ENOSPC) : fails("send", ENOMEM))
		return -1;
	return REAL(write) (fd, buf, n > 1 && fails("short", 0) ? n / 2 : n);
}

ssize_t
read(int fd, void *buf, size_t nbytes)
{
	if (has_type(fd, S_IFIFO) && fails("receive", EIO))
		return -1;
	return REAL(read) (fd, buf, nbytes);
}

/* As with NFS, what was written is lost. */
int
close(int fd)
{
	if (!has_type(fd, S_IFREG) ||
		(fcntl(fd, F_GETFL) & O_ACCMODE) != O_WRONLY || !fails("close", EDQUOT))
		return REAL(close) (fd);
	if (ftruncate(fd, 0) != 0 || REAL(close) (fd) != 0)
		abort();
	return -1;
}

int
fsync(int fd)
{
	return fails("fsync", EIO) ? -1 : REAL(fsync) (fd);
}

int
rename(const char *old, const char *new)
{
	return fails("rename", EIO) ? -1 : REAL(rename) (old, new);
}

int
unlink(const char *name)
{
	return fails("unlink", EIO) ? -1 : REAL(unlink) (name);
}

int
pipe2(int pipedes[2], int flags)
{
	return fails("pipe", ENFILE) ? -1 : REAL(pipe2) (pipedes, flags);
}

pid_t
fork(void)
{
	return fails("fork", ENOMEM) ? -1 : REAL(fork) ();
}

int
execvp(const char *file, char *const argv[])
{
	return fails("exec", ENOMEM) ? -1 : REAL(execvp) (file, argv);
}
