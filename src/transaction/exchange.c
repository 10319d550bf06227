/*-------------------------------------------------------------------------
 *
 * exchange.c
 *	  What a proxy and its member tell each other about reads.
 *
 * The proxy keeps the set, so that it outlasts a change of member.  The
 * statement of a call passes it in a setting, and the member answers with
 * messages of the level INFO.  Neither takes a round trip.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/exchange.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "declarations/table_privilege.h"
#include "transaction/internal.h"
#include "transaction/open_commits.h"
#include "util/pbmem.h"

static char *
as_text(const ProtobufCMessage *message)
{
	size_t		len;
	char	   *packed = pb_pack(message, &len);
	char	   *text = palloc(2 * len + 2);

	/* even an empty message differs from the default of the setting */
	text[0] = 'x';
	text[1 + hex_encode(packed, len, text + 1)] = '\0';
	return text;
}

/* NULL if the text is no such message */
static void *
from_text(const ProtobufCMessageDescriptor *descriptor, const char *text)
{
	size_t		digits = strlen(text) - 1;
	char	   *packed;

	if (text[0] != 'x' || digits % 2 != 0 ||
		strspn(text + 1, "0123456789abcdef") != digits)
		return NULL;
	packed = palloc(digits / 2);
	return pb_unpack_known(descriptor, packed,
						   hex_decode(text + 1, digits, packed));
}

static Quorum__Read *
message_of(const Read *read, bool with_role)
{
	Quorum__Read *message = palloc(sizeof(*message));

	quorum__read__init(message);
	message->span = unconstify(Quorum__Span *, &read->span);
	message->revision = read->revision;
	message->scope = Min(read->scope, READ_FOR_ROWS);
	message->role = with_role ? read->role : InvalidOid;
	return message;
}

Quorum__Revisions *
reads_revisions(int64 after, int64 until)
{
	Quorum__Revisions *revisions = palloc(sizeof(*revisions));

	quorum__revisions__init(revisions);
	revisions->after = after;
	revisions->until = until;
	return revisions;
}

static bool
is_valid(const Quorum__Read *read)
{
	return read->span != NULL && read->revision > 0 &&
		read->scope <= READ_FOR_ROWS && read->span->start.len > 0 &&
		span_contains(read->span, read->span->start);
}

/* ----------------------------------------------------------------
 *	The proxy
 * ----------------------------------------------------------------
 */

char *
reads_export(bool with_reads, bool check, bool same_roles)
{
	Quorum__ReadSet set = QUORUM__READ_SET__INIT;
	int64		oldest = PG_INT64_MAX;

	/* the member keeps this set, so all later calls must replace it */
	(void) reads_context();
	set.recording = reads_count();
	set.in_statement = read_set.statements != NIL;
	set.check = check;
	set.repeatable = IsolationUsesXactSnapshot();
	set.snapshot = set.repeatable ? snapshot_revision() : 0;
	read_set.awaits_snapshot = set.snapshot == 0;
	if (set.snapshot != 0)
		oldest = set.snapshot;
	set.n_reads = with_reads ? list_length(read_set.reads) : 0;
	read_set.exported |= set.n_reads > 0;
	set.reads = palloc(set.n_reads * sizeof(void *));
	for (int i = 0; i < (int) set.n_reads; i++)
	{
		set.reads[i] = message_of(list_nth(read_set.reads, i),
								  same_roles && !read_set.of_proxy);
		oldest = Min(oldest, set.reads[i]->revision);
	}
	for (int i = read_set.nown - 1; i >= 0 && read_set.own[i] > oldest; i--)
	{
		set.own_revisions = (int64_t *) &read_set.own[i];
		set.n_own_revisions++;
	}
	return as_text(&set.base);
}

char *
reads_export_question(const List *revisions, bool same_roles)
{
	Quorum__ReadSet set = QUORUM__READ_SET__INIT;

	set.questions = palloc(list_length(revisions) * sizeof(void *));
	for (int i = 0; i < list_length(revisions); i++)
		set.questions[set.n_questions++] = list_nth(revisions, i);
	set.same_roles = same_roles;
	read_set.changed = NIL;
	return as_text(&set.base);
}

/* A call that is repeated on another member returns what it has read last */
static void
take_read(const Quorum__Read *read)
{
	if (read_set.awaits_snapshot)
	{
		read_set.snapshot = 0;
		snapshot_keep(read->revision);
	}
	reads_note_span(*read->span, read->revision);
}

static void
take_changed(const Quorum__Read *changed)
{
	MemoryContext old = MemoryContextSwitchTo(read_set.context);
	Read		read = {.span = *changed->span};

	read_set.changed = lappend(read_set.changed,
							   read_copy(read_set.context, &read));
	MemoryContextSwitchTo(old);
}

void
reads_take_report(const char *text, bool of_call)
{
	Quorum__ReadReport *report = from_text(&quorum__read_report__descriptor,
										   text);

	if (report == NULL)
		return;
	if (report->event_case == QUORUM__READ_REPORT__EVENT_COMMITTED)
		open_commit_applied(report->committed->after, report->committed->until);
	if (report->event_case == QUORUM__READ_REPORT__EVENT_CHANGED &&
		read_set.context != NULL && is_valid(report->changed))
		take_changed(report->changed);
	if (!of_call || read_set.context == NULL)
		return;
	switch (report->event_case)
	{
		case QUORUM__READ_REPORT__EVENT_READ:
			if (is_valid(report->read) && reads_count())
				take_read(report->read);
			break;
		case QUORUM__READ_REPORT__EVENT_FORGET:
			if (is_valid(report->forget))
				reads_forget(&(Read) {.span = *report->forget->span,
							 .revision = report->forget->revision});
			break;
		case QUORUM__READ_REPORT__EVENT_OWN_REVISION:
			reads_note_own(report->own_revision);
			break;
		case QUORUM__READ_REPORT__EVENT_HELD_UNTIL:
			reads_held_until(report->held_until);
			break;
		case QUORUM__READ_REPORT__EVENT_RELEASE_SNAPSHOT:
			snapshot_release();
			break;
		default:
			break;
	}
}

