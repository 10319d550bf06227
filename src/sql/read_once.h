/*-------------------------------------------------------------------------
 *
 * read_once.h
 *	  Reads in the conditions of a query are executed once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/read_once.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_READ_ONCE_H
#define PGQ_SQL_READ_ONCE_H

#include "nodes/parsenodes.h"

/*
 * In the WHERE and ON clauses of a query and its subqueries, turn each read
 * whose arguments are the same for all rows into a subquery.  Changes the
 * query in place, before it is planned.
 */
extern void read_once_in_conditions(Query *query);

/*
 * check_function_callback: is the function volatile, and not one of the reads
 * get(), get_kv(), count() and revision()?  arg is not used.
 */
extern bool is_volatile_except_read(Oid function, void *arg);

#endif							/* PGQ_SQL_READ_ONCE_H */
