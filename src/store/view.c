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
 *	  src/store/view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "fault.h"
#include "store/view.h"

/* After this many steps within one key, seek to the next position */
#define VIEW_MAX_STEPS			8

/* Number of items between two calls of view_poll() */
#define VIEW_POLL_ITEMS			128

struct ViewScan
{
	StoreView  *view;
	KeyRange	range;
	int64		revision;
	bool		point_done;		/* for KEY_RANGE_POINT: the key was looked up */

	TreeScan   *tree_scan;
	bool		tree_started;
	bool		tree_ended;
	bool		tree_pending;	/* tree_version is set but not returned yet */
	TreeItem	tree_item;
	KeyVersion	tree_version;
	/* for a single key, and for values from overflow pages; may be NULL */
	MemoryContext value_context;

	int			overlay_position;

	int			items;			/* number of items since the last view_poll() */
	bool		stop_is_due;	/* the time of the slice is over */
	bool		stopped;		/* stopped before key */
	uint32		key_len;		/* of the last key seen in the tree */
	char		key[TREE_MAX_KEY_BYTES];
};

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
			const OverlayVersion *found = overlay_version_at(overlay_key,
															 revision);

			if (found != NULL)
			{
				*version = found->version;
				return !version->tombstone;
			}
		}
	}

	version_tree_key(&tree_key, key, key_len, tree_revision(view, revision),
					 last_visible_sub(view));
	if (!tree_lookup_head(view->tree, TREE_MAIN, &tree_key,
						  value_bytes(view, want_value),
						  &item) || item.key.space != SPACE_KEY ||
		!bytes_equal(item.key.data, item.key.len, key, key_len))
		return false;
	decode_version(&item, version);
	return !version->tombstone;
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
	scan->overlay_position = -1;
	scan->items = 0;
	scan->stop_is_due = false;
	scan->stopped = false;
	return scan;
}