/* ----------------------------------------------------------------
 *	The member
 * ----------------------------------------------------------------
 */

/* Where the extension is missing, anybody may own a table of this name */
static bool
may_read_history(void)
{
	Oid			mvcc = get_relname_relid("mvcc",
										 get_namespace_oid("quorum", true));

	return OidIsValid(getExtensionOfObject(RelationRelationId, mvcc)) &&
		table_is_granted(mvcc, GetUserId(), ACL_SELECT);
}

/*
 * A conflict tells that a span has a key, so made-up reads would reveal names.
 * Only the loopback, which has the roles of this server, vouches for its set.
 */
static bool
require_trust(bool same_roles)
{
	bool		vouched = same_roles && superuser_arg(GetSessionUserId());

	if (!vouched && !may_read_history())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to check the keys that this transaction has read"),
				 errhint("Grant SELECT on quorum.mvcc to the login of the proxy.")));
	return vouched;
}

static void
import_reads(const Quorum__ReadSet *set, bool vouched)
{
	for (size_t i = 0; i < set->n_reads; i++)
	{
		const Quorum__Read *sent = set->reads[i];
		Read		read = {.span = *sent->span, .revision = sent->revision,
		.role = GetUserId(), .scope = (ReadScope) sent->scope};

		if (vouched && OidIsValid(sent->role))
			read.role = sent->role;
		(void) reads_append(&read);
	}
}

static void
import_question(const Quorum__ReadSet *set)
{
	MemoryContext old = MemoryContextSwitchTo(read_set.context);

	for (size_t i = 0; i < set->n_questions; i++)
		read_set.asked = lappend(read_set.asked,
								 reads_revisions(set->questions[i]->after,
												 set->questions[i]->until));
	MemoryContextSwitchTo(old);
}

static void
import_set(void)
{
	Quorum__ReadSet *set = from_text(&quorum__read_set__descriptor,
									 setting_read_set);
	bool		valid = set != NULL && set->snapshot >= 0;
	bool		vouched = false;

	for (size_t i = 0; valid && i < set->n_reads; i++)
		valid = is_valid(set->reads[i]);
	for (size_t i = 0; valid && i < set->n_questions; i++)
		valid = set->questions[i]->after > 0;
	if (!valid)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for parameter \"%s\"", READS_SETTING)));
	if (set->n_reads > 0)
		vouched = require_trust(OidIsValid(set->reads[0]->role));
	if (set->n_questions > 0)
		(void) require_trust(set->same_roles);
	if (read_set.context != NULL)
		MemoryContextDelete(read_set.context);
	reads_reset();
	(void) reads_context();
	read_set.of_proxy = true;
	read_set.recording = set->recording;
	read_set.in_statement = set->in_statement;
	read_set.check = set->check;
	read_set.repeatable = set->repeatable;
	read_set.snapshot = set->snapshot;
	import_question(set);
	for (size_t i = 0; i < set->n_own_revisions; i++)
		reads_add_own(set->own_revisions[i]);
	import_reads(set, vouched);
}

/*
 * Anybody can change the setting.  That must neither reveal what a function of
 * another role reads, nor take its protection away.  Nor may it free the reads
 * of a scan.  So a transaction that has reads of its own ignores it.
 */
const ReadSet *
reads_current(void)
{
	if (unlikely(setting_read_set_is_new))
	{
		if (setting_read_set[0] != '\0' &&
			(read_set.context == NULL || read_set.of_proxy) &&
			GetUserId() == GetOuterUserId())
			import_set();
		setting_read_set_is_new = false;
	}
	if (unlikely(read_set.of_proxy) && GetUserId() != GetOuterUserId())
		reads_reset();
	return &read_set;
}

void
reads_leave_proxy(void)
{
	if (read_set.of_proxy)
		reads_reset();
	(void) reads_context();
}

static void
send_report(const Quorum__ReadReport *report)
{
	ereport(INFO,
			(errcode(ERRCODE_READ_REPORT),
			 errmsg_internal("%s", as_text(&report->base)),
			 errhidestmt(true)));
}

void
reads_report(Quorum__ReadReport__EventCase event, const Read *read,
			 int64 revision)
{
	Quorum__ReadReport report = QUORUM__READ_REPORT__INIT;

	/* the events of one type share their place in the union */
	report.event_case = event;
	if (read != NULL)
		report.read = message_of(read, false);
	else
		report.own_revision = revision;
	send_report(&report);
}

void
reads_report_commit(int64 after, int64 until)
{
	Quorum__ReadReport report = QUORUM__READ_REPORT__INIT;

	report.event_case = QUORUM__READ_REPORT__EVENT_COMMITTED;
	report.committed = reads_revisions(after, until);
	send_report(&report);
}

void
reads_answer_proxy(const List *changed)
{
	for (int i = 0; i < list_length(changed); i++)
		reads_report(QUORUM__READ_REPORT__EVENT_CHANGED, list_nth(changed, i),
					 0);
}
