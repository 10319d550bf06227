/*-------------------------------------------------------------------------
 *
 * stopped_copy.c
 *	  Copies of all members, made while they were stopped, take their places.
 *
 * People move etcd to new disks by copying the directories of all members.  No
 * cluster is left then that a copy could rejoin.  So under the launcher,
 * "pg_quorum etcd", the copies go on as the members if they have forgotten
 * nothing.  Each begins in quarantine, and asks all others, its "witnesses"
 * (trust/witness.c), again and again:
 *
 * 1. A copy is "confirmed" when all witnesses say that it has forgotten
 *    nothing.  It stores that, before it tells them.
 * 2. It is "accepted" when all witnesses are confirmed too.
 *
 * The copies have new generations, by which they and their originals refuse
 * each other (trust/history.c).  README.md says why this is safe.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/stopped_copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/broadcast.h"
#include "member/membership/fence.h"
#include "member/membership/identity.h"
#include "member/process/launcher.h"
#include "member/start/stopped_copy.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/trust/history.h"
#include "member/trust/proof.h"
#include "member/trust/witness.h"
#include "member/world/world.h"
#include "store/read/meta.h"

#define ASK_AGAIN_MS			(2 * RETRY_MS)

typedef struct Confirmation
{
	uint64		witness_id;
	Testimony	testimony;
} Confirmation;

/* The present attempt to hear all witnesses */
typedef struct StoppedCopy
{
	Broadcast	broadcast;
	int			nwitnesses;
	int			nconfirmations;
	Confirmation confirmations[RAFT_MAX_MEMBERS];
} StoppedCopy;

/* All other members that have ever run, as a list of Quorum__Member * */
static List *
list_witnesses(void)
{
	List	   *members = store_read_members(worker->tree_rel);
	List	   *witnesses = NIL;
	ListCell   *lc;

	foreach(lc, initial_use_configured(members))
	{
		Quorum__Member *member = lfirst(lc);

		if (member->id != worker->meta.member_id && !member->awaited)
			witnesses = lappend(witnesses, member);
	}
	return witnesses;
}

bool
stopped_copy_has_witnesses(void)
{
	const Quorum__StoreMeta *store;

	/* a witness names the last start, which must be stored */
	if (!launcher_is_present() || worker->meta.last_nonce == 0)
		return false;

	/* witnesses sign with the secret, which the first leader draws */
	store = store_read_meta(worker->tree_rel);
	if (proof_uid(store) == 0)
		return false;

	/* alone, a copy cannot know that no member has joined since */
	return list_witnesses() != NIL;
}

static void
ask_witnesses(StoppedCopy *copy)
{
	List	   *witnesses = list_witnesses();
	ListCell   *lc;

	copy->nwitnesses = list_length(witnesses);
	copy->nconfirmations = 0;
	broadcast_begin(&copy->broadcast, world_random_number());
	foreach(lc, witnesses)
		broadcast_add(&copy->broadcast, lfirst(lc));
}

static void
store_stage(CopyStage stage)
{
	if (worker->meta.copy_stage == stage)
		return;
	worker->meta.copy_stage = stage;
	identity_write_meta();
}

void
stopped_copy_begin(void)
{
	Assert(worker->next_phase == PHASE_QUARANTINED);
	Assert(worker->stopped_copy == NULL);

	/* only once, because the others store the generation that they are told */
	if (worker->meta.copy_stage < COPY_WAITING)
	{
		history_begin_generation();
		store_stage(COPY_WAITING);
	}
	worker->stopped_copy = MemoryContextAllocZero(worker->context,
												  sizeof(StoppedCopy));
	ask_witnesses(worker->stopped_copy);
	ereport(LOG,
			(errmsg("data directory is the copy of a stopped member"),
			 errdetail("It keeps its id if all other members are such copies, and confirm that it has not run since.")));
}

/* Does this witness take part in a cluster to which this copy does not belong? */
static bool
runs_without_this_copy(const Testimony *testimony)
{
	if (testimony->state != WITNESS_RUNNING)
		return false;

	/*
	 * none of the copies that were made with this one runs before it is
	 * confirmed
	 */
	if (worker->meta.copy_stage != COPY_CONFIRMED)
		return true;
	return testimony->copy_generation != history_generation(worker->meta.incarnation);
}

/* A BroadcastCallback */
static void
receive_answer(uint64 witness_id, const PeerError *answer)
{
	StoppedCopy *copy = worker->stopped_copy;
	Confirmation *confirmation;
	Testimony	testimony;

	if (!witness_read(witness_id, copy->broadcast.nonce, answer, &testimony))
		return;
	if (!testimony.confirms || runs_without_this_copy(&testimony))
	{
		store_stage(COPY_WAITING);
		return;
	}
	Assert(copy->nconfirmations < RAFT_MAX_MEMBERS);
	confirmation = &copy->confirmations[copy->nconfirmations];
	confirmation->witness_id = witness_id;
	confirmation->testimony = testimony;
	copy->nconfirmations++;
}

static bool
witnesses_are_confirmed(const StoppedCopy *copy)
{
	for (int i = 0; i < copy->nconfirmations; i++)
	{
		if (copy->confirmations[i].testimony.state == WITNESS_UNCONFIRMED)
			return false;
	}
	return true;
}

/* End the quarantine, and refuse the originals of the witnesses from now on */
static void
accept_copy(const StoppedCopy *copy)
{
	Assert(copy->nconfirmations == copy->nwitnesses);
	Assert(worker->meta.copy_stage == COPY_CONFIRMED);
	for (int i = 0; i < copy->nconfirmations; i++)
	{
		const Confirmation *confirmation = &copy->confirmations[i];

		history_expect_generation(confirmation->witness_id,
								  confirmation->testimony.witness_generation);
	}
	worker->meta.owes_jump = !setting_keep_revisions &&
		!store_read_meta(worker->tree_rel)->awaits_contents;

	/* the log first: after a crash between the two, it is still a mere copy */
	worker->meta.cause = CAUSE_NONE;
	worker->meta.reason[0] = '\0';
	identity_write_meta();
	fence_create(worker->meta.fence);
	ereport(LOG,
			(errmsg("all other members confirm that this copy is current")));
	phase_enter_later(PHASE_STARTING_OVER);
}

void
stopped_copy_poll(void)
{
	StoppedCopy *copy = worker->stopped_copy;

	if (copy == NULL || worker->next_phase != PHASE_NEW)
		return;
	if (!broadcast_poll(&copy->broadcast, "", receive_answer))
		return;

	if (copy->nconfirmations == copy->nwitnesses)
	{
		store_stage(COPY_CONFIRMED);
		if (witnesses_are_confirmed(copy))
		{
			accept_copy(copy);
			return;
		}
	}
	if (clock_exceeds(copy->broadcast.began_at, clock_now(), ASK_AGAIN_MS))
		ask_witnesses(copy);
}

bool
stopped_copy_is_confirmed(void)
{
	return worker->stopped_copy != NULL &&
		worker->meta.copy_stage == COPY_CONFIRMED;
}

void
stopped_copy_hang_up(void)
{
	if (worker->stopped_copy != NULL)
		broadcast_cancel(&worker->stopped_copy->broadcast);
}
