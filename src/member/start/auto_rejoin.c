/*-------------------------------------------------------------------------
 *
 * auto_rejoin.c
 *	  When a quarantined instance gives up its id by itself.
 *
 * An instance that has lost its state rejoins by itself only when its cluster
 * has "called" it, that is, sent it a message.  So it is at the member's
 * address, and is no copy beside an original that is merely cut off or being
 * restarted.  A member that has diverged may have the only copy of
 * acknowledged writes, and waits for an operator.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/auto_rejoin.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/link.h"
#include "member/membership/joining.h"
#include "member/start/auto_rejoin.h"
#include "member/start/stopped_copy.h"

/*
 * An instance without the log's meta page cannot ask its leader for a repair
 * (damage/repair.c).  But it has no vote to lose either.
 */
static bool
may_repair_lost_identity(void)
{
	DamageNote	damage = damage_get();

	/* the disk may read the page again */
	if (damage.kind == DAMAGE_READ_ERROR)
		return false;
	if (damage.repairs >= REPAIRS_MAX)
		return false;

	/* the other one of two members has no majority that could take it in */
	return list_length(joining_old_members()) != 2;
}

static bool
may_rejoin_unasked(void)
{
	if (worker->log_lost)
		return may_repair_lost_identity();
	if (!setting_auto_rejoin)
		return false;
	return worker->cause == CAUSE_LOST_STATE ||
		worker->cause == CAUSE_CLUSTER_EXISTS;
}

/*
 * Does the store know this instance, or the member that was called, by another
 * name?  With the data of another member, it would ask to replace that one.  The
 * two ids differ if the data is from before the member's last rejoin.
 */
static bool
has_data_of_another_member(uint64 called_id)
{
	ListCell   *lc;

	foreach(lc, joining_old_members())
	{
		const Quorum__Member *member = lfirst(lc);

		if (member->id != called_id && member->id != worker->meta.member_id)
			continue;
		if (strcmp(member->name, setting_member_name) != 0)
			return true;
	}
	return false;
}

bool
auto_rejoin_is_due(void)
{
	uint64		called_id = worker->links->called_as;

	/* the copies that were made with this one may be accepted already */
	if (stopped_copy_is_confirmed())
		return false;

	worker->links->called_as = 0;
	if (called_id == 0)
		return false;
	return may_rejoin_unasked() && !has_data_of_another_member(called_id);
}
