/*-------------------------------------------------------------------------
 *
 * range_slices.c
 *	  Range requests: at once, or in slices.
 *
 * view_range() reads the whole range in a single slice.  A process with many
 * clients, such as the gateway worker, reads for a short time, serves other
 * clients, and then continues after the last key, at the revision of the first
 * slice.  Nothing is locked between two slices.  After each slice the reader
 * checks whether a compaction has passed this revision.
 *
 * A sorted result takes three phases, each of them in slices.  First the keys
 * are collected in a heap that has the last one of the requested order on top,
 * so that with a limit the surplus can be dropped.  Then the heap is unloaded
 * into an array, from the end.  Then the array is passed to the caller.
 *
 * A read in a single slice moves a heap that grows large to an external sort.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/range_slices.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/pairingheap.h"
#include "utils/memutils.h"

#include "store/command.h"
#include "store/read/bookmarks.h"
#include "store/read/count.h"
#include "store/read/external_sort.h"
#include "store/read/read.h"

/* Check the clock after this many items or bytes */
#define LOOK_ITEMS				32
#define LOOK_BYTES				(128 * 1024)

/* Beyond this, a read that may use an external sort does so */
#define MAX_HEAP_BYTES			(8 * 1024 * 1024)

/* How often a read may start over */
#define MAX_AGAIN				5

typedef enum RangePhase
{
	RANGE_SCAN,
	RANGE_UNLOAD,
	RANGE_SHOW,
	RANGE_END
} RangePhase;

/* A version kept for sorting.  The bytes of its key and value follow it. */
typedef struct SortItem
{
	pairingheap_node node;
	KeyVersion	version;
} SortItem;

struct StoreRangeRead
{
	const StoreCaller *caller;	/* NULL: the member itself */
	const Etcdserverpb__RangeRequest *request;
	const Quorum__DeferredRange *deferred;	/* NULL: an ordinary range */
	KeyRange	range;
	bool		need_count;
	int			agains_left;

	RangePhase	phase;
	int64		revision;		/* 0 before the first slice */
	uint32		generation;		/* of the store in the first slice */
	bool		behind;			/* continue at next, not at the start */
	uint32		next_len;
	int64		matched;
	StoreRangeInfo info;

	/* for the keys that are only counted */
	int64		total;			/* in the range, by a bookmark; or -1 */
	int64		passed;			/* how many of them were read */
	int64		before_rest;	/* keys before the first of them */
	uint32		rest_len;		/* of that key */

	/* for a sorted result */
	bool		sorted;
	bool		cut_first;
	bool		with_value;
	int64		keep;			/* how many to keep at most; 0: all */
	MemoryContext sort_context;
	pairingheap *heap;
	int64		nitems;			/* in the heap */
	Size		memory;
	Size		max_memory;		/* the scan gives up beyond it */
	bool		may_sort_externally;
	ExternalSort *external;		/* has taken the place of the heap */
	SortItem  **items;			/* from the second phase on */
	/* second phase: items still in the heap; third: items shown */
	int64		position;

	char		next[STORE_MAX_KEY_BYTES + 1];	/* last, to stay
												 * uninitialized */
	char		rest[STORE_MAX_KEY_BYTES];
};

static bool
view_has_filters(const Etcdserverpb__RangeRequest *request)
{
	return request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
		request->min_create_revision != 0 || request->max_create_revision != 0;
}

static bool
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

static bool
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
static int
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

/* Does the range request ask for an order other than key order? */
static bool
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
 * Is the limit applied before the sort?
 *
 * As in etcd this is so if the request has a sort target but the sort order
 * NONE.  The first limit + 1 keys are sorted, and the last of them is dropped.
 */
static bool
view_cuts_first(const Etcdserverpb__RangeRequest *request)
{
	return request->limit > 0 && !view_has_filters(request) &&
		request->sort_order == ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__NONE;
}

/* Counts the work since the last check of the clock */
typedef struct SliceClock
{
	StoreView  *view;
	int			items;
	Size		bytes;
} SliceClock;

static bool
time_is_up(SliceClock *clock, Size bytes)
{
	clock->bytes += bytes;
	if (++clock->items < LOOK_ITEMS && clock->bytes < LOOK_BYTES)
		return false;
	clock->items = 0;
	clock->bytes = 0;
	return view_slice_is_over(clock->view);
}

/*
 * The heap has its greatest item on top, which comes last in the requested
 * order
 */
static int
compare_items(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	return view_compare(arg, &pairingheap_const_container(SortItem, node,
														  a)->version,
						&pairingheap_const_container(SortItem, node,
													 b)->version);
}

