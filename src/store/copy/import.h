/*-------------------------------------------------------------------------
 *
 * import.h
 *	  Imports of logical copies, in the state machine.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/import.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_IMPORT_H
#define PGQ_STORE_IMPORT_H

#include "store/store_int.h"

/*
 * The highest revision that the store may have after an import.  It must not
 * reach the greatest number.  A caller may choose only a much lower one, so
 * that billions of later imports can still raise the revisions.
 */
#define MAX_REVISION		(PG_INT64_MAX / 2)
#define MAX_CHOSEN_REVISION	(PG_INT64_MAX / 4)

extern StoreError validate_import(const Quorum__ImportRequest *request);
extern StoreError apply_import(Store *store,
							   const Quorum__ImportRequest *request);
extern StoreError import_comes_first(const Quorum__StoreMeta *meta,
									 const Quorum__Command *command);
extern bool import_collect_garbage(Store *store, Relation tree, int max_items);

#endif							/* PGQ_STORE_IMPORT_H */
