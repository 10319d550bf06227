/*-------------------------------------------------------------------------
 *
 * prefix_catalog.h
 *	  The prefixes that ALTER ROLE and ALTER DATABASE have stored.
 *
 * InvalidOid stands for all roles, or for all databases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/prefix_catalog.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_PREFIX_CATALOG_H
#define PGQ_SETTINGS_PREFIX_CATALOG_H

#include "nodes/pg_list.h"

typedef struct CatalogPrefix
{
	Oid			role;
	Oid			database;
	char	   *prefix;
} CatalogPrefix;

/* All of them, as a list of CatalogPrefix * */
extern List *prefix_catalog_list(void);

/* NULL if none is set */
extern char *prefix_catalog_get(Oid role, Oid database);

/* Set it in the current transaction, or reset it with NULL */
extern void prefix_catalog_set(Oid role, Oid database, char *prefix);

/* Are these equal, or both NULL? */
static inline bool
prefix_catalog_same(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

#endif							/* PGQ_SETTINGS_PREFIX_CATALOG_H */
