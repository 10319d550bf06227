/*-------------------------------------------------------------------------
 *
 * view.c
 *	  Keys and values as of a revision, from the tree and an overlay.
 *
 * The newest version of a key that is not newer than a revision is the first
 * item of the tree at or after (key, revision).  A scan walks forward and
 * takes the first such version of each key.  It has to step over newer
 * versions before it, and over older ones after it.  After a few steps within
 * one key it seeks instead.  So a key with a million versions costs two
 * descents of the tree instead of a million steps, while a typical key with
 * one or two versions costs no seek at all.
 *
 * The writer's view also contains the overlay of the current batch.  If the
 * overlay has a version of a key as of the revision, it is newer than the one
 * in the tree.
 *
 * The writer's scans of the latest revision skip stretches in which earlier
 * ones have found only deleted keys; see dead_keys.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "util/fault.h"
#include "util/progress.h"
#include "store/mvcc/value_batch.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/mvcc/view.h"

/* After this many steps within one key, skip to the next position */
#define VIEW_SKIP_STEPS			3

/* A descent of the tree counts as so many steps */
#define VIEW_MAX_STEPS			8

/* Values whose revisions differ by less than this may share a leaf */
#define VIEW_NEAR_REVISIONS		16

/* A scan reads values ahead when so many have needed a descent each */
#define VIEW_FAR_VALUES			8

struct ViewScan
{
	StoreView  *view;
	KeyRange	range;
	int64		revision;
	bool		point_done;		/* for KEY_RANGE_POINT: the key was looked up */

	VersionScan *tree_scan;
	bool		tree_started;
	bool		tree_ended;
	bool		tree_pending;	/* tree_version is set but not returned yet */
	TreeItem	tree_item;
	KeyVersion	tree_version;
	/* for a single key, and for values that are not on the leaf; may be NULL */
	MemoryContext value_context;
	TreeScan   *value_scan;		/* for keys that were written in their order */
	int64		value_revision; /* of the last value that was stored apart */
	int			far_values;
	ValueBatch *value_batch;	/* for other keys; may be NULL */

	int			overlay_position;
	const KeyVersion *overlay_version;	/* at that position; NULL: unknown */

	int			items;			/* number of items since the last view_poll() */
	bool		stop_is_due;	/* the time of the slice is over */
	bool		stopped;		/* stopped before key */
	uint32		key_len;		/* of the last key seen in the tree */
	char		key[TREE_MAX_KEY_BYTES];
};

void		(*view_scan_hook) (int items);

/*
 * Must be called regularly during long operations.  It makes them
 * interruptible, and calls the poll function of the writer's caller.
 */
void
view_poll(StoreView *view)
{
	CHECK_FOR_INTERRUPTS();
	if (view->poll != NULL)
	{
		view->polling = true;
		view->poll(view->poll_arg);
		view->polling = false;
	}
	else
	{
		progress_note();
		FAULT_POINT("long_read");
		while (FAULT_WANTED("hold_read"))
			pg_usleep(10000L);
	}
}

/* The last change of the revision that is read at which is visible */
static int64
last_visible_sub(const StoreView *view)
{
	return view->changes > 0 ? view->changes - 1 : PG_INT64_MAX;
}

/*
 * How many bytes of a value must be read.  If the view is limited, a value that
 * is too long need not be read to its end to find that out.
 */
static uint32
value_bytes(const StoreView *view, bool want_value)
{
	if (!want_value)
		return VERSION_HEADER_MAX;
	if (!view->limited || view->bytes_left >= PG_INT32_MAX)
		return PG_UINT32_MAX;
	return (uint32) Max(view->bytes_left, 0) + 1 + VERSION_HEADER_MAX;
}

/* The revision as of which the tree is read; see trial.c */
static inline int64
tree_revision(const StoreView *view, int64 revision)
{
	return likely(view->tree_latest == 0) ? revision :
		Min(revision, view->tree_latest);
}

/* The oldest revision whose versions a read needs; see versions.h */
static int64
needed_since(const StoreView *view, int64 revision)
{
	if (view->dead_keys != NULL && revision >= view->latest)
		return VERSIONS_PRESENT;
	return tree_revision(view, revision) - (view->changes > 0);
}

/*
 * view_lookup
 *		Find the version of a key as of a revision.  Returns false if the key
 *		does not exist at that revision.
 *
 * The pointers in *version point to the current memory context or the overlay.
 * With want_value false the value may be incomplete and must not be used; the
 * other fields are valid.
 */
