/*-------------------------------------------------------------------------
 *
 * vacancy.c
 *	  Asking whether a new member is awaited in the place of this one.
 *
 * This concerns only members under the launcher, "pg_quorum etcd".  People
 * remove the folder "member" of etcd's data directory to replace a member,
 * but also to be rid of etcd's old files.  Only the cluster can tell which is
 * meant.  So while such a member has no leader, it asks the members of
 * pg_quorum.initial_cluster.  If a leader there awaits a new member at this
 * address, the launcher sets this instance aside and starts a new one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/vacancy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/broadcast.h"
#include "member/links/peer_head.h"
#include "member/membership/identity.h"
#include "member/process/launcher.h"
#include "member/start/vacancy.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "settings/settings.h"

void
vacancy_hang_up(void)
{
	if (worker->vacancy != NULL)
		broadcast_cancel(worker->vacancy);
}

/* Could the operator have meant to replace this member? */
static bool
may_be_replaced(void)
{
	/* an instance without a cluster asks for the vacant place itself */
	if (worker->meta.cluster_id == 0)
		return false;

	/* a member that has known a leader since its start still has its place */
	if (worker->role == MEMBER_LEADER)
		return false;
	if (worker->role == MEMBER_FOLLOWER && worker->last_leader != 0)
		return false;
	return launcher_may_replace();
}

static void
ask_initial_members(Broadcast *broadcast)
{
	ListCell   *lc;

	/* with a nonce, the inquiry would be one for a witness (trust/witness.c) */
	broadcast_begin(broadcast, 0);
	foreach(lc, initial_members())
	{
		const Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, setting_member_name) != 0)
			broadcast_add(broadcast, member);
	}
}

/* A BroadcastCallback */
static void
receive_answer(uint64 member_id, const PeerError *answer)
{
	if (strcmp(answer->sqlstate, PEER_AWAITED) == 0)
		launcher_tell("awaited", "A new member is awaited in its place.");
}

void
vacancy_poll(void)
{
	if (!may_be_replaced())
	{
		vacancy_hang_up();
		return;
	}
	if (worker->vacancy == NULL)
	{
		worker->vacancy = MemoryContextAllocZero(worker->context,
												 sizeof(Broadcast));
		ask_initial_members(worker->vacancy);
	}
	(void) broadcast_poll(worker->vacancy, identity_configured_address(),
						  receive_answer);
	if (clock_exceeds(worker->vacancy->began_at, clock_now(), LINK_TIMEOUT_MS))
		ask_initial_members(worker->vacancy);
}
