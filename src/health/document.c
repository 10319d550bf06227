/*-------------------------------------------------------------------------
 *
 * document.c
 *	  Writes the diagnosis, and the assessment of a step, as JSON.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/document.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "utils/json.h"
#include "utils/timestamp.h"

#include "health/diagnosis.h"
#include "health/health.h"
#include "json/pbjson.h"
#include "address/address.h"
#include "address/conninfo.h"
#include "store/auth/auth.h"
#include "store/leases/lease_read.h"
#include "store/policy.h"

/* Programs rely on these words */
static const char *const standings[] = {
	[STANDING_UNKNOWN] = NULL,
	[STANDING_SILENT] = "silent",
	[STANDING_LOST] = "lost",
	[STANDING_REFUSES] = "refuses",
	[STANDING_SUSPENDED] = "suspended",
	[STANDING_DAMAGED] = "damaged",
	[STANDING_BEHIND] = "behind",
	[STANDING_FRESH] = "fresh",
	[STANDING_WORKS] = "works"
};

static const char *const reasons[] = {
	[RULING_SAFE] = "ok",
	[RULING_UNSETTLED] = "unsettled",
	[RULING_COSTS_MAJORITY] = "costs_majority",
	[RULING_TOO_FEW_VOTERS] = "too_few_voters",
	[RULING_LAST_VOTER] = "last_voter",
	[RULING_NO_LEADER] = "no_leader",
	[RULING_MEMBER_WORKS] = "member_works",
	[RULING_MEMBER_FAILS] = "member_fails",
	[RULING_HAS_LEADER] = "has_leader",
	[RULING_OTHERS_ANSWER] = "others_answer",
	[RULING_UNKNOWN] = "unknown"
};

/* Begin a value: a field of an object, or with NULL an element of an array */
static void
begin(StringInfo out, const char *name)
{
	if (out->len > 0 && strchr("{[", out->data[out->len - 1]) == NULL)
		appendStringInfoChar(out, ',');
	if (name != NULL)
		appendStringInfo(out, "\"%s\":", name);
}

static void
put_raw(StringInfo out, const char *name, const char *json)
{
	begin(out, name);
	appendStringInfoString(out, json);
}

/* A name may have another encoding, and a reason may end within a character */
static void
put_text(StringInfo out, const char *name, const char *text)
{
	char	   *valid;

	if (text == NULL || text[0] == '\0')
	{
		put_raw(out, name, "null");
		return;
	}
	valid = pstrdup(text);
	if (!pbjson_is_text(valid, strlen(valid)))
		for (char *c = valid; *c != '\0'; c++)
			if (IS_HIGHBIT_SET(*c))
				*c = '?';
	begin(out, name);
	escape_json(out, valid);
}

static void
put_number(StringInfo out, const char *name, bool known, uint64 number)
{
	put_raw(out, name,
			known ? psprintf("%llu", (unsigned long long) number) : "null");
}

static void
put_answer(StringInfo out, const char *name, Answer answer)
{
	put_raw(out, name, answer == ANSWER_UNKNOWN ? "null" :
			answer == ANSWER_YES ? "true" : "false");
}

static void
put_id(StringInfo out, const char *name, uint64 id)
{
	put_text(out, name,
			 id != 0 ? psprintf("%016llx", (unsigned long long) id) : NULL);
}

static void
put_findings(StringInfo out, const Diagnosis *d)
{
	static const char *const severities[] = {"critical", "warning", "advice"};
	ListCell   *lc;

	put_raw(out, "findings", "[");
	for (size_t severity = 0; severity < lengthof(severities); severity++)
	{
		foreach(lc, d->findings)
		{
			const Finding *finding = lfirst(lc);

			if ((size_t) finding->severity != severity)
				continue;
			put_raw(out, NULL, "{");
			put_text(out, "id", finding->id);
			put_text(out, "severity", severities[severity]);
			put_text(out, "text", finding->text);
			put_text(out, "command", finding->command);
			put_text(out, "run_on", finding->run_on);
			if (finding->seconds > 0)
				put_number(out, "seconds", true, finding->seconds);
			appendStringInfoChar(out, '}');
		}
	}
	appendStringInfoChar(out, ']');
}

/* It is made anew from host and port, so that no secret can be in it */
const char *
public_address(const char *conninfo)
{
	StringInfoData text;
	Address		address;
	ListCell   *lc;

	initStringInfo(&text);
	if (url_is_http(conninfo))
	{
		foreach(lc, address_to_urls(conninfo))
			appendStringInfo(&text, "%s%s", text.len > 0 ? "," : "",
							 (char *) lfirst(lc));
	}
	else if (facts_host(conninfo) != NULL && address_read(conninfo, &address))
	{
		appendStringInfo(&text, "host=%s", facts_host(conninfo));
		if (address.port != NULL)
			appendStringInfo(&text, " port=%s", address.port);
	}
	return text.data;
}

