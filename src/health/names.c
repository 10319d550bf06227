/*-------------------------------------------------------------------------
 *
 * names.c
 *	  Findings about roles and names that are not the same on all members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/names.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "health/diagnosis.h"
#include "member/reports/naming.h"
#include "member/logins/logins_worker.h"

#define APPLY_SQL		"SELECT quorum.apply_logins()"
#define RELOAD_SQL		"SELECT pg_reload_conf()"

/* NULL for a member that is silent: it may have changed since */
static const char *
name_if_heard(const Diagnosis *d, uint64 id)
{
	for (int i = 0; i < d->nmembers; i++)
		if (d->members[i].record->id == id &&
			d->members[i].reachable == ANSWER_YES)
			return d->members[i].record->name;
	return NULL;
}

static const char *
subject_of(const NamingDifference *item)
{
	if (item->kind == NAMING_KIND(SERVER_PREFIX))
		return "the server";
	if (item->role[0] == '\0')
		return item->database[0] == '\0' ? "all roles" :
			psprintf("database \"%s\"", item->database);
	return item->database[0] == '\0' ? psprintf("role \"%s\"", item->role) :
		psprintf("role \"%s\" in database \"%s\"", item->role, item->database);
}

/* The same, as it follows ALTER */
static const char *
object_of(const NamingDifference *item)
{
	const char *role = quote_identifier(item->role);
	const char *database = quote_identifier(item->database);

	if (item->kind == NAMING_KIND(SERVER_PREFIX))
		return "SYSTEM";
	if (item->role[0] == '\0')
		return item->database[0] == '\0' ? "ROLE ALL" :
			psprintf("DATABASE %s", database);
	return item->database[0] == '\0' ? psprintf("ROLE %s", role) :
		psprintf("ROLE %s IN DATABASE %s", role, database);
}

static void
report_prefix(Diagnosis *d, const NamingDifference *item, const char *member,
			  const char *model)
{
	char	   *sql = psprintf("ALTER %s SET " PREFIX_SETTING " = %s",
							   object_of(item),
							   quote_literal_cstr(item->model_value));

	/* in double quotes the literal is easier to read */
	char	   *command = strpbrk(sql, "\"$`\\!") == NULL ?
		psprintf("pg_quorum psql -c \"%s\"", sql) :
		psprintf("pg_quorum psql -c %s", shell_word(sql));
	Finding    *finding =
		finding_add(d, "prefix", SEVERITY_WARNING,
					"The prefix of %s is \"%s\" on %s, but %s on %s.  Clients of the two do not share their keys and locks.  Choose one prefix; keys stay where they were written.",
					subject_of(item), item->model_value, model,
					item->is_set ? psprintf("\"%s\"", item->value) : "not set",
					member);

	if (item->kind == NAMING_KIND(SERVER_PREFIX))
	{
		sql = psprintf("%s; " RELOAD_SQL, sql);
		command = psprintf("%s -c '" RELOAD_SQL "'", command);
	}
	finding_mend(d, finding, sql, command, command);
	finding->run_on = member;
}

static void
report(Diagnosis *d, const NamingDifference *item)
{
	const char *member = name_if_heard(d, item->member);
	const char *model = name_if_heard(d, item->model);

	if (member == NULL || model == NULL)
		return;
	switch (item->kind)
	{
		case NAMING_KIND(PREFIX):
		case NAMING_KIND(SERVER_PREFIX):
			report_prefix(d, item, member, model);
			break;
		case NAMING_KIND(ENCODING):
			finding_add(d, "encoding", SEVERITY_WARNING,
						"The store's database has the encoding %s on %s, but %s on %s.  A name that is not ASCII can mean different keys.  Replace one of the two by a member with the other's encoding.",
						item->model_value, model, item->value, member);
			break;
		case NAMING_KIND(DATABASE):
			finding_add(d, "prefix", SEVERITY_WARNING,
						"The store's database is \"%s\" on %s, but \"%s\" on %s, and a prefix has " PREFIX_PLACEHOLDER ".  Rename one of them, and change \"pg_quorum.database\" there.",
						item->model_value, model, item->value, member);
			break;
		case NAMING_KIND(MORE):
			finding_add(d, "prefix", SEVERITY_WARNING,
						"The prefixes of %s and %s differ, and are too many to tell where.  Compare what \\drds shows in psql on both.",
						model, member);
			break;
		default:
			break;				/* of a later release */
	}
}

void
examine_names(Diagnosis *d)
{
	NamingDifferences *differences = palloc(sizeof(*differences));

	if (logins_given_up())
		finding_mend_here(d,
						  finding_add(d, "logins", SEVERITY_WARNING,
									  "The roles of this member do not all follow the cluster, and it has stopped trying.  Its log says why.  Remove the cause, and let it try again."),
						  APPLY_SQL, "pg_quorum psql -c '" APPLY_SQL "'",
						  "pg_quorum psql -c '" APPLY_SQL "'");
	naming_get_differences(differences);
	for (int i = 0; i < differences->count; i++)
		report(d, &differences->items[i]);
}
