/*-------------------------------------------------------------------------
 *
 * write.c
 *	  Writes a batch to the tree, and removes what was never published.
 *
 * The order of the writes makes a crash harmless.  A batch is written in key
 * order: first lease changes and items of the revision index, then values, then
 * versions of keys and leases, then members, roles, attachments and users.  The
 * meta is written with the last record or after it.  Until then everything in
 * the batch has a revision, log index or auth revision above the published one,
 * so readers ignore it.
 *
 * An interrupted batch leaves some index items and some of their versions, but
 * never a version without its index item.  So everything can be found through
 * the index.  It is removed in the opposite order: versions and values first,
 * then the index items.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/auth/auth.h"
#include "store/copy/portions.h"
#include "store/policy_apply.h"
#include "store/mvcc/changes.h"
#include "store/mvcc/values.h"
#include "store/provenance/recorder.h"

/* Write the collected changes, and the meta if it is given */
static void
flush_slice(ChangeSlice *slice, const char *meta, uint32 meta_len)
{
	const TreeChange *changes = slice->changes;
	int			left = slice->n;

	if (left == 0 && meta == NULL)
		return;
	do
	{
		int			n = Min(left, 1);
		XLogRecPtr	lsn;

		/* keyspaces are written in the order of their letters, in any set */
		while (n < left && changes[n].key.space >= changes[n - 1].key.space)
			n++;
		left -= n;
		lsn = tree_apply(slice->store->view.tree, TREE_MAIN, changes, n,
						 left == 0 ? meta : NULL, meta_len);
		if (!XLogRecPtrIsInvalid(lsn))
			slice->lsn = lsn;
		changes += n;
	} while (left > 0);
	slice->n = 0;
	slice->bytes = 0;
}

/*
 * Where to store the next change of a batch.  Writes the slice first if it is
 * full.
 */
TreeChange *
next_change(ChangeSlice *slice)
{
	/* the caller has filled in the last one meanwhile */
	if (slice->n > 0)
		slice->bytes += slice->changes[slice->n - 1].value_len;
	if (slice->n == STORE_WRITE_SLICE || slice->bytes >= STORE_WRITE_BYTES)
	{
		flush_slice(slice, NULL, 0);
		view_poll(&slice->store->view);
	}
	return &slice->changes[slice->n++];
}

/*
 * store_write
 *		Write the overlay to the tree and empty it.  With finish, also write
 *		the members, the users and roles, and the meta.
 *
 * Allocates in the current memory context, which the caller must reset.
 */
XLogRecPtr
store_write(Store *store, bool finish)
{
	Overlay    *overlay = store->overlay;
	KeySet		set = store->view.set;
	ChangeSlice slice;
	TreeChange *change;
	ListCell   *cell;
	int			i;

	/* the tree has one writer, and takes only what the log contains */
	if (store->trial)
		elog(ERROR, "a trial cannot write to the key-value store");

	slice.store = store;
	slice.changes = palloc(STORE_WRITE_SLICE * sizeof(TreeChange));
	slice.n = 0;
	slice.bytes = 0;
	slice.lsn = InvalidXLogRecPtr;

	lease_write_changes(&slice);
	overlay_sort_versions(overlay);
	for (i = 0; i < overlay->nversions; i++)
	{
		const OverlayVersion *version = overlay->versions[i];

		if (version->version.revision < store->index_from)
			continue;
		change = next_change(&slice);
		number_tree_key(&change->key, space_in_set(SPACE_REVISION, set),
						version->version.revision, version->version.sub);
		change->remove = false;
		change->value = version->index_value;
		change->value_len = version->index_value_len;
	}
	for (i = 0; i < overlay->nversions; i++)
	{
		KeyVersion *version = &overlay->versions[i]->version;

		version->set = set;
		for (int piece = 0; piece < value_pieces(version); piece++)
			value_piece(version, piece, next_change(&slice));
	}

	overlay_sort(overlay);
	for (i = 0; i < overlay->nkeys; i++)
	{
		const OverlayVersion *version;

		for (version = overlay->keys[i]->newest; version != NULL; version =
			 version->older)
		{
			change = next_change(&slice);
			version_tree_key(&change->key, set, version->version.key,
							 version->version.key_len,
							 version->version.revision, version->version.sub);
			change->remove = false;
			change->value = version->tree_value;
			change->value_len = version->tree_value_len;
		}
	}

	lease_write_versions(&slice);
	if (finish)
	{
		foreach(cell, store->member_edits)
		{
			const MemberEdit *edit = lfirst(cell);

			change = next_change(&slice);
			number_tree_key(&change->key, SPACE_MEMBER, edit->id, 0);
			change->remove = false;
			change->value = edit->data;
			change->value_len = edit->len;
		}
		policy_write(store, &slice);
		named_watches_write(store, &slice);
		portions_write(store, &slice);
		auth_write(store, AUTH_ROLES, &slice);
	}
	lease_write_attachments(&slice);
	if (finish)
		auth_write(store, AUTH_USERS, &slice);
	recorder_write(store, &slice);

	if (finish)
	{
		char		meta[TREE_MAX_META_BYTES];

		auth_write(store, AUTH_MAP, &slice);
		flush_slice(&slice, meta, meta_encode(store->meta, meta));
		auth_written(store);
		store->member_edits = NIL;
		store->login_edits = NIL;
		store->watch_edits = NIL;
		store->published = NULL;
		MemoryContextReset(store->edit_context);
	}
	else
		flush_slice(&slice, NULL, 0);

	recorder_written(store);
	overlay_reset(overlay);
	dead_keys_reset(store->view.dead_keys);
	lease_edits_reset(store->lease_edits);
	pfree(slice.changes);
	return slice.lsn;
}