static void
begin_anew(StoreRangeRead *read)
{
	read->phase = RANGE_SCAN;
	read->revision = 0;
	read->behind = false;
	read->matched = 0;
	read->total = -1;
	read->passed = 0;
	memset(&read->info, 0, sizeof(read->info));
	if (!read->sorted)
		return;
	MemoryContextReset(read->sort_context);
	read->heap = MemoryContextAlloc(read->sort_context, sizeof(pairingheap));
	read->heap->ph_compare = compare_items;
	read->heap->ph_arg = (void *) read->request;
	read->heap->ph_root = NULL;
	read->nitems = 0;
	read->memory = 0;
	read->items = NULL;
	read->position = 0;
}

StoreCaller *
caller_copy(const StoreCaller *caller)
{
	StoreCaller *copy = palloc(sizeof(StoreCaller));

	copy->user = caller->user != NULL ? pstrdup(caller->user) : NULL;
	copy->role = caller->role != NULL ? pstrdup(caller->role) : NULL;
	copy->auth_revision = caller->auth_revision;
	return copy;
}

static void
init_read(StoreRangeRead *read, const Etcdserverpb__RangeRequest *request,
		  bool need_count)
{
	memset(read, 0, offsetof(StoreRangeRead, next));
	read->request = request;
	read->need_count = need_count;
	read->max_memory = SIZE_MAX;
	key_range_set(&read->range, (const char *) request->key.data,
				  request->key.len,
				  (const char *) request->range_end.data,
				  request->range_end.len);
	read->sorted = view_needs_sort(request, &read->range);
	if (read->sorted)
	{
		read->cut_first = view_cuts_first(request);
		read->with_value = !request->keys_only ||
			request->sort_target ==
				ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
		if (request->limit > 0)
			read->keep = request->limit < PG_INT64_MAX ? request->limit + 1 : 0;
		read->sort_context = AllocSetContextCreate(CurrentMemoryContext,
												   "quorum sort",
												   ALLOCSET_DEFAULT_SIZES);
	}
	begin_anew(read);
}

StoreRangeRead *
store_range_begin(const StoreCaller *caller,
				  const Etcdserverpb__RangeRequest *request, bool need_count,
				  bool again_allowed)
{
	StoreRangeRead *read = palloc(sizeof(StoreRangeRead));

	init_read(read, request, need_count);
	read->caller = caller != NULL ? caller_copy(caller) : NULL;
	read->agains_left = again_allowed && request->revision <= 0 ? MAX_AGAIN : 0;
	return read;
}

StoreRangeRead *
store_range_begin_deferred(const Quorum__DeferredRange *deferred)
{
	StoreRangeRead *read = store_range_begin(NULL, deferred->range, true,
											 false);

	read->deferred = deferred;
	return read;
}

const StoreRangeInfo *
store_range_info(const StoreRangeRead *read)
{
	return &read->info;
}

Size
store_range_memory(const StoreRangeRead *read)
{
	return read->memory;
}

void
store_range_end(StoreRangeRead *read)
{
	if (read->sort_context != NULL)
		MemoryContextDelete(read->sort_context);
	pfree(read);
}

/* ----------------------------------------------------------------
 *	Sorting
 * ----------------------------------------------------------------
 */

static void
item_free(StoreRangeRead *read, SortItem *item)
{
	read->memory -= sizeof(SortItem) + item->version.key_len +
		item->version.value_len;
	read->nitems--;
	pfree(item);
}

static SortItem *
item_copy(StoreRangeRead *read, const KeyVersion *version)
{
	uint32		value_len = read->with_value ? version->value_len : 0;
	Size		size = sizeof(SortItem) + version->key_len + value_len;
	SortItem   *item = MemoryContextAllocHuge(read->sort_context, size);
	char	   *bytes = (char *) (item + 1);

	item->version = *version;
	item->version.key = memcpy(bytes, version->key, version->key_len);
	item->version.value = bytes + version->key_len;
	item->version.value_len = value_len;
	if (value_len > 0)
		memcpy(bytes + version->key_len, version->value, value_len);
	read->memory += size;
	read->nitems++;
	return item;
}

static void
add_externally(StoreRangeRead *read, const KeyVersion *version)
{
	KeyVersion	wanted = *version;

	if (!read->with_value)
		wanted.value_len = 0;
	external_sort_add(read->external, &wanted);
}

static void
move_to_external_sort(StoreRangeRead *read)
{
	read->external = external_sort_begin(read->request);
	while (!pairingheap_is_empty(read->heap))
	{
		SortItem   *item =
			pairingheap_container(SortItem, node,
								  pairingheap_remove_first(read->heap));

		add_externally(read, &item->version);
		item_free(read, item);
	}
}

