/*-------------------------------------------------------------------------
 *
 * suspend.c
 *	  Suspending a member whose disk is almost full.
 *
 * The disk also holds the data and the WAL of the member's own server, which
 * stops when the disk is full.  The other members can do without this one.  So
 * it must stop writing in time, and must not stop the others.
 *
 * room_plan() gives the state, and this file acts on it.  A member whose disk
 * is low hands leadership over, and tells the other members.  It goes on
 * replicating.  Only if that is so for a majority of the voters, the leader lets
 * all members refuse commands that make the store grow.  This is no alarm: it
 * ends as soon as there is enough space.
 *
 * A member whose disk is full is suspended.  It neither votes nor appends
 * entries, applies nothing, and refuses the requests of its clients.  To the
 * consensus core this is like a process that was stopped for a while.  The
 * connections to the other members remain.  The member frees what it can, and
 * continues by itself; src/room/README.md says when.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/suspend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/requests/requests.h"
#include "member/state/timeouts.h"
#include "member/upkeep/suspend.h"
#include "member/volume/sizes.h"

#define MB						((uint64) 1024 * 1024)

/* An attempt to catch up may cost the leader a snapshot */
#define TRY_EVERY_MS			60000

/* The same while the cluster has no majority without this member */
#define HELP_EVERY_MS			10000

/* A condition whose beginning and end are logged */
typedef struct Spell
{
	bool		is_logged;		/* its beginning is, and its end is not yet */
	ClockTime	logged_at;
} Spell;

typedef struct Suspension
{
	ClockTime	leaving_since;	/* 0: the member is not about to be suspended */
	ClockTime	told_at;
	ClockTime	looked;
	ClockTime	logged;
	Spell		shortage;
	Spell		refusal;		/* of commands that make the store grow */
	uint64		leader_size;	/* bytes of its store; 0: not known */
	RoomState	state;			/* at the last look */
	ClockTime	tried_at;		/* it has continued to catch up */
	ClockTime	helped_at;		/* it has continued to make a majority */
	char		reason[MEMBER_REASON_LEN];
} Suspension;

Suspension *
suspend_create(void)
{
	return palloc0(sizeof(Suspension));
}

const char *
suspend_reason(void)
{
	return worker->suspension->reason;
}

/* Is this member the only voter? */
static bool
is_alone(void)
{
	struct raft_conf conf;

	raft_current_conf(worker->raft, &conf);
	return conf.n_voters == 1 && conf.n_outgoing == 0 &&
		conf.voters[0] == worker->meta.member_id;
}

/* Is this member a voter, and are the others that take part no majority? */
static bool
vote_is_needed(void)
{
	struct raft_conf conf;
	bool		votes = false;
	int			others = 0;

	raft_current_conf(worker->raft, &conf);
	for (int i = 0; i < conf.n_voters; i++)
	{
		Peer	   *peer = peers_find(conf.voters[i]);

		if (conf.voters[i] == worker->meta.member_id)
			votes = true;
		else if (peer != NULL && peers_connected(peer) &&
				 peer->disk != DISK_FULL)
			others++;
	}
	return votes && others <= conf.n_voters / 2;
}

static void
describe(const Room *room)
{
	snprintf(worker->suspension->reason, MEMBER_REASON_LEN,
			 "The disk is almost full: %llu MB are free.  The member takes part again when %d MB are free (pg_quorum.disk_reserve).",
			 (unsigned long long) (room->free / MB), (int) (room->reserve / MB));
}

/*
 * Tell all members how much room this one has.
 */
static void
tell_all(ClockTime now)
{
	int			i;

	worker->suspension->told_at = now;
	for (i = 0; i < worker->npeers; i++)
		peers_greet(&worker->peers[i]);
}

/* Commands that wait for their admission may have to be refused now */
static void
set_most_disks_low(bool low)
{
	if (low == member_most_disks_low())
		return;
	gauge_set(&member_shared->most_disks_low, low);
	worker_again();
}

/* ---------- the leader ---------- */

static DiskRoom
room_of(uint64 id)
{
	const Peer *peer = peers_find(id);

	if (id == worker->meta.member_id)
		return worker->disk;
	return peer != NULL ? peer->disk : DISK_FINE;
}

static bool
majority_has_room(const raft_id *voters, int n)
{
	int			fine = 0;
	int			i;

	for (i = 0; i < n; i++)
		fine += room_of(voters[i]) == DISK_FINE;
	return n == 0 || fine > n / 2;
}

/*
 * Decide whether the members must refuse commands that make the store grow.
 * The other members learn it with the next heartbeat.
 */
