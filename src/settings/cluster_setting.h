/*-------------------------------------------------------------------------
 *
 * cluster_setting.h
 *	  Parses the setting pg_quorum.initial_cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/cluster_setting.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_CLUSTER_SETTING_H
#define PGQ_SETTINGS_CLUSTER_SETTING_H

#include "nodes/pg_list.h"

typedef struct ListedMember
{
	char	   *name;
	char	   *conninfo;		/* or URLs; may be empty */
} ListedMember;

/* The ListedMembers in a valid value, palloc'd, in the order of the text */
extern List *cluster_setting_members(const char *text);

/* What is wrong with a value, without any of its text; NULL if nothing is */
extern const char *cluster_setting_problem(const char *text);

#endif							/* PGQ_SETTINGS_CLUSTER_SETTING_H */
