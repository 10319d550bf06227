/*-------------------------------------------------------------------------
 *
 * self.c
 *	  Findings about this member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/self.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"

#include "health/diagnosis.h"
#include "member/upkeep/stall.h"

#define REJOIN_SQL		"SELECT quorum.rejoin()"
#define REJOIN_ETCD		"pg_quorum psql -c '" REJOIN_SQL "'"

/* Fewer may be one failure and the steps that mend it */
#define REPEATED_LAPSES	3

/* A member that takes no part cannot see whether there is a cluster to join */
static void
name_last_resort(const Diagnosis *d, Finding *finding)
{
	if (d->tool == TOOL_COMMAND)
		finding->text = psprintf("%s  %s", finding->text,
								 d->status.cause == CAUSE_REMOVED ?
								 "Only if no member is left, run \"pg_quorum recover --force\"." :
								 "Only if no member can take part again, run \"pg_quorum recover\".");
}

/* The beginning of a sentence that sends a quarantined member to rejoin */
static const char *
advise_rejoin(const Diagnosis *d)
{
	if (d->status.cause != CAUSE_DIVERGED)
		return "Let it join again";
	return "It may have the only copy of these writes: save its data with \"pg_quorum backup --stale FILE\" or quorum.export(serializable => true) before it joins again";
}

static void
examine_quarantine(Diagnosis *d)
{
	const MemberStatus *status = &d->status;
	Finding    *finding;

	if (status->cause == CAUSE_SUPERSEDED)
		return;					/* see relatives.c */
	if (status->cause == CAUSE_UNSAFE_SETTING)
		finding_add(d, "unsafe-setting", SEVERITY_CRITICAL, "%s",
					status->reason);
	else if (status->cause == CAUSE_NOT_REPLACED)
		finding_add(d, "copy", SEVERITY_CRITICAL, "%s", status->reason);
	else if (status->cause == CAUSE_REMOVED)
	{
		finding = finding_add(d, "removed", SEVERITY_CRITICAL,
							  "%s  Delete it, or %s, which replaces its data.",
							  status->reason,
							  d->tool == TOOL_COMMAND ? "let it join again with a token from \"pg_quorum token\"" :
							  "add it on another member and let it join again");
		finding_mend_here(d, finding, REJOIN_SQL, "pg_quorum rejoin",
						  REJOIN_ETCD);
		name_last_resort(d, finding);
	}
	else if (d->nmembers == 1)
	{
		finding = finding_add(d, "quarantined", SEVERITY_CRITICAL,
							  "This member is quarantined.  %s  Found a new cluster with its data.",
							  status->reason);
		finding_mend_here(d, finding, "SELECT quorum.new_cluster()",
						  "pg_quorum recover",
						  "pg_quorum psql -c 'SELECT quorum.new_cluster()'");
	}
	else
	{
		finding = finding_add(d, "quarantined", SEVERITY_CRITICAL,
							  "This member is quarantined.  %s  %s, which replaces its data.",
							  status->reason, advise_rejoin(d));
		finding_mend_here(d, finding, REJOIN_SQL, "pg_quorum rejoin",
						  REJOIN_ETCD);
		name_last_resort(d, finding);
	}
}

static void
advise_room(const Diagnosis *d, Finding *finding)
{
	if (d->status.leader_id == 0)
		finding->text = psprintf("%s  Enlarge the volume or remove other files from it.  On a member that has a leader, you can also delete keys and compact the history.",
								 finding->text);
	else
		finding->text = psprintf("%s  Enlarge the volume or remove other files from it, or delete keys and compact the history.",
								 finding->text);
	blame_reserve(finding);
}

