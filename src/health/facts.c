/*-------------------------------------------------------------------------
 *
 * facts.c
 *	  What this member knows about its cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/facts.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "health/diagnosis.h"
#include "health/health.h"
#include "address/address.h"
#include "member/reports/standing.h"
#include "member/shmem/damage.h"
#include "member/shmem/stats.h"
#include "member/state/initial.h"
#include "store/read/meta.h"

static int
compare_names(const ListCell *a, const ListCell *b)
{
	return strcmp(((const Quorum__Member *) lfirst(a))->name,
				  ((const Quorum__Member *) lfirst(b))->name);
}

/* Does the report of a member say that the other one does not answer it? */
bool
facts_cannot_reach(const Known *from, const Known *to)
{
	for (int i = 0; i < from->report.nunreached; i++)
		if (from->report.unreached[i] == to->record->id)
			return true;
	return false;
}

const char *
facts_host(const char *conninfo)
{
	Address		address;

	if (!address_read(conninfo, &address))
		return NULL;
	return address.host != NULL ? address.host : address.hostaddr;
}

static void
add_peer_facts(Known *member, const MemberPeer *peers, int npeers,
			   const PeerStats *stats, int nstats)
{
	for (int i = 0; i < npeers; i++)
	{
		if (peers[i].id != member->record->id)
			continue;
		member->report = peers[i].report;
		member->contact = peers[i].contact;
		member->older = peers[i].older;
		member->disk_low = peers[i].disk_low;
		member->suspended =
			strcmp(peers[i].state, member_role_name(MEMBER_SUSPENDED)) == 0;
	}
	for (int i = 0; i < nstats; i++)
		if (stats[i].id == member->record->id)
			member->rtt_usec = stats[i].rtt_usec;
}

static void
list_members(Diagnosis *d, Relation store)
{
	List	   *records = initial_use_configured(store_read_members(store));
	MemberPeer *peers = palloc(MEMBER_MAX_PEERS * sizeof(MemberPeer));
	PeerStats  *stats = palloc(MEMBER_MAX_PEERS * sizeof(PeerStats));
	int			npeers = member_get_peers(peers, MEMBER_MAX_PEERS);
	int			nstats = member_get_peer_stats(stats, MEMBER_MAX_PEERS);
	ListCell   *lc;

	list_sort(records, compare_names);
	d->members = palloc0(list_length(records) * sizeof(Known));
	foreach(lc, records)
	{
		Known	   *member = &d->members[d->nmembers++];

		member->record = lfirst(lc);
		member->is_self = member->record->id == d->status.member_id;
		member->host = facts_host(member->record->conninfo);
		if (member->is_self)
			member->report = d->report;
		else if (d->takes_part)
			add_peer_facts(member, peers, npeers, stats, nstats);
		if (member->record->id == d->status.leader_id)
			d->leader = member;
	}
}

/*
 * The standing of this member while it takes part.  Its report can be a tick
 * older than its status and its note of damage.
 */
static Standing
own_standing(Standing reported)
{
	return damage_is_noted() ? STANDING_DAMAGED : Max(reported, STANDING_FRESH);
}

/* Only the present leader knows how fast the others are */
static void
forget_outdated(const Diagnosis *d, Known *member)
{
	MemberReport *report = &member->report;
	bool		is_current = d->leader != NULL &&
		member->reachable == ANSWER_YES;

	if (!is_current)
		report->effort = (Effort) {0};
	if (!is_current || report->catch_up.term != d->status.term)
		report->catch_up = (CatchUpReport) {0};
}

static void
call_roll(Diagnosis *d)
{
	for (int i = 0; i < d->nmembers; i++)
	{
		Known	   *member = &d->members[i];
		Standing   *standing = &member->report.standing;

		if (member->is_self && !d->takes_part)
			*standing = d->status.role == MEMBER_QUARANTINED ? STANDING_LOST :
				STANDING_SUSPENDED;
		else if (member->is_self)
			*standing = own_standing(*standing);
		/* the raft worker publishes its peers a little after the rest */
		else if (d->takes_part && member == d->leader &&
				 !standing_takes_part(*standing))
			*standing = STANDING_FRESH;
		else if (d->takes_part)
			*standing = Max(*standing, STANDING_SILENT);
		if (*standing != STANDING_UNKNOWN)
			member->reachable = member->is_self ||
				*standing >= STANDING_SUSPENDED ? ANSWER_YES : ANSWER_NO;
		if (!member->is_self)
			forget_outdated(d, member);
		standing_enroll(&d->roll, member->record, &member->report,
						member->contact);
	}
	d->voters = roll_count(&d->roll, STANDING_UNKNOWN);
	d->working = roll_count(&d->roll, STANDING_DAMAGED);
}

void
facts_gather(Diagnosis *d, Relation store)
{
	MemberRole	role;

	d->tool = tool_find();
	member_get_status(&d->status);
	d->serving = member_serving();
	member_get_report(&d->report);
	if (d->report.catch_up.term != d->status.term)
		d->report.catch_up = (CatchUpReport) {0};
	role = d->status.role;
	d->starting = d->status.leader_id == 0 && member_is_starting();
	d->takes_part = role == MEMBER_LEADER || role == MEMBER_FOLLOWER ||
		role == MEMBER_CANDIDATE || role == MEMBER_LEARNER;
	d->roll.leader = d->status.leader_id;
	if (store == NULL)
		return;
	d->meta = store_read_meta(store);
	d->nospace = store_alarm_active(d->meta, ETCDSERVERPB__ALARM_TYPE__NOSPACE);
	d->corrupt = store_alarm_active(d->meta, ETCDSERVERPB__ALARM_TYPE__CORRUPT);
	list_members(d, store);
	call_roll(d);
	relatives_gather(d, store);
}

bool
health_has_spare_voter(Relation store)
{
	Diagnosis  *d = palloc0(sizeof(Diagnosis));

	facts_gather(d, store);
	return d->working > roll_majority(&d->roll);
}

Ruling
health_judge(Relation store, JudgeStep step, uint64 member)
{
	Diagnosis  *d = palloc0(sizeof(Diagnosis));

	facts_gather(d, store);
	return facts_judge(d, step, member);
}

Ruling
facts_judge(const Diagnosis *d, JudgeStep step, uint64 member)
{
	Ruling		ruling;

	if (d->meta == NULL)
		return (Ruling) {RULING_UNKNOWN, "This member cannot read its store."};
	ruling = judge_step(&d->roll, step,
						member != 0 ? member : d->status.member_id);
	return step == STEP_NEW_CLUSTER ? relatives_judge_founding(d, ruling) :
		ruling;
}