/* Between two batches, write sorted changes and then the meta */
void
store_write_upkeep(Store *store, Relation tree, const TreeChange *changes,
				   int n)
{
	char		meta[TREE_MAX_META_BYTES];

	tree_apply(tree, TREE_MAIN, changes, n, meta,
			   meta_encode(store->meta, meta));
}

static int
change_cmp(const void *a, const void *b)
{
	return tree_key_compare(&((const TreeChange *) a)->key,
							&((const TreeChange *) b)->key);
}

/* Sort changes that remove items, and drop duplicates */
int
sort_removals(TreeChange *changes, int n)
{
	int			unique = 0;
	int			i;

	if (n == 0)
		return 0;
	qsort(changes, n, sizeof(TreeChange), change_cmp);
	for (i = 1; i < n; i++)
	{
		if (change_cmp(&changes[unique], &changes[i]) != 0)
			changes[++unique] = changes[i];
	}
	return unique + 1;
}

/* Execute sorted removals, in slices */
void
remove_items(StoreView *view, const TreeChange *changes, int n)
{
	int			done;

	for (done = 0; done < n; done += STORE_WRITE_SLICE)
	{
		tree_apply(view->tree, TREE_MAIN, changes + done,
				   Min(n - done, STORE_WRITE_SLICE), NULL, 0);
		view_poll(view);
	}
}

/*
 * store_purge_some
 *		Remove the first of the changes from one position to before another.
 *		Returns false if there was none.
 */
bool
store_purge_some(StoreView *view, StorePosition from, StorePosition end)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum purge",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	TreeChange *versions = palloc(STORE_WRITE_SLICE * sizeof(TreeChange) *
								  (1 + VALUE_MAX_PIECES));
	TreeChange *indexes = palloc0(STORE_WRITE_SLICE * sizeof(TreeChange));
	ChangeScan	changes;
	KeyVersion	version;
	int			nversions = 0;
	int			n = 0;

	changes_begin(&changes, view->tree, view->set, from, end);
	while (n < STORE_WRITE_SLICE && changes_next(&changes, &version))
	{
		char	   *key = palloc(version.key_len);

		memcpy(key, version.key, version.key_len);
		memset(&versions[nversions], 0, sizeof(TreeChange));
		version_tree_key(&versions[nversions].key, view->set, key,
						 version.key_len, version.revision, version.sub);
		versions[nversions++].remove = true;
		for (int piece = 0; piece < value_pieces(&version); piece++)
			value_piece(&version, piece, &versions[nversions++]);
		number_tree_key(&indexes[n].key, space_in_set(SPACE_REVISION, view->set),
						version.revision, version.sub);
		indexes[n++].remove = true;
	}
	changes_end(&changes);

	remove_items(view, versions, sort_removals(versions, nversions));
	remove_items(view, indexes, n);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return n > 0;
}

static void
purge(Relation tree, KeySet set, StorePosition from, StorePosition end)
{
	StoreView	view = {.tree = tree, .set = set};

	while (store_purge_some(&view, from, end))
		continue;
}

/*
 * store_purge_unpublished
 *		Remove everything above the published revision, except the stage.
 *
 * Applying the log again would write most of it again.  But the next entries
 * can be different ones, if an operator founds a new cluster on this member's
 * data.
 */
void
store_purge_unpublished(Store *store, Relation tree)
{
	const Quorum__ImportState *import = store->meta->import;
	const Quorum__Stage *stage = store->meta->stage;
	StorePosition from = position_after(store->meta->revision);
	StorePosition end = {PG_INT64_MAX, 0};

	if (stage != NULL && stage->id != 0)
	{
		purge(tree, store->meta->key_set, from, (StorePosition) {stage->revision, 0});
		from = (StorePosition) {stage->revision, stage->changes};
	}
	purge(tree, store->meta->key_set, from, end);
	/* the batch may have ended an import, and gone on in its set */
	if (import != NULL && import->key_set != 0)
		purge(tree, import->key_set,
			  position_after(import->revision + import->shift), end);
}