bool
view_lookup(StoreView *view, const char *key, uint32 key_len, int64 revision,
			bool want_value, KeyVersion *version)
{
	TreeKey		tree_key;
	TreeItem	item;

	if (view->overlay != NULL)
	{
		const OverlayKey *overlay_key = overlay_find(view->overlay, key,
													 key_len);

		if (overlay_key != NULL)
		{
			const KeyVersion *found = overlay_version_at(view->overlay,
														 overlay_key, revision);

			if (found != NULL)
			{
				*version = *found;
				return !version->tombstone;
			}
		}
	}

	version_tree_key(&tree_key, view->set, key, key_len,
					 tree_revision(view, revision), last_visible_sub(view));
	if (!versions_lookup(view->tree, &tree_key, needed_since(view, revision),
						 value_bytes(view, want_value), &item))
		return false;
	decode_version(&item, version);
	return !version->tombstone &&
		value_read(view->tree, version,
				   want_value ? value_bytes(view, true) : 0);
}

/* ----------------------------------------------------------------
 *	Scans
 * ----------------------------------------------------------------
 */

/*
 * Begin to scan a range as of a revision.  The key bytes in *range must stay
 * valid until the end of the scan.
 */
ViewScan *
view_scan_begin(StoreView *view, const KeyRange *range, int64 revision)
{
	ViewScan   *scan = palloc(sizeof(ViewScan));

	scan->view = view;
	scan->range = *range;
	scan->revision = revision;
	scan->point_done = false;
	scan->tree_scan = NULL;
	scan->tree_started = false;
	scan->tree_ended = false;
	scan->tree_pending = false;
	scan->value_context = NULL;
	scan->value_scan = NULL;
	scan->value_revision = 0;
	scan->far_values = 0;
	scan->value_batch = NULL;
	scan->overlay_position = -1;
	scan->overlay_version = NULL;
	scan->items = 0;
	scan->stop_is_due = false;
	scan->stopped = false;
	return scan;
}

void
view_scan_end(ViewScan *scan)
{
	if (scan->tree_scan != NULL)
		versions_end(scan->tree_scan);
	if (scan->value_scan != NULL)
		tree_scan_end(scan->value_scan);
	if (scan->value_batch != NULL)
		pfree(scan->value_batch);
	if (scan->value_context != NULL)
		MemoryContextDelete(scan->value_context);
	pfree(scan);
}

/* Look up the only key of a range */
static bool
scan_point(ViewScan *scan, bool want_value, KeyVersion *version)
{
	MemoryContext old_context;
	bool		found;

	if (scan->point_done || !view_may_read(scan->view, VIEW_MAX_STEPS))
		return false;
	scan->point_done = true;

	/*
	 * A transaction can look up a large value thousands of times, so the
	 * memory must not outlive the scan.
	 */
	scan->value_context = AllocSetContextCreate(CurrentMemoryContext,
												"quorum scan value",
												ALLOCSET_SMALL_SIZES);
	old_context = MemoryContextSwitchTo(scan->value_context);
	found = view_lookup(scan->view, scan->range.start, scan->range.start_len,
						scan->revision, want_value, version);
	MemoryContextSwitchTo(old_context);
	return found;
}

/* Try to spare the descent to a value that is stored apart */
static bool
read_near_value(ViewScan *scan, KeyVersion *version)
{
	int64		distance = version->revision - scan->value_revision;

	scan->value_revision = version->revision;
	if (distance >= VIEW_NEAR_REVISIONS || distance <= -VIEW_NEAR_REVISIONS)
		return false;
	if (scan->value_scan == NULL)
		scan->value_scan = tree_scan_begin(scan->view->tree, TREE_MAIN);
	return value_read_near(scan->value_scan, version);
}

/* Try to share that descent with the next keys */
static bool
read_batched_value(ViewScan *scan, KeyVersion *version)
{
	if (scan->value_batch == NULL)
	{
		if (version->value_len > VALUE_PIECE_BYTES ||
			++scan->far_values <= VIEW_FAR_VALUES)
			return false;
		scan->value_batch =
			value_batch_new(scan->view->tree, scan->tree_scan, &scan->range,
							tree_revision(scan->view, scan->revision));
	}
	return value_batch_read(scan->value_batch, version);
}

/*
 * Decode the current item, with its value if want_value is set.  Returns false
 * if the item has vanished.  Only a compaction beyond the scan's revision can
 * cause that.
 */
