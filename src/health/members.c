/*-------------------------------------------------------------------------
 *
 * members.c
 *	  Findings about the other members, and the cluster as a whole.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "postmaster/postmaster.h"
#include "utils/builtins.h"

#include "address/address.h"
#include "health/diagnosis.h"

/* Under load, a healthy member is behind by far fewer log entries */
#define FAR_BEHIND		10000

static const char *
id_of(const Known *member)
{
	return psprintf("%llx", (unsigned long long) member->record->id);
}

static const char *
sql_remove(const Known *member)
{
	return psprintf("SELECT quorum.member_remove(%s)",
					quote_literal_cstr(member->record->name));
}

static void
mend_by_removal(const Diagnosis *d, Finding *finding, const Known *member)
{
	finding_mend(d, finding, sql_remove(member),
				 psprintf("pg_quorum remove %s",
						  shell_word(member->record->name)),
				 psprintf("etcdctl member remove %s", id_of(member)));
}

static void
advise_replacement(Diagnosis *d, const Known *member)
{
	const char *name = member->record->name;
	Finding    *finding;

	finding = finding_add(d, "lost-member", SEVERITY_ADVICE,
						  "If member \"%s\" is lost for good%s, %s.", name,
						  member->contact == CONTACT_NOT_READY ?
						  ", or its files are damaged" :
						  standing_refuses(member->report.standing) ?
						  ", or its machine was reinstalled" : "",
						  d->tool == TOOL_COMMAND ? "replace it" :
						  "remove it, and add a new one with an empty data directory");
	finding_mend(d, finding, sql_remove(member),
				 psprintf("pg_quorum replace %s", shell_word(name)),
				 psprintf("etcdctl member remove %s", id_of(member)));
}

static void
examine_unreachable(Diagnosis *d, const Known *member)
{
	const char *name = member->record->name;
	const char *way_back = "";
	Finding    *finding;

	/* its answers come on connections of its own */
	if (d->leader == NULL)
		way_back = psprintf("check that it can connect to port %d of this machine, and ",
							PostPortNumber);
	finding = finding_add(d, "unreachable",
						  d->leader != NULL ? SEVERITY_WARNING :
						  SEVERITY_CRITICAL,
						  "Member \"%s\" cannot be reached.  Start it; if it runs, %s%s there.",
						  name, way_back,
						  d->tool == TOOL_SQL ? "call quorum.diagnose()" :
						  "run \"pg_quorum doctor\"");
	finding_mend(d, finding, NULL, "pg_quorum start", NULL);
	if (finding->command != NULL)
		finding->run_on = name;
	/* without a majority, no member can be removed */
	if (d->leader != NULL)
		advise_replacement(d, member);
}

static void
ask_there(const Diagnosis *d, Finding *finding, const char *name)
{
	finding_mend(d, finding, "SELECT quorum.diagnose()", "pg_quorum doctor",
				 "pg_quorum doctor");
	finding->run_on = name;
}

static void
examine_refusing(Diagnosis *d, const Known *member)
{
	const Seat *seat = roll_find(&d->roll, member->record->id);
	Finding    *finding;

	if (seat == NULL)
		return;
	finding = finding_add(d, "refuses",
						  d->leader != NULL ? SEVERITY_WARNING :
						  SEVERITY_CRITICAL,
						  "Member \"%s\" %s.  Its own diagnosis says more.",
						  seat->name, seat_predicate(seat));
	ask_there(d, finding, seat->name);
	/* after a recovery and a new authority, neither side can learn more */
	if (d->leader == NULL && d->tool == TOOL_COMMAND &&
		member->contact == CONTACT_CERTIFICATE)
		finding->text = psprintf("%s  %s", finding->text, SHUT_OUT_ADVICE);
	/* its server may be beyond repair, or another has taken its address */
	if (d->leader != NULL &&
		(member->contact == CONTACT_NOT_READY ||
		 member->contact == CONTACT_OTHER_MEMBER ||
		 member->contact == CONTACT_OTHER_CLUSTER ||
		 member->contact == CONTACT_CERTIFICATE ||
		 member->contact == CONTACT_NO_EXTENSION))
		advise_replacement(d, member);
}