static void
judge_disks(void)
{
	struct raft_conf conf;
	bool		low;

	raft_current_conf(worker->raft, &conf);
	low = !majority_has_room(conf.voters, conf.n_voters) ||
		!majority_has_room(conf.outgoing, conf.n_outgoing);
	set_most_disks_low(low);
}

/* ---------- the server log ---------- */

/* A condition that returns soon is logged later, to keep the log short */
static bool
spell_begins(Spell *spell, bool holds)
{
	if (!holds || spell->is_logged || !worker_may_log(&spell->logged_at))
		return false;
	spell->is_logged = true;
	return true;
}

static bool
spell_ends(Spell *spell, bool holds)
{
	if (holds || !spell->is_logged)
		return false;
	spell->is_logged = false;
	return true;
}

static void
log_shortage(const Room *room)
{
	Spell	   *spell = &worker->suspension->shortage;
	bool		is_short = room->state != ROOM_AMPLE;

	if (spell_begins(spell, is_short))
		ereport(LOG,
				(errmsg("member is short of disk space"),
				 errdetail("%llu MB are free, the reserve is %d MB (pg_quorum.disk_reserve).",
						   (unsigned long long) (room->free / MB),
						   (int) (room->reserve / MB)),
				 errhint("Make room on the disk.  Below the reserve, writes can be refused.")));
	else if (spell_ends(spell, is_short))
		ereport(LOG, (errmsg("member has enough disk space again")));
}

static void
log_refusal(void)
{
	Spell	   *spell = &worker->suspension->refusal;
	bool		refuses = gauge_get(&member_shared->most_disks_low) != 0;

	if (spell_begins(spell, refuses))
		ereport(LOG,
				(errmsg("refusing writes that make the store grow"),
				 is_alone() ?
				 errdetail("This member has less free disk space than its reserve.") :
				 errdetail("No majority of the voters has as much free disk space as its reserve.")));
	else if (spell_ends(spell, refuses))
		ereport(LOG, (errmsg("accepting writes again: there is enough disk space")));
}

/* ---------- every member ---------- */

static uint64
log_unused(void)
{
	uint64		file_bytes;
	uint64		used;

	logring_sizes(worker->log_rel, &file_bytes, &used);
	return file_bytes - Min(used, file_bytes);
}

/* Measure the log and the store, and publish them with the other facts */
static Room
plan(MemberSizes member)
{
	Sizes		sizes = sizes_get();
	TreeStat	stat;

	tree_stat(worker->tree_rel, &stat);
	member.store_used = (uint64) (stat.pages - stat.free_pages) * BLCKSZ;
	member.store_unused = (uint64) stat.free_pages * BLCKSZ;
	member.log_file = logring_file_bytes(worker->ring);
	member.is_alone = is_alone();

	/* this reads pages of the log, so it is left out where it cannot matter */
	if (room_plan(&sizes).state != ROOM_AMPLE && worker->disk == DISK_FINE &&
		!damage_is_noted())
		member.log_unused = log_unused();
	sizes_set_member(&member);
	sizes.member = member;
	return room_plan(&sizes);
}

/* Returns whether the state is news to the others, which are told then */
static bool
enter_state(RoomState state, ClockTime now)
{
	static const DiskRoom told[] = {
		[ROOM_AMPLE] = DISK_FINE,
		[ROOM_SHORT] = DISK_FINE,
		[ROOM_LOW] = DISK_LOW,
		[ROOM_CATCHING_UP] = DISK_LOW,
		[ROOM_FULL] = DISK_FULL
	};

	worker->suspension->state = state;
	if (worker->disk == told[state])
		return false;
	worker->disk = told[state];
	tell_all(now);
	return true;
}

/* For a member that takes part */
static Room
look_at_disk(ClockTime now)
{
	RoomState	state = worker->suspension->state;

	/* until it is suspended, less than the whole reserve lets it stay */
	MemberSizes member = {.was = state == ROOM_FULL ? ROOM_LOW : state};
	Room		room = plan(member);

	log_shortage(&room);
	if (enter_state(room.state, now) && worker->disk == DISK_LOW &&
		worker_may_log(&worker->suspension->logged))
		ereport(LOG,
				(errmsg("disk of this member is almost full"),
				 errdetail("%llu MB are free, the reserve is %d MB (pg_quorum.disk_reserve).",
						   (unsigned long long) (room.free / MB),
						   (int) (room.reserve / MB)),
				 errhint("Make room on the disk.")));
	return room;
}

