/*-------------------------------------------------------------------------
 *
 * moved.c
 *	  Ending the quarantine of members that were all copied while stopped.
 *
 * People move etcd to new disks by copying the directories of all members.  No
 * cluster is left then that a copy could rejoin.  So in etcd's place the copies
 * go on as the members if they have forgotten nothing.  See README.md.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/moved.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/round.h"
#include "member/membership/fence.h"
#include "member/membership/identity.h"
#include "member/membership/moved.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/trust/witness.h"
#include "member/world/world.h"
#include "store/read/meta.h"

/* Earlier releases give no answer */
#define CLUSTER_VERSION_WITNESS	((uint32) 3)

typedef struct Moved
{
	Round		round;

	/* of the present round */
	int			missing;		/* members that have not confirmed this one */
	bool		all_are_latest; /* the others are confirmed themselves */
} Moved;

static void
begin_round(Moved *m)
{
	ListCell   *lc;

	round_begin(&m->round, world_random_number());
	m->missing = 0;
	m->all_are_latest = true;
	foreach(lc, initial_use_configured(store_read_members(worker->tree_rel)))
	{
		const Quorum__Member *member = lfirst(lc);

		if (member->id == worker->meta.member_id || member->awaited)
			continue;
		round_ask(&m->round, member);
		m->missing++;
	}
}

void
moved_start(void)
{
	if (!launcher_is_present() || worker->handicap != HANDICAP_NONE ||
		strcmp(worker->next_reason, FENCE_IS_COPY) != 0 ||
		worker->meta.joining || worker->meta.last_nonce == 0 ||
		worker->cluster_uid == 0 ||
		store_read_meta(worker->tree_rel)->format < CLUSTER_VERSION_WITNESS ||
		!identity_is_mere_copy() || !fence_was_closed())
		return;
	worker->moved = MemoryContextAllocZero(worker->context, sizeof(Moved));
	begin_round(worker->moved);
	/* without a witness, it cannot know that no member has joined since */
	if (worker->moved->missing == 0)
		worker->moved = NULL;
	else
		ereport(LOG,
				(errmsg("data directory is the copy of a stopped member"),
				 errdetail("It keeps its id if all other members are such copies, and confirm that it has not run since.")));
}

static void
take_answer(uint64 id, const PeerError *answer)
{
	Moved	   *m = worker->moved;

	if (strcmp(answer->sqlstate, PEER_WITNESS) != 0)
		return;
	if (!witness_confirms(id, m->round.nonce, answer))
	{
		worker->moved_is_latest = false;
		return;
	}
	/* no copy runs before this one is confirmed, so that is an original */
	if (strcmp(answer->message, WITNESS_RUNNING) == 0 &&
		!worker->moved_is_latest)
		return;
	m->missing--;
	m->all_are_latest &= strcmp(answer->message, WITNESS_UNCONFIRMED) != 0;
}

void
moved_poll(void)
{
	Moved	   *m = worker->moved;

	if (m == NULL || worker->next_phase != PHASE_NEW ||
		!round_poll(&m->round, "", take_answer))
		return;
	worker->moved_is_latest |= m->missing == 0;
	if (m->missing == 0 && m->all_are_latest)
		identity_accept_copy();
	else if (clock_exceeds(m->round.began_at, clock_now(), 2 * RETRY_MS))
		begin_round(m);
}

bool
moved_is_pending(void)
{
	return worker->moved != NULL && worker->moved_is_latest;
}

void
moved_hang_up(void)
{
	if (worker->moved != NULL)
		round_hang_up(&worker->moved->round);
}
