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
#include "member/volume/sizes.h"
#include "member/volume/wal_files.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "settings/tool.h"

#define MB						((uint64) 1024 * 1024)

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

/*
 * cli/PgQuorum/Base/Volume.pm reads the answer of a file system in the same way
 */
Volume
disk_measure(const char *path)
{
	Volume		volume = {0, 0};
	struct statvfs fs;
	uint64		inodes;

	if (statvfs(path, &fs) != 0 || fs.f_blocks == 0 || fs.f_frsize == 0 ||
		bytes_of(fs.f_bavail, fs.f_frsize) == BOUNDLESS)
		return volume;
	volume.size = bytes_of(fs.f_blocks, fs.f_frsize);
	volume.free = bytes_of(fs.f_bavail, fs.f_frsize);

	/* space is of no use without inodes for the files of the WAL */
	inodes = fs.f_favail - Min(fs.f_favail, SPARE_INODES);
	if (fs.f_files > 0 && inodes < volume.free / wal_segment_size &&
		(fs.f_favail > 0 || !has_free_inode(path)))
		volume.free = inodes * wal_segment_size;
	return volume;
}

static int64
configured_reserve(void)
{
	return settings_reserve_is_set() ?
		(int64) (setting_disk_reserve * MB) : ROOM_DEFAULT_RESERVE;
}

Sizes
disk_sizes(Volume volume)
{
	Sizes		sizes = {0};

	sizes.disks.volumes[VOLUME_DATA] = volume;
	sizes.disks.reserve = configured_reserve();
	return sizes;
}

Room
disk_room(Volume volume)
{
	Sizes		sizes = disk_sizes(volume);

	return room_plan(&sizes);
}

static void
measure_volumes(DiskSizes *disks, const char *store)
{
	disks->volumes[VOLUME_DATA] = disk_measure(".");
	disks->volumes[VOLUME_WAL] = disk_measure(XLOGDIR);
	disks->volumes[VOLUME_STORE] = disk_measure(store);
}

void
disks_measure(const char *store)
{
	Sizes		sizes = sizes_get();
	DiskSizes  *disks = &sizes.disks;
	WalFiles	files;
	Room		room;

	disks->reserve = configured_reserve();
	disks->has_other_tables = !tool_owns_instance();
	disks->wal_segment = wal_segment_size;
	disks->min_wal = min_wal_size_mb * MB;
	disks->max_wal = max_wal_size_mb * MB;
	measure_volumes(disks, store);
	files = wal_files_list();
	disks->wal_files = files.bytes;
	room = room_plan(&sizes);
	gauge_set(&member_shared->wal_limit, wal_files_fit(&files, room.wal));

	/* the others must not act on a lack that this has just mended */
	if (files.bytes < disks->wal_files)
	{
		disks->wal_files = files.bytes;
		measure_volumes(disks, store);
	}
	sizes_set_disks(disks);
}