static bool
read_version(ViewScan *scan, bool want_value)
{
	KeyVersion *version = &scan->tree_version;
	uint32		max_bytes = value_bytes(scan->view, want_value);
	MemoryContext old_context;
	bool		found;

	if (scan->tree_item.value != NULL)
	{
		decode_version(&scan->tree_item, version);
		if (!version->apart || !want_value)
			return value_read(scan->view->tree, version, 0);
		if (read_near_value(scan, version) || read_batched_value(scan, version))
			return true;
	}

	if (scan->value_context == NULL)
		scan->value_context = AllocSetContextCreate(CurrentMemoryContext,
													"quorum scan value",
													ALLOCSET_SMALL_SIZES);
	else
		MemoryContextReset(scan->value_context);
	old_context = MemoryContextSwitchTo(scan->value_context);
	if (scan->tree_item.value != NULL)
		found = value_read(scan->view->tree, version, max_bytes);
	else if ((found = versions_head(scan->tree_scan, max_bytes,
									&scan->tree_item)))
		decode_version(&scan->tree_item, version);
	MemoryContextSwitchTo(old_context);
	return found;
}

/*
 * Find the next key of the tree in the range that exists at the revision, and
 * set tree_version to its version
 */
static void
advance_tree(ViewScan *scan, bool want_value)
{
	KeySet		set = scan->view->set;
	TreeKey		seek_key;
	bool		have_key = scan->tree_started;
	int			steps = 0;
	DeadKeys   *dead_keys = NULL;
	int			ndead = 0;		/* deleted keys in succession */
	char		first_dead[TREE_MAX_KEY_BYTES];
	uint32		first_dead_len = 0;
	int64		last_sub = last_visible_sub(scan->view);
	int64		revision = tree_revision(scan->view, scan->revision);

	/* The tree has no versions above the latest revision. */
	if (scan->revision >= scan->view->latest)
		dead_keys = scan->view->dead_keys;

	if (!scan->tree_started)
	{
		scan->tree_scan =
			versions_begin(scan->view->tree, set,
						   needed_since(scan->view, scan->revision),
						   &scan->range);
		version_tree_key(&seek_key, set, scan->range.start,
						 scan->range.start_len, revision, last_sub);
		versions_seek(scan->tree_scan, &seek_key);
		(void) view_may_read(scan->view, VIEW_MAX_STEPS);
		scan->tree_started = true;
		scan->key_len = 0;
	}

	for (;;)
	{
		TreeItem   *item = &scan->tree_item;
		KeyVersion *version = &scan->tree_version;

		if (!view_may_read(scan->view, 1))
		{
			scan->tree_ended = true;
			return;
		}
		if (++scan->items >= VIEW_POLL_ITEMS)
		{
			scan->items = 0;
			view_poll(scan->view);
			if (view_scan_hook != NULL)
				view_scan_hook(VIEW_POLL_ITEMS);
			scan->stop_is_due = view_slice_is_over(scan->view);
		}

		if (!versions_next(scan->tree_scan, item) ||
			!decode_version_key(&item->key, set, version) ||
			key_range_ends_before(&scan->range, version->key, version->key_len))
		{
			scan->tree_ended = true;
			return;
		}

		/* an older version of the previous key */
		if (have_key &&
			bytes_equal(version->key, version->key_len, scan->key,
						scan->key_len))
		{
			if (++steps >= VIEW_SKIP_STEPS)
			{
				key_end_tree_key(&seek_key, set, scan->key, scan->key_len);
				versions_skip(scan->tree_scan, &seek_key);
				steps = 0;
			}
			continue;
		}

		if (unlikely(scan->stop_is_due))
		{
			memcpy(scan->key, version->key, version->key_len);
			scan->key_len = version->key_len;
			scan->stopped = scan->tree_ended = true;
			return;
		}

		/* a version newer than the scan's revision, or than its last change */
		if (version->revision > revision ||
			(version->revision == revision && version->sub > last_sub))
		{
			if (++steps >= VIEW_SKIP_STEPS)
			{
				char		key[TREE_MAX_KEY_BYTES];

				memcpy(key, version->key, version->key_len);
				version_tree_key(&seek_key, set, key, version->key_len,
								 revision, last_sub);
				versions_skip(scan->tree_scan, &seek_key);
				steps = 0;
			}
			continue;
		}

		memcpy(scan->key, version->key, version->key_len);
		scan->key_len = version->key_len;
		have_key = true;
		steps = 0;
		if (!read_version(scan, want_value))
			continue;
		if (!version->tombstone)
		{
			scan->tree_pending = true;
			return;
		}

		if (dead_keys == NULL)
			continue;
		if (ndead++ == 0)
		{
			memcpy(first_dead, scan->key, scan->key_len);
			first_dead_len = scan->key_len;
		}
		else if (ndead > DEAD_KEYS_STEP)
		{
			if (dead_keys_add(dead_keys, first_dead, first_dead_len, scan->key,
							  &scan->key_len))
			{
				key_end_tree_key(&seek_key, set, scan->key, scan->key_len);
				versions_skip(scan->tree_scan, &seek_key);
			}
			/* the next stretch begins with this key, so they are merged */
			memcpy(first_dead, scan->key, scan->key_len);
			first_dead_len = scan->key_len;
			ndead = 1;
		}
	}
}

