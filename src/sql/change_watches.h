/*-------------------------------------------------------------------------
 *
 * change_watches.h
 *	  Sends a change of the cluster's named watches.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/change_watches.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_CHANGE_WATCHES_H
#define PGQ_SQL_CHANGE_WATCHES_H

#include "store/named_watches.h"

/*
 * Close the store of a plan, and execute the plan's command.  False if the
 * watches have changed meanwhile; the caller makes a new plan.
 */
extern bool sql_change_watches(WatchPlan *plan);

#endif							/* PGQ_SQL_CHANGE_WATCHES_H */
