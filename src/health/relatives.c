/*-------------------------------------------------------------------------
 *
 * relatives.c
 *	  Findings about clusters that share a past with this one.
 *
 * Both sides put the two in the same order, so their advice is the same.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/relatives.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "address/address.h"
#include "address/conninfo.h"
#include "health/diagnosis.h"
#include "health/health.h"
#include "member/lineage/ancestry.h"
#include "member/lineage/relative.h"
#include "member/trust/proof.h"

/* Readers see it, so it must have no password */
static void
set_address(Relative *cluster, const char *conninfo)
{
	const char *shown = conninfo_public(address_of(conninfo));

	strlcpy(cluster->address, shown != NULL ? shown : "",
			sizeof(cluster->address));
}

void
relatives_gather(Diagnosis *d, Relation store)
{
	Relative   *own = &d->cluster;

	d->lineage = ancestry_read(store);
	own->uid = d->status.role != MEMBER_JOINING ? proof_uid(d->meta) : 0;
	ancestry_describe(store, own);
	for (int i = 0; i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];
		const Relative *found = &member->report.relative;

		if (member->is_self)
		{
			own->works = d->takes_part &&
				relative_works(&d->roll, member->report.never_led);
			set_address(own, member->record->conninfo);
			if (found->relation == CONTACT_CERTIFICATE && d->relative.uid == 0)
				d->relative = *found;
		}
		if (member->reachable == ANSWER_YES && found->uid != own->uid &&
			relative_precedes(found, &d->relative))
			d->relative = *found;
	}
	set_address(&d->relative, d->relative.address);
	d->yields = relative_precedes(&d->relative, own);
}

static const char *
introduce(const Relative *other)
{
	return psprintf("Member \"%s\" %s (%016llx)", other->member,
					contact_phrase(other->relation),
					(unsigned long long) other->cluster_id);
}

/* Add what lies beyond the roll to its ruling on a new cluster */
Ruling
relatives_judge_founding(const Diagnosis *d, Ruling ruling)
{
	if (ruling.reason != RULING_SAFE && ruling.reason != RULING_UNKNOWN)
		return ruling;
	if (d->yields)
		return (Ruling) {RULING_OTHERS_ANSWER,
			psprintf("%s, which this member should join.",
					 introduce(&d->relative))};
	for (int i = 0; d->starting && d->takes_part && i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];

		if (!member->is_self && !member->record->awaited &&
			(member->contact == CONTACT_UNKNOWN ||
			 member->contact == CONTACT_OTHER_CLUSTER))
			return (Ruling) {RULING_UNSETTLED,
			"This member has only just started, and has not tried all others."};
	}
	return ruling;
}

Ruling
health_judge_joining(Relation store, const char *address)
{
	Diagnosis  *d = palloc0(sizeof(Diagnosis));

	facts_gather(d, store);
	for (int i = 0; d->cluster.works && i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];

		if (member->reachable == ANSWER_YES &&
			address_equals(member->record->conninfo, address))
			return (Ruling) {RULING_MEMBER_WORKS,
				psprintf("That is the address of member \"%s\" of this cluster.",
						 member->record->name)};
	}
	if (d->cluster.works && !d->relative.works)
		return (Ruling) {RULING_MEMBER_WORKS,
		"Its cluster works, and has found no second one that a recovery has made."};
	return (Ruling) {RULING_SAFE, "The member may change its cluster."};
}

static const char *
rejoin_command(const Relative *cluster)
{
	Address		at;

	if (!address_read(cluster->address, &at) || at.host == NULL)
		return "pg_quorum rejoin";
	return psprintf("pg_quorum rejoin %s",
					shell_word(psprintf(strchr(at.host, ':') ? "[%s]:%s" : "%s:%s",
										at.host,
										at.port ? at.port : DEF_PGPORT_STR)));
}

static void
mend_with_sql(const Diagnosis *d, Finding *finding, const char *sql,
			  const char *command)
{
	finding_mend(d, finding, sql, command,
				 psprintf("pg_quorum psql -c %s", shell_word(sql)));
}

static bool
has_member(const Diagnosis *d, const char *name)
{
	for (int i = 0; i < d->nmembers; i++)
		if (strcmp(d->members[i].record->name, name) == 0)
			return true;
	return false;
}

/*
 * Say how far the old cluster has gone beyond the data of the recovered one,
 * whose skipped revisions make it look newer.  It is an upper bound, since the
 * founder may have had more in its log.  Returns whether there is anything.
 */
static bool
tell_lacking_writes(const Diagnosis *d, Finding *finding)
{
	const Relative *other = &d->relative;
	bool		is_old = other->relation == CONTACT_SUCCESSOR;
	int64		revision = is_old ? d->cluster.revision : other->revision;

	if (other->relation == CONTACT_SIBLING || revision <= other->parted_at)
		return false;
	finding->text = psprintf("%s  The recovery began from revision %lld, and \"%s\" is at %lld: the new cluster lacks up to %lld of its revisions.",
							 finding->text, (long long) other->parted_at,
							 is_old ? d->status.name : other->member,
							 (long long) revision,
							 (long long) (revision - other->parted_at));
	return true;
}

/*
 * For a finding that advises giving up a side without a quorum.  To revive that
 * side would be no advice, since one of two working clusters is stopped.
 */
