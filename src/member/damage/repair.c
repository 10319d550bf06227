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
repair_to_verify(void)
{
	uint64		sum = 0;

	for (int i = 0; i < worker->npeers; i++)
		sum += (uint64) worker->peers[i].report.damage.found_at;
	return sum;
}

/* A comparison could raise its alarm for an id that has gone meanwhile */
static bool
is_comparing(void)
{
	return gauge_get(&member_shared->checker_runs) != 0;
}

/* Can a majority that has found all its pages sound do without this member? */
static bool
sound_ones_suffice(uint64 member)
{
	Roll	   *roll = standing_roll();

	for (Seat *seat = roll->seats; seat < roll->seats + roll->nseats; seat++)
	{
		const Peer *peer = peers_find(seat->id);

		if ((peer != NULL ? peer->report.damage.verified :
			 damage_get().verified) == repair_to_verify())
			continue;
		if (seat->id == roll->leader)
			return false;		/* the copy comes from it */
		seat->standing = Min(seat->standing, STANDING_DAMAGED);
	}
	return roll_count(roll, STANDING_FRESH) >= roll_majority(roll) &&
		judge_step(roll, STEP_REJOIN, member).reason == RULING_SAFE;
}

/* Can the others, if the votes of the damaged ones count too? */
static bool
votes_suffice(uint64 member)
{
	Roll	   *roll = standing_roll();
	struct raft_peer_status progress;

	for (Seat *seat = roll->seats; seat < roll->seats + roll->nseats; seat++)
		if (seat->standing == STANDING_DAMAGED &&
			peers_progress(seat->id, &progress) &&
			progress.state == RAFT_REPLICATE)
			seat->standing = STANDING_WORKS;
	return judge_step(roll, STEP_STOP, member).reason == RULING_SAFE;
}

/*
 * Without a sound majority, the damaged members count on each other's votes, so
 * only one of them may go.  It may not hear that its permission has ended, so
 * the next one must wait until that has expired (reports_own_repair()).
 */
static bool
another_may_go(uint64 member)
{
	return worker->permitted != 0 && worker->permitted != member &&
		!clock_exceeds(worker->permitted_at, clock_now(), ELECTION_OVER_MS);
}

/* On the leader: set the field "repair" of each damaged peer */
static void
decide(void)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (!status.commit_in_term || status.joint ||
		status.pending_conf > worker->applied)
		return;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (peer->report.damage.found_at == 0 || !peers_connected(peer))
			continue;
		if (!is_comparing() && sound_ones_suffice(peer->id))
			peer->repair = REPAIR_DUE;
		else if (!another_may_go(peer->id) && votes_suffice(peer->id))
			peer->repair = REPAIR_ALLOWED;
		else
			continue;
		worker->permitted = peer->id;
		worker->permitted_at = clock_now();
	}
}

void
repair_tick(void)
{
	/* the damage has gone */
	if (worker->handicap != HANDICAP_NONE && !damage_is_noted())
		phase_enter_later(PHASE_STARTING_OVER);

	for (int i = 0; i < worker->npeers; i++)
	{
		worker->peers[i].repair = REPAIR_DENIED;
		if (worker->phase == PHASE_DAMAGED)
			(void) peers_batch(&worker->peers[i]);	/* for its report */
	}
	if (worker->role == MEMBER_LEADER && worker->phase == PHASE_RUNNING &&
		!damage_is_noted() && repair_to_verify() != 0)
		decide();
}

bool
repair_is_due(void)
{
	if (reports_own_repair() != REPAIR_DUE || is_comparing() ||
		worker->leaving || damage_get().repairs >= REPAIRS_MAX)
		return false;
	ereport(LOG,
			(errmsg("member takes a fresh copy of the data, because its own is damaged"),
			 errdetail("A majority of the others has verified all its pages.")));
	return true;
}
