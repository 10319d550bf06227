/*-------------------------------------------------------------------------
 *
 * shim.c
 *	  A library for LD_PRELOAD that lets PostgreSQL start where etcd does.
 *
 * PostgreSQL has three rules that a pod may be unable to follow, and applies
 * them before it loads an extension.  "pg_quorum etcd" sees to their purposes
 * itself, and then gives the server this library.
 *
 * The data directory must belong to the server's user, because postmaster.pid
 * does not keep servers of different users apart.  The launcher's locks do.
 *
 * Its group must not write to it.  But fsGroup asks for just that, and only the
 * owner could undo it.
 *
 * The user must not be root, so that a superuser of SQL does not become root.
 * The launcher stays root only if it cannot become anybody else, and then only
 * root can log in as a superuser.  But whoever can write the files decides what
 * the server runs, so root takes those of another user only in a pod.
 *
 * No process gains a right by this.  If the library has no effect, PostgreSQL
 * refuses to start.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/shim/shim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "miscadmin.h"
#include "utils/guc.h"

/* initdb, pg_ctl and the shell do not have these */
#pragma weak DataDir
#pragma weak IsPostmasterEnvironment
#pragma weak SetConfigOption

#define NOBODY					65534

uid_t
geteuid(void)
{
	uid_t		real;
	uid_t		effective;
	uid_t		saved;

	if (getresuid(&real, &effective, &saved) != 0)
		abort();
	return effective == 0 ? NOBODY : effective;
}

uid_t
getuid(void)
{
	return geteuid();
}

/*
 * The servers that initdb runs must do without /dev/shm and huge pages too.
 * Before version 16, it has no way to give them settings.
 */
static void
configure_standalone(void)
{
	SetConfigOption("dynamic_shared_memory_type", "sysv", PGC_POSTMASTER,
					PGC_S_OVERRIDE);
	SetConfigOption("min_dynamic_shared_memory", "8MB", PGC_POSTMASTER,
					PGC_S_OVERRIDE);
	SetConfigOption("huge_pages", "off", PGC_POSTMASTER, PGC_S_OVERRIDE);
}

/*
 * A server looks at its data directory when it has read its settings, and
 * before it makes its shared memory.
 */
static int
look_at(const char *path, struct stat *buf)
{
	if (fstatat(AT_FDCWD, path, buf, 0) != 0)
		return -1;
	if (&DataDir != NULL && path == DataDir)
	{
		buf->st_uid = geteuid();
		buf->st_mode &= ~(S_IRWXG | S_IRWXO);
		if (!IsPostmasterEnvironment)
			configure_standalone();
	}
	return 0;
}

int
#ifdef _STAT_VER				/* glibc before 2.33 */
__xstat(int version, const char *file, struct stat *buf)
#else
stat(const char *file, struct stat *buf)
#endif
{
	return look_at(file, buf);
}