static const char *
own_role(const Diagnosis *d)
{
	if (RecoveryInProgress())
		return "standby";
	return d->status.cause == CAUSE_REMOVED ? "removed" :
		member_role_name(d->status.role);
}

static const char *
role_of(const Diagnosis *d, const Known *member)
{
	if (member->is_self)
		return own_role(d);
	if (member->record->awaited)
		return "awaited";
	if (member->suspended && member->reachable == ANSWER_YES)
		return "suspended";
	if (member == d->leader)
		return "leader";
	return member->record->is_learner ? "learner" : "follower";
}

static void
put_catch_up(StringInfo out, const CatchUpReport *report)
{
	static const char *const bottlenecks[] = {
		[BOTTLENECK_UNKNOWN] = NULL,
		[BOTTLENECK_LINK] = "link",
		[BOTTLENECK_DISK] = "disk",
		[BOTTLENECK_PROCESSOR] = "processor"
	};
	bool		gains = report->outlook == OUTLOOK_GAINS;

	put_raw(out, "catch_up", report->term != 0 ? "{" : "null");
	if (report->term == 0)
		return;
	put_text(out, "by", report->by_snapshot ? "snapshot" : "log");
	put_number(out, "bytes_left", true, report->bytes_left);
	put_number(out, "rate", true, report->rate);
	put_number(out, "write_rate", true, report->write_rate);
	put_answer(out, "gains", report->outlook == OUTLOOK_UNKNOWN ?
			   ANSWER_UNKNOWN : gains ? ANSWER_YES : ANSWER_NO);
	put_number(out, "seconds_left", gains, report->seconds_left);
	put_text(out, "limit", bottlenecks[report->bottleneck]);
	appendStringInfoChar(out, '}');
}

static void
put_member(StringInfo out, const Diagnosis *d, const Known *member)
{
	const MemberReport *report = &member->report;

	/* what a silent member has said earlier may be wrong by now */
	bool		heard = member->reachable == ANSWER_YES && d->takes_part;
	bool		reported = heard && report->version[0] != '\0';

	put_raw(out, NULL, "{");
	put_id(out, "id", member->record->id);
	put_text(out, "name", member->record->name);
	put_text(out, "address", public_address(member->record->conninfo));
	put_text(out, "former_address",
			 public_address(member->record->former_conninfo));
	put_text(out, "role", role_of(d, member));
	put_answer(out, "reachable", member->reachable);
	put_text(out, "standing", standings[report->standing]);
	put_text(out, "contact", member->contact != CONTACT_UNKNOWN ?
			 contact_name(member->contact) : NULL);
	put_answer(out, "is_self", member->is_self ? ANSWER_YES : ANSWER_NO);
	put_answer(out, "stays_learner", member->record->is_learner &&
			   !member->record->promote ? ANSWER_YES : ANSWER_NO);
	put_number(out, "lag",
			   heard && d->leader != NULL && report->lag_term == d->status.term,
			   report->lag);
	put_catch_up(out, &report->catch_up);
	put_answer(out, "slow_disk", !heard || !report->effort.known ?
			   ANSWER_UNKNOWN : has_slow_disk(d, member) ? ANSWER_YES :
			   ANSWER_NO);
	put_raw(out, "round_trip_ms", heard && member->rtt_usec != 0 ?
			psprintf("%.3f", (double) member->rtt_usec / 1000) : "null");
	put_text(out, "version", member->is_self ? PGQ_VERSION :
			 reported ? report->version : NULL);
	put_number(out, "size", reported && report->size != 0, report->size);
	/* a suspended member sends no reports, and its last one shows room */
	put_number(out, "disk_free",
			   reported && !member->suspended &&
			   report->disk_free != PG_UINT64_MAX,
			   report->disk_free);
	put_raw(out, "cannot_reach", reported ? "[" : "null");
	for (int i = 0; reported && i < d->nmembers; i++)
		if (facts_cannot_reach(member, &d->members[i]))
			put_text(out, NULL, d->members[i].record->name);
	appendStringInfoString(out, reported ? "]}" : "}");
}

static void
put_ancestor(StringInfo out, const Quorum__Ancestor *ancestor)
{
	put_raw(out, NULL, "{");
	put_id(out, "cluster", ancestor->cluster_id);
	put_id(out, "uid", ancestor->uid);
	put_number(out, "revision", true, ancestor->revision);
	put_raw(out, "members", "[");
	for (size_t i = 0; i < ancestor->n_members; i++)
	{
		put_raw(out, NULL, "{");
		put_text(out, "member", ancestor->members[i]->name);
		put_text(out, "address",
				 conninfo_public(ancestor->members[i]->conninfo));
		appendStringInfoChar(out, '}');
	}
	appendStringInfoString(out, "]}");
}

