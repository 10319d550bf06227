/*-------------------------------------------------------------------------
 *
 * named.h
 *	  Named watches, which are stored in a table.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_NAMED_H
#define PGQ_NOTIFY_NAMED_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "sql/notify/spec.h"

typedef struct NamedWatch
{
	char		channel[NAMEDATALEN];
	NameData	created_by;
	WatchSpec	spec;			/* told_revision is its start revision */
} NamedWatch;

/* Both need a transaction */
extern NamedWatch *named_find(const char *channel);
extern List *named_all(void);

/* For a member's notifier */
extern uint64 named_version(Relation tree);
extern bool named_offer_rows(void);

#endif							/* PGQ_NOTIFY_NAMED_H */
