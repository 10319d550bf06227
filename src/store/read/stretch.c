/*-------------------------------------------------------------------------
 *
 * stretch.c
 *	  Dividing a range of keys from its end, to read it in descending order.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/stretch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/tree/tree_back.h"
#include "store/read/read.h"
#include "store/read/stretch.h"

/* The search for the last keys gives up after so many items */
#define MAX_ITEMS		32768

ProtobufCBinaryData
store_last_stretch(Relation tree, const Etcdserverpb__RangeRequest *request)
{
	MetaHead	head;
	KeyRange	range;
	uint8		space;
	TreeKey		end;
	TreeKey		start;

	read_head(tree, &head);
	space = space_in_set(SPACE_KEY, head.set);
	key_range_set(&range, (const char *) request->key.data, request->key.len,
				  (const char *) request->range_end.data,
				  request->range_end.len);
	/* with the least numbers, so that all before it has a smaller key */
	number_tree_key(&end, range.kind == KEY_RANGE_OPEN ? space + 1 : space, 0, 0);
	if (range.kind != KEY_RANGE_OPEN)
	{
		end.data = (const char *) request->range_end.data;
		end.len = request->range_end.len;
	}
	if (!tree_step_back(tree, TREE_MAIN, &end, &start) || start.space != space ||
		bytes_order(bytes_of(start.data, start.len), request->key) <= 0)
		return request->key;
	return bytes_of(start.data, start.len);
}

/*
 * A key from which on the range of a request has at least so many keys, and
 * not many more; or else its start.
 */
ProtobufCBinaryData
view_last_keys(const StoreView *view, const Etcdserverpb__RangeRequest *request,
			   int64 revision, int64 wanted)
{
	Etcdserverpb__RangeRequest front = *request;
	StoreView	limited = *view;

	limited.slice_ends = 0;
	limited.limited = true;
	limited.items_left = MAX_ITEMS;
	while (wanted > 0)
	{
		ProtobufCBinaryData start = store_last_stretch(view->tree, &front);
		KeyRange	range;
		ViewScan   *scan;
		KeyVersion	version;

		/* as an end, a zero byte would stand for all keys */
		if (start.data == request->key.data || wanted > limited.items_left ||
			bytes_equal(start.data, start.len, "", 1))
			return request->key;
		key_range_set(&range, (const char *) start.data, start.len,
					  (const char *) front.range_end.data, front.range_end.len);
		scan = view_scan_begin(&limited, &range, revision);
		while (wanted > 0 && view_scan_next(scan, false, &version))
			wanted--;
		view_scan_end(scan);
		front.range_end = start;
	}
	return front.range_end;
}