static void
show_external_sort(StoreRangeRead *read, StoreView *view, StoreKvVisit visit,
				   void *arg)
{
	int64		rows = read->info.more ? read->request->limit : read->matched;
	KeyVersion	version;

	external_sort_perform(read->external);
	for (int64 i = 1; i <= rows; i++)
	{
		if (i % VIEW_POLL_ITEMS == 0)
			view_poll(view);
		if (!external_sort_next(read->external, &version) ||
			!view_visit_version(read->request, &version, visit, arg))
			break;
	}
	external_sort_end(read->external);
}

/* Keep a version that matches, unless it cannot be in the result */
static void
collect(StoreRangeRead *read, const KeyVersion *version)
{
	bool		full = read->keep > 0 && read->nitems >= read->keep;

	if (read->cut_first && read->keep > 0 && read->matched > read->keep)
		return;
	if (read->external != NULL)
	{
		add_externally(read, version);
		return;
	}
	if (full)
	{
		SortItem   *last;

		last = pairingheap_container(SortItem, node,
									 pairingheap_first(read->heap));
		if (view_compare(read->request, version, &last->version) >= 0)
			return;
		(void) pairingheap_remove_first(read->heap);
		item_free(read, last);
	}
	pairingheap_add(read->heap, &item_copy(read, version)->node);
	if (read->may_sort_externally && read->memory > MAX_HEAP_BYTES)
		move_to_external_sort(read);
}

/*
 * A pairing heap defers work: after many additions, the next removal takes
 * long.  So each slice removes one item and adds it again, which does the
 * deferred work for the items that this slice has added.
 */
static void
settle_heap(StoreRangeRead *read)
{
	if (!pairingheap_is_empty(read->heap))
		pairingheap_add(read->heap, pairingheap_remove_first(read->heap));
}

static void
begin_unload(StoreRangeRead *read)
{
	int64		limit = read->request->limit;

	read->phase = RANGE_UNLOAD;
	read->position = read->nitems;
	read->items = MemoryContextAllocHuge(read->sort_context,
										 Max(read->nitems, 1) *
										 sizeof(SortItem *));
	read->info.more = limit > 0 && read->matched > limit;
}

static int
compare_pointers(const void *a, const void *b, void *arg)
{
	return view_compare(arg, &(*(SortItem *const *) a)->version,
						&(*(SortItem *const *) b)->version);
}

/* If there is time for it, quicksort is faster than emptying the heap */
static void
unload_at_once(StoreRangeRead *read)
{
	pairingheap_node *node = read->heap->ph_root;
	int64		n = 0;

	for (int64 i = 0; i < read->nitems; i++)
	{
		for (; node != NULL; node = node->next_sibling)
			read->items[n++] = pairingheap_container(SortItem, node, node);
		node = read->items[i]->node.first_child;
	}
	Assert(n == read->nitems);
	qsort_arg(read->items, n, sizeof(SortItem *), compare_pointers,
			  (void *) read->request);
	read->position = 0;
}

static void
unload_slice(StoreRangeRead *read, SliceClock *clock)
{
	if (clock->view->slice_ends == 0)
		unload_at_once(read);
	while (read->position > 0)
	{
		SortItem   *item =
			pairingheap_container(SortItem, node,
								  pairingheap_remove_first(read->heap));

		read->items[--read->position] = item;
		if (time_is_up(clock, 0))
			return;
	}
	if (read->info.more)
		read->nitems = Min(read->nitems, read->request->limit);
	read->phase = RANGE_SHOW;
}

static void
show_slice(StoreRangeRead *read, SliceClock *clock, StoreKvVisit visit,
		   void *arg)
{
	while (read->position < read->nitems)
	{
		SortItem   *item = read->items[read->position++];
		Size		bytes = item->version.value_len;

		if (read->position % VIEW_POLL_ITEMS == 0)
			view_poll(clock->view);
		if (!view_visit_version(read->request, &item->version, visit, arg) ||
			time_is_up(clock, bytes))
			return;
	}
	read->phase = RANGE_END;
}

/* ----------------------------------------------------------------
 *	Scanning
 * ----------------------------------------------------------------
 */

/* The next slice starts with this key, or after it */
static void
note_position(StoreRangeRead *read, const char *key, uint32 key_len,
			  bool behind_it)
{
	Assert(key_len <= STORE_MAX_KEY_BYTES);
	memcpy(read->next, key, key_len);
	read->next_len = key_len;
	if (behind_it)
		read->next[read->next_len++] = '\0';
	read->behind = true;
}

