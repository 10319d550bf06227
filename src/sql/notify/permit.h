/*-------------------------------------------------------------------------
 *
 * permit.h
 *	  Who may watch which keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/permit.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_PERMIT_H
#define PGQ_NOTIFY_PERMIT_H

#include "watch/cursor.h"

/* ERROR 42501 unless the current role may watch the range */
extern void permit_require(Relation tree, const WatchRange *range);

extern bool permit_role(Relation tree, Oid role, const WatchRange *range);

/*
 * Rises when roles or their privileges may have changed.  Needs a transaction.
 */
extern uint64 permit_role_changes(void);

/*
 * watch_source_look() for a caller that asks permit_role().  The answer also
 * depends on PostgreSQL's catalogs: on the name of the role, and on whether it
 * is a superuser or has the privileges of the owner.
 */
extern void permit_look(WatchSource *source, Relation tree);

#endif							/* PGQ_NOTIFY_PERMIT_H */
