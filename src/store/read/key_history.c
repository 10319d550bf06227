/*-------------------------------------------------------------------------
 *
 * key_history.c
 *	  The last changes of one key, the newest first.
 *
 * Reads at earlier revisions cannot find a deletion, and a watch must go through
 * all changes to find the last ones.  The versions of the key have both at hand.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/key_history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/mvcc/versions.h"
#include "store/read/key_history.h"
#include "store/read/read.h"

/* The last change of the key in a revision up to this one; false if there is none */
static bool
find_change(const StoreView *view, ProtobufCBinaryData key, int64 revision,
			KeyChange *change)
{
	TreeKey		tree_key;
	TreeItem	item;
	KeyVersion	version;

	version_tree_key(&tree_key, view->set, (const char *) key.data, key.len, revision,
					 PG_INT64_MAX);
	if (!versions_lookup(view->tree, &tree_key, VERSIONS_ALL, VERSION_HEADER_MAX, &item))
		return false;
	decode_version(&item, &version);
	*change = (KeyChange) {version.revision, version.version};
	return !version.tombstone || version.revision >= view->compacted;
}

StoreError
store_key_history(Relation tree, const StoreCaller *caller, ProtobufCBinaryData key,
				  int64 revision, int limit, KeyHistory *history)
{
	StoreRangeInfo info;
	StoreView	view;
	KeyChange	change;
	StoreError	error;

	if (key.len == 0 || key.len > STORE_MAX_KEY_BYTES)
		return key.len == 0 ? STORE_EMPTY_KEY : STORE_KEY_TOO_LARGE;
	read_view(&view, tree);
	error = read_check_range(&view, caller, key, bytes_of("", 0), revision, &revision, &info);
	if (error != STORE_OK)
		return error;

	*history = (KeyHistory) {.changes = palloc(limit * sizeof(KeyChange))};
	while (!history->has_more && revision >= view.compacted &&
		   find_change(&view, key, revision, &change))
	{
		history->has_more = history->nchanges == limit;
		if (!history->has_more)
			history->changes[history->nchanges++] = change;
		revision = change.revision - 1;
	}
	history->is_cut = !history->has_more && view.compacted > 1;
	return read_verify(tree, view.head.generation, Max(revision, view.compacted),
					   &history->compacted_revision);
}
