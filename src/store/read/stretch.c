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