void
view_scan_end(ViewScan *scan)
{
	if (scan->tree_scan != NULL)
		tree_scan_end(scan->tree_scan);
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

/*
 * Read the value of the current item if it has not been read yet; with
 * want_value false, only the beginning of it.  Returns false if the item has
 * vanished.  Only a compaction beyond the scan's revision can cause that.
 */
static bool
read_value(ViewScan *scan, bool want_value)
{
	MemoryContext old_context;
	bool		found;

	if (scan->tree_item.value != NULL)
		return true;

	if (scan->value_context == NULL)
		scan->value_context = AllocSetContextCreate(CurrentMemoryContext,
													"quorum scan value",
													ALLOCSET_SMALL_SIZES);
	else
		MemoryContextReset(scan->value_context);
	old_context = MemoryContextSwitchTo(scan->value_context);
	found = tree_scan_head(scan->tree_scan,
						   value_bytes(scan->view, want_value),
						   &scan->tree_item);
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
		scan->tree_scan = tree_scan_begin(scan->view->tree, TREE_MAIN);
		version_tree_key(&seek_key, scan->range.start, scan->range.start_len,
						 revision, last_sub);
		tree_seek(scan->tree_scan, &seek_key);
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
			scan->stop_is_due = view_slice_is_over(scan->view);
		}

		if (!tree_next(scan->tree_scan, item) ||
			!decode_version_key(&item->key, version) ||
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
			if (++steps >= VIEW_MAX_STEPS)
			{
				key_end_tree_key(&seek_key, scan->key, scan->key_len);
				tree_seek(scan->tree_scan, &seek_key);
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
			if (++steps >= VIEW_MAX_STEPS)
			{
				char		key[TREE_MAX_KEY_BYTES];

				memcpy(key, version->key, version->key_len);
				version_tree_key(&seek_key, key, version->key_len,
								 revision, last_sub);
				tree_seek(scan->tree_scan, &seek_key);
				steps = 0;
			}
			continue;
		}

		memcpy(scan->key, version->key, version->key_len);
		scan->key_len = version->key_len;
		have_key = true;
		steps = 0;
		if (!read_value(scan, want_value))
			continue;
		decode_version(item, version);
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
				key_end_tree_key(&seek_key, scan->key, scan->key_len);
				tree_seek(scan->tree_scan, &seek_key);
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
static const OverlayVersion *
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
		const OverlayVersion *found;

		if (key_range_ends_before(&scan->range, key->key, key->key_len) ||
			!view_may_read(scan->view, 1))
			break;
		found = overlay_version_at(key, scan->revision);
		if (found != NULL)
			return found;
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
		const OverlayVersion *overlay_version = peek_overlay(scan);

		if (!scan->tree_pending && !scan->tree_ended)
			advance_tree(scan, want_value);

		if (overlay_version != NULL)
		{
			int			cmp = -1;

			if (scan->tree_pending)
				cmp = bytes_compare(overlay_version->version.key,
									overlay_version->version.key_len,
									scan->tree_version.key,
									scan->tree_version.key_len);
			if (cmp <= 0)
			{
				scan->overlay_position++;
				if (cmp == 0)
					scan->tree_pending = false;
				if (overlay_version->version.tombstone)
					continue;
				*version = overlay_version->version;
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

/* ----------------------------------------------------------------
 *	Range requests
 * ----------------------------------------------------------------
 */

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

bool
view_has_filters(const Etcdserverpb__RangeRequest *request)
{
	return request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
		request->min_create_revision != 0 || request->max_create_revision != 0;
}

bool
view_passes_filters(const Etcdserverpb__RangeRequest *request,
					const KeyVersion *version)
{
	if (request->min_mod_revision != 0 &&
		version->revision < request->min_mod_revision)
		return false;
	if (request->max_mod_revision != 0 &&
		version->revision > request->max_mod_revision)
		return false;
	if (request->min_create_revision != 0 &&
		version->create_revision < request->min_create_revision)
		return false;
	if (request->max_create_revision != 0 &&
		version->create_revision > request->max_create_revision)
		return false;
	return true;
}

bool
view_visit_version(const Etcdserverpb__RangeRequest *request,
				   const KeyVersion *version, StoreKvVisit visit, void *arg)
{
	Mvccpb__KeyValue kv;

	version_to_kv(version, &kv);
	if (request->keys_only)
	{
		kv.value.data = NULL;
		kv.value.len = 0;
	}
	return visit(&kv, arg);
}

static int
compare_numbers(int64 a, int64 b)
{
	return a < b ? -1 : a > b ? 1 : 0;
}

/* Compare in the requested order; equal versions are ordered by key */
int
view_compare(const Etcdserverpb__RangeRequest *request, const KeyVersion *x,
			 const KeyVersion *y)
{
	int			cmp = 0;

	switch (request->sort_target)
	{
		case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VERSION:
			cmp = compare_numbers(x->version, y->version);
			break;
		case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE:
			cmp = compare_numbers(x->create_revision, y->create_revision);
			break;
		case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD:
			cmp = compare_numbers(x->revision, y->revision);
			break;
		case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE:
			cmp = bytes_compare(x->value, x->value_len, y->value, y->value_len);
			break;
		default:
			cmp = bytes_compare(x->key, x->key_len, y->key, y->key_len);
			break;
	}
	if (cmp != 0)
		return request->sort_order ==
			ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND ? -cmp : cmp;
	return bytes_compare(x->key, x->key_len, y->key, y->key_len);
}

/* qsort_arg comparator */
static int
sort_cmp(const void *a, const void *b, void *arg)
{
	return view_compare(arg, *(KeyVersion *const *) a,
						*(KeyVersion *const *) b);
}

/* Versions collected for sorting */
typedef struct SortSpace
{
	const Etcdserverpb__RangeRequest *request;
	MemoryContext context;
	KeyVersion **versions;
	int64		n;
	int64		max;
	int64		keep;			/* how many are needed after the sort; 0: all */
	Size		bytes;			/* of the versions */
	Size		max_bytes;		/* of the result; 0: no limit */
} SortSpace;

static Size
sort_version_size(const KeyVersion *version)
{
	return sizeof(KeyVersion) + version->key_len + version->value_len;
}

static void
sort_versions(SortSpace *space)
{
	qsort_arg(space->versions, space->n, sizeof(KeyVersion *), sort_cmp,
			  (void *) space->request);
}

/* Drop the versions that cannot be in the result */
static void
sort_trim(SortSpace *space)
{
	if (space->keep == 0 || space->n <= space->keep)
		return;
	sort_versions(space);
	while (space->n > space->keep)
	{
		KeyVersion *last = space->versions[--space->n];

		space->bytes -= sort_version_size(last);
		pfree(last);
	}
}

/*
 * Copy a version into the sort space.  With a limit, versions that cannot be
 * in the result are dropped from time to time, so the memory use depends on
 * the limit and not on the range.  Returns false if the rest needs more than
 * max_bytes.  This is looked at when there is twice as much, so that each sort
 * is paid for by as many bytes of new versions.
 */
static bool
sort_add(SortSpace *space, const KeyVersion *version, bool with_value)
{
	KeyVersion *copy;
	char	   *bytes;
	uint32		value_len = with_value ? version->value_len : 0;

	if (space->n == space->max)
	{
		if (space->keep > 0 && space->n / 2 >= space->keep)
			sort_trim(space);
		else
		{
			space->max *= 2;
			space->versions = repalloc_huge(space->versions,
											space->max * sizeof(KeyVersion *));
		}
	}

	copy = MemoryContextAllocHuge(space->context,
								  sizeof(KeyVersion) + version->key_len +
								  value_len);
	bytes = (char *) (copy + 1);
	*copy = *version;
	copy->key = memcpy(bytes, version->key, version->key_len);
	copy->value = bytes + version->key_len;
	copy->value_len = value_len;
	if (value_len > 0)
		memcpy(bytes + version->key_len, version->value, value_len);
	space->versions[space->n++] = copy;
	space->bytes += sort_version_size(copy);
	if (space->max_bytes == 0 || space->bytes / 2 <= space->max_bytes)
		return true;
	sort_trim(space);
	return space->bytes <= space->max_bytes;
}

/*
 * view_needs_sort
 *		Does the range request ask for an order other than key order?
 */
bool
view_needs_sort(const Etcdserverpb__RangeRequest *request,
				const KeyRange *range)
{
	if (request->count_only || range->kind == KEY_RANGE_POINT)
		return false;
	return request->sort_target !=
		ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY ||
		request->sort_order == ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
}

/*
 * view_cuts_first
 *		Is the limit applied before the sort?
 *
 * As in etcd this is so if the request has a sort target but the sort order
 * NONE.  The first limit + 1 keys are sorted, and the last of them is dropped.
 */
bool
view_cuts_first(const Etcdserverpb__RangeRequest *request)
{
	return request->limit > 0 && !view_has_filters(request) &&
		request->sort_order == ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__NONE;
}

/* Evaluate a range request with a sorted result; false: see view_range() */
static bool
range_sorted(StoreView *view, const Etcdserverpb__RangeRequest *request,
			 const KeyRange *range, int64 revision, Size max_bytes,
			 StoreKvVisit visit, void *arg, int64 *count, bool *more)
{
	bool		cut_first = view_cuts_first(request);
	bool		with_value = !request->keys_only ||
		request->sort_target == ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
	ViewScan   *scan;
	KeyVersion	version;
	SortSpace	space;
	bool		fits = true;
	int64		matched = 0;
	int64		i;

	space.request = request;
	space.context = AllocSetContextCreate(CurrentMemoryContext, "quorum sort",
										  ALLOCSET_DEFAULT_SIZES);
	space.n = 0;
	space.max = 1024;
	space.keep = cut_first ? 0 : Max(request->limit, 0);
	space.bytes = 0;
	space.max_bytes = max_bytes;
	space.versions = MemoryContextAlloc(space.context,
										space.max * sizeof(KeyVersion *));

	scan = view_scan_begin(view, range, revision);
	while (fits && view_scan_next(scan, with_value, &version))
	{
		(*count)++;
		if (!view_passes_filters(request, &version))
			continue;
		matched++;
		if (!cut_first || matched - 1 <= request->limit)
			fits = sort_add(&space, &version, with_value);
	}
	view_scan_end(scan);
	if (!fits)
	{
		MemoryContextDelete(space.context);
		return false;
	}

	sort_versions(&space);
	*more = request->limit > 0 && matched > request->limit;
	if (*more)
		space.n = Min(space.n, request->limit);
	for (i = 0; i < space.n; i++)
	{
		if (i % VIEW_POLL_ITEMS == 0)
			view_poll(view);
		if (!view_visit_version(request, space.versions[i], visit, arg))
			break;
	}
	MemoryContextDelete(space.context);
	return true;
}

/* Evaluate a range request in key order, without collecting anything */
static void
range_streamed(StoreView *view, const Etcdserverpb__RangeRequest *request,
			   const KeyRange *range, int64 revision, bool need_count,
			   StoreKvVisit visit, void *arg, int64 *count, bool *more)
{
	ViewScan   *scan = view_scan_begin(view, range, revision);
	KeyVersion	version;
	bool		full = request->count_only;
	int64		matched = 0;

	while (view_scan_next(scan, !full && !request->keys_only, &version))
	{
		(*count)++;
		if (request->count_only || *more ||
			!view_passes_filters(request, &version))
			continue;
		if (request->limit > 0 && matched == request->limit)
		{
			*more = true;
			if (!need_count)
				break;
			continue;
		}
		matched++;
		full = request->limit > 0 && matched == request->limit;
		if (!view_visit_version(request, &version, visit, arg))
			break;
	}
	view_scan_end(scan);
}

/*
 * view_range
 *		Evaluate a range request.  Its revision must have been checked.
 *
 * Calls visit for each key of the result in order, until visit returns false;
 * *count and *more are then undefined.  With need_count false, *count may be
 * too low if the limit is reached.
 *
 * Returns false, without a call of visit, if what must be sorted has far more
 * than max_sort_bytes (0: no limit).
 */
bool
view_range(StoreView *view, const Etcdserverpb__RangeRequest *request,
		   bool need_count, Size max_sort_bytes,
		   StoreKvVisit visit, void *arg, int64 *count, bool *more)
{
	int64		revision = request->revision > 0 ? request->revision :
		view->latest;
	KeyRange	range;

	key_range_set(&range, (const char *) request->key.data, request->key.len,
				  (const char *) request->range_end.data,
				  request->range_end.len);
	*count = 0;
	*more = false;

	if (view_needs_sort(request, &range))
		return range_sorted(view, request, &range, revision, max_sort_bytes,
							visit, arg, count, more);
	range_streamed(view, request, &range, revision, need_count, visit, arg,
				   count, more);
	return true;
}
