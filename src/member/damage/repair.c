/*-------------------------------------------------------------------------
 *
 * repair.c
 *	  Deciding when a damaged member takes a fresh copy.
 *
 * The leader decides, and tells the member with its reports.  See README.md.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/repair.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/reports/reports.h"
#include "member/reports/standing.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/damage/repair.h"

uint64
repair_peer_damage_id(void)
{
	uint64		sum = 0;

	for (int i = 0; i < worker->npeers; i++)
		sum += (uint64) worker->peers[i].report.damage.found_at;
	return sum;
}

/*
 * Are the stores being compared (upkeep/corrupt.c)?  No repair begins then, or
 * the alarm CORRUPT could be raised for an id that has gone meanwhile.
 */
static bool
stores_are_being_compared(void)
{
	return gauge_get(&member_shared->checker_runs) != 0;
}

/* Has this member or peer verified all its pages since the damage is known? */
static bool
has_verified_pages(uint64 member_id)
{
	const Peer *peer = peers_find(member_id);
	uint64		verified;

	if (peer != NULL)
		verified = peer->report.damage.verified;
	else
		verified = damage_get().verified;
	return verified == repair_peer_damage_id();
}

/* Can a majority that has found all its pages sound do without this member? */
static bool
sound_members_suffice(uint64 member_id)
{
	Roll	   *roll = standing_roll();

	for (int i = 0; i < roll->nseats; i++)
	{
		Seat	   *seat = &roll->seats[i];

		if (has_verified_pages(seat->id))
			continue;

		/* the fresh copy comes from the leader */
		if (seat->id == roll->leader)
			return false;

		/* it may have damage of which it does not know */
		seat->standing = Min(seat->standing, STANDING_DAMAGED);
	}
	return roll_count(roll, STANDING_FRESH) >= roll_majority(roll) &&
		judge_step(roll, STEP_REJOIN, member_id).reason == RULING_SAFE;
}

static bool
is_replicating(uint64 member_id)
{
	struct raft_peer_status progress;

	if (!peers_progress(member_id, &progress))
		return false;
	return progress.state == RAFT_REPLICATE;
}

/* Can the others do without this member, if the votes of damaged ones count? */
static bool
votes_suffice(uint64 member_id)
{
	Roll	   *roll = standing_roll();

	for (int i = 0; i < roll->nseats; i++)
	{
		Seat	   *seat = &roll->seats[i];

		if (seat->standing == STANDING_DAMAGED && is_replicating(seat->id))
			seat->standing = STANDING_WORKS;
	}
	return judge_step(roll, STEP_STOP, member_id).reason == RULING_SAFE;
}

/*
 * Without a sound majority, the damaged members count on each other's votes, so
 * only one of them may be repaired at a time.  It may not hear that its
 * permission has ended, so the next one must wait until that has expired
 * (reports_own_repair()).
 */
static bool
another_has_permission(uint64 member_id)
{
	return worker->permitted != 0 && worker->permitted != member_id &&
		!clock_exceeds(worker->permitted_at, clock_now(), ELECTION_OVER_MS);
}

static Repair
decide_repair(Peer *peer)
{
	if (peer->report.damage.found_at == 0 || !peers_connected(peer))
		return REPAIR_DENIED;
	if (!stores_are_being_compared() && sound_members_suffice(peer->id))
		return REPAIR_DUE;
	if (!another_has_permission(peer->id) && votes_suffice(peer->id))
		return REPAIR_ALLOWED;
	return REPAIR_DENIED;
}

/* On the leader: set the field "repair" of each peer */
static void
decide_repairs(void)
{
	struct raft_status status;

	/* a majority can be counted only in a configuration that is settled */
	raft_status(worker->raft, &status);
	if (!status.commit_in_term || status.joint ||
		status.pending_conf > worker->applied)
		return;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		peer->repair = decide_repair(peer);
		if (peer->repair == REPAIR_DENIED)
			continue;
		worker->permitted = peer->id;
		worker->permitted_at = clock_now();
	}
}

void
repair_tick(void)
{
	if (worker->handicap != HANDICAP_NONE && !damage_is_noted())
		phase_enter_later(PHASE_STARTING_OVER);

	for (int i = 0; i < worker->npeers; i++)
	{
		worker->peers[i].repair = REPAIR_DENIED;

		/* it has no Raft messages to carry its report, so begin empty batches */
		if (worker->phase == PHASE_DAMAGED)
			(void) peers_batch(&worker->peers[i]);
	}
	if (worker->role == MEMBER_LEADER && worker->phase == PHASE_RUNNING &&
		!damage_is_noted() && repair_peer_damage_id() != 0)
		decide_repairs();
}

bool
repair_is_due(void)
{
	if (reports_own_repair() != REPAIR_DUE || stores_are_being_compared() ||
		worker->leaving || damage_get().repairs >= REPAIRS_MAX)
		return false;
	ereport(LOG,
			(errmsg("member takes a fresh copy of the data, because its own is damaged"),
			 errdetail("A majority of the others has verified all its pages.")));
	return true;
}
