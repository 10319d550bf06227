/*-------------------------------------------------------------------------
 *
 * history.h
 *	  The changes of keys between two revisions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/history.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_HISTORY_HISTORY_H
#define PGQ_SQL_HISTORY_HISTORY_H

#include "sql/sql.h"
#include "store/read/events.h"

/*
 * Visit the events that the arguments of history() name.  *store is open during
 * the visits.
 */
extern void history_read(FunctionCallInfo fcinfo, Relation *store,
						 StoreEventVisit visit, void *arg);

#endif							/* PGQ_SQL_HISTORY_HISTORY_H */
