/*-------------------------------------------------------------------------
 *
 * set_command.h
 *	  Lets SET and ALTER SYSTEM take etcd's durations and sizes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/set_command.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_SET_COMMAND_H
#define PGQ_SETTINGS_SET_COMMAND_H

#include "nodes/plannodes.h"

/* The statement itself, or a copy as PostgreSQL needs its name and value */
extern PlannedStmt *set_command_respell(PlannedStmt *pstmt);

/* Define the short names; called once, when the library is loaded */
extern void set_command_define(void);

#endif							/* PGQ_SETTINGS_SET_COMMAND_H */