/*
 * view_scan_stopped
 *		Has the scan stopped because the time of the slice was over?  If so,
 *		*key is the key to continue with.
 */
bool
view_scan_stopped(const ViewScan *scan, const char **key, uint32 *key_len)
{
	*key = scan->key;
	*key_len = scan->key_len;
	return scan->stopped;
}

/* The next version in the overlay as of the revision; NULL at the end */
static const KeyVersion *
peek_overlay(ViewScan *scan)
{
	Overlay    *overlay = scan->view->overlay;

	if (overlay == NULL || overlay->nkeys == 0)
		return NULL;
	if (scan->overlay_position < 0)
		scan->overlay_position = overlay_seek(overlay, scan->range.start,
											  scan->range.start_len);

	while (scan->overlay_position < overlay->nkeys)
	{
		const OverlayKey *key = overlay->keys[scan->overlay_position];

		if (key_range_ends_before(&scan->range, key->key, key->key_len) ||
			!view_may_read(scan->view, 1))
			break;
		if (scan->overlay_version == NULL)
			scan->overlay_version = overlay_version_at(overlay, key,
													   scan->revision);
		if (scan->overlay_version != NULL)
			return scan->overlay_version;
		scan->overlay_position++;
	}
	return NULL;
}

/* view_scan_next() for a range of more than one key, without a limit */
static bool
scan_range(ViewScan *scan, bool want_value, KeyVersion *version)
{
	for (;;)
	{
		const KeyVersion *overlay_version = peek_overlay(scan);

		if (!scan->tree_pending && !scan->tree_ended)
			advance_tree(scan, want_value);

		if (overlay_version != NULL)
		{
			int			cmp = -1;

			if (scan->tree_pending)
				cmp = bytes_compare(overlay_version->key,
									overlay_version->key_len,
									scan->tree_version.key,
									scan->tree_version.key_len);
			if (cmp <= 0)
			{
				scan->overlay_position++;
				scan->overlay_version = NULL;
				if (cmp == 0)
					scan->tree_pending = false;
				if (overlay_version->tombstone)
					continue;
				*version = *overlay_version;
				return true;
			}
		}

		if (!scan->tree_pending)
			return false;
		scan->tree_pending = false;
		*version = scan->tree_version;
		return true;
	}
}

/*
 * view_scan_next
 *		The next key that exists at the scan's revision, in key order;
 *		returns false at the end.
 *
 * The pointers in *version are valid until the next call.  The overlay must
 * not change during a scan.  want_value is as for view_lookup(); after it was
 * false once, it must stay false.
 */
bool
view_scan_next(ViewScan *scan, bool want_value, KeyVersion *version)
{
	StoreView  *view = scan->view;
	bool		found = scan->range.kind == KEY_RANGE_POINT ?
		scan_point(scan, want_value, version) :
		scan_range(scan, want_value, version);

	if (likely(!view->limited))
		return found;
	if (found && want_value)
	{
		view->bytes_left -= version->value_len;
		if (view->bytes_left < 0)
			view->exceeded = true;
	}
	return found && !view->exceeded;
}

/*
 * May a request in a transaction name this revision?  0 means the latest.  As
 * in etcd, a negative number passes too if it is not below the compacted
 * revision, which is -1 before the first compaction; it also means the latest.
 */
StoreError
view_check_revision(const StoreView *view, int64 revision)
{
	if (revision == 0)
		return STORE_OK;
	if (revision > view->current)
		return STORE_FUTURE_REVISION;
	if (revision < view->compacted)
		return STORE_COMPACTED;
	return STORE_OK;
}
