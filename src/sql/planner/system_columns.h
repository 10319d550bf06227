/*-------------------------------------------------------------------------
 *
 * system_columns.h
 *	  Refuses the system columns of quorum.mvcc and quorum.raft_log.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/system_columns.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_SYSTEM_COLUMNS_H
#define PGQ_SQL_SYSTEM_COLUMNS_H

/* Call it once, when the library is loaded */
extern void system_columns_install_hook(void);

#endif							/* PGQ_SQL_SYSTEM_COLUMNS_H */
