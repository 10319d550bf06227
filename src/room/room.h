/*-------------------------------------------------------------------------
 *
 * room.h
 *	  Divides the room on a member's volumes.  All sizes are in bytes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/room/room.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ROOM_H
#define PGQ_ROOM_H

/* A free space or an allowance that has no known limit */
#define ROOM_UNLIMITED			PG_UINT64_MAX

/* In place of pg_quorum.disk_reserve, if nobody has set it */
#define ROOM_DEFAULT_RESERVE	(-1)

/* New entries wait when the WAL is this near the end of its allowance */
#define ROOM_WAL_MARGIN			(UINT64CONST(8) << 20)

/* From best to worst; README.md has the thresholds */
typedef enum RoomState
{
	ROOM_AMPLE,
	ROOM_SHORT,					/* the member warns, and gives space back */
	ROOM_LOW,					/* the store should not grow */
	ROOM_CATCHING_UP,			/* low, and fetching a smaller store */
	ROOM_FULL					/* the member is suspended */
} RoomState;

typedef enum VolumeUse
{
	VOLUME_DATA,
	VOLUME_WAL,
	VOLUME_STORE
} VolumeUse;

#define VOLUME_USES				(VOLUME_STORE + 1)

typedef struct Volume
{
	uint64		size;			/* 0: it cannot be measured */
	uint64		free;
} Volume;

/* What the flusher knows */
typedef struct DiskSizes
{
	Volume		volumes[VOLUME_USES];	/* often all the same */
	int64		reserve;		/* the setting; 0 turns the limits off */
	bool		has_other_tables;
	uint64		wal_segment;
	uint64		wal_files;		/* from the last checkpoint on */
	uint64		min_wal;
	uint64		max_wal;
} DiskSizes;

/* What the raft worker knows */
typedef struct MemberSizes
{
	RoomState	was;			/* ROOM_FULL only if it is suspended */
	bool		is_alone;		/* it is the only voter */
	bool		is_needed;		/* the others have no majority */
	uint64		log_file;
	uint64		log_unused;		/* what a shrink of that file would free */
	uint64		store_used;
	uint64		store_unused;
	uint64		leader_store;	/* 0: it cannot be fetched now */
} MemberSizes;

/* If all is zero, nothing is known and nothing is limited */
typedef struct Sizes
{
	DiskSizes	disks;
	MemberSizes member;
	uint64		quota;			/* 0: none */
} Sizes;

/* These count from the start of the file that has the last checkpoint */
typedef struct WalRoom
{
	uint64		allowance;
	uint64		kept;			/* spare files beyond this are removed */
	uint64		checkpoint_at;
} WalRoom;

typedef struct Room
{
	RoomState	state;
	uint64		free;			/* of the volume that decides the state */
	uint64		reserve;		/* likewise */

	/* what may be written to any of the volumes; negative if it is lacking */
	int64		spare;			/* without touching the reserve */
	int64		usable;			/* without a suspension */

	uint64		window;			/* may be written between two measurements */
	WalRoom		wal;
	uint64		log;
	uint64		log_for_followers;	/* on a leader, while they lack entries */
	uint64		store;			/* the size that its pages in use can reach */
	uint64		store_growth;	/* until the reserve, if the others give way */
	bool		store_must_shrink;	/* its free pages are needed elsewhere */
} Room;

extern Room room_plan(const Sizes *sizes);

#endif							/* PGQ_ROOM_H */
