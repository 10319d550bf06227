/*-------------------------------------------------------------------------
 *
 * items.h
 *	  The items of the tree, as the storage layer and quorum.mvcc see them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/items.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_ITEMS_H
#define PGQ_STORE_ITEMS_H

#include "store/auth/access.h"
#include "store/store.h"

/*
 * Tell the storage layer about the keyspaces.  Called when the library is
 * loaded.
 */
extern void store_register_spaces(void);

struct TreeItem;

/*
 * Row decoder for the table quorum.mvcc: (key bytea, mod_revision bigint, sub
 * bigint, create_revision bigint, version bigint, lease bigint, deleted
 * boolean, value bytea)
 */
extern const struct StorageTreeRows store_mvcc_rows;

/*
 * May a caller with these permissions see this item of the tree as a row of
 * quorum.mvcc?
 */
extern bool store_item_permitted(const struct TreeItem *item,
								 const StorePermissions *permissions);

#endif							/* PGQ_STORE_ITEMS_H */
