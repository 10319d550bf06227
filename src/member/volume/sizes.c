/*-------------------------------------------------------------------------
 *
 * sizes.c
 *	  The latest sizes of this member, for all of its processes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/sizes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/shmem/shared.h"
#include "member/volume/sizes.h"
#include "settings/settings.h"

void
sizes_set_disks(const DiskSizes *disks)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->disk_sizes = *disks;
	SpinLockRelease(&member_shared->mutex);
}

void
sizes_set_member(const MemberSizes *member)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->member_sizes = *member;
	SpinLockRelease(&member_shared->mutex);
}

Sizes
sizes_get(void)
{
	Sizes		sizes = {.quota = (uint64) setting_quota_bytes};

	SpinLockAcquire(&member_shared->mutex);
	sizes.disks = member_shared->disk_sizes;
	sizes.member = member_shared->member_sizes;
	SpinLockRelease(&member_shared->mutex);
	return sizes;
}

Room
sizes_room(void)
{
	Sizes		sizes = sizes_get();

	return room_plan(&sizes);
}
