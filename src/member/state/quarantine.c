/*-------------------------------------------------------------------------
 *
 * quarantine.c
 *	  How a quarantine can end, in the same words for the log and for clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/quarantine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/state/quarantine.h"
#include "settings/settings.h"

/*
 * A quarantined member does not see whether its cluster works.  A new cluster
 * beside that one ends the history of both, so no hint offers it as an equal.
 */
int
quarantine_errhint(MemberCause cause)
{
	if (cause == CAUSE_UNSAFE_SETTING)
		return errhint("Turn that setting on, and restart the server.  If data may be lost, set pg_quorum.allow_fsync_off = on instead.");
	if (cause == CAUSE_REMOVED)
		return errhint("To have it back, run \"pg_quorum rejoin\".  For an instance of your own, call quorum.member_add() on a member, and quorum.rejoin() here.");
	if (cause == CAUSE_DIVERGED)
		return errhint("Save its data, if you need its writes.  Then call quorum.rejoin() to join again as a fresh member.");
	if (cause == CAUSE_SUPERSEDED)
		return errhint("quorum.diagnose() says how it joins the other cluster.");
	if (cause == CAUSE_LOST_STATE && setting_auto_rejoin)
		return errhint("It joins again as a fresh member by itself, when its cluster contacts it.  If the cluster is lost, call quorum.new_cluster() to found a new one from this data.");
	return errhint("Call quorum.rejoin() to join again as a fresh member.  Only if the cluster is lost, call quorum.new_cluster() to found a new one from this data.");
}
