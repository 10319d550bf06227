/*-------------------------------------------------------------------------
 *
 * full_run.h
 *	  Whether a query is certain to lock all rows of a scan.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/full_run.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PLANNER_FULL_RUN_H
#define PGQ_PLANNER_FULL_RUN_H

#include "nodes/execnodes.h"

/* To be called when the scan is made, before its query runs */
extern void full_run_prepare(void);

/*
 * Will the running query lock each further row of the scan that passes its
 * filter, and do nothing in between that could change or look at these rows?
 */
extern bool full_run_locks_all(const ScanState *scan);

#endif							/* PGQ_PLANNER_FULL_RUN_H */
