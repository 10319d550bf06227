/*-------------------------------------------------------------------------
 *
 * verdict.c
 *	  Does the cluster work, and how many more failures does it survive?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/verdict.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"

#include "health/diagnosis.h"

static void
say(Diagnosis *d, Answer works, const char *sentence)
{
	d->works = works;
	d->sentence = sentence;
}

/* What keeps this member from knowing the state of its cluster, or NULL */
static const char *
handicap(const Diagnosis *d)
{
	const MemberStatus *status = &d->status;

	if (RecoveryInProgress())
		return "is a standby";
	if (status->cause == CAUSE_REMOVED)
		return "was removed";
	if (status->role == MEMBER_QUARANTINED)
		return "is quarantined";
	if (status->role == MEMBER_JOINING)
		return "has not joined yet";
	if (d->starting)
		return "is starting";
	if (!d->takes_part)
		return "takes no part";
	if (d->meta == NULL)
		return "cannot read its store";
	return NULL;
}

static void
judge_without_leader(Diagnosis *d)
{
	if (d->working >= roll_majority(&d->roll))
		say(d, ANSWER_NO, "The cluster does not work: it has no leader.");
	else
		say(d, ANSWER_NO,
			psprintf("The cluster does not work, or this member is cut off from it: it finds %d of %d voters working, and %d are needed.",
					 d->working, d->voters, roll_majority(&d->roll)));
}

static void
judge_with_leader(Diagnosis *d)
{
	d->survives = judge_spare(&d->roll);
	if (d->corrupt)
		say(d, ANSWER_NO,
			"The cluster does not work: its members have different contents.");
	else if (d->nospace)
		say(d, ANSWER_NO,
			"The cluster refuses writes: the store has reached its quota.");
	else if (member_most_disks_low() && d->voters == 1)
		say(d, ANSWER_NO,
			"The cluster refuses writes: the disk of its only voter is almost full.");
	else if (member_most_disks_low())
		say(d, ANSWER_NO,
			"The cluster refuses writes: most of its disks are almost full.");
	else if (d->survives == 0)
		say(d, ANSWER_YES,
			"The cluster works, but does not survive another failure.");
	else
		say(d, ANSWER_YES,
			psprintf("The cluster works, and survives the failure of %d more %s.",
					 d->survives, d->survives == 1 ? "member" : "members"));
}

void
verdict_reach(Diagnosis *d)
{
	const MemberStatus *status = &d->status;
	const char *why = handicap(d);
	bool		alone = d->nmembers == 1 && d->members[0].is_self &&
		!d->starting && !RecoveryInProgress();

	d->survives = -1;
	if (status->role == MEMBER_JOINING && status->leader_id != 0)
		say(d, ANSWER_YES,
			"The cluster works, and this member receives its data.");
	else if (why != NULL && alone)
		say(d, ANSWER_NO,
			psprintf("The cluster does not work: its only member %s.", why));
	else if (why != NULL)
		say(d, ANSWER_UNKNOWN,
			psprintf("This member %s, and cannot tell whether the cluster works.",
					 why));
	else if (status->trouble == TROUBLE_FOUNDING)
		say(d, ANSWER_NO,
			"The cluster does not work yet: it waits for its first members.");
	else if (status->trouble == TROUBLE_CONTENTS)
		say(d, ANSWER_NO,
			"The cluster does not work yet: it waits for its contents.");
	else if (status->leader_id == 0 && is_catching_up(d))
		say(d, ANSWER_UNKNOWN,
			"This member catches up, and hears its leader too seldom to tell whether the cluster works.");
	else if (status->leader_id == 0)
		judge_without_leader(d);
	else if ((status->impaired && !is_only_slow(d)) ||
			 status->no_leader[0] != '\0' || d->serving == LAPSE_UNANSWERED)
		say(d, ANSWER_UNKNOWN,
			"This member hears a leader but serves no clients, and cannot tell whether the cluster works.");
	else
		judge_with_leader(d);
}
