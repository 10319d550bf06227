/*-------------------------------------------------------------------------
 *
 * statfs.c
 *	  A library for LD_PRELOAD that answers for all file systems.
 *
 * PGQ_STATFS has the size of a block, and the numbers of blocks, free blocks,
 * inodes and free inodes.  A single number is the errno of a failure.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/statfs.c
 *
 *-------------------------------------------------------------------------
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

int
statvfs(const char *file, struct statvfs *buf)
{
	char	   *text = getenv("PGQ_STATFS");

	(void) file;
	if (text == NULL)
		abort();
	memset(buf, 0, sizeof(*buf));
	buf->f_bsize = buf->f_frsize = strtoul(text, &text, 10);
	if (*text == '\0')
	{
		errno = (int) buf->f_bsize;
		return -1;
	}
	buf->f_blocks = strtoull(text, &text, 10);
	buf->f_bfree = buf->f_bavail = strtoull(text, &text, 10);
	buf->f_files = strtoull(text, &text, 10);
	buf->f_ffree = buf->f_favail = strtoull(text, &text, 10);
	return 0;
}

int
statfs(const char *file, struct statfs *buf)
{
	struct statvfs answer;

	if (statvfs(file, &answer) != 0)
		return -1;
	memset(buf, 0, sizeof(*buf));
	buf->f_bsize = buf->f_frsize = (long) answer.f_frsize;
	buf->f_blocks = answer.f_blocks;
	buf->f_bfree = buf->f_bavail = answer.f_bavail;
	buf->f_files = answer.f_files;
	buf->f_ffree = answer.f_ffree;
	return 0;
}
