/*-------------------------------------------------------------------------
 *
 * overload.c
 *	  The finding that calls are refused for overload, and who causes it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/overload.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "health/diagnosis.h"

#define LOOK_SQL	"SELECT * FROM quorum.applications ORDER BY recent_work_time DESC"

const char *
application_subject(const ApplicationRow *row)
{
	return row->name[0] == '\0' ? "callers without a name" :
		psprintf("application \"%s\"", row->text);
}

/* The two can differ: a limit that one has used up is reached by another */
static void
name_applications(StringInfo text, const ApplicationRow *refused,
				  const ApplicationRow *busiest, const Use *all)
{
	appendStringInfo(text, ", of which %llu came from %s.",
					 (unsigned long long) refused->recent.overloads,
					 application_subject(refused));
	if (busiest == NULL || all->usec == 0)
		return;
	appendStringInfo(text, "  %d %% of the members' work was for %s",
					 (int) (100 * (double) busiest->recent.usec / all->usec),
					 application_subject(busiest));
	if (busiest->busiest_member != NULL)
		appendStringInfo(text, ", mostly on member \"%s\"", busiest->busiest_member);
	appendStringInfoChar(text, '.');
}

/* An application learns only of its own refusals, and not who causes them */
void
examine_overload(Diagnosis *d)
{
	const ApplicationRow *refused = NULL;
	const ApplicationRow *busiest = NULL;
	Use			all = {0};
	StringInfoData text;

	for (int i = 0; i < list_length(d->applications); i++)
	{
		const ApplicationRow *row = list_nth(d->applications, i);

		use_add(&all, &row->recent);
		if (refused == NULL || row->recent.overloads > refused->recent.overloads)
			refused = row;

		/* without authentication, other members' writes have no name here */
		if (row->recent.calls > 0 &&
			(busiest == NULL || row->recent.usec > busiest->recent.usec))
			busiest = row;
	}
	if (refused == NULL || all.overloads == 0)
		return;
	initStringInfo(&text);
	appendStringInfo(&text,
					 "Calls that were refused for overload in the last minute: %llu",
					 (unsigned long long) all.overloads);
	if (d->viewer == NULL)
		name_applications(&text, refused, busiest, &all);
	else
		appendStringInfo(&text, " of %s.", application_subject(refused));
	finding_mend(d,
				 finding_add(d, "overload", SEVERITY_WARNING,
							 "%s  If an application leaks connections or watches, close them; its errors name the limit.  Otherwise make fewer or smaller calls at a time, or give the members more processors and memory.",
							 text.data),
				 LOOK_SQL, "pg_quorum psql -c '" LOOK_SQL "'",
				 "pg_quorum psql -c '" LOOK_SQL "'");
}