static void
examine_stalled(Diagnosis *d, const char *name)
{
	Finding    *finding;

	finding = finding_add(d, "worker-hangs", SEVERITY_WARNING,
						  "A worker of member \"%s\" makes no progress.  That member knows which, and why.",
						  name);
	ask_there(d, finding, name);
}

static void
examine_awaited(Diagnosis *d, const Known *member)
{
	Finding    *finding;

	finding = finding_add(d, "awaited", SEVERITY_WARNING,
						  "Member \"%s\" was added, but has not joined.  Start it, or remove it if it will not come.",
						  member->record->name);
	/* without a majority, no member can be removed */
	if (d->leader != NULL)
		mend_by_removal(d, finding, member);
}

static void
examine_peer(Diagnosis *d, const Known *member)
{
	const char *name = member->record->name;

	if (member->record->awaited)
		examine_awaited(d, member);
	else if (standing_refuses(member->report.standing))
		examine_refusing(d, member);
	else if (member->reachable == ANSWER_NO)
		examine_unreachable(d, member);
	else if (member->report.stalled)
		examine_stalled(d, name);
	else if (member->disk_low)
		finding_add(d, "disk", SEVERITY_WARNING,
					"The disk of member \"%s\" is almost full%s.  Make room on it.",
					name, member->suspended ? ", so it takes no part" : "");
	else if (member->report.lag_term == d->status.term &&
			 member->report.lag >= FAR_BEHIND)
		finding_add(d, "behind", SEVERITY_WARNING,
					"Member \"%s\" is %llu log entries behind.%s",
					name, (unsigned long long) member->report.lag,
					member->report.catch_up.term != 0 ? "" :
					"  If that does not fall, check its disk and its network.");
}

/* The leader reaches both, but they need each other when it fails */
static void
examine_links(Diagnosis *d)
{
	for (int i = 0; i < d->nmembers; i++)
	{
		for (int j = i + 1; j < d->nmembers; j++)
		{
			const Known *a = &d->members[i];
			const Known *b = &d->members[j];

			if (a == d->leader || b == d->leader ||
				!is_working_voter(a) || !is_working_voter(b) ||
				!(facts_cannot_reach(a, b) || facts_cannot_reach(b, a)))
				continue;
			if (a->report.standing == STANDING_FRESH ||
				b->report.standing == STANDING_FRESH)
				finding_add(d, "connecting", SEVERITY_ADVICE,
							"Members \"%s\" and \"%s\" are still connecting to each other.  Ask again in a moment.",
							a->record->name, b->record->name);
			else
				finding_add(d, "link", SEVERITY_WARNING,
							"Members \"%s\" and \"%s\" cannot reach each other, although both work.  Check the network between them; their server logs have the errors.",
							a->record->name, b->record->name);
		}
	}
}

static void
examine_missing_leader(Diagnosis *d)
{
	Finding    *finding;

	if (d->working >= roll_majority(&d->roll))
	{
		finding_add(d, "election", SEVERITY_CRITICAL,
					"This member has no leader, although a majority answers it.  If no election ends within seconds, the server logs say why.");
		return;
	}
	finding_add(d, "no-quorum", SEVERITY_CRITICAL,
				"This member has no leader, so it takes no writes.  A majority of the voters must run and reach each other.");
	if (d->status.impaired ||
		facts_judge(d, STEP_NEW_CLUSTER, 0).reason != RULING_SAFE)
		return;
	finding = finding_add(d, "lost-majority", SEVERITY_ADVICE,
						  "Only if the others are lost for good: %s.  Writes that it has not received are lost.",
						  d->tool == TOOL_ETCD ?
						  "stop all members, and start the survivor with the newest log once with its flags and this one, or with \"force-new-cluster: true\" if it has a configuration file" :
						  "found a new cluster from the survivor with the newest log");
	finding_mend(d, finding, "SELECT quorum.new_cluster(skip_revisions => -2)",
				 "pg_quorum recover", "pg_quorum etcd --force-new-cluster");
}

static bool
is_loopback(const char *host)
{
	return host != NULL &&
		(host[0] == '/' || pg_strcasecmp(host, "localhost") == 0 ||
		 strcmp(host, "::1") == 0 ||
		 (strncmp(host, "127.", 4) == 0 &&
		  host[strspn(host, "0123456789.")] == '\0'));
}

