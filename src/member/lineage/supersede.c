/*-------------------------------------------------------------------------
 *
 * supersede.c
 *	  Stopping a member whose cluster was recovered without it.
 *
 * The old members must not form a quorum again beside the new cluster.  But if
 * they have one, they may have taken writes, and only a person can choose
 * between the two.  The README lists the cases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/supersede.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/relative.h"
#include "member/lineage/search.h"
#include "member/lineage/supersede.h"
#include "member/reports/reach.h"
#include "member/reports/staleness.h"
#include "member/reports/standing.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"

static bool
has_outlived(const uint64 outlived[MEMBER_OUTLIVED], uint64 uid)
{
	for (int i = 0; i < MEMBER_OUTLIVED; i++)
		if (outlived[i] == uid)
			return true;
	return false;
}

/*
 * Has this cluster had a quorum since the successor was found?  To know a
 * leader is not enough: this machine may have been frozen.
 */
static bool
works_beside(const Place *place)
{
	for (int i = 0; i < worker->npeers; i++)
		if (has_outlived(worker->peers[i].report.outlived, place->found.uid))
			return true;
	return member_staleness() < clock_now() - place->found_since;
}

/* The same, and remember it beyond a restart */
static bool
outlives(Place *place)
{
	uint64	   *outlived = worker->meta.outlived;

	place->outlived |= has_outlived(outlived, place->found.uid);
	if (place->outlived || !works_beside(place))
		return place->outlived;
	memmove(outlived + 1, outlived, (MEMBER_OUTLIVED - 1) * sizeof(uint64));
	outlived[0] = place->found.uid;
	world_flush(logring_write_meta(worker->log_rel, &worker->meta,
								   sizeof(MemberMeta)));
	place->outlived = true;
	return true;
}

/* Has none of those that are here known a leader since its start? */
static bool
all_have_just_returned(void)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (reach_contact(peer) == CONTACT_ANSWERS && !peer->report.never_led)
			return false;
	}
	return worker->last_leader == 0;
}

/*
 * Has each peer been tried since then?  When a network heals, the successor may
 * be the first to answer.  A link to a frozen server never fails.
 */
static bool
all_were_tried(ClockTime since)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		Contact		contact = reach_contact(peer);

		if (!peer->awaited && contact != CONTACT_ANSWERS &&
			contact <= CONTACT_NOT_READY && peer->failed_attempt < since)
			return clock_exceeds(since, clock_now(), 2 * LINK_BLOCKED_MS);
	}
	return true;
}

static void
stop_for(const Relative *successor)
{
	phase_quarantine(CAUSE_SUPERSEDED,
					 psprintf("Its cluster was recovered without it: member \"%s\" was found in the new cluster %016llx.",
							  successor->member,
							  (unsigned long long) successor->cluster_id));
}

/* Stop if the cluster has no quorum.  Returns whether it may campaign. */
static bool
face_successor(Place *place)
{
	ClockTime	since = Max(place->found_since,
							member_shared->status.leader_lost_at);
	bool		returned = all_have_just_returned();

	if (outlives(place) || !place->found.works ||
		member_shared->status.leader_id != 0 ||
		relative_works(standing_roll(), returned))
		return true;
	if (place->ended_at >= since && all_were_tried(since))
		stop_for(&place->found);
	return !returned;
}

bool
supersede_tick(void)
{
	bool		may_campaign = true;
	ListCell   *lc;

	/* the first election waits for an answer, but no stranger can prevent it */
	bool		is_patient = !clock_exceeds(worker->search->began_at,
											clock_now(), LINK_TIMEOUT_MS);

	foreach(lc, worker->search->places)
	{
		Place	   *place = lfirst(lc);

		if (place->supersedes)
			may_campaign &= face_successor(place);
		else if (place->is_suspect && place->ended_at == 0 && is_patient)
			may_campaign &= !all_have_just_returned();
	}
	return may_campaign;
}
