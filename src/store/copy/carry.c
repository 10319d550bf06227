/*-------------------------------------------------------------------------
 *
 * carry.c
 *	  Takes the keys with a lease along when an import replaces the others.
 *
 * Such a key stands for a client that is at work now, like the holder of a
 * lock.  If it vanished, the lock would get a second holder.  It keeps its
 * value, lease and version, and its create revision, which is the holder's
 * token and its place in the queue.
 *
 * The keys become the last changes of the import's revision, so they hide the
 * copy's versions of the same keys.  If the entry is applied again, the tree
 * may have them already.  So only the changes before them count as the copy's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/carry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/copy/carry.h"

/* Attachments that are read between two writes to the tree */
#define SLICE_ATTACHMENTS	256

/* The bytes of an attachment's item, and what they say */
typedef struct Attachment
{
	ProtobufCBinaryData bytes;
	int64		lease;
	const char *key;
	uint32		key_len;
} Attachment;

/* Read the attachments from "start" on.  Returns how many there were. */
static int
read_slice(const StoreView *view, ProtobufCBinaryData start, Attachment *slice)
{
	TreeScan   *scan = tree_scan_begin(view->tree, TREE_MAIN);
	TreeKey		seek_key;
	TreeItem	item;
	int			n = 0;

	attachment_tree_key(&seek_key, view->set, (char *) start.data, start.len);
	tree_seek(scan, &seek_key);
	while (n < SLICE_ATTACHMENTS && tree_next(scan, &item))
	{
		Attachment *next = &slice[n];

		next->bytes = bytes_copy(item.key.data, item.key.len);
		item.key.data = (char *) next->bytes.data;
		if (!decode_attachment_key(&item.key, view->set, &next->lease,
								   &next->key, &next->key_len))
			break;
		n++;
	}
	tree_scan_end(scan);
	return n;
}

/* An attachment is only a hint: the key may have lost that lease. */
static void
carry_key(Store *store, StoreView *former, StoreView *copy,
		  const Attachment *attachment)
{
	KeyVersion	version;
	KeyVersion	of_copy;

	if (!view_lookup(former, attachment->key, attachment->key_len,
					 former->latest, true, &version) ||
		version.lease != attachment->lease)
		return;
	if (!view_lookup(copy, attachment->key, attachment->key_len, copy->latest,
					 false, &of_copy))
		store->meta->live_keys++;
	store_add_version(store, &version);
	lease_key_changed(store, attachment->key, attachment->key_len, 0,
					  version.lease);
	store_spill_if_large(store);
}

void
carry_leased_keys(Store *store, KeySet former)
{
	StoreView	view = {.tree = store->view.tree, .set = former,
	.latest = store->meta->revision};
	StoreView	copy = {.tree = store->view.tree, .set = store->view.set,
	.latest = store->view.latest, .changes = store->sub};
	char	   *start = palloc(ATTACHMENT_ID_BYTES + STORE_MAX_KEY_BYTES + 1);
	size_t		start_len = 0;
	Attachment *slice = palloc(SLICE_ATTACHMENTS * sizeof(Attachment));
	MemoryContext slice_context = AllocSetContextCreate(store->scratch,
														"quorum attachments",
														ALLOCSET_DEFAULT_SIZES);
	MemoryContext key_context = AllocSetContextCreate(store->scratch,
													  "quorum carried key",
													  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(slice_context);
	int			n;

	while ((n = read_slice(&view, bytes_of(start, start_len), slice)) > 0)
	{
		ProtobufCBinaryData last = slice[n - 1].bytes;

		MemoryContextSwitchTo(key_context);
		for (int i = 0; i < n; i++)
		{
			carry_key(store, &view, &copy, &slice[i]);
			view_poll(&store->view);
			MemoryContextReset(key_context);
		}
		memcpy(start, last.data, last.len);
		start[last.len] = '\0';
		start_len = last.len + 1;
		MemoryContextSwitchTo(slice_context);
		MemoryContextReset(slice_context);
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(key_context);
	MemoryContextDelete(slice_context);
}
