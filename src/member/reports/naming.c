/*-------------------------------------------------------------------------
 *
 * naming.c
 *	  Finds where the members give one name different meanings.
 *
 * A name is a key as an SQL session writes it.  Which key of the store it stands
 * for depends on rules of the instance: its values of quorum.prefix, of which
 * only those of logins are replicated, and its encoding.  The raft worker reads
 * the rules once a second, they travel with the reports (reports.c), and each
 * member compares all of them for quorum.diagnose().  That is a survey.
 *
 * The subject of a rule is its kind, role and database.  Of the rules for one
 * subject, the model is one with the most common value.
 *
 * A role or database that a member lacks is no difference, since nobody can use
 * it there.  So a member says "not set" only of those that it has, and only
 * when it hears that another one has a prefix for them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/naming.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/catalog.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "common/hashfn.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "member/reports/naming.h"
#include "member/links/peers.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "settings/prefix_catalog.h"
#include "util/pbmem.h"
#include "util/compat.h"

/* Limit for the prefixes that a member sends, since heartbeats share the link */
#define MAX_BYTES		((size_t) 32 * 1024)

typedef struct NamingShared
{
	slock_t		mutex;
	bool		knows_server_prefix;
	char		server_prefix[MAX_PREFIX_BYTES + 1];
	NamingDifferences differences;
} NamingShared;

/* The latest rules of a member, this one included, as a packed Naming */
typedef struct Heard
{
	uint64		member;
	ProtobufCBinaryData naming;
} Heard;

/* A rule, and the member that has it */
typedef struct Rule
{
	Quorum__NamingRule is;
	uint64		member;
} Rule;

static NamingShared *shared;

/* Only in the raft worker */
static List *heard = NIL;		/* of Heard */
static ClockTime changed_at = 0;	/* of "heard" */
static ClockTime surveyed_at = 0;

Size
naming_shmem_size(void)
{
	return MAXALIGN(sizeof(NamingShared));
}

void
naming_shmem_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum naming", sizeof(NamingShared), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(NamingShared));
	SpinLockInit(&shared->mutex);
}

void
naming_note_server_prefix(void)
{
	SpinLockAcquire(&shared->mutex);
	strlcpy(shared->server_prefix, setting_prefix, MAX_PREFIX_BYTES + 1);
	shared->knows_server_prefix = true;
	SpinLockRelease(&shared->mutex);
}

static void
copy_differences(NamingDifferences *to, const NamingDifferences *from)
{
	SpinLockAcquire(&shared->mutex);
	to->count = from->count;
	memcpy(to->items, from->items, from->count * sizeof(NamingDifference));
	SpinLockRelease(&shared->mutex);
}

void
naming_get_differences(NamingDifferences *differences)
{
	copy_differences(differences, &shared->differences);
}

/* ---------- what the members have said ---------- */

ProtobufCBinaryData
naming_get(uint64 member)
{
	ListCell   *cell;

	foreach(cell, heard)
	{
		if (((Heard *) lfirst(cell))->member == member)
			return ((Heard *) lfirst(cell))->naming;
	}
	return bytes_of("", 0);
}

void
naming_set(uint64 member, ProtobufCBinaryData naming)
{
	MemoryContext old_context;
	Heard	   *entry;
	ListCell   *cell;

	if (naming.len == 0 || bytes_same(naming, naming_get(member)))
		return;

	/* drop its old entry, and those of members that have left */
	foreach(cell, heard)
	{
		entry = lfirst(cell);
		if (entry->member != member &&
			(entry->member == worker->meta.member_id ||
			 peers_find(entry->member) != NULL))
			continue;
		pfree(entry->naming.data);
		pfree(entry);
		heard = foreach_delete_current(heard, cell);
	}
	old_context = MemoryContextSwitchTo(TopMemoryContext);
	entry = palloc(sizeof(*entry));
	entry->member = member;
	entry->naming = bytes_copy(naming.data, naming.len);
	heard = lappend(heard, entry);
	MemoryContextSwitchTo(old_context);
	changed_at = clock_now();
}

/* Have any rules changed since then, or has RECHECK_MS passed? */
static bool
is_outdated(ClockTime done_at)
{
	return done_at < changed_at ||
		clock_exceeds(done_at, clock_now(), RECHECK_MS);
}

bool
naming_must_send(ClockTime *sent_at)
{
	if (heard == NIL || !is_outdated(*sent_at))
		return false;
	*sent_at = clock_now();
	return true;
}

/* Append the rules that a member has sent, except those with overlong names */
static List *
add_rules_of(List *rules, uint64 member)
{
	ProtobufCBinaryData packed = naming_get(member);
	Quorum__Naming *naming = (Quorum__Naming *)
		pb_unpack(&quorum__naming__descriptor, packed.data, packed.len);

	for (size_t i = 0; naming != NULL && i < naming->n_rules; i++)
	{
		Rule	   *rule = palloc(sizeof(*rule));

		rule->is = *naming->rules[i];
		rule->member = member;
		if (strlen(rule->is.role) < NAMEDATALEN &&
			strlen(rule->is.database) < NAMEDATALEN)
			rules = lappend(rules, rule);
	}
	return rules;
}

