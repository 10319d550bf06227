/*-------------------------------------------------------------------------
 *
 * room.c
 *	  Divides the room on a member's volumes.
 *
 * The result depends on the argument alone.  test/tools/room_plans.c checks the
 * promises that README.md lists.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/room/room.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "room/room.h"

#define MB						((uint64) 1024 * 1024)

/*
 * Unless the reserve is set, it is this part of a small volume.  Half of it
 * must hold a new file of the WAL, and the writes that are under way.
 */
#define RESERVE_PART			8
#define RESERVE_MIN				(48 * MB)
#define RESERVE_MAX				(256 * MB)

/* The window is this part of the free space */
#define WINDOW_PART				32
#define WINDOW_MIN				MB

/*
 * The log may take this part of the room, within limits.  With
 * MAX_UNAPPLIED_BYTES (boot.c) in addition, it stays below the 32 GB that it
 * can hold.
 */
#define LOG_PART				3
#define LOG_MIN					(2 * MB)
#define LOG_MAX					(8192 * MB)

/* Where the disks are low, a snapshot would fit even less than these entries */
#define LOG_FOR_FOLLOWERS_MIN	(16 * MB)

/* The least allowance of the WAL, if that makes two files */
#define WAL_MIN					(32 * MB)

/* A checkpoint writes small files, and stops the server if it cannot */
#define CHECKPOINT_NEEDS		MB

/* ---------- the thresholds ---------- */

static uint64
short_below(uint64 reserve)
{
	return reserve + reserve / 2;
}

/* The log's file may stay locked, so it makes up for only so much */
static uint64
most_made_up(uint64 reserve)
{
	return reserve / 3;
}

static uint64
full_below(uint64 reserve)
{
	return reserve / 2;
}

static uint64
full_while_catching_up_below(uint64 reserve)
{
	return reserve / 4;
}

/* ---------- the volumes ---------- */

static uint64
less(uint64 bytes, uint64 taken)
{
	return bytes - Min(taken, bytes);
}

static uint64
reserve_of(const DiskSizes *disks, Volume volume)
{
	uint64		part = volume.size / RESERVE_PART;

	if (disks->reserve != ROOM_DEFAULT_RESERVE)
		return (uint64) disks->reserve;
	return Max(RESERVE_MIN, Min(part, RESERVE_MAX));
}

static double
in_reserves(uint64 bytes, uint64 reserve)
{
	return (double) bytes / (double) Max(reserve, 1);
}

/* Lower a margin to the free space of this volume beyond a threshold */
static void
narrow(int64 *margin, Volume volume, uint64 threshold)
{
	int64		beyond = (int64) volume.free - (int64) threshold;

	*margin = Min(*margin, beyond);
}

/*
 * The reserves of the volumes can differ.  So the one with the fewest reserves
 * free need not be the one with the fewest bytes to spare.
 */
static Room
survey(const Sizes *sizes)
{
	Room		room = {.free = ROOM_UNLIMITED};
	int64		least_free = PG_INT64_MAX;
	int64		until_short = PG_INT64_MAX;

	room.spare = PG_INT64_MAX;
	room.usable = PG_INT64_MAX;
	for (int use = 0; use < VOLUME_USES; use++)
	{
		Volume		volume = sizes->disks.volumes[use];
		uint64		reserve = reserve_of(&sizes->disks, volume);

		if (volume.size == 0)
			continue;
		if (in_reserves(volume.free, reserve) <
			in_reserves(room.free, room.reserve))
		{
			room.free = volume.free;
			room.reserve = reserve;
		}
		narrow(&least_free, volume, 0);
		narrow(&room.usable, volume, full_below(reserve));
		narrow(&room.spare, volume, reserve);
		narrow(&until_short, volume, short_below(reserve));
	}
	room.window = Max((uint64) least_free / WINDOW_PART, WINDOW_MIN);
	room.store_must_shrink = until_short < (int64) sizes->member.store_unused;
	return room;
}

/* ---------- the state ---------- */

/*
 * Will the reserve be free when the log's file has shrunk?  A burst of writes
 * can outrun that shrink, and must not be refused for it.
 */
static bool
log_makes_up(const MemberSizes *member, const Room *room)
{
	return member->was <= ROOM_SHORT &&
		room->spare + (int64) member->log_unused >= 0 &&
		room->free + most_made_up(room->reserve) >= room->reserve;
}

/* Does the leader's store fit beside ours, and leave the reserve afterwards? */
static bool
catching_up_helps(const MemberSizes *member, const Room *room)
{
	uint64		theirs = member->leader_store;

	return theirs > 0 &&
		room->free >= full_while_catching_up_below(room->reserve) + theirs &&
		room->spare + (int64) member->store_used >= (int64) theirs;
}