static void
put_lineage(StringInfo out, const Diagnosis *d)
{
	const Relative *other = &d->relative;

	put_raw(out, "lineage", "{");
	put_id(out, "uid", d->cluster.uid);
	put_raw(out, "ancestors", "[");
	for (size_t i = 0; d->lineage != NULL && i < d->lineage->n_ancestors; i++)
		put_ancestor(out, d->lineage->ancestors[i]);
	appendStringInfoChar(out, ']');
	put_text(out, "other_authority",
			 other->relation == CONTACT_CERTIFICATE ? other->address : NULL);
	put_raw(out, "relative", other->uid != 0 ? "{" : "null}");
	if (other->uid == 0)
		return;
	put_id(out, "cluster", other->cluster_id);
	put_text(out, "relation", contact_name(other->relation));
	put_text(out, "member", other->member);
	put_text(out, "address", other->address);
	put_number(out, "revision", true, other->revision);
	put_answer(out, "works", other->works ? ANSWER_YES : ANSWER_NO);
	put_answer(out, "stays", d->yields ? ANSWER_YES : ANSWER_NO);
	appendStringInfoString(out, "}}");
}

/* A raft worker that hangs or has exited cannot note that it has lost the leader */
static int
add_unnoted_loss(LeaderChange *changes, int n)
{
	MemberStatus status;
	TimestampTz lost;

	member_get_status(&status);
	if (n == 0 || changes[n - 1].name[0] == '\0' || status.leader_id != 0)
		return n;
	lost = TimestampTzPlusMilliseconds(GetCurrentTimestamp(),
									   -clock_ms_between(status.leader_lost_at, clock_now()));
	/* a new leader is in the list a moment before it is in the status */
	if (lost < changes[n - 1].time)
		return n;
	changes[n] = (LeaderChange) {.time = lost, .term = status.term};
	return n + 1;
}

static void
put_leader_changes(StringInfo out)
{
	LeaderChange *changes = palloc((MEMBER_LEADER_CHANGES + 1) * sizeof(*changes));
	int			n = add_unnoted_loss(changes, member_get_leader_changes(changes));

	put_raw(out, "leader_changes", "[");
	for (int i = 0; i < n; i++)
	{
		struct pg_tm tm;
		fsec_t		usec;

		if (timestamp2tm(changes[i].time, NULL, &tm, &usec, NULL, NULL) != 0)
			continue;
		put_raw(out, NULL, "{");
		put_text(out, "time",
				 psprintf("%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", tm.tm_year,
						  tm.tm_mon, tm.tm_mday, tm.tm_hour, tm.tm_min,
						  tm.tm_sec, (int) (usec / 1000)));
		put_number(out, "term", true, changes[i].term);
		put_text(out, "leader", changes[i].name);
		appendStringInfoChar(out, '}');
	}
	appendStringInfoChar(out, ']');
}

static void
put_application(StringInfo out, const ApplicationRow *row)
{
	put_raw(out, NULL, "{");
	put_text(out, "name", row->text);
	put_text(out, "prefix", row->prefix);
	put_number(out, "keys", row->is_measured, row->keys);
	put_number(out, "bytes", row->is_measured, row->bytes);
	put_number(out, "quota", row->quota > 0, row->quota);
	put_number(out, "recent_calls", true, row->recent.calls);
	put_raw(out, "recent_work_time",
			psprintf("%.3f", (double) row->recent.usec / 1000));
	put_number(out, "recent_refusals", true, row->recent.refusals);
	put_text(out, "busiest_member", row->busiest_member);
	appendStringInfoChar(out, '}');
}