/* ---------- the rules of this member ---------- */

static int
compare_subjects(const Rule *a, const Rule *b)
{
	int			order = strcmp(a->is.role, b->is.role);

	if (a->is.kind != b->is.kind)
		return a->is.kind > b->is.kind ? -1 : 1;
	return order != 0 ? order : strcmp(a->is.database, b->is.database);
}

/* All members sort alike, so that they give the same advice */
static int
compare_rules(const ListCell *first, const ListCell *second)
{
	const Rule *a = lfirst(first);
	const Rule *b = lfirst(second);
	int			order = compare_subjects(a, b);

	return order != 0 ? order :
		(a->member > b->member) - (a->member < b->member);
}

/* A rule of this member for all roles and databases; value NULL: not set */
static Rule *
own_rule(Quorum__NamingRule__Kind kind, const char *value)
{
	Rule	   *rule = palloc(sizeof(*rule));

	quorum__naming_rule__init(&rule->is);
	rule->is.kind = kind;
	rule->is.is_set = value != NULL;
	if (value != NULL)
		rule->is.value = pstrdup(value);
	rule->member = worker->meta.member_id;
	return rule;
}

/* The server's prefix and those of ALTER ROLE and ALTER DATABASE, sorted */
static List *
read_prefixes(void)
{
	char		server[MAX_PREFIX_BYTES + 1];
	bool		is_known;
	List	   *rules = NIL;
	ListCell   *cell;

	SpinLockAcquire(&shared->mutex);
	is_known = shared->knows_server_prefix;
	memcpy(server, shared->server_prefix, sizeof(server));
	SpinLockRelease(&shared->mutex);
	if (is_known)
		rules = list_make1(own_rule(NAMING_KIND(SERVER_PREFIX),
									server[0] != '\0' ? server : NULL));
	foreach(cell, prefix_catalog_list())
	{
		const CatalogPrefix *prefix = lfirst(cell);
		Rule	   *rule = own_rule(NAMING_KIND(PREFIX), prefix->prefix);

		if (OidIsValid(prefix->role))
			rule->is.role = GetUserNameFromId(prefix->role, true);
		if (OidIsValid(prefix->database))
			rule->is.database = get_database_name(prefix->database);
		if (rule->is.role != NULL && rule->is.database != NULL)
			rules = lappend(rules, rule);
	}
	list_sort(rules, compare_rules);
	return rules;
}

/*
 * All rules of this member.  Prefixes beyond MAX_BYTES are only represented by
 * the sum of their hashes, in the rule of kind MORE.
 */
static List *
read_rules(void)
{
	List	   *rules = NIL;
	bool		names_database = false;
	size_t		bytes = 0;
	uint32		hash_of_rest = 0;
	ListCell   *cell;

	foreach(cell, read_prefixes())
	{
		Rule	   *rule = lfirst(cell);
		size_t		len;
		char	   *packed = pb_pack(&rule->is.base, &len);

		names_database |= strstr(rule->is.value, PREFIX_PLACEHOLDER) != NULL;
		bytes += len;
		if (bytes <= MAX_BYTES)
			rules = lappend(rules, rule);
		else
			hash_of_rest += hash_bytes((unsigned char *) packed, (int) len);
	}
	if (names_database)
		rules = lappend(rules,
						own_rule(NAMING_KIND(DATABASE), setting_database));
	rules = lappend(rules,
					own_rule(NAMING_KIND(MORE), psprintf("%x", hash_of_rest)));
	return lappend(rules,
				   own_rule(NAMING_KIND(ENCODING), GetDatabaseEncodingName()));
}

/*
 * Our rule "not set" for a prefix of another member that read_rules() has not
 * listed.  NULL if we lack its role or database, or do have a prefix.
 */
static Rule *
answer_to(const Rule *theirs)
{
	Oid			role = get_role_oid(theirs->is.role, true);
	Oid			database = get_database_oid(theirs->is.database, true);
	Rule	   *ours;

	if ((theirs->is.role[0] != '\0' && !OidIsValid(role)) ||
		(theirs->is.database[0] != '\0' && !OidIsValid(database)))
		return NULL;
	if (prefix_catalog_get(role, database) != NULL)
		return NULL;			/* the rule of kind MORE covers it */
	ours = own_rule(NAMING_KIND(PREFIX), NULL);
	ours->is.role = theirs->is.role;
	ours->is.database = theirs->is.database;
	return ours;
}