/*
 * Visit or keep a key of the range.  Returns false if the slice must end after
 * it.  Sets *enough if no further keys are needed.
 */
static bool
take_version(StoreRangeRead *read, const KeyVersion *version,
			 StoreKvVisit visit, void *arg, bool *enough)
{
	const Etcdserverpb__RangeRequest *request = read->request;

	read->info.count++;
	if (request->count_only || read->info.more ||
		!view_passes_filters(request, version))
		return true;
	if (read->sorted)
	{
		read->matched++;
		collect(read, version);
		*enough = read->memory > read->max_memory;
		return true;
	}
	if (request->limit > 0 && read->matched == request->limit)
	{
		read->info.more = true;
		*enough = !read->need_count;
		return true;
	}
	read->matched++;
	return view_visit_version(request, version, visit, arg);
}

/* Does the rest of the scan need values? */
static bool
wants_values(const StoreRangeRead *read)
{
	const Etcdserverpb__RangeRequest *request = read->request;

	if (request->count_only)
		return false;
	if (read->sorted)
		return read->with_value;
	return !request->keys_only &&
		(request->limit <= 0 || read->matched < request->limit);
}

/* Does the view show what is published, and may it be read at will? */
static bool
may_skip_keys(const StoreRangeRead *read, const StoreView *view)
{
	return read->range.kind != KEY_RANGE_POINT && view->overlay == NULL &&
		!view->limited;
}

/* Is it a page of a list, of which the client may ask for the next? */
static bool
is_page(const StoreRangeRead *read, const StoreView *view)
{
	return read->need_count && read->request->limit > 0 && !read->sorted &&
		view->changes == 0 && read->revision >= view->compacted;
}

static Bound
range_end(const StoreRangeRead *read)
{
	return bytes_of(read->range.end, read->range.end_len);
}

/*
 * After take_version(): if the other keys need only be counted, try to do that
 * without reading them.  Returns true if the count is complete.
 */
static bool
count_rest(StoreRangeRead *read, StoreView *view, const KeyVersion *version)
{
	Bound		key = bytes_of(version->key, version->key_len);

	if (read->info.count == 1 && is_page(read, view))
	{
		KeyRange	all = bounds_range(key, range_end(read));

		read->total = bookmark_take(view, read->revision, &all);
	}
	if (!read->request->count_only && !read->info.more &&
		!(read->cut_first && read->matched > read->request->limit))
		return false;
	if (read->passed++ == 0)
	{
		read->before_rest = read->info.count - 1;
		read->rest_len = key.len;
		memcpy(read->rest, key.data, key.len);
	}
	if (read->total < 0 && read->passed == store_few_keys)
	{
		int64		rest = count_keys(view, read->revision, key,
									  range_end(read));

		if (rest >= 0)
			read->total = read->info.count - 1 + rest;
	}
	if (read->total >= 0)
		read->info.count = read->total;
	return read->total >= 0;
}

static void
end_page(const StoreRangeRead *read, const StoreView *view)
{
	KeyRange	rest = bounds_range(bytes_of(read->rest, read->rest_len),
									range_end(read));
	int64		count = read->info.count - read->before_rest;

	if (read->passed > 0 && count > store_few_keys && is_page(read, view) &&
		read->generation == view->head.generation)
		bookmark_set(view, read->revision, &rest, count);
}

/* If only the last keys of the range are wanted, begin shortly before them */
static void
skip_to_last_keys(StoreRangeRead *read, StoreView *view)
{
	const Etcdserverpb__RangeRequest *request = read->request;
	Bound		start;
	int64		skipped = 0;

	if (read->keep == 0 || view_has_filters(request) ||
		request->sort_target != ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY)
		return;
	start = view_last_keys(view, request, read->revision, read->keep);
	if (start.data == request->key.data)
		return;
	if (read->need_count)
		skipped = count_keys(view, read->revision,
							 bytes_of(read->range.start, read->range.start_len),
							 start);
	if (skipped < 0)
		return;
	read->info.count = skipped;
	note_position(read, (const char *) start.data, start.len, false);
}

