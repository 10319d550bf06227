/*-------------------------------------------------------------------------
 *
 * tool.h
 *	  Is this instance operated by SQL, by the program pg_quorum, or as etcd?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/tool.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_TOOL_H
#define PGQ_SETTINGS_TOOL_H

/* With what this member is operated, and so which commands mend it */
typedef enum Tool
{
	TOOL_SQL,
	TOOL_COMMAND,				/* "pg_quorum create" or "join" has made it */
	TOOL_ETCD					/* "pg_quorum etcd" runs it */
} Tool;

/*
 * Infers it from the paths of the configuration file and the server's
 * certificate
 */
extern Tool tool_find(void);

/* Was the instance made to be a member, and nothing else? */
extern bool tool_owns_instance(void);

#endif							/* PGQ_SETTINGS_TOOL_H */
