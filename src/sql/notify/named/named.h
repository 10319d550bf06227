/*-------------------------------------------------------------------------
 *
 * named.h
 *	  The definitions of named watches, as this session sees them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/named.h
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

/*
 * The watch of a channel, palloc'd; NULL if there is none.  The result has what
 * is committed now, and this transaction's own changes.  Works in any database
 * and in any state of the member, and needs a transaction but no snapshot.
 */
extern NamedWatch *named_find(const char *channel);

/* The same for all channels: a list of NamedWatch * */
extern List *named_all(void);

/* Changes whenever the definitions in this store may have */
extern uint64 named_version(Relation tree);

/* The store's revision at their last change */
extern int64 named_changed_at(Relation tree);

#endif							/* PGQ_NOTIFY_NAMED_H */
