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

extern void set_command_install(void);

#endif							/* PGQ_SETTINGS_SET_COMMAND_H */
