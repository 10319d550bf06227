/*-------------------------------------------------------------------------
 *
 * expand_once.h
 *	  A call whose result is expanded with .* is executed once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/expand_once.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_EXPAND_ONCE_H
#define PGQ_SQL_EXPAND_ONCE_H

#include "nodes/parsenodes.h"

/*
 * Change one level of a query in place, before it is planned.  ERROR 0A000 if a
 * call that does more than read cannot be kept from being repeated.
 */
extern void expand_once(Query *query);

#endif							/* PGQ_SQL_EXPAND_ONCE_H */
