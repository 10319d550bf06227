/*-------------------------------------------------------------------------
 *
 * import_watches.h
 *	  The named watches of a file that is imported.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_watches.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_IMPORT_WATCHES_H
#define PGQ_SQL_IMPORT_WATCHES_H

#include "nodes/pg_list.h"

/*
 * ERROR if the cluster cannot take the watches among what load_policy() has
 * returned.  is_first: it awaits its contents.
 */
extern void import_check_watches(List *commands, bool is_first);

/*
 * Create the watches among what load_policy() has returned, as far as their
 * channels are free.  revision is the store's after the import.
 */
extern void import_watches(List *commands, int64 revision);

/* The same before the import, in a cluster that awaits its contents */
extern void import_first_watches(List *commands, int64 revision);

#endif							/* PGQ_SQL_IMPORT_WATCHES_H */