static void
suspend(const Room *room, ClockTime now, bool again)
{
	phase_enter(PHASE_SUSPENDED);
	worker->suspension->leaving_since = 0;
	describe(room);
	if (!enter_state(ROOM_FULL, now))
		tell_all(now);
	requests_suspended();

	/*
	 * Nobody has taken over.  This member must not continue as leader later:
	 * leases would have expired while nobody could renew them.  A new leader
	 * prolongs them.
	 */
	if (worker->role == MEMBER_LEADER)
		phase_enter_later(PHASE_STARTING_OVER);
	if (!again)
		ereport(LOG,
				(errmsg("member does not take part while its disk is almost full"),
				 errdetail("%s", worker->suspension->reason),
				 errhint("Make room on the disk.")));
}

/*
 * The member is to be suspended.  Its clients are refused from now on.  Before
 * it stops it hands leadership over, and answers the requests in progress.
 * That may take two election timeouts.
 *
 * The output of the core must have been processed, because it can refer to
 * entries in the memory of this turn.
 */
static void
leave(const Room *room, ClockTime now)
{
	if (worker->suspension->leaving_since == 0)
	{
		worker->suspension->leaving_since = now;
		describe(room);
	}
	if (raft_has_ready(worker->raft))
		return;
	if (clock_exceeds(worker->suspension->leaving_since, now,
					  ELECTION_OVER_MS) ||
		(worker->role != MEMBER_LEADER && !requests_under_way()))
		suspend(room, now, false);
}

static void
resume(RoomState state, ClockTime now)
{
	phase_enter(worker->last_phase);
	worker->suspension->reason[0] = '\0';
	(void) enter_state(state, now);
	if (state == ROOM_CATCHING_UP)
	{
		worker->suspension->tried_at = now;
		ereport(LOG,
				(errmsg("member takes part again to get the leader's smaller store")));
	}
	else if (state == ROOM_LOW)
	{
		worker->suspension->helped_at = now;
		ereport(LOG,
				(errmsg("member takes part again because the others have no majority")));
	}
	else
		ereport(LOG, (errmsg("disk has room again: member takes part")));
}

/* Let a suspended member continue if there is a reason to */
static void
try_to_resume(ClockTime now)
{
	Suspension *suspension = worker->suspension;
	MemberSizes member = {.was = ROOM_FULL};
	Room		room;

	if (clock_exceeds(suspension->tried_at, now, TRY_EVERY_MS))
		member.leader_store = suspension->leader_size;
	member.is_needed = peers_any_connected() &&
		clock_exceeds(suspension->helped_at, now, HELP_EVERY_MS) &&
		vote_is_needed();
	room = plan(member);
	if (room.state != ROOM_FULL)
		resume(room.state, now);
	else if (clock_exceeds(suspension->told_at, now, RETRY_MS))
	{
		describe(&room);
		tell_all(now);
	}
}

/*
 * suspend_start() -- the consensus core was created.  In a turn.
 *
 * A member whose disk is almost full must not even begin to take part.  The
 * status tells whether it was suspended before it started over.
 */
void
suspend_start(void)
{
	bool		again = member_shared->status.cause == CAUSE_DISK_FULL;
	MemberSizes member = {.was = again ? ROOM_FULL : ROOM_LOW};
	Room		room = plan(member);

	if (room.state == ROOM_FULL)
		suspend(&room, clock_now(), again);
}

/*
 * suspend_turn() -- suspend the member, or let it continue, according to the
 * free disk space.  At the end of a turn; takes effect in the next one.
 */
void
suspend_turn(void)
{
	ClockTime	now = clock_now();
	Room		room;

	if (!clock_exceeds(worker->suspension->looked, now, UPKEEP_MS))
		return;
	worker->suspension->looked = now;

	if (worker->phase == PHASE_SUSPENDED)
	{
		try_to_resume(now);
		return;
	}

	room = look_at_disk(now);
	if (worker->role == MEMBER_LEADER)
		judge_disks();
	log_refusal();
	if (worker->disk == DISK_FULL)
		leave(&room, now);
	else if (worker->suspension->leaving_since != 0)
	{
		worker->suspension->leaving_since = 0;
		worker->suspension->reason[0] = '\0';
	}
}

/*
 * suspend_receive() -- take over what another member says about its disks, and
 * if it is the leader, about those of the majority.
 */
void
suspend_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(from);
	struct raft_status status;

	if (peer == NULL)
		return;
	peer->disk = Min(batch->disk, DISK_FULL);
	peer->longest_flush_ms = batch->longest_flush_ms;
	peer->recent_trouble = batch->recent_trouble;

	/* a suspended core hears nothing, but only a leader knows its own lag */
	if (batch->n_reports > 0 && batch->reports[0]->has_lag)
		worker->suspension->leader_size = batch->reports[0]->size;
	if (batch->most_disks_low ==
		(gauge_get(&member_shared->most_disks_low) != 0))
		return;
	raft_status(worker->raft, &status);
	if (status.leader == from)
		set_most_disks_low(batch->most_disks_low);
}
