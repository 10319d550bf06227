/*-------------------------------------------------------------------------
 *
 * spans.c
 *	  Lists of reads, and how they are kept short.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/spans.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "transaction/spans.h"

/* Longer common beginnings of keys count as this long */
#define MAX_CLOSENESS	255

Quorum__Span
span_of_range(ProtobufCBinaryData key, ProtobufCBinaryData range_end)
{
	Quorum__Span span = QUORUM__SPAN__INIT;

	span.start = key;
	span.end = range_end;
	if (range_end.len == 0)
		span.end = bytes_concat(key, "", 1);
	else if (range_end.len == 1 && range_end.data[0] == 0)
		span.end.len = 0;
	return span;
}

bool
span_is_single(const Quorum__Span *span)
{
	return span->end.len == span->start.len + 1 &&
		span->end.data[span->start.len] == 0 &&
		memcmp(span->start.data, span->end.data, span->start.len) == 0;
}

Read *
read_copy(MemoryContext context, const Read *read)
{
	Read	   *copy = MemoryContextAlloc(context, sizeof(Read));

	*copy = *read;
	copy->span.start = bytes_copy_in(context, read->span.start);
	copy->span.end = bytes_copy_in(context, read->span.end);
	return copy;
}

void
read_free(Read *read)
{
	pfree(read->span.start.data);
	pfree(read->span.end.data);
	pfree(read);
}

/*
 * Only reads of one kind are merged.  A lock that took in a plain read would
 * outlast the rollback to its savepoint.
 */
static int
compare_kinds(const Read *a, const Read *b)
{
	if (a->role != b->role)
		return a->role < b->role ? -1 : 1;
	return (a->scope == READ_FOR_COMMIT) - (b->scope == READ_FOR_COMMIT);
}

static int
compare_reads(const ListCell *left, const ListCell *right)
{
	const Read *a = lfirst(left);
	const Read *b = lfirst(right);
	int			order = compare_kinds(a, b);

	if (order == 0)
		order = bytes_order(a->span.start, b->span.start);
	return order != 0 ? order : bytes_order(a->span.end, b->span.end);
}

/* Let a read stand for the next one too, and free that */
static void
absorb(Read *read, Read *next)
{
	ProtobufCBinaryData end = read->span.end;

	if (end.len > 0 &&
		(next->span.end.len == 0 || bytes_order(next->span.end, end) > 0))
	{
		read->span.end = next->span.end;
		next->span.end = end;
	}
	read->revision = Min(read->revision, next->revision);
	read->scope = Max(read->scope, next->scope);
	read->owner = Min(read->owner, next->owner);
	read->depth = Min(read->depth, next->depth);
	if (next->number < read->number)
	{
		read->number = next->number;
		read->noted_in = next->noted_in;
	}
	read_free(next);
}

/* How well two neighbors fit together; 0: not at all */
typedef int (*Fit) (const Quorum__Span *a, const Quorum__Span *b);

static int
are_same(const Quorum__Span *a, const Quorum__Span *b)
{
	return bytes_same(a->start, b->start) && bytes_same(a->end, b->end);
}

static int
overlap(const Quorum__Span *a, const Quorum__Span *b)
{
	return span_contains(a, b->start);
}

/* Between keys that begin alike, those of others are least likely */
static int
closeness(const Quorum__Span *a, const Quorum__Span *b)
{
	size_t		most = Min(Min(a->start.len, b->start.len), MAX_CLOSENESS - 1);
	size_t		n = 0;

	while (n < most && a->start.data[n] == b->start.data[n])
		n++;
	return (int) n + 1;
}

/* Merge the neighbors in a sorted list that fit at least so well */
static List *
merge(List *reads, Fit fit, int least)
{
	Read	   *last = NULL;
	int			kept = 0;

	for (int i = 0; i < list_length(reads); i++)
	{
		Read	   *read = list_nth(reads, i);

		if (last != NULL && !last->open && !read->open &&
			compare_kinds(last, read) == 0 &&
			fit(&last->span, &read->span) >= least)
			absorb(last, read);
		else
			lfirst(list_nth_cell(reads, kept++)) = last = read;
	}
	return list_truncate(reads, kept);
}

static List *
merge_closest(List *reads, int most)
{
	int			pairs[MAX_CLOSENESS + 1] = {0};
	int			least = MAX_CLOSENESS + 1;
	int			left = list_length(reads);

	if (left <= most)
		return reads;
	for (int i = 1; i < left; i++)
		pairs[closeness(&((Read *) list_nth(reads, i - 1))->span,
						&((Read *) list_nth(reads, i))->span)]++;
	while (left > most && least > 1)
		left -= pairs[--least];
	return merge(reads, closeness, least);
}

static int
compare_numbers(const ListCell *left, const ListCell *right)
{
	const Read *a = lfirst(left);
	const Read *b = lfirst(right);

	return (a->number > b->number) - (a->number < b->number);
}

List *
spans_shorten(List *reads, int most)
{
	list_sort(reads, compare_reads);
	reads = merge_closest(merge(reads, are_same, 1), most);
	list_sort(reads, compare_numbers);
	return reads;
}

Quorum__Guard *
spans_guard(const List *reads, Size max_bytes)
{
	Quorum__Guard *guard = palloc(sizeof(*guard));
	List	   *copies = NIL;

	quorum__guard__init(guard);
	guard->revision = PG_INT64_MAX;
	guard->spans = palloc(list_length(reads) * sizeof(void *));
	for (int i = 0; i < list_length(reads); i++)
	{
		Read	   *copy = read_copy(CurrentMemoryContext, list_nth(reads, i));

		copy->open = false;
		copy->role = InvalidOid;
		copy->scope = READ_FOR_KEYS;
		copies = lappend(copies, copy);
		guard->revision = Min(guard->revision, copy->revision);
	}
	list_sort(copies, compare_reads);
	copies = merge(copies, overlap, 1);
	for (;;)
	{
		guard->n_spans = list_length(copies);
		for (int i = 0; i < list_length(copies); i++)
			guard->spans[i] = &((Read *) list_nth(copies, i))->span;
		if (guard->n_spans <= 1 ||
			quorum__guard__get_packed_size(guard) <= max_bytes)
			return guard;
		copies = merge_closest(copies, list_length(copies) / 2);
	}
}

Quorum__Guard *
spans_hull(const List *reads)
{
	Quorum__Guard *guard = palloc(sizeof(*guard));
	Quorum__Span *hull = palloc(sizeof(*hull));

	quorum__guard__init(guard);
	guard->revision = PG_INT64_MAX;
	guard->spans = palloc(sizeof(void *));
	guard->spans[guard->n_spans++] = hull;
	*hull = ((const Read *) linitial(reads))->span;
	for (int i = 0; i < list_length(reads); i++)
	{
		const Read *read = list_nth(reads, i);
		ProtobufCBinaryData end = read->span.end;

		guard->revision = Min(guard->revision, read->revision);
		if (bytes_order(read->span.start, hull->start) < 0)
			hull->start = read->span.start;
		if (hull->end.len > 0 &&
			(end.len == 0 || bytes_order(end, hull->end) > 0))
			hull->end = end;
	}
	return guard;
}
