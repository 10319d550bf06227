/*-------------------------------------------------------------------------
 *
 * guarded.h
 *	  Writes that depend on the reads of their transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/guarded.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_GUARDED_H
#define PGQ_SQL_GUARDED_H

#include "transaction/reads.h"
#include "sql/sql.h"

/*
 * sql_try_execute(); STORE_GUARD_FAILED unless the reads of the transaction and
 * the further ones hold when the command is applied
 */
extern Quorum__Result *guarded_write(Quorum__Command *command,
									 List *further_reads);

/* The same for member_execute_permitted(), at the commit */
extern Quorum__Result *guarded_commit(Quorum__Command *command);

/* ERROR 40001 unless the reads hold now; linearizable */
extern void guarded_check(void);

/* Do they hold in this member's state? */
extern bool guarded_reads_hold(void);

#endif							/* PGQ_SQL_GUARDED_H */
