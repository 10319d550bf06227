/*-------------------------------------------------------------------------
 *
 * suspend.c
 *	  Suspending a member whose disk is almost full.
 *
 * The disk also holds the data and the WAL of the member's own server, which
 * stops when the disk is full.  The other members can do without this one.  So
 * it must stop writing in time, and must not stop the others.
 *
 * A member whose disks have less free space than pg_quorum.disk_reserve hands
 * leadership over, and tells the other members.  It goes on replicating.  Only
 * if no majority of the voters has that much space, the leader lets all members
 * refuse commands that make the store grow.  This is no alarm: it ends as soon
 * as there is enough space.
 *
 * With less than half of the reserve the member is suspended.  It neither votes
 * nor appends entries, applies nothing, and refuses the requests of its
 * clients.  To the consensus core this is like a process that was stopped for a
 * while.  The connections to the other members remain.  The member frees what it
 * can, and continues by itself when the whole reserve is free again.
 *
 * If its own store fills the disk, it would never learn of the deletions that
 * make room.  So it also continues once the leader's store is small enough, and
 * may use another quarter of the reserve to catch up.
 *
 * The whole reserve is asked for only while the others can do without this
 * member.  If they have no majority, half of it is enough.  Else files that
 * fill all disks for a moment would stop the cluster for good.
 *
 * A cluster's only voter is not suspended, because nobody could serve its
 * clients in its place.  It refuses commands that make the store grow.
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

#define MB						((uint64) 1024 * 1024)

/* An attempt to catch up may cost the leader a snapshot */
#define TRY_EVERY_MS			60000

/* The same while the cluster has no majority without this member */
#define HELP_EVERY_MS			10000