static void
examine_addresses(Diagnosis *d)
{
	const char *first = d->members[0].host;
	bool		together = true;

	for (int i = 1; i < d->nmembers && together; i++)
	{
		const char *host = d->members[i].host;

		together = is_loopback(first) ? is_loopback(host) :
			first != NULL && host != NULL && pg_strcasecmp(first, host) == 0;
	}
	if (together)
	{
		finding_add(d, "one-machine", SEVERITY_ADVICE,
					"All members run on this machine.  If it fails, nothing works.");
		return;
	}
	for (int i = 0; i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];
		const char *name = member->record->name;
		Finding    *finding;

		if (!is_loopback(member->host))
			continue;
		finding = finding_add(d, "loopback", SEVERITY_WARNING,
							  "Member \"%s\" tells the others that its address is %s, which leads them to themselves.",
							  name, member->host);
		finding_mend(d, finding,
					 psprintf("SELECT quorum.member_update(%s, 'host=ADDRESS port=PORT')",
							  quote_literal_cstr(name)),
					 "pg_quorum move --address ADDRESS",
					 psprintf("etcdctl member update %s --peer-urls URL",
							  id_of(member)));
		if (d->tool == TOOL_COMMAND)
			finding->run_on = name;
	}
}

static void
examine_move(Diagnosis *d, const Known *member)
{
	const char *name = member->record->name;
	const char *former = public_address(member->record->former_conninfo);
	const char *host = facts_host(former);
	List	   *urls = address_to_urls(former);
	Finding    *finding;

	if (host == NULL || !standing_takes_part(member->report.standing))
		return;
	finding = finding_add(d, "moving", SEVERITY_WARNING,
						  "Member \"%s\" has not answered at its new address, %s, so its former one stays in use.  Finish the move, or take it back.",
						  name, public_address(member->record->conninfo));
	finding_mend(d, finding,
				 psprintf("SELECT quorum.member_update(%s, %s)",
						  quote_literal_cstr(name), quote_literal_cstr(former)),
				 psprintf("pg_quorum move --address %s", shell_word(host)),
				 urls == NIL ? NULL :
				 psprintf("etcdctl member update %s --peer-urls %s",
						  id_of(member),
						  shell_word(list_length(urls) > 1 ? former :
									 linitial(urls))));
	if (d->tool == TOOL_COMMAND)
		finding->run_on = name;
}

static void
examine_size(Diagnosis *d)
{
	Finding    *finding;
	int			voters = d->voters;

	for (int i = 0; i < d->nmembers; i++)
		voters += d->members[i].record->is_learner &&
			d->members[i].record->promote;
	if (voters == 1)
		finding = finding_add(d, "one-voter", SEVERITY_ADVICE,
							  "The cluster has one member that votes.  If it fails, nothing works.  Add two members.");
	else if (voters % 2 == 0)
		finding = finding_add(d, "even-voters", SEVERITY_ADVICE,
							  "The cluster has %d members that vote, and survives no more failures than with %d.  Add one.",
							  voters, voters - 1);
	else
		return;
	finding_mend(d, finding,
				 "SELECT quorum.member_add('NAME', 'host=ADDRESS port=PORT')",
				 "pg_quorum token", "etcdctl member add NAME --peer-urls URL");
}

void
examine_members(Diagnosis *d)
{
	if (!d->takes_part || d->starting || d->voters == 0)
		return;
	/* its own link or disk is why the others seem to be gone */
	if (d->status.leader_id == 0 && is_catching_up(d))
		return;
	/* until then, the member's own reason names those that are missing */
	if (d->status.trouble != TROUBLE_FOUNDING)
	{
		if (d->status.leader_id == 0)
			examine_missing_leader(d);
		else if (d->serving != LAPSE_UNANSWERED)
			examine_links(d);
		for (int i = 0; i < d->nmembers; i++)
			if (!d->members[i].is_self)
				examine_peer(d, &d->members[i]);
	}
	if (d->nmembers > 1)
		examine_addresses(d);
	for (int i = 0; d->leader != NULL && i < d->nmembers; i++)
		examine_move(d, &d->members[i]);
	if (d->leader != NULL)
		examine_size(d);
}
