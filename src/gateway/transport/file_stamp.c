/*-------------------------------------------------------------------------
 *
 * file_stamp.c
 *	  Notices that a file was changed or replaced.
 *
 * The time is that of the last change of status.  It also covers owner and
 * permissions, and no program can set it back.  Symbolic links are followed,
 * since Kubernetes replaces the files of a secret by changing a link.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/file_stamp.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include "gateway/transport/file_stamp.h"

bool
file_stamp_renew(FileStamp *stamp, const char *path)
{
	FileStamp	before = *stamp;
	struct stat st;

	memset(stamp, 0, sizeof(*stamp));
	if (path[0] != '\0' && stat(path, &st) == 0)
	{
		stamp->device = st.st_dev;
		stamp->inode = st.st_ino;
		stamp->size = st.st_size;
		stamp->changed_s = st.st_ctim.tv_sec;
		stamp->changed_ns = st.st_ctim.tv_nsec;
	}
	return memcmp(stamp, &before, sizeof(before)) != 0;
}