typedef struct Suspension
{
	ClockTime	leaving_since;	/* 0: the member is not about to be suspended */
	ClockTime	told_at;
	ClockTime	looked;
	ClockTime	logged;
	uint64		leader_size;	/* bytes of its store; 0: not known */
	bool		catches_up;		/* it has continued without the reserve, */
	ClockTime	tried_at;		/* and when it last did */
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

static uint64
free_space(void)
{
	return gauge_get(&member_shared->disk_free);
}

static uint64
reserve(void)
{
	return gauge_get(&member_shared->disk_reserve);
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

static bool
must_suspend(void)
{
	return free_space() < reserve() / (worker->suspension->catches_up ? 4 : 2) &&
		!is_alone();
}

/* Does the leader's store fit beside ours, and leave the reserve afterwards? */
static bool
catching_up_helps(void)
{
	uint64		theirs = worker->suspension->leader_size;
	TreeStat	stat;

	if (theirs == 0 || free_space() < reserve() / 4 + theirs)
		return false;
	tree_stat(worker->tree_rel, &stat);
	return free_space() + (uint64) (stat.pages - stat.free_pages) * BLCKSZ >=
		reserve() + theirs;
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

static bool
can_make_majority(ClockTime now)
{
	return free_space() >= reserve() / 2 && peers_any_connected() &&
		clock_exceeds(worker->suspension->helped_at, now, HELP_EVERY_MS) &&
		vote_is_needed();
}

static void
describe(void)
{
	snprintf(worker->suspension->reason, MEMBER_REASON_LEN,
			 "The disk is almost full: %llu MB are free.  The member takes part again when %d MB are free (pg_quorum.disk_reserve).",
			 (unsigned long long) (free_space() / MB), (int) (reserve() / MB));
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
	gauge_set(&member_shared->most_disks_low, low);
}

/* ---------- every member ---------- */

/*
 * Is the reserve free, or will it be when the log's file has shrunk?  A burst
 * of writes can outrun that shrink, and must not be refused for it.  The file
 * may stay locked, so it makes up for at most a third of the reserve.
 *
 * A member whose disk is low already needs the whole reserve again.
 */
static bool
has_reserve(void)
{
	uint64		lacking;
	uint64		file_bytes;
	uint64		used;

	if (free_space() >= reserve())
		return true;
	lacking = reserve() - free_space();
	if (worker->disk != DISK_FINE || lacking > reserve() / 3 ||
		damage_is_noted())
		return false;
	logring_sizes(worker->log_rel, &file_bytes, &used);
	return used + lacking <= file_bytes;
}

/*
 * Compare the free space with the reserve.
 */
static void
look_at_disk(ClockTime now)
{
	DiskRoom	room = has_reserve() ? DISK_FINE :
		must_suspend() ? DISK_FULL : DISK_LOW;

	if (room != DISK_LOW)
		worker->suspension->catches_up = false;
	if (room == worker->disk)
		return;
	worker->disk = room;
	tell_all(now);
	if (room == DISK_LOW && worker_may_log(&worker->suspension->logged))
		ereport(LOG,
				(errmsg("disk of this member is almost full"),
				 errdetail("%llu MB are free, the reserve is %d MB (pg_quorum.disk_reserve).",
						   (unsigned long long) (free_space() / MB),
						   (int) (reserve() / MB)),
				 errhint("Make room on the disk.")));
}

static void
suspend(ClockTime now, bool again)
{
	phase_enter(PHASE_SUSPENDED);
	worker->disk = DISK_FULL;
	worker->suspension->leaving_since = 0;
	describe();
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
leave(ClockTime now)
{
	if (worker->suspension->leaving_since == 0)
	{
		worker->suspension->leaving_since = now;
		describe();
	}
	if (raft_has_ready(worker->raft))
		return;
	if (clock_exceeds(worker->suspension->leaving_since, now,
					  ELECTION_OVER_MS) ||
		(worker->role != MEMBER_LEADER && !requests_under_way()))
		suspend(now, false);
}

static void
resume(ClockTime now, DiskRoom room)
{
	phase_enter(worker->last_phase);
	worker->suspension->reason[0] = '\0';
	worker->suspension->catches_up = false;
	worker->disk = room;
	tell_all(now);
}

/* Let a suspended member continue if there is a reason to */
static void
try_to_resume(ClockTime now)
{
	Suspension *suspension = worker->suspension;

	if (free_space() >= reserve())
	{
		resume(now, DISK_FINE);
		ereport(LOG, (errmsg("disk has room again: member takes part")));
	}
	else if (clock_exceeds(suspension->tried_at, now, TRY_EVERY_MS) &&
			 catching_up_helps())
	{
		resume(now, DISK_LOW);
		suspension->catches_up = true;
		suspension->tried_at = now;
		ereport(LOG,
				(errmsg("member takes part again to get the leader's smaller store")));
	}
	else if (can_make_majority(now))
	{
		resume(now, DISK_LOW);
		suspension->helped_at = now;
		ereport(LOG,
				(errmsg("member takes part again because the others have no majority")));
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

	if (must_suspend() || (again && free_space() < reserve() && !is_alone()))
		suspend(clock_now(), again);
}

/*
 * suspend_turn() -- suspend the member, or let it continue, according to the
 * free disk space.  At the end of a turn; takes effect in the next one.
 */
void
suspend_turn(void)
{
	ClockTime	now = clock_now();

	if (!clock_exceeds(worker->suspension->looked, now, UPKEEP_MS))
		return;
	worker->suspension->looked = now;

	if (worker->phase == PHASE_SUSPENDED)
	{
		try_to_resume(now);
		if (worker->phase == PHASE_SUSPENDED &&
			clock_exceeds(worker->suspension->told_at, now, RETRY_MS))
		{
			describe();
			tell_all(now);
		}
		return;
	}

	look_at_disk(now);
	if (worker->role == MEMBER_LEADER)
		judge_disks();
	if (worker->disk == DISK_FULL)
		leave(now);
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
		gauge_set(&member_shared->most_disks_low, batch->most_disks_low);
}