static void
offer_other_data(const Diagnosis *d, Finding *finding)
{
	bool		is_old_side = d->relative.relation ==
		(d->yields ? CONTACT_SUCCESSOR : CONTACT_PREDECESSOR);

	if (!is_old_side)
		finding->text = psprintf("%s  Its writes since the recovery are not in the other cluster.",
								 finding->text);
	else if (!tell_lacking_writes(d, finding))
		return;
	finding->text = psprintf("%s  To keep those instead, %s.", finding->text,
							 d->tool == TOOL_COMMAND ?
							 "give the copy that \"pg_quorum rejoin\" keeps to \"pg_quorum restore --replace\"" :
							 "export that member's store first, and import it into the cluster that stays");
}

/* Name the next step that brings the second cluster into the first */
static void
mend_by_joining(const Diagnosis *d, Finding *finding)
{
	const Relative *other = &d->relative;
	const Relative *first = d->yields ? other : &d->cluster;

	if (d->tool != TOOL_COMMAND)
		finding->text = psprintf("%s  Each member that joins must be among the members of the cluster that stays, or be added there.",
								 finding->text);
	if (d->tool != TOOL_COMMAND && !d->yields && !has_member(d, other->member))
	{
		mend_with_sql(d, finding,
					  psprintf("SELECT quorum.member_add(%s, %s)",
							   quote_literal_cstr(other->member),
							   quote_literal_cstr(other->address)), NULL);
		finding->run_on = d->status.name;
		return;
	}
	mend_with_sql(d, finding, d->status.cause == CAUSE_SUPERSEDED ?
				  "SELECT quorum.rejoin()" :
				  psprintf("SELECT quorum.join_cluster(%s)",
						   quote_literal_cstr(first->address)),
				  rejoin_command(first));
	finding->run_on = d->yields ? d->status.name : other->member;
}

static void
examine_two_clusters(Diagnosis *d)
{
	const Relative *other = &d->relative;
	Finding    *finding;

	d->sentence = "There are two clusters, and both take writes.";
	finding = finding_add(d, "two-clusters", SEVERITY_CRITICAL,
						  "%s.  The two clusters can grant the same lock.  That one is at revision %lld, this one at %lld.  Give up %s one, which has %s voters: its writes since the recovery are lost.",
						  introduce(other), (long long) other->revision,
						  (long long) d->cluster.revision,
						  d->yields ? "this" : "that",
						  other->voters != d->cluster.voters ? "fewer" : "no more");
	if (d->tool == TOOL_COMMAND)
		finding->text = psprintf("%s  To give up %s one instead, run \"%s\" on the machine of \"%s\".",
								 finding->text, d->yields ? "that" : "this",
								 rejoin_command(d->yields ? &d->cluster :
												other),
								 d->yields ? other->member : d->status.name);
	(void) tell_lacking_writes(d, finding);
	mend_by_joining(d, finding);
}

/* It has stopped for a cluster that it does not find now */
static void
examine_superseded(Diagnosis *d)
{
	Finding    *finding;

	finding = finding_add(d, "left-behind", SEVERITY_CRITICAL,
						  "This member takes no part.  %s  That one does not answer now.  When it works, let this member join it, which replaces its data.",
						  d->status.reason);
	mend_with_sql(d, finding, "SELECT quorum.rejoin()", "pg_quorum rejoin");
	finding->run_on = d->status.name;
	finding = finding_add(d, "lost-majority", SEVERITY_ADVICE,
						  "Only if that cluster is lost for good, with its writes: found another one from the members that have stopped.");
	mend_with_sql(d, finding, "SELECT quorum.new_cluster(-2)",
				  "pg_quorum recover");
	finding->run_on = d->status.name;
}

bool
examine_relatives(Diagnosis *d)
{
	const Relative *other = &d->relative;
	Finding    *finding;

	if (other->works && d->cluster.works)
		examine_two_clusters(d);
	else if (other->works && !d->starting)
	{
		finding = finding_add(d, "left-behind", SEVERITY_CRITICAL,
							  "%s.  That cluster works, and this member %s.  Let it rejoin there, which replaces its data.",
							  introduce(other),
							  d->status.cause == CAUSE_SUPERSEDED ?
							  "has stopped for it" : "has no quorum");
		offer_other_data(d, finding);
		mend_by_joining(d, finding);
	}
	else if (d->yields && !d->starting)
	{
		finding = finding_add(d, "left-behind", SEVERITY_CRITICAL,
							  "%s.  Neither cluster has a quorum.  Make that one work, and then let this member rejoin there.",
							  introduce(other));
		offer_other_data(d, finding);
		finding_mend(d, finding, "SELECT quorum.diagnose()", "pg_quorum doctor",
					 "pg_quorum doctor");
		finding->run_on = other->member;
	}
	else if (d->status.cause == CAUSE_SUPERSEDED)
		examine_superseded(d);
	else if (other->uid != 0 && d->cluster.works)
	{
		finding = finding_add(d, "member-left-behind", SEVERITY_WARNING,
							  "%s, and has no quorum there.  Let it rejoin, which replaces its data, or stop it for good.",
							  introduce(other));
		offer_other_data(d, finding);
		mend_by_joining(d, finding);
	}
	else if (other->relation == CONTACT_CERTIFICATE)
	{
		/* the command looks at the certificates, and drops or raises this */
		finding = finding_add(d, "other-authority", SEVERITY_ADVICE,
							  "A server with another certificate authority answers at the address of a former member (%s).  If that member still runs, it may be in a second cluster.",
							  other->address);
		finding_mend(d, finding, NULL, "pg_quorum doctor", NULL);
	}
	return other->works || d->yields;
}