/* A suspended member waits for the whole reserve, unless that may never come */
static RoomState
state_after_suspension(const MemberSizes *member, const Room *room)
{
	if (catching_up_helps(member, room))
		return ROOM_CATCHING_UP;
	if (member->is_needed && room->free >= full_below(room->reserve))
		return ROOM_LOW;
	return ROOM_FULL;
}

static RoomState
state_of(const MemberSizes *member, const Room *room)
{
	if (room->free >= short_below(room->reserve))
		return ROOM_AMPLE;
	if (room->free >= room->reserve || log_makes_up(member, room))
		return ROOM_SHORT;

	/* nobody could serve the clients in its place */
	if (member->is_alone)
		return ROOM_LOW;
	if (member->was == ROOM_FULL)
		return state_after_suspension(member, room);
	if (member->was == ROOM_CATCHING_UP)
		return room->free >= full_while_catching_up_below(room->reserve) ?
			ROOM_CATCHING_UP : ROOM_FULL;
	return room->free >= full_below(room->reserve) ? ROOM_LOW : ROOM_FULL;
}

/* ---------- the allowances ---------- */

static uint64
log_allowance(const MemberSizes *member, const Room *room)
{
	uint64		part;

	if (room->reserve == 0)
		return LOG_MAX;
	if (room->spare < 0)
		return LOG_MIN;
	part = ((uint64) room->spare + member->log_file) / LOG_PART;
	return Max(LOG_MIN, Min(part, LOG_MAX));
}

/* Beside other tables, a large reserve is there for their WAL to use */
static uint64
reserve_for_wal(const DiskSizes *disks)
{
	uint64		reserve = reserve_of(disks, disks->volumes[VOLUME_WAL]);

	return disks->has_other_tables ? Min(reserve, RESERVE_MAX) : reserve;
}

static uint64
least_wal(const DiskSizes *disks)
{
	return Max(WAL_MIN, 2 * disks->wal_segment);
}

/* log_growth is what the log may still add to its file */
static WalRoom
plan_wal(const DiskSizes *disks, uint64 log_growth)
{
	WalRoom		wal = {ROOM_UNLIMITED, ROOM_UNLIMITED, ROOM_UNLIMITED};
	Volume		volume = disks->volumes[VOLUME_WAL];
	uint64		file = disks->wal_segment;
	uint64		least = least_wal(disks);
	uint64		possible = disks->wal_files + volume.free;
	uint64		room = less(possible, reserve_for_wal(disks));
	uint64		beside_log = less(room, log_growth);
	uint64		granted = disks->max_wal;
	uint64		share;
	uint64		due;

	if (volume.size == 0 || disks->reserve == 0)
		return wal;

	/* max_wal_size if that fits, and half of the remaining room */
	if (granted + 2 * least > beside_log)
		granted = 0;
	share = Min((granted + room) / 2, beside_log);
	share = Max(share, least);
	share = Min(share, possible);
	wal.allowance = share / file * file;
	wal.kept = Max(wal.allowance, disks->min_wal);

	/* before the writes wait for it; but it frees only whole files */
	due = Min((granted + wal.allowance) / 2,
			  less(wal.allowance, ROOM_WAL_MARGIN));
	if (volume.free >= CHECKPOINT_NEEDS)
		wal.checkpoint_at = Max(due, file);
	return wal;
}

/*
 * Clients expect to read the quota that was set.  So the disk shows through it
 * only from the warning on.
 */
static uint64
store_allowance(const Sizes *sizes, const Room *room)
{
	uint64		fits = sizes->member.store_used;

	if (sizes->quota > 0 && room->state == ROOM_AMPLE)
		return sizes->quota;
	if (room->free == ROOM_UNLIMITED)
		return ROOM_UNLIMITED;
	if (room->spare > 0)
		fits += sizes->member.store_unused + (uint64) room->spare;
	return sizes->quota > 0 ? Min(sizes->quota, fits) : fits;
}

/* The WAL and the log use what is free, and shrink as the store grows */
static uint64
store_growth(const Sizes *sizes)
{
	const DiskSizes *disks = &sizes->disks;
	Volume		volume = disks->volumes[VOLUME_STORE];
	uint64		usable = volume.free + sizes->member.store_unused +
		less(sizes->member.log_file, LOG_MIN);

	if (volume.size == 0 || disks->reserve == 0)
		return ROOM_UNLIMITED;
	if (disks->volumes[VOLUME_WAL].size == volume.size)
		usable += less(disks->wal_files, least_wal(disks));
	return less(usable, reserve_of(disks, volume));
}

Room
room_plan(const Sizes *sizes)
{
	Room		room = survey(sizes);

	room.state = state_of(&sizes->member, &room);
	room.log = log_allowance(&sizes->member, &room);
	room.log_for_followers = Max(room.log, LOG_FOR_FOLLOWERS_MIN);
	room.wal = plan_wal(&sizes->disks, less(room.log, sizes->member.log_file));
	room.store = store_allowance(sizes, &room);
	room.store_growth = store_growth(sizes);
	return room;
}
