/*-------------------------------------------------------------------------
 *
 * read_once.h
 *	  Reads in the conditions of a query are executed once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/read_once.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_READ_ONCE_H
#define PGQ_SQL_READ_ONCE_H

#include "nodes/parsenodes.h"

/*
 * In the WHERE and ON clauses of a query and its subqueries, turn each read
 * whose arguments are the same for all rows into a subquery.  Changes the
 * query in place, before it is planned.  Returns false if the walk has shown
 * that the query cannot scan quorum.keys.
 */
extern bool read_once_in_conditions(Query *query);

/*
 * Is this a call of a function with FN_ONCE whose arguments are the same for
 * all rows?
 */
extern bool is_fixed_read(Node *node);

#endif							/* PGQ_SQL_READ_ONCE_H */
