/*-------------------------------------------------------------------------
 *
 * damage.c
 *	  Findings about damaged data.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/damage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "address/address.h"
#include "health/damage.h"
#include "member/shmem/damage.h"
#include "settings/settings.h"

#define REJOIN_SQL		"SELECT quorum.rejoin()"

/* A member, also if this one cannot read the list of them */
typedef struct Patient
{
	uint64		id;
	const char *name;
	const char *conninfo;		/* NULL: not known */
	DamageReport damage;
} Patient;

static void
explain(Finding *finding, const char *sentence)
{
	finding->text = psprintf("%s  %s", finding->text, sentence);
}

static const char *
removal(const Diagnosis *d, const Patient *patient, const char *command)
{
	if (d->tool == TOOL_COMMAND)
		return psprintf("pg_quorum %s %s", command, shell_word(patient->name));
	if (d->tool == TOOL_ETCD)
		return psprintf("etcdctl member remove %llx",
						(unsigned long long) patient->id);
	return psprintf("SELECT quorum.member_remove(%s)",
					quote_literal_cstr(patient->name));
}

static void
advise_rejoin(const Diagnosis *d, Finding *finding, const Patient *patient)
{
	/* without its store, the member may know no other one */
	finding_mend(d, finding, REJOIN_SQL,
				 d->meta == NULL ? "pg_quorum rejoin ADDRESS" : "pg_quorum rejoin",
				 "pg_quorum psql -c '" REJOIN_SQL "'");
	finding->run_on = patient->name;
}

/* An import into the damaged files would not mend them */
static void
advise_restore(const Diagnosis *d, Finding *finding, const Patient *patient)
{
	Address		address;

	/* all members must name the same founder */
	if (d->nmembers > 1 &&
		strcmp(patient->name, d->members[0].record->name) != 0)
	{
		explain(finding,
				psprintf("No member has a sound copy.  When member \"%s\" has made a new cluster from a backup, delete this one, and let it join that.",
						 d->members[0].record->name));
		return;
	}
	explain(finding, "No member has a sound copy.  Save what can be read, and make a new cluster from the latest backup.");
	if (patient->conninfo == NULL || !address_read(patient->conninfo, &address))
		address = (Address) {0};
	if (d->tool == TOOL_SQL)
		explain(finding, "For that, set pg_quorum.allow_drop, drop the extension, create it again, and call quorum.import().");
	finding_mend(d, finding, NULL,
				 psprintf("pg_quorum restore --check FILE && pg_quorum destroy && pg_quorum create --name %s --address %s%s%s --restore FILE",
						  shell_word(patient->name),
						  address.host ? shell_word(address.host) : "ADDRESS",
						  address.port ? " --port " : "",
						  address.port ? shell_word(address.port) : ""),
				 "etcdutl snapshot restore FILE --data-dir NEW_FOLDER");
	if (finding->command != NULL)
		finding->run_on = patient->name;
}

static bool
is_alone(const Diagnosis *d)
{
	MemberPeer *peer = palloc(sizeof(MemberPeer));
	MemberReport report;

	member_get_report(&report);
	return d->meta != NULL ? d->nmembers == 1 :
		d->status.role == MEMBER_QUARANTINED && d->status.member_id != 0 &&
		member_get_peers(peer, 1) == 0 && report.nunreached == 0;
}

