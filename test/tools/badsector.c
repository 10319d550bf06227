/*-------------------------------------------------------------------------
 *
 * badsector.c
 *	  A library for LD_PRELOAD that makes reads of some blocks fail.
 *
 * These are blocks that begin with a mark.  As on a disk, a write mends one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/badsector.c
 *
 *-------------------------------------------------------------------------
 */
#undef _FORTIFY_SOURCE			/* which defines pread() */

#include <dlfcn.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define MARK	"BAD SECTOR"
#define BLOCK	8192

ssize_t
pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	static ssize_t (*real) (int fd, void *buf, size_t nbytes, off_t offset);
	ssize_t		got;

	if (real == NULL)
		*(void **) &real = dlsym(RTLD_NEXT, "pread");
	got = real(fd, buf, nbytes, offset);
	for (ssize_t at = 0; at + BLOCK <= got; at += BLOCK)
	{
		if (memcmp((char *) buf + at, MARK, strlen(MARK)) == 0)
		{
			errno = EIO;
			return -1;
		}
	}
	return got;
}
