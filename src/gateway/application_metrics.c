/*-------------------------------------------------------------------------
 *
 * application_metrics.c
 *	  The metrics of applications.
 *
 * The counters are those of this member, for Prometheus to add up.  Their
 * labels are bounded, since a member tells only MAX_APPLICATIONS names apart,
 * and measures only STORED_ROLES.  No label has a part of a key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/application_metrics.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/application_metrics.h"
#include "health/applications.h"

#define FAMILY		"pg_quorum_application_"

/* A value is at an offset in ApplicationRow, and has so many units */
typedef struct Series
{
	const char *name;
	const char *help;			/* NULL: one more series of the same metric */
	const char *more_labels;
	size_t		offset;
	double		divisor;
} Series;

static const Series counters[] = {
	{"calls_total", "Calls of an application on this member.", "",
	offsetof(ApplicationRow, calls), 1},
	{"work_seconds_total", "Time that this member has worked for an application.",
	"", offsetof(ApplicationRow, usec), 1e6},
	{"slow_calls_total", "Calls of an application that were slow.", "",
	offsetof(ApplicationRow, slow_calls), 1},
	{"refusals_total", "Calls of an application that were refused, by cause.",
	",cause=\"overloaded\"", offsetof(ApplicationRow, overloads), 1},
	{"refusals_total", NULL, ",cause=\"no_space\"",
	offsetof(ApplicationRow, space_refusals), 1}
};

static const Series sizes[] = {
	{"keys", "Keys below the prefix of an application.", "",
	offsetof(ApplicationRow, keys), 1},
	{"bytes", "Size of those keys, with their history.", "",
	offsetof(ApplicationRow, bytes), 1}
};

static const Series quota = {"quota_bytes", "Quota of an application.", "",
offsetof(ApplicationRow, quota), 1};

/* The text has no control characters */
static void
append_sample(StringInfo text, const Series *series, const ApplicationRow *row)
{
	uint64		value = *(const uint64 *) ((const char *) row + series->offset);

	appendStringInfo(text, FAMILY "%s{application=\"", series->name);
	for (const char *c = row->text; *c != '\0'; c++)
	{
		if (*c == '"' || *c == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *c);
	}
	appendStringInfo(text, "\"%s} %.17g\n", series->more_labels,
					 (double) value / series->divisor);
}

static void
append_series(StringInfo text, const Series *series, const char *type,
			  const List *rows)
{
	if (series->help != NULL)
		appendStringInfo(text,
						 "# HELP " FAMILY "%s %s\n# TYPE " FAMILY "%s %s\n",
						 series->name, series->help, series->name, type);
	for (int i = 0; i < list_length(rows); i++)
		append_sample(text, series, list_nth(rows, i));
}

void
application_metrics(StringInfo text, Relation store)
{
	List	   *rows = applications_list(store, NULL);
	List	   *counted = NIL;
	List	   *measured = NIL;
	List	   *limited = NIL;

	for (int i = 0; i < list_length(rows); i++)
	{
		ApplicationRow *row = list_nth(rows, i);

		if (row->is_counted)
			counted = lappend(counted, row);
		if (row->is_measured && !application_is_only_prefix(row))
			measured = lappend(measured, row);
		if (row->quota > 0)
			limited = lappend(limited, row);
	}
	for (size_t i = 0; i < lengthof(counters); i++)
		append_series(text, &counters[i], "counter", counted);
	for (size_t i = 0; i < lengthof(sizes); i++)
		append_series(text, &sizes[i], "gauge", measured);
	append_series(text, &quota, "gauge", limited);
}
