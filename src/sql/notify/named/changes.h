/*-------------------------------------------------------------------------
 *
 * changes.h
 *	  What this transaction does to named watches.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/changes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_NAMED_CHANGES_H
#define PGQ_NOTIFY_NAMED_CHANGES_H

#include "store/named_watches.h"

/* At the commit, create or drop a watch of the cluster.  Both copy it. */
extern void named_changes_create(const Quorum__NamedWatch *watch);
extern void named_changes_drop(const Quorum__NamedWatch *watch);

/* The transaction has changed a row; listeners are told at the commit */
extern void named_changes_note_row(void);

/*
 * A list of the cluster's watches, as this transaction will leave it.  Unless
 * channel is NULL, only the changes of that channel count.
 */
extern List *named_changes_apply(List *watches, const char *channel);

/* ERROR if the verdict does not let the watch of this channel be created */
extern void named_changes_check(WatchVerdict verdict, const char *channel);

#endif							/* PGQ_NOTIFY_NAMED_CHANGES_H */
