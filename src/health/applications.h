/*-------------------------------------------------------------------------
 *
 * applications.h
 *	  Who does what: for the view, the metrics, the console and the findings.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/applications.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_APPLICATIONS_H
#define PGQ_APPLICATIONS_H

#include "utils/relcache.h"

#include "member/usage/recent_use.h"

typedef struct ApplicationRow
{
	const char *name;			/* "": callers without a name */
	const char *text;			/* the name as valid text */

	/* in the store */
	const char *prefix;			/* as valid text; NULL: it has none */
	bool		is_measured;	/* are the next two known? */
	uint64		keys;
	uint64		bytes;
	uint64		quota;			/* 0: none */
	bool		fills;			/* as in StoredRow */

	/* on this member, since its server started */
	bool		is_counted;
	uint64		calls;
	uint64		usec;
	uint64		overloads;
	uint64		space_refusals;
	uint64		slow_calls;

	/* on all members */
	Use			recent;
	const char *busiest_member; /* with most of its calls; NULL: none */
	uint64		busiest_calls;
} ApplicationRow;

/* Is it a row for keys that are below the prefix of no role? */
static inline bool
application_is_only_prefix(const ApplicationRow *row)
{
	return row->name[0] == '\0' && row->prefix != NULL;
}

/*
 * A list of ApplicationRow, sorted by name, and then those that are only a
 * prefix.  viewer is the only application to list, or NULL for all.  store can
 * be NULL.  It waits for nothing.
 */
extern List *applications_list(Relation store, const char *viewer);

/* The viewer for the current role of an SQL session */
extern const char *applications_viewer(void);

#endif							/* PGQ_APPLICATIONS_H */
