/*-------------------------------------------------------------------------
 *
 * vacancy.c
 *	  Asking whether a new member is awaited in the place of this one.
 *
 * People remove the folder "member" of a data directory to replace the member,
 * but also to be rid of the old files of etcd.  Only the cluster can tell which
 * is meant.  So while such a member has no leader, it sends inquiries without
 * claims to pg_quorum.initial_cluster.  If a leader there awaits a new member
 * at this address, the launcher sets this instance aside and starts that one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/vacancy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/round.h"
#include "member/links/peer_head.h"
#include "member/membership/identity.h"
#include "member/membership/vacancy.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "settings/settings.h"

void
vacancy_hang_up(void)
{
	if (worker->vacancy != NULL)
		round_hang_up(worker->vacancy);
}

static void
begin_round(Round *round)
{
	ListCell   *lc;

	round_begin(round, 0);
	foreach(lc, initial_members())
	{
		const Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, setting_member_name) != 0)
			round_ask(round, member);
	}
}

static void
take_answer(uint64 id, const PeerError *answer)
{
	if (strcmp(answer->sqlstate, PEER_AWAITED) == 0)
		launcher_tell("awaited", "A new member is awaited in its place.");
}

void
vacancy_poll(void)
{
	/* an instance without a cluster asks for that place itself */
	if (worker->role == MEMBER_LEADER || worker->meta.cluster_id == 0 ||
		(worker->role == MEMBER_FOLLOWER && worker->last_leader != 0) ||
		!launcher_may_replace())
	{
		vacancy_hang_up();
		return;
	}
	if (worker->vacancy == NULL)
	{
		worker->vacancy = MemoryContextAllocZero(worker->context,
												 sizeof(Round));
		begin_round(worker->vacancy);
	}
	(void) round_poll(worker->vacancy, identity_configured_address(),
					  take_answer);
	if (clock_exceeds(worker->vacancy->began_at, clock_now(), LINK_TIMEOUT_MS))
		begin_round(worker->vacancy);
}
