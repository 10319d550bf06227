/*-------------------------------------------------------------------------
 *
 * guard.c
 *	  Have keys changed since a revision?
 *
 * etcd's comparisons cannot tell that a key of a range was deleted, unless they
 * name every key.  A guard looks at the revision index instead.  So its cost
 * depends on the number of changes since, and not on the size of the ranges.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/guard.h"
#include "store/mvcc/changes.h"
#include "store/read/read.h"
#include "store/mvcc/txn.h"

static int
compare_with_span(const void *key, const void *element)
{
	const ProtobufCBinaryData *bytes = key;
	const Quorum__Span *span = *(Quorum__Span *const *) element;

	return span_contains(span, *bytes) ? 0 : bytes_order(*bytes, span->start);
}

static bool
concerns(const Quorum__Guard *guard, const KeyVersion *version)
{
	ProtobufCBinaryData key = bytes_of(version->key, version->key_len);

	return version->revision > guard->revision && guard->n_spans > 0 &&
		bsearch(&key, guard->spans, guard->n_spans, sizeof(void *),
				compare_with_span) != NULL;
}

/*
 * Has the revision index a change of a guarded key after the guard's revision?
 */
static bool
changed_in_tree(StoreView *view, const Quorum__Guard *guard, GuardFilter counts,
				void *arg)
{
	ChangeScan	changes;
	KeyVersion	version;
	bool		changed = false;
	int64		items = 0;

	changes_begin(&changes, view->tree, view->set,
				  position_after(guard->revision),
				  position_after(view->latest));
	while (!changed && changes_next(&changes, &version))
	{
		changed = concerns(guard, &version) &&
			(counts == NULL ||
			 counts(bytes_of(version.key, version.key_len), version.revision,
					arg));
		if (++items % VIEW_POLL_ITEMS == 0)
			view_poll(view);
	}
	changes_end(&changes);
	return changed;
}

StoreError
store_check_guard(Relation tree, const Quorum__Guard *guard, GuardFilter counts,
				  void *arg, int64 *until)
{
	StoreView	view;

	read_view(&view, tree);
	*until = view.latest;
	if (guard->revision < view.latest &&
		changed_in_tree(&view, guard, counts, arg))
		return STORE_GUARD_FAILED;
	return read_verify(tree, view.head.generation, guard->revision,
					   &view.compacted);
}

bool
guard_holds(StoreView *view, const Quorum__Guard *guard)
{
	if (guard->revision == view->latest)
		return true;
	/* members differ in how much of the compacted history they still have */
	if (guard->revision < view->compacted || guard->revision > view->latest)
		return false;
	for (int i = 0; i < view->overlay->nversions; i++)
	{
		if (concerns(guard, &view->overlay->versions[i]->version))
			return false;
	}
	return !changed_in_tree(view, guard, NULL, NULL);
}

bool
store_compare_held(Relation tree, const Etcdserverpb__Compare *compare,
				   int64 revision)
{
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info;
	KeyVersion	version;

	if (store_get(tree, NULL, (const char *) compare->key.data,
				  compare->key.len, revision, &kv, &info) != STORE_OK)
		return false;
	if (kv == NULL)
		return txn_compare_none(compare);
	version_of_kv(kv, &version);
	return txn_compare(compare, &version);
}