static void
advise(const Diagnosis *d, Finding *finding, const Patient *patient)
{
	const char *sound = NULL;	/* a voter */
	int			damaged = 0;
	int			stopped = 0;

	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
	{
		if (m->report.damage.found_at != 0 || m->record->id == patient->id)
			damaged++;
		else if (is_working_voter(m))
			sound = m->record->name;
		stopped += !m->record->is_learner &&
			m->report.damage.handicap == HANDICAP_STOPPED;
	}

	if (patient->damage.repair != REPAIR_DENIED &&
		patient->damage.repairs >= REPAIRS_MAX)
	{
		explain(finding,
				psprintf("It has been repaired %u times, so its disk seems to fail.  Replace it by a member on another disk.",
						 patient->damage.repairs));
		finding->command = sound != NULL ? removal(d, patient, "replace") : NULL;
		finding->run_on = sound;
	}
	else if (patient->damage.repair != REPAIR_DENIED)
	{
		explain(finding, "It takes a fresh copy by itself if a majority without it proves sound.  It can also take the leader's now.");
		advise_rejoin(d, finding, patient);
	}
	else if (is_alone(d) || (damaged > 1 && damaged == d->nmembers))
		advise_restore(d, finding, patient);
	else if (sound != NULL && d->leader != NULL && d->voters == 2 &&
			 d->nmembers == 2)
	{
		explain(finding, "The sound member has no majority alone.  Remove the damaged one, and then let it rejoin.");
		finding->command = removal(d, patient, "remove");
		finding->run_on = sound;
	}
	else if (sound != NULL && d->leader == NULL &&
			 d->voters - stopped < roll_majority(&d->roll))
	{
		explain(finding, "Too few members can still vote.  Found a new cluster from a sound one; writes that it has not received are lost.");
		finding_mend(d, finding, "SELECT quorum.new_cluster(-2)",
					 "pg_quorum recover", "pg_quorum etcd --force-new-cluster");
		finding->run_on = sound;
	}
	else if (d->status.member_id == 0 && d->status.role == MEMBER_QUARANTINED)
	{
		explain(finding, "It has lost its identity.  Let it join again, which replaces its data.");
		advise_rejoin(d, finding, patient);
	}
	else if (d->tool == TOOL_COMMAND &&
			 (d->meta == NULL || d->status.role == MEMBER_QUARANTINED))
	{
		/* it would not hear of a recovery or of its removal */
		explain(finding, "When the others have a leader, let it join them.  If none of them is sound, restore a backup.");
		advise_rejoin(d, finding, patient);
	}
	else
		explain(finding, "It keeps its data until the others have a sound leader and a majority without it.  The diagnosis of a sound member says more; if there is none, restore a backup.");
}

/* No command goes with this, since one fault does not make a bad disk */
static const char *
describe_repairs(const Diagnosis *d, const Patient *patient)
{
	struct pg_tm tm = {0};
	fsec_t		usec;

	(void) timestamp2tm(patient->damage.repaired_at, NULL, &tm, &usec, NULL,
						NULL);
	return psprintf("Member \"%s\" had damaged data, and was repaired%s on %04d-%02d-%02d at %02d:%02d UTC.  Check its disk.%s",
					patient->name,
					patient->damage.repairs == 1 ? "" :
					psprintf(" %u times, last", patient->damage.repairs),
					tm.tm_year, tm.tm_mon, tm.tm_mday, tm.tm_hour, tm.tm_min,
					is_alone(d) ? "" :
					psprintf("  If that is failing, stop the member, and run \"%s\" on another one.",
							 removal(d, patient, "replace")));
}

static Severity
severity_of_repairs(const Patient *patient)
{
	return patient->damage.repairs > 1 ? SEVERITY_WARNING : SEVERITY_ADVICE;
}

static void
examine_own(Diagnosis *d)
{
	DamageNote	note = damage_get();
	Patient		self = {.id = d->status.member_id, .name = setting_member_name};
	MemberReport report;
	char		text[MEMBER_REASON_LEN];
	Finding    *finding;

	/* the note is newer than the report */
	member_get_report(&report);
	self.damage = report.damage;
	self.damage.repairs = note.repairs;
	self.damage.repaired_at = note.repaired_at;
	for (int i = 0; i < d->nmembers; i++)
		if (d->members[i].is_self)
			self.conninfo = d->members[i].record->conninfo;
	if (note.found_at == 0)
	{
		if (note.repairs > 0)
			finding_add(d, "repaired", severity_of_repairs(&self), "%s",
						describe_repairs(d, &self));
		return;
	}
	damage_describe(&note, text, sizeof(text));
	finding = finding_add(d, "damaged", SEVERITY_CRITICAL, "%s", text);
	if (d->status.role == MEMBER_JOINING)
	{
		explain(finding, "It has asked for a fresh copy.");
		advise_rejoin(d, finding, &self);
	}
	else if (d->status.cause == CAUSE_NONE || d->status.cause == CAUSE_DAMAGED)
		advise(d, finding, &self);
}

void
examine_damage(Diagnosis *d)
{
	if (RecoveryInProgress())
		return;
	examine_own(d);
	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
	{
		Patient		other = {m->record->id, m->record->name,
		m->record->conninfo, m->report.damage};

		if (m->is_self || m->report.standing <= STANDING_SILENT)
			continue;
		if (other.damage.found_at != 0)
			advise(d,
				   finding_add(d, "damaged-member", SEVERITY_WARNING,
							   "Member \"%s\" has damaged data%s.", other.name,
							   other.damage.handicap == HANDICAP_STOPPED ?
							   ", and takes no part" : ""),
				   &other);
		else if (other.damage.repairs > 0)
			finding_add(d, "repaired-member", severity_of_repairs(&other), "%s",
						describe_repairs(d, &other));
	}
}
