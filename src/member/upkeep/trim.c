/*-------------------------------------------------------------------------
 *
 * trim.c
 *	  How much of the log a member keeps.
 *
 * Applied entries only spare a follower a snapshot.  Each member keeps a few,
 * since it may become the leader.  The leader keeps all that a follower needs,
 * as long as there is room, the follower makes progress, and it has not missed
 * too many while it was away.  A removal cannot be undone, so none of these
 * conditions fails because of a moment.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/trim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/membership/catchup.h"
#include "member/state/timeouts.h"
#include "member/upkeep/trim.h"
#include "member/volume/sizes.h"

#define MB						((uint64) 1024 * 1024)

/* What each member keeps, if pg_quorum.catchup_entries has its default */
#define DEFAULT_ENTRIES			5000
#define DEFAULT_BYTES			(16 * MB)

/* A file is left alone up to this size, and for a while after it has grown */
#define RESTING_BYTES			(2 * DEFAULT_BYTES)
#define GROWN_MS				60000

typedef struct Follower
{
	raft_id		id;
	raft_index	position;		/* see position_of() */
	ClockTime	moved_at;		/* or was last up to date */
	raft_index	left_at;		/* applied index when it was last connected */
} Follower;

typedef struct Trim
{
	Follower	followers[RAFT_MAX_PEERS];	/* as in raft_peers() */
	uint64		file_bytes;		/* after the last trim_file() */
	ClockTime	grown_at;
	bool		shrinks;		/* it has left more to do */
} Trim;

Trim *
trim_create(void)
{
	return palloc0(sizeof(Trim));
}

/* The last entry to remove, if those that stay must be within both limits */
static raft_index
all_but(uint64 entries, uint64 bytes)
{
	raft_index	upto = raft_tail_start(worker->raft, worker->applied, bytes);

	return Max(worker->applied - Min(entries, worker->applied), upto);
}

/*
 * The entry after which a follower will go on, perhaps by means of a snapshot.
 * 0 means that it has not answered in this term.
 */
static raft_index
position_of(const struct raft_peer_status *peer, raft_index first)
{
	if (peer->state == RAFT_SNAPSHOT)
		return peer->pending_snapshot;
	if (peer->match != 0 && peer->match + 1 < first)
		return peer->next - 1;
	return peer->match;
}

static void
note_progress(Follower *follower, const struct raft_peer_status *peer,
			  raft_index first)
{
	Peer	   *known = peers_find(peer->id);
	raft_index	position = position_of(peer, first);
	bool		is_new = follower->id != peer->id;

	/* the core ends a snapshot that makes no progress */
	if (is_new || follower->position != position ||
		position >= worker->applied || peer->state == RAFT_SNAPSHOT)
		follower->moved_at = clock_now();
	if (is_new || (known != NULL && peers_connected(known)))
		follower->left_at = worker->applied;
	follower->id = peer->id;
	follower->position = position;
}

/*
 * Has a follower missed so much that a snapshot is likely to be cheaper?  One
 * that was catching up when it left may miss as much again as it lacked then.
 */
static bool
has_missed_too_much(const Follower *follower)
{
	uint64		lacked = 0;

	if (follower->position != 0 && follower->position < follower->left_at)
		lacked = follower->left_at - follower->position;
	return worker->applied - follower->left_at >
		Max(lacked, (uint64) setting_catchup_entries);
}

/* The last entry that need not be kept for this follower */
static raft_index
spared_by(const Follower *follower, raft_index first, uint64 room)
{
	const Peer *known = peers_find(follower->id);

	/* the entries may add what the store has deleted since */
	if (known != NULL && known->disk == DISK_FULL)
		return worker->applied;
	if ((follower->position != 0 && follower->position + 1 < first) ||
		clock_exceeds(follower->moved_at, clock_now(), FOLLOWER_WAIT_MS) ||
		has_missed_too_much(follower))
		return worker->applied;
	return Max(follower->position, all_but(PG_UINT64_MAX, room));
}

static raft_index
spared_by_followers(raft_index first, uint64 room)
{
	struct raft_peer_status peers[RAFT_MAX_PEERS];
	size_t		n = raft_peers(worker->raft, peers, lengthof(peers));
	raft_index	upto = worker->applied;

	for (size_t i = 0; i < n; i++)
	{
		Follower   *follower = &worker->trim->followers[i];
		raft_index	spared;

		note_progress(follower, &peers[i], first);
		spared = spared_by(follower, first, room);
		upto = Min(upto, spared);
	}
	return upto;
}

void
trim_entries(void)
{
	uint64		entries = setting_catchup_entries;
	Room		room = sizes_room();
	uint64		bytes = room.log / 2;
	struct raft_status status;
	raft_index	upto;

	raft_status(worker->raft, &status);
	if (status.first == 0)
		return;
	if (entries == DEFAULT_ENTRIES)
		bytes = Min(bytes, DEFAULT_BYTES);
	upto = all_but(entries, bytes);
	if (status.role == RAFT_LEADER)
	{
		raft_index	spared = spared_by_followers(status.first,
												 room.log_for_followers);

		catchup_keep_within(status.first, room.log_for_followers);
		upto = Min(upto, spared);
	}
	else
		memset(worker->trim->followers, 0, sizeof(worker->trim->followers));
	upto = Min(upto, status.durable);

	/* in steps, since each removal writes a WAL record */
	if (upto < status.first ||
		(upto < status.first + Max(entries / 4, 16) &&
		 raft_tail_start(worker->raft, upto, bytes / 8) < status.first))
		return;
	if (raft_compact(worker->raft, upto) == RAFT_OK)
		(void) logring_truncate_head(worker->log_rel, worker->ring, upto);
}

/* The size that the file may have while nobody asks for space */
static uint64
resting_size(const Trim *trim)
{
	uint64		file_bytes;
	uint64		used;

	if (trim->file_bytes <= RESTING_BYTES ||
		!clock_exceeds(trim->grown_at, clock_now(), GROWN_MS))
		return trim->file_bytes;
	logring_sizes(worker->log_rel, &file_bytes, &used);
	return Max(used + used / 2, RESTING_BYTES);
}

ShrinkStep
trim_file(bool at_once)
{
	Trim	   *trim = worker->trim;
	bool		has_grown = logring_file_bytes(worker->ring) > trim->file_bytes;
	uint64		share = sizes_room().log;
	uint64		bytes = 0;
	ShrinkStep	step = SHRINK_STEP_DONE;

	if (has_grown)
		trim->grown_at = clock_now();
	trim->file_bytes = logring_file_bytes(worker->ring);
	if (at_once)
		trim_entries();
	else
		bytes = resting_size(trim);

	/* once the writes take space back, there would be no end */
	if (!(trim->shrinks && has_grown))
		step = logring_shrink(worker->log_rel, worker->ring,
							  Min(bytes, 2 * share));
	trim->shrinks = step != SHRINK_STEP_DONE;
	trim->file_bytes = logring_file_bytes(worker->ring);
	return step;
}
