/*-------------------------------------------------------------------------
 *
 * keys_ranges.c
 *	  Sets of ranges of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_ranges.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql/keys/keys_scan.h"
#include "util/bytes.h"

/* Compare two ends, of which an empty one is the greatest */
static int
compare_ends(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	if (a.len == 0 || b.len == 0)
		return (a.len == 0) - (b.len == 0);
	return bytes_order(a, b);
}

int
keys_compare_ranges(const void *a, const void *b)
{
	const KeysRange *left = a;
	const KeysRange *right = b;
	int			order = bytes_order(left->start, right->start);

	return order != 0 ? order : compare_ends(left->end, right->end);
}

bool
keys_range_is_empty(KeysRange range)
{
	return range.end.len > 0 && bytes_order(range.start, range.end) >= 0;
}

void
keys_add_range(KeysRanges *set, KeysRange range)
{
	if (keys_range_is_empty(range))
		return;
	if (set->count == set->room)
	{
		KeysRange  *before = set->items;

		set->room = Max(2 * set->room, 1);
		set->items = before == NULL ? palloc(set->room * sizeof(KeysRange)) :
			repalloc(before, set->room * sizeof(KeysRange));
	}
	set->items[set->count++] = range;
}

void
keys_merge_ranges(KeysRanges *set)
{
	KeysRange  *last = set->items;

	if (set->count < 2)
		return;
	qsort(set->items, set->count, sizeof(KeysRange), keys_compare_ranges);
	for (int i = 1; i < set->count; i++)
	{
		KeysRange	next = set->items[i];

		if (last->end.len > 0 && bytes_order(next.start, last->end) > 0)
			*++last = next;
		else if (compare_ends(next.end, last->end) > 0)
			last->end = next.end;
	}
	set->count = (int) (last - set->items) + 1;
}

Quorum__Span
keys_span(KeysRange range)
{
	Quorum__Span span = QUORUM__SPAN__INIT;

	span.start = range.start;
	span.end = range.end;
	return span;
}

KeysRanges
keys_intersect(KeysRanges a, KeysRanges b)
{
	KeysRanges	both = {0};

	for (int i = 0, j = 0; i < a.count && j < b.count;)
	{
		KeysRange	range = a.items[i];
		KeysRange	other = b.items[j];

		if (bytes_order(other.start, range.start) > 0)
			range.start = other.start;
		if (compare_ends(other.end, range.end) < 0)
		{
			range.end = other.end;
			j++;
		}
		else
			i++;
		keys_add_range(&both, range);
	}
	return both;
}

KeysRanges
keys_ranges_behind(KeysRanges set, ProtobufCBinaryData key, bool descending)
{
	KeysRange	rest = {.start = bytes_of("", 0), .end = bytes_of("", 0)};

	if (descending)
		rest.end = bytes_copy(key.data, key.len);
	else
		rest.start = keys_after(key);
	return keys_intersect(set, (KeysRanges) {&rest, 1, 1});
}
