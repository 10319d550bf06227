/*-------------------------------------------------------------------------
 *
 * disks.c
 *	  Measuring the volumes of a member.
 *
 * Nothing is remembered, so a volume may be resized at any time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/disks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"

#include "member/shmem/shared.h"
#include "member/volume/disks.h"
#include "member/volume/wal_files.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "settings/tool.h"

#define MB						((uint64) 1024 * 1024)

/*
 * Unless the reserve is set, it is this part of a small volume.  Half of it
 * must hold a new file of the WAL, and the writes that are under way.
 */
#define RESERVE_PART			8
#define RESERVE_MIN				(48 * MB)
#define RESERVE_MAX				(256 * MB)

/* For the small files of a checkpoint and of a worker's start */
#define SPARE_INODES			8

/* A size from here on stands for "no limit", or is a negative number */
#define BOUNDLESS				((uint64) 1 << 62)

static uint64
bytes_of(uint64 blocks, uint64 block_size)
{
	return blocks < BOUNDLESS / block_size ? blocks * block_size : BOUNDLESS;
}

/*
 * Some file systems always report that no inode is free.  Only an attempt tells
 * them from a full one.  Base backups leave such a name out.
 */
static bool
has_free_inode(const char *folder)
{
	char		path[MAXPGPATH];

	snprintf(path, sizeof(path), "%s/pgsql_tmp.probe", folder);
	if (mkdir(path, S_IRWXU) != 0 && errno != EEXIST)
		return errno != ENOSPC && errno != EDQUOT;
	(void) rmdir(path);
	return true;
}

/* cli/PgQuorum/Volume.pm reads the answer of a file system in the same way */
Disk
disk_measure(const char *path)
{
	Disk		disk = {PG_UINT64_MAX, 0};
	struct statvfs fs;
	uint64		part;
	uint64		inodes;

	if (statvfs(path, &fs) != 0 || fs.f_blocks == 0 || fs.f_frsize == 0 ||
		bytes_of(fs.f_bavail, fs.f_frsize) == BOUNDLESS)
		return disk;
	part = bytes_of(fs.f_blocks, fs.f_frsize) / RESERVE_PART;
	disk.free = bytes_of(fs.f_bavail, fs.f_frsize);

	/* space is of no use without inodes for the files of the WAL */
	inodes = fs.f_favail - Min(fs.f_favail, SPARE_INODES);
	if (fs.f_files > 0 && inodes < disk.free / wal_segment_size &&
		(fs.f_favail > 0 || !has_free_inode(path)))
		disk.free = inodes * wal_segment_size;

	disk.reserve = settings_reserve_is_set() ? setting_disk_reserve * MB :
		Max(RESERVE_MIN, Min(part, RESERVE_MAX));
	return disk;
}

static double
reserves_free(Disk disk)
{
	return (double) disk.free / (double) Max(disk.reserve, 1);
}

void
disks_measure(const char *store)
{
	const char *paths[] = {".", XLOGDIR, store};
	Disk		wal = disk_measure(XLOGDIR);
	Disk		tightest = {PG_UINT64_MAX, 0};

	/* beside other tables, a large reserve is there for their WAL to use */
	if (wal.reserve > RESERVE_MAX && !tool_owns_instance())
		wal.reserve = RESERVE_MAX;

	/* first, since it may free space */
	gauge_set(&member_shared->wal_limit, wal.reserve == 0 ? PG_UINT64_MAX :
			  wal_files_fit(wal.free, wal.reserve));

	for (size_t i = 0; i < lengthof(paths); i++)
	{
		Disk		disk = disk_measure(paths[i]);

		if (reserves_free(disk) < reserves_free(tightest))
			tightest = disk;
	}
	gauge_set(&member_shared->disk_reserve, tightest.reserve);
	gauge_set(&member_shared->disk_free, tightest.free);
}
