/*-------------------------------------------------------------------------
 *
 * lease_keys.c
 *	  Finds the keys that are attached to a lease.
 *
 * The attachments in the tree and in the batch say which keys may be attached.
 * The newest version of each key says whether it is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/lease_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/auth/permission.h"
#include "store/store_int.h"

/* Call view_poll() once for this many attachments */
#define POLL_ATTACHMENTS	64

/* In a limited view, checking an attachment counts as so many items */
#define ATTACHMENT_ITEMS	16

/* A reader tries a scan after so many attachments, and leaves it at such a gap */
#define SCAN_AFTER			8
#define MAX_GAP_ITEMS		24

/* Keys of a lease often lie together, and a scan then spares a descent for each */
typedef struct Walk
{
	StoreView	view;			/* limited, so that no gap takes long */
	ViewScan   *scan;			/* NULL: look each key up */
	KeyVersion	at;				/* its key is NULL before the first */
} Walk;

/*
 * Is the key attached to the lease?  *version is set to its newest version if
 * it has one.
 */
bool
lease_has_key(StoreView *view, int64 id, const char *key, uint32 key_len,
			  KeyVersion *version)
{
	return view_lookup(view, key, key_len, view->latest, false, version) &&
		version->lease == id;
}

static void
begin_walk(Walk *walk, const StoreView *view, const char *key, uint32 key_len)
{
	KeyRange	range;

	key_range_set(&range, (char *) bytes_copy(key, key_len).data, key_len, "", 1);
	walk->view = *view;
	walk->view.limited = true;
	walk->view.bytes_left = PG_INT64_MAX;
	walk->scan = view_scan_begin(&walk->view, &range, view->latest);
	walk->at.key = NULL;
}

static void
end_walk(Walk *walk)
{
	if (walk->scan != NULL)
		view_scan_end(walk->scan);
	walk->scan = NULL;
}

/* Go on to the first key that is not before this one.  False: the walk is over. */
static bool
walk_to(Walk *walk, const char *key, uint32 key_len)
{
	walk->view.items_left = MAX_GAP_ITEMS;
	while (walk->scan != NULL &&
		   (walk->at.key == NULL ||
			bytes_compare(walk->at.key, walk->at.key_len, key, key_len) < 0))
	{
		if (!view_scan_next(walk->scan, false, &walk->at) || walk->view.exceeded)
			end_walk(walk);
	}
	return walk->scan != NULL;
}

/* The next attachment to the lease in the tree; NULL if there is none */
static const char *
next_in_tree(TreeScan *scan, KeySet set, int64 id, uint32 *key_len)
{
	TreeItem	item;
	int64		found_id;
	const char *key;

	if (!tree_next(scan, &item) ||
		!decode_attachment_key(&item.key, set, &found_id, &key, key_len) ||
		found_id != id)
		return NULL;
	return key;
}