/* Store our rules in "heard", from where the reports take them */
static void
tell_rules(List *rules)
{
	Quorum__Naming naming = QUORUM__NAMING__INIT;
	ListCell   *cell;
	size_t		len;
	char	   *packed;

	naming.rules = palloc(list_length(rules) * sizeof(Quorum__NamingRule *));
	foreach(cell, rules)
		naming.rules[naming.n_rules++] = &((Rule *) lfirst(cell))->is;
	packed = pb_pack(&naming.base, &len);
	naming_set(worker->meta.member_id, bytes_of(packed, len));
}

/* ---------- the comparison ---------- */

static bool
agree(const Rule *a, const Rule *b)
{
	return a->is.is_set && b->is.is_set &&
		strcmp(a->is.value, b->is.value) == 0;
}

/* The model among the rules for one subject; NULL if none is set */
static const Rule *
most_common(List *rules)
{
	const Rule *best = NULL;
	int			most = 0;

	for (int i = 0; i < list_length(rules); i++)
	{
		int			count = 0;

		for (int k = 0; k < list_length(rules); k++)
			count += agree(list_nth(rules, i), list_nth(rules, k));
		if (count > most)
		{
			most = count;
			best = list_nth(rules, i);
		}
	}
	return best;
}

static void
note_difference(NamingDifferences *found, const Rule *rule, const Rule *model)
{
	NamingDifference *item;

	if (agree(rule, model) || found->count == NAMING_MAX_DIFFERENCES)
		return;
	item = &found->items[found->count++];
	item->kind = rule->is.kind;
	strlcpy(item->role, rule->is.role, sizeof(item->role));
	strlcpy(item->database, rule->is.database, sizeof(item->database));
	item->member = rule->member;
	item->is_set = rule->is.is_set;
	strlcpy(item->value, rule->is.value, sizeof(item->value));
	item->model = model->member;
	strlcpy(item->model_value, model->is.value, sizeof(item->model_value));
}

/* Compare the rules for one subject.  Returns our answer to them, if any. */
static Rule *
compare_members(List *rules, NamingDifferences *found)
{
	const Rule *model = most_common(rules);
	bool		has_ours = false;
	Rule	   *answer = NULL;
	ListCell   *cell;

	if (model == NULL)
		return NULL;
	foreach(cell, rules)
	{
		has_ours |= ((Rule *) lfirst(cell))->member == worker->meta.member_id;
		note_difference(found, lfirst(cell), model);
	}
	if (!has_ours && model->is.kind == NAMING_KIND(PREFIX))
		answer = answer_to(model);
	if (answer != NULL)
		note_difference(found, answer, model);
	return answer;
}

/* Compare all members' rules, and publish our own and the differences */
static void
survey(void)
{
	NamingDifferences *found = palloc0(sizeof(*found));
	List	   *ours = read_rules();
	List	   *all = list_copy(ours);
	List	   *same_subject = NIL;
	ListCell   *cell;

	for (int i = 0; i < worker->npeers; i++)
		all = add_rules_of(all, worker->peers[i].id);
	list_sort(all, compare_rules);
	foreach(cell, all)
	{
		ListCell   *next = lnext(all, cell);
		Rule	   *answer;

		/* take no more rules for a subject than there are members */
		if (list_length(same_subject) <= worker->npeers)
			same_subject = lappend(same_subject, lfirst(cell));
		if (next != NULL && compare_subjects(lfirst(cell), lfirst(next)) == 0)
			continue;
		answer = compare_members(same_subject, found);
		if (answer != NULL)
			ours = lappend(ours, answer);
		same_subject = NIL;
	}
	tell_rules(ours);
	copy_differences(&shared->differences, found);
}

/* The raft worker must not wait for a REINDEX, nor fail in a full lock table */
static bool
try_lock_catalogs(void)
{
	static const Oid catalogs[] = {
		RelationRelationId, ClassOidIndexId,
		AttributeRelationId, AttributeRelidNumIndexId,
		AuthIdRelationId, AuthIdOidIndexId, AuthIdRolnameIndexId,
		DatabaseRelationId, DatabaseOidIndexId, DatabaseNameIndexId,
		DbRoleSettingRelationId, DbRoleSettingDatidRolidIndexId
	};

	for (int i = 0; i < (int) lengthof(catalogs); i++)
	{
		Oid			oid = catalogs[i];
		LOCKTAG		tag;

		SET_LOCKTAG_RELATION(tag, IsSharedRelation(oid) ? InvalidOid :
							 MyDatabaseId, oid);
		if (!pgq_try_lock(&tag, AccessShareLock))
			return false;
	}
	AcceptInvalidationMessages();
	return true;
}

bool
naming_survey_is_due(void)
{
	return worker->npeers > 0 && !worker->applying && is_outdated(surveyed_at);
}

void
naming_survey(void)
{
	StartTransactionCommand();
	if (try_lock_catalogs())
		survey();
	CommitTransactionCommand();
	surveyed_at = clock_now();
}
