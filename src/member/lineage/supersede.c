/*-------------------------------------------------------------------------
 *
 * supersede.c
 *	  Stopping a member whose cluster was recovered without it.
 *
 * A "successor" is a cluster that was recovered from this one's data, and that
 * search.c has found at the address of a peer.  The old members must not form
 * a quorum again beside it.  But if they have had one since, they have
 * "outlived" the recovery: they may have taken writes, and yield.c chooses
 * between the two clusters.  README.md lists the conditions.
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
#include "member/lineage/supersede.h"
#include "member/lineage/targets.h"
#include "member/reports/reach.h"
#include "member/reports/staleness.h"
#include "member/reports/standing.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"

static bool
list_has_uid(const uint64 outlived[MEMBER_OUTLIVED], uint64 uid)
{
	for (int i = 0; i < MEMBER_OUTLIVED; i++)
	{
		if (outlived[i] == uid)
			return true;
	}
	return false;
}

/*
 * Has this cluster had a quorum since the successor was found?  To know a
 * leader is not enough: this machine may have been frozen.
 */
static bool
had_quorum_since_found(const Target *successor)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		if (list_has_uid(worker->peers[i].report.outlived, successor->found.uid))
			return true;
	}
	return member_staleness() < clock_now() - successor->found_since;
}

/* Add a uid to the list in the log's meta page, in place of the oldest */
static void
store_outlived(uint64 uid)
{
	uint64	   *outlived = worker->meta.outlived;
	XLogRecPtr	lsn;

	memmove(outlived + 1, outlived, (MEMBER_OUTLIVED - 1) * sizeof(uint64));
	outlived[0] = uid;
	lsn = logring_write_meta(worker->log_rel, &worker->meta, sizeof(MemberMeta));
	world_flush(lsn);
}

/* Set successor->outlived if that is so, and remember it beyond a restart */
static void
update_outlived(Target *successor)
{
	if (successor->outlived)
		return;
	if (list_has_uid(worker->meta.outlived, successor->found.uid))
		successor->outlived = true;
	else if (had_quorum_since_found(successor))
	{
		store_outlived(successor->found.uid);
		successor->outlived = true;
	}
}

/* Has neither this member nor any that answers it known a leader since its start? */
static bool
all_have_just_started(void)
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
 * Has each peer answered, or failed an attempt to connect that began after this
 * time?  When a network heals, the successor may be the first to answer.
 */
static bool
all_peers_were_tried(ClockTime since)
{
	/* a link to a frozen server never fails */
	if (clock_exceeds(since, clock_now(), 2 * LINK_DEAD_MS))
		return true;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		Contact		contact = reach_contact(peer);
		bool		may_be_absent = contact != CONTACT_ANSWERS &&
			contact <= CONTACT_NOT_READY;

		if (!peer->awaited && may_be_absent && peer->failed_attempt < since)
			return false;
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

/*
 * Stop this member if the successor works and its own cluster does not.  Returns
 * whether it may campaign.
 */
static bool
consider_successor(Target *successor)
{
	bool		just_started = all_have_just_started();
	ClockTime	since;

	update_outlived(successor);
	if (successor->outlived || !successor->found.works)
		return true;
	if (member_shared->status.leader_id != 0 ||
		relative_works(standing_roll(), just_started))
		return true;

	/* all that it knows must be newer than the find and than its last leader */
	since = Max(successor->found_since, member_shared->status.leader_lost_at);
	if (successor->ended_at >= since && all_peers_were_tried(since))
		stop_for(&successor->found);
	return !just_started;
}

/*
 * Should the first election wait for the answer from this target, which may be a
 * successor?  Not for long, so that no unrelated server can prevent it.
 */
static bool
awaits_first_answer(const Target *target)
{
	if (!target->link_met_other_cluster || target->ended_at != 0)
		return false;
	if (clock_exceeds(worker->search->began_at, clock_now(), LINK_TIMEOUT_MS))
		return false;
	return all_have_just_started();
}

bool
supersede_tick(void)
{
	bool		may_campaign = true;
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		Target	   *target = lfirst(lc);

		if (target->supersedes)
		{
			if (!consider_successor(target))
				may_campaign = false;
		}
		else if (awaits_first_answer(target))
			may_campaign = false;
	}
	return may_campaign;
}