static char *
write_document(const Diagnosis *d, bool with_setup)
{
	bool		has_contents = d->meta != NULL && d->meta->applied_index != 0;
	StringInfoData out;

	initStringInfo(&out);
	put_raw(&out, NULL, "{");
	put_text(&out, "sentence", d->sentence);
	put_answer(&out, "works", d->works);
	put_number(&out, "survives", d->survives >= 0, d->survives);
	put_id(&out, "cluster", d->status.cluster_id);
	put_text(&out, "member", d->status.name);
	put_text(&out, "role", own_role(d));
	put_text(&out, "leader",
			 d->leader != NULL ? d->leader->record->name : NULL);
	put_number(&out, "revision", has_contents,
			   has_contents ? d->meta->revision : 0);
	put_number(&out, "keys", has_contents,
			   has_contents ? d->meta->live_keys : 0);
	put_raw(&out, "alarms", "[");
	if (d->nospace)
		put_text(&out, NULL, "NOSPACE");
	if (d->corrupt)
		put_text(&out, NULL, "CORRUPT");
	appendStringInfoChar(&out, ']');
	put_findings(&out, d);
	put_raw(&out, "members", "[");
	for (int i = 0; i < d->nmembers; i++)
		put_member(&out, d, &d->members[i]);
	appendStringInfoChar(&out, ']');
	put_raw(&out, "applications", "[");
	for (int i = 0; i < list_length(d->applications); i++)
		put_application(&out, list_nth(d->applications, i));
	appendStringInfoChar(&out, ']');
	put_raw(&out, "clients", with_setup ? clients_document() : "null");
	put_lineage(&out, d);
	put_leader_changes(&out);
	appendStringInfoChar(&out, '}');
	return out.data;
}

char *
health_diagnose(Relation store, bool with_setup, const char *viewer)
{
	Diagnosis  *d = palloc0(sizeof(Diagnosis));

	facts_gather(d, store);
	d->viewer = viewer;
	d->applications = applications_list(store, viewer);
	verdict_reach(d);
	examine_self(d);
	examine_store(d);
	if (!examine_relatives(d))
		examine_members(d);
	examine_slowness(d);
	examine_overload(d);
	if (with_setup)
		examine_setup(d);
	return write_document(d, with_setup);
}

static bool
count_lease(const StoreLease *lease, void *arg)
{
	(*(uint64 *) arg)++;
	return true;
}

/* What the meta page does not count */
static void
put_counted(StringInfo out, const Diagnosis *d, Relation store)
{
	int			nitems;
	StoreAuthItem *items = read_auth_items(store, d->meta, &nitems);
	uint64		leases = 0;
	uint64		users = 0;
	uint64		roles = 0;
	uint64		logins = 0;
	ListCell   *lc;

	store_scan_leases(store, 0, count_lease, &leases);
	for (int i = 0; i < nitems; i++)
	{
		users += items[i].key.space == SPACE_USER;
		roles += items[i].key.space == SPACE_ROLE;
	}
	foreach(lc, policy_read_logins(store))
		logins += ((const Quorum__Login *) lfirst(lc))->privileges !=
			QUORUM__LOGIN__PRIVILEGES__DROPPED;
	put_number(out, "leases", true, leases);
	put_number(out, "users", true, users);
	put_number(out, "roles", true, roles);
	put_number(out, "logins", true, logins);
}

static void
put_discards(StringInfo out, const Diagnosis *d, Relation store)
{
	const Seat *self = roll_find(&d->roll, d->status.member_id);

	put_raw(out, "discards", "{");
	put_id(out, "cluster", d->status.cluster_id);
	put_number(out, "revision", true, d->meta->revision);
	put_number(out, "keys", true, d->meta->live_keys);
	put_answer(out, "authentication",
			   d->meta->auth_enabled ? ANSWER_YES : ANSWER_NO);
	if (self == NULL || self->standing != STANDING_DAMAGED)
		put_counted(out, d, store);
	appendStringInfoChar(out, '}');
}

/* A roll call is later news than the leader's reports */
static void
mark_absent(Diagnosis *d, const RollCall *call)
{
	for (int i = 0; i < d->roll.nseats; i++)
	{
		Seat	   *seat = &d->roll.seats[i];

		if (seat->id != d->status.member_id &&
			standing_takes_part(seat->standing) &&
			roll_call_misses(call, seat->id))
			seat->standing = STANDING_SILENT;
	}
}

char *
health_assess(Relation store, JudgeStep step, uint64 member,
			  const RollCall *call)
{
	Diagnosis  *d = palloc0(sizeof(Diagnosis));
	const Seat *seat;
	Ruling		ruling;
	StringInfoData out;

	facts_gather(d, store);
	mark_absent(d, call);
	ruling = facts_judge(d, step, member);
	seat = roll_find(&d->roll, member != 0 ? member : d->status.member_id);
	initStringInfo(&out);
	put_raw(&out, NULL, "{");
	put_answer(&out, "safe",
			   ruling.reason == RULING_SAFE ? ANSWER_YES : ANSWER_NO);
	put_text(&out, "reason", reasons[ruling.reason]);
	put_text(&out, "cause", ruling.cause);
	put_text(&out, "standing", seat != NULL ? standings[seat->standing] : NULL);
	if (judge_discards(step) && d->meta != NULL)
		put_discards(&out, d, store);
	else
		put_raw(&out, "discards", "null");
	appendStringInfoChar(&out, '}');
	return out.data;
}