int
lease_collect_keys(StoreView *view, LeaseEdits *edits, int64 id,
				   const char *start, uint32 start_len, AttachedKey *keys,
				   int max)
{
	MemoryContext lookup_context;
	MemoryContext old_context;
	LeaseAttachment **batch = NULL;
	int			nbatch = 0;
	int			batch_position = 0;
	TreeScan   *scan;
	TreeKey		seek_key;
	char	   *seek_bytes;
	const char *tree_key;
	uint32		tree_key_len = 0;
	Walk		walk = {.scan = NULL};
	int			examined = 0;
	int			n = 0;

	if (edits != NULL)
		batch = lease_edits_attachments(edits, id, start, start_len, &nbatch);
	seek_bytes = palloc(ATTACHMENT_ID_BYTES + start_len);
	attachment_tree_key(&seek_key, view->set, seek_bytes,
						encode_attachment_bytes(seek_bytes, id, start,
												start_len));
	scan = tree_scan_begin(view->tree, TREE_MAIN);
	tree_seek(scan, &seek_key);
	tree_key = next_in_tree(scan, view->set, id, &tree_key_len);
	lookup_context = AllocSetContextCreate(CurrentMemoryContext,
										   "quorum attachments",
										   ALLOCSET_SMALL_SIZES);

	while (n < max && (tree_key != NULL || batch_position < nbatch) &&
		   view_may_read(view, ATTACHMENT_ITEMS))
	{
		const char *batch_key = NULL;
		uint32		batch_key_len = 0;
		int			cmp;
		AttachedKey *next = &keys[n];
		KeyVersion	version;
		bool		attached;

		if (batch_position < nbatch)
		{
			batch_key = batch[batch_position]->bytes + ATTACHMENT_ID_BYTES;
			batch_key_len = batch[batch_position]->len - ATTACHMENT_ID_BYTES;
		}
		if (tree_key == NULL)
			cmp = 1;
		else if (batch_key == NULL)
			cmp = -1;
		else
			cmp = bytes_compare(tree_key, tree_key_len, batch_key,
								batch_key_len);

		next->key_len = cmp <= 0 ? tree_key_len : batch_key_len;
		next->key = palloc(next->key_len);
		memcpy(next->key, cmp <= 0 ? tree_key : batch_key, next->key_len);
		if (cmp <= 0)
			tree_key = next_in_tree(scan, view->set, id, &tree_key_len);
		if (cmp >= 0)
			batch_position++;

		if (examined == SCAN_AFTER && view->overlay == NULL && !view->limited)
			begin_walk(&walk, view, next->key, next->key_len);
		if (walk_to(&walk, next->key, next->key_len))
		{
			version = walk.at;
			attached = version.lease == id &&
				bytes_equal(version.key, version.key_len, next->key,
							next->key_len);
		}
		else
		{
			old_context = MemoryContextSwitchTo(lookup_context);
			attached = lease_has_key(view, id, next->key, next->key_len,
									 &version);
			MemoryContextSwitchTo(old_context);
			MemoryContextReset(lookup_context);
		}
		if (attached)
		{
			next->create_revision = version.create_revision;
			n++;
		}
		else
			pfree(next->key);
		if (++examined % POLL_ATTACHMENTS == 0)
			view_poll(view);
	}

	end_walk(&walk);
	MemoryContextDelete(lookup_context);
	tree_scan_end(scan);
	pfree(seek_bytes);
	if (batch != NULL)
		pfree(batch);
	return n;
}

/*
 * lease_permitted
 *		Do the permissions allow this access to all keys of the lease?
 *
 * Renewals are frequent, and a lease can have very many keys.  So this does not
 * look at each key.  It finds the first one, skips all keys in the interval
 * that the permissions allow around it, and goes on with the first key after
 * that.
 */
bool
lease_permitted(StoreView *view, LeaseEdits *edits, int64 id,
				const StorePermissions *permissions, StoreAccess access)
{
	MemoryContext context;
	MemoryContext old_context;
	const KeyInterval *interval;
	const char *start = "";
	uint32		start_len = 0;
	AttachedKey first;
	bool		permitted;

	if (permissions == NULL || permissions->everything)
		return true;
	context = AllocSetContextCreate(CurrentMemoryContext, "quorum lease keys",
									ALLOCSET_SMALL_SIZES);
	old_context = MemoryContextSwitchTo(context);
	for (;;)
	{
		permitted = lease_collect_keys(view, edits, id, start, start_len,
									   &first, 1) == 0;
		if (permitted)
			break;
		interval = permission_around(permissions, access, first.key,
									 first.key_len);
		permitted = interval != NULL && interval->open;
		if (interval == NULL || interval->open)
			break;
		start = interval->end;
		/* the end can be longer than any key; then its beginning suffices */
		start_len = Min(interval->end_len, STORE_MAX_KEY_BYTES + 1);
		MemoryContextReset(context);
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return permitted;
}
