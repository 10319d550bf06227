/*-------------------------------------------------------------------------
 *
 * lease_garbage.c
 *	  Cleanup after changes of leases.
 *
 * For every change of a lease, and for every key that loses its lease, there
 * is an item in the keyspace of lease changes, at the index of the log entry.
 * These items have two uses.
 *
 * After the entry is published, its items say what can be removed: the
 * superseded versions of a lease, a revoked lease with all its attachments, or
 * the attachment of a key.  Then the items themselves are removed.  Whether an
 * attachment can go is decided by the current version of the key, not by the
 * one at the time of the change, because the key may have been attached again.
 * The keys of a revoked lease have items too, because the lease may be granted
 * again before this cleanup.
 *
 * If the entry's batch was interrupted, its items lead store_open() to the
 * versions of leases that must be removed.  The attachments of such a batch
 * may stay, since they are only hints.  They are removed with their lease, or
 * at once if no version of the lease is left.
 *
 * As everywhere in the store, the item that leads to another one is written
 * before it and removed after it.  Of a revoked lease, older versions are
 * removed before the newest one; otherwise the lease would exist again.  Each
 * call finds and removes items by itself and keeps no state, so anything may
 * happen between two calls.
 *
 * Nothing may be removed here while a state is streamed, because the stream
 * contains what exists at its applied index.  The caller of
 * store_compact_slice() must ensure that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/lease_garbage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "store/store_int.h"

typedef struct Removals
{
	TreeChange *changes;
	int			n;
	int			max;
} Removals;

/* What a call has found, in the order in which it must be removed */
typedef struct Garbage
{
	Relation	tree;
	KeySet		set;
	Removals	attachments;
	Removals	superseded;
	Removals	revoked;
	Removals	changes;
} Garbage;

static void
add_removal(Removals *removals, const TreeKey *key)
{
	TreeChange *change;

	removals->changes = array_grow(removals->changes, removals->n,
								   &removals->max, sizeof(TreeChange));
	change = &removals->changes[removals->n++];
	memset(change, 0, sizeof(TreeChange));
	change->key = *key;
	change->remove = true;
}

static int
garbage_count(const Garbage *garbage)
{
	return garbage->attachments.n + garbage->superseded.n + garbage->revoked.n +
		garbage->changes.n;
}

static void
add_attachment(Garbage *garbage, int64 id, const char *key, uint32 key_len)
{
	char	   *bytes = palloc(ATTACHMENT_ID_BYTES + key_len);
	TreeKey		tree_key;

	attachment_tree_key(&tree_key, garbage->set, bytes,
						encode_attachment_bytes(bytes, id, key, key_len));
	add_removal(&garbage->attachments, &tree_key);
}

/*
 * Add the attachments to a lease, at most max; returns false if there are more
 */
static bool
add_attachments_of_lease(Garbage *garbage, int64 id, int max)
{
	TreeScan   *scan = tree_scan_begin(garbage->tree, TREE_MAIN);
	char		bytes[ATTACHMENT_ID_BYTES];
	TreeKey		seek_key;
	TreeItem	item;
	bool		complete = true;

	attachment_tree_key(&seek_key, garbage->set, bytes,
						encode_attachment_bytes(bytes, id, "", 0));
	tree_seek(scan, &seek_key);
	while (tree_next(scan, &item))
	{
		int64		found_id;
		const char *key;
		uint32		key_len;

		if (!decode_attachment_key(&item.key, garbage->set, &found_id, &key,
								   &key_len) || found_id != id)
			break;
		if (max-- <= 0)
		{
			complete = false;
			break;
		}
		add_attachment(garbage, id, key, key_len);
	}
	tree_scan_end(scan);
	return complete;
}

/*
 * Add the superseded versions of a lease, at most max; returns false if there
 * are more.  *newest is set to the version that stays, with index 0 if there
 * is none.
 */
static bool
add_superseded(Garbage *garbage, int64 id, int max, LeaseVersion *newest)
{
	TreeScan   *scan = tree_scan_begin(garbage->tree, TREE_MAIN);
	TreeKey		seek_key;
	TreeItem	item;
	LeaseVersion version;
	bool		complete = true;

	memset(newest, 0, sizeof(*newest));
	lease_tree_key(&seek_key, id, PG_UINT64_MAX);
	tree_seek(scan, &seek_key);
	while (tree_next(scan, &item) && decode_lease_key(&item.key, &version) &&
		   version.id == id)
	{
		if (newest->index == 0)
		{
			decode_lease(&item, newest);
			continue;
		}
		if (max-- <= 0)
		{
			complete = false;
			break;
		}
		lease_tree_key(&seek_key, id, version.index);
		add_removal(&garbage->superseded, &seek_key);
	}
	tree_scan_end(scan);
	return complete;
}

/*
 * Add what can be removed after a published change.  Returns false if there is
 * more than max allows.
 */