static void
scan_slice(StoreRangeRead *read, StoreView *view, SliceClock *clock,
		   StoreKvVisit visit, void *arg)
{
	KeyRange	range = read->range;
	ViewScan   *scan;
	KeyVersion	version = {0};
	const char *key;
	uint32		key_len;
	bool		enough = false;
	bool		ended = false;
	bool		may_skip = may_skip_keys(read, view);

	if (may_skip && !read->behind)
		skip_to_last_keys(read, view);
	if (read->behind)
	{
		range.start = read->next;
		range.start_len = read->next_len;
	}
	scan = view_scan_begin(view, &range, read->revision);
	while (!enough && !ended)
	{
		bool		want_value = wants_values(read);

		if (!view_scan_next(scan, want_value, &version))
			break;
		ended = !take_version(read, &version, visit, arg, &enough) ||
			time_is_up(clock, want_value ? version.value_len : 0);
		enough = enough || (may_skip && count_rest(read, view, &version));
	}
	if (ended && !enough && range.kind != KEY_RANGE_POINT)
		note_position(read, version.key, version.key_len, true);
	else if (!ended && !enough && view_scan_stopped(scan, &key, &key_len))
		note_position(read, key, key_len, false);
	else if (read->sorted)
		begin_unload(read);
	else
	{
		end_page(read, view);
		read->phase = RANGE_END;
	}
	view_scan_end(scan);
	if (read->sorted && view->slice_ends != 0)
		settle_heap(read);
}

/*
 * Check the permission and determine the revision, in the first slice and when
 * the read starts over
 */
static StoreError
first_slice(StoreRangeRead *read, StoreView *view)
{
	const Etcdserverpb__RangeRequest *request = read->request;
	StoreError	error;

	if (read->deferred != NULL)
	{
		/* everything was checked when the transaction was applied */
		read->info.revision = read->deferred->header_revision;
		read->revision = request->revision;
		return STORE_OK;
	}
	error = store_validate_range(request);
	if (error != STORE_OK)
		return error;
	return read_check_range(view, read->caller, request->key,
							request->range_end, request->revision,
							&read->revision, &read->info);
}

StoreError
store_range_slice(StoreRangeRead *read, Relation tree, int usec,
				  StoreKvVisit visit, void *arg, StoreRangeState *state)
{
	StoreView	view;
	SliceClock	clock = {&view, 0, 0};
	StoreError	error;

	read_view(&view, tree);
	read->info.compacted_revision = view.compacted;
	if (read->deferred != NULL)
	{
		view.set = read->deferred->key_set;
		view.changes = read->deferred->changes;
	}
	view.slice_ends = clock_now() + usec;
	*state = STORE_RANGE_MORE;

	if (read->revision == 0)
	{
		read->generation = view.head.generation;
		error = first_slice(read, &view);
		if (error != STORE_OK)
			return error;
	}
	if (read->phase == RANGE_SCAN)
	{
		scan_slice(read, &view, &clock, visit, arg);
		/* whoever reads a deferred range checks the whole result */
		error = read->deferred != NULL ? STORE_OK :
			read_verify(tree, read->generation, read->revision,
						&read->info.compacted_revision);
		if (error != STORE_OK)
		{
			if (error != STORE_COMPACTED || read->agains_left == 0)
				return error;
			read->agains_left--;
			begin_anew(read);
			*state = STORE_RANGE_AGAIN;
			return STORE_OK;
		}
	}
	if (read->phase == RANGE_UNLOAD && !view_slice_is_over(&view))
		unload_slice(read, &clock);
	if (read->phase == RANGE_SHOW && !view_slice_is_over(&view))
		show_slice(read, &clock, visit, arg);
	if (read->phase == RANGE_END)
		*state = STORE_RANGE_DONE;
	return STORE_OK;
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
 * than max_sort_bytes.  With 0 there is no limit, and a large sort uses files.
 */
bool
view_range(StoreView *view, const Etcdserverpb__RangeRequest *request,
		   bool need_count, Size max_sort_bytes,
		   StoreKvVisit visit, void *arg, int64 *count, bool *more)
{
	StoreRangeRead read;
	SliceClock	clock = {view, 0, 0};
	bool		fits;

	Assert(view->slice_ends == 0);
	init_read(&read, request, need_count);
	read.generation = view->head.generation;
	read.revision = request->revision > 0 ? request->revision : view->latest;
	if (max_sort_bytes > 0)
		read.max_memory = 2 * max_sort_bytes;
	read.may_sort_externally = max_sort_bytes == 0;
	scan_slice(&read, view, &clock, visit, arg);
	fits = read.memory <= read.max_memory;
	if (read.external != NULL)
		show_external_sort(&read, view, visit, arg);
	else if (read.sorted && fits)
	{
		unload_slice(&read, &clock);
		show_slice(&read, &clock, visit, arg);
	}
	if (read.sorted)
		MemoryContextDelete(read.sort_context);
	*count = read.info.count;
	*more = read.info.more;
	return fits;
}