/* The reason in the status of a member that is not quarantined */
static void
examine_reason(Diagnosis *d, bool stalls)
{
	static const char *const ids[] = {
		[TROUBLE_OTHER] = "trouble",
		[TROUBLE_FOUNDING] = "founding",
		[TROUBLE_CONTENTS] = "awaits-contents",
		[TROUBLE_DISKS] = "disk",
		[TROUBLE_SLOW_DISK] = "slow-disk",
		[TROUBLE_TIME_OF_DAY] = "time-of-day",
		[TROUBLE_CERTIFICATE] = "invalid-certificate",
		[TROUBLE_OLDER_MEMBERS] = "older-members",
		[TROUBLE_OUTDATED_MEMBERS] = "older-members",
		[TROUBLE_REFUSED] = "refused"
	};
	const MemberStatus *status = &d->status;
	const char *id = ids[status->trouble];
	Finding    *finding;

	if (is_only_slow(d))
		return;					/* see slow.c */
	if (status->cause == CAUSE_DISK_FULL)
		id = "disk";
	else if (status->role == MEMBER_JOINING)
		id = "joining";
	else if (status->role == MEMBER_SUSPENDED && stalls)
		return;					/* their findings say more */
	else if (status->role == MEMBER_SUSPENDED)
		id = "worker-hangs";
	finding = finding_add(d, id,
						  status->impaired || member_most_disks_low() ?
						  SEVERITY_CRITICAL : SEVERITY_WARNING,
						  "%s", status->reason);
	if (strcmp(id, "worker-hangs") == 0 && stall_raft_worker_waits_for_disk())
		finding->text = psprintf("%s  It waits for the disk.  Check the storage; a restart would wait too.",
								 finding->text);
	if (strcmp(id, "disk") == 0)
		advise_room(d, finding);
	if (status->trouble == TROUBLE_CERTIFICATE)
		finding_mend_here(d, finding, NULL, expiry_remedy(), NULL);
	else if (status->trouble == TROUBLE_CONTENTS && d->meta != NULL &&
			 d->meta->origin != NULL && d->meta->origin->restore)
		finding_mend(d, finding, NULL, "pg_quorum restore FILE",
					 "pg_quorum restore FILE");
	else if (status->trouble == TROUBLE_FOUNDING && d->meta != NULL &&
			 d->meta->awaits_second)
	{
		finding->text = psprintf("%s  Let another machine join.  If the others have a cluster already, give up this member, and let it join theirs.",
								 finding->text);
		finding_mend_here(d, finding, NULL, "pg_quorum token", NULL);
	}
	else if (status->role == MEMBER_JOINING && status->impaired &&
			 status->cause != CAUSE_DISK_FULL && d->nmembers > 0 &&
			 status->leader_id == 0)
	{
		/* it has asked those that it knows, which may have moved */
		finding_mend_here(d, finding, NULL, "pg_quorum rejoin ADDRESS", NULL);
		if (finding->command != NULL)
			finding->text = psprintf("%s  Give it the address of a member that works.",
									 finding->text);
		name_last_resort(d, finding);
	}
	else if (status->trouble == TROUBLE_OLDER_MEMBERS)
	{
		finding->text = psprintf("%s  Install the new version there, and restart one after the other.",
								 finding->text);
		finding_mend(d, finding, NULL, "pg_quorum restart", NULL);
		for (int i = d->nmembers - 1; i >= 0; i--)
			if (d->members[i].older && finding->command != NULL)
				finding->run_on = d->members[i].record->name;
	}
}

/* Then the reason, that it waits for the state, is no trouble */
static bool
receives_first_state(const Diagnosis *d)
{
	return d->status.role == MEMBER_JOINING && is_catching_up(d) &&
		d->status.cause != CAUSE_DISK_FULL;
}

/* The lapses with a leader; members.c explains a missing one */
static void
examine_service(Diagnosis *d)
{
	const MemberStatus *status = &d->status;
	uint32		lapses = member_recent_lapses();

	if (status->leader_id != 0 && status->no_leader[0] != '\0')
		finding_add(d, "leader-unreachable", SEVERITY_CRITICAL,
					"%s  The server log has the error of the connection.  Check that no firewall keeps this machine from the leader's port.",
					status->no_leader);
	else if (!d->takes_part || status->impaired)
		return;
	else if (d->serving == LAPSE_UNANSWERED)
		finding_add(d, "leader-unreachable", SEVERITY_CRITICAL,
					"%s  Check that packets of all sizes pass between the members, in both directions.",
					serving_describe(d->serving));
	else if (d->serving == LAPSE_BEHIND)
		finding_add(d, "not-serving", SEVERITY_WARNING,
					"%s  Those that require a leader are sent to other members until it has caught up.",
					serving_describe(d->serving));
	else if (d->serving == LAPSE_LOW_VERSION)
		finding_add(d, "not-serving", SEVERITY_WARNING, "%s",
					serving_describe(d->serving));
	else if (lapses >= REPEATED_LAPSES)
		finding_add(d, "serves-on-and-off", SEVERITY_WARNING,
					"This member has sent its clients away %u times in a row, last within the past minute.  Check its network and its disk, and read the server log.",
					lapses);
}

void
examine_self(Diagnosis *d)
{
	const MemberStatus *status = &d->status;
	char		problem[MEMBER_REASON_LEN];
	bool		stalls = examine_stalls(d);

	if (RecoveryInProgress())
		return;
	if (d->starting)
		finding_add(d, "starting", SEVERITY_WARNING,
					"This member has only just started.  Ask again in a moment.");
	if (status->cause == CAUSE_DAMAGED && status->role != MEMBER_JOINING)
		return;					/* damage.c says more */
	if (status->role == MEMBER_QUARANTINED)
		examine_quarantine(d);
	else if (status->reason[0] != '\0' && status->trouble != TROUBLE_DAMAGE &&
			 !receives_first_state(d))
		examine_reason(d, stalls);
	else if (status->role == MEMBER_JOINING)
		finding_add(d, "joining", SEVERITY_ADVICE,
					"This member serves clients when it has received all data.");
	else if (!d->takes_part && !d->starting)
		finding_add(d, "trouble", SEVERITY_CRITICAL,
					"The raft worker does not work.  The server log says why.");

	examine_service(d);

	member_get_gateway_problem(problem);
	if (problem[0] != '\0' && strstr(status->reason, problem) == NULL)
		finding_add(d, "gateway", SEVERITY_WARNING,
					"Clients of etcd's API are not served as configured: %s",
					problem);
}