static bool
examine_change(StoreView *view, Garbage *garbage, const LeaseChange *change,
			   int max)
{
	LeaseVersion newest;
	KeyVersion	version;
	TreeKey		tree_key;

	if (change->key_len > 0)
	{
		if (!lease_has_key(view, change->id, change->key, change->key_len,
						   &version))
			add_attachment(garbage, change->id, change->key, change->key_len);
		return true;
	}

	if (!add_superseded(garbage, change->id, max, &newest))
		return false;
	if (newest.index == 0 || !newest.revoked)
		return true;
	if (!add_attachments_of_lease(garbage, change->id, max))
		return false;
	lease_tree_key(&tree_key, newest.id, newest.index);
	add_removal(&garbage->revoked, &tree_key);
	return true;
}

/* Remove what was found.  Items that were found twice are removed once. */
static void
remove_garbage(StoreView *view, Garbage *garbage)
{
	Removals   *order[4];
	int			i;

	order[0] = &garbage->attachments;
	order[1] = &garbage->superseded;
	order[2] = &garbage->revoked;
	order[3] = &garbage->changes;
	for (i = 0; i < 4; i++)
		remove_items(view, order[i]->changes,
					 sort_removals(order[i]->changes, order[i]->n));
}

/*
 * Call a function for the lease changes from an index on, until there are
 * about max_items items to remove, then remove them.  The function adds what
 * can be removed after a change, and returns false if that was not all.
 * run_slice() returns true if there may be more changes.
 */
typedef bool (*ExamineChange) (StoreView *view, Garbage *garbage,
							   const LeaseChange *change, int max);

static bool
run_slice(StoreView *view, uint64 from_index, int max_items,
		  ExamineChange examine)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum lease garbage",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	TreeScan   *scan = tree_scan_begin(view->tree, TREE_MAIN);
	Garbage		garbage;
	TreeKey		tree_key;
	TreeItem	item;
	bool		more = false;

	memset(&garbage, 0, sizeof(garbage));
	garbage.tree = view->tree;
	garbage.set = view->set;
	number_tree_key(&tree_key, SPACE_LEASE_CHANGE, from_index, 0);
	tree_seek(scan, &tree_key);
	while (tree_next(scan, &item) && item.key.space == SPACE_LEASE_CHANGE)
	{
		LeaseChange change;

		CHECK_FOR_INTERRUPTS();
		if (garbage_count(&garbage) >= max_items)
		{
			more = true;
			break;
		}
		if (item.value == NULL && !tree_scan_value(scan, &item))
			elog(ERROR, "change of a lease has vanished");
		decode_lease_change(&item, &change);
		if (!examine(view, &garbage, &change, max_items))
		{
			more = true;
			break;
		}
		number_tree_key(&tree_key, SPACE_LEASE_CHANGE, change.index,
						change.number);
		add_removal(&garbage.changes, &tree_key);
	}
	tree_scan_end(scan);

	remove_garbage(view, &garbage);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return more;
}

/*
 * lease_collect_garbage
 *		Clean up after some changes of leases: remove about max_items items
 *		at most.  Must be called outside a batch.  Returns true while there
 *		is more to do.
 */
bool
lease_collect_garbage(Store *store, Relation tree, int max_items)
{
	StoreView	view;

	if (!store->lease_garbage)
		return false;
	memset(&view, 0, sizeof(view));
	view.tree = tree;
	view.set = store->meta->key_set;
	view.latest = store->meta->revision;
	store->lease_garbage = run_slice(&view, 0, max_items, examine_change);
	return store->lease_garbage;
}

/*
 * lease_detach_keys
 *		Clean up at once after keys that have lost their leases, in a set that
 *		nobody reads yet.  Their versions must have been written.
 */
void
lease_detach_keys(StoreView *view, const LeaseChange *changes, int n)
{
	Garbage		garbage = {.tree = view->tree, .set = view->set};
	StoreView	newest = {.tree = view->tree, .set = view->set,
	.latest = PG_INT64_MAX};

	for (int i = 0; i < n; i++)
		(void) examine_change(&newest, &garbage, &changes[i], 1);
	remove_garbage(view, &garbage);
}

/*
 * Add what a change that was never published has written.  Returns false if
 * there is more than max allows.
 */
static bool
examine_unpublished(StoreView *view, Garbage *garbage,
					const LeaseChange *change, int max)
{
	TreeKey		tree_key;
	TreeItem	item;
	LeaseVersion version;

	if (change->key_len > 0)
		return true;

	/* Did the lease have an older version?  If not, its attachments go too. */
	lease_tree_key(&tree_key, change->id, change->index - 1);
	if ((!tree_lookup(view->tree, TREE_MAIN, &tree_key, false, &item) ||
		 !decode_lease_key(&item.key, &version) || version.id != change->id) &&
		!add_attachments_of_lease(garbage, change->id, max))
		return false;
	lease_tree_key(&tree_key, change->id, change->index);
	add_removal(&garbage->superseded, &tree_key);
	return true;
}

/*
 * lease_purge_unpublished
 *		Remove the versions of leases above the published applied index, as
 *		store_purge_unpublished() does for keys.
 */
void
lease_purge_unpublished(Store *store, Relation tree)
{
	StoreView	view;

	memset(&view, 0, sizeof(view));
	view.tree = tree;
	view.set = store->meta->key_set;
	while (run_slice(&view, store->meta->applied_index + 1, STORE_WRITE_SLICE,
					 examine_unpublished))
		;
}
