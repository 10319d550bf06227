/*-------------------------------------------------------------------------
 *
 * revision_jump.c
 *	  Jumps of the revision in a cluster that keeps its members.
 *
 * A resource that has seen a fencing token refuses all lower ones.  So a cluster
 * must pass the revisions that its clients may have got elsewhere:
 *
 * - from the originals, if copies of all members have taken their places
 *   (start/stopped_copy.c).  Each copy lets its clients wait for the jump.
 * - from a relative that stops for this cluster (lineage/yield.c).
 *
 * Any member proposes the jump, since the leader may not know of the reason.
 * A recovery has no other members, and jumps without the log (new_cluster.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/revision_jump.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/targets.h"
#include "member/membership/identity.h"
#include "member/membership/revision_clock.h"
#include "member/membership/revision_jump.h"
#include "member/requests/requests.h"

static void
propose_jump(int64 from, int64 to)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__RevisionJump jump = QUORUM__REVISION_JUMP__INIT;

	jump.from = from;
	jump.to = to;
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_REVISION_JUMP;
	command.revision_jump = &jump;
	(void) requests_propose(&command);
}

/*
 * Whether to pass the writes of a predecessor was decided at the recovery.  But
 * the predecessor may have jumped since.
 */
static bool
must_pass(const Relative *other)
{
	return !other->works &&
		(other->relation != CONTACT_PREDECESSOR ||
		 other->revision >= other->parted_at + REVISION_MARGIN);
}

/* The highest revision that the relatives' clients may have seen, or 0 */
static int64
revision_of_relatives(void)
{
	int64		highest = 0;
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		const Target *target = lfirst(lc);

		if (target->is_reported && must_pass(&target->found))
			highest = Max(highest, target->found.revision);
	}
	return highest;
}

static void
jump_as_copy(const Quorum__StoreMeta *store)
{
	if (store->compacted_revision <= worker->start_revision)
	{
		propose_jump(worker->start_revision,
					 revision_clock_recover(store->revision));
		return;
	}
	worker->meta.owes_jump = false;
	identity_write_meta();
	worker_again();				/* for the requests that have waited */
}

void
revision_jump_tick(void)
{
	const Quorum__StoreMeta *store = store_meta(worker->store);
	int64		other = revision_of_relatives();

	if (worker_awaits_jump())
		jump_as_copy(store);
	else if (other > store->revision && !setting_keep_revisions &&
			 store->format >= REVISION_JUMP_CLUSTER_VERSION)
		propose_jump(store->revision, other + REVISION_MARGIN);
}
