/*-------------------------------------------------------------------------
 *
 * reader.c
 *	  Reads the buckets of a bbolt database.
 *
 * A scan goes down to the first leaf, and keeps a copy of one page for each
 * level.  The checks rely on three rules.  All positions in a page must be
 * within the page.  Each key must be greater than the one before, so nothing is
 * returned twice.  A scan may read no more pages than the file has: a tree
 * whose pages refer to each other in a circle would otherwise have no end.
 *
 * bbolt never overwrites a page of the newest meta page's trees.  So a page of
 * a file that is in use was read whole if there is no newer meta page after the
 * read.  Otherwise the scan seeks its place in the new tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bolt/reader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "bolt/page.h"
#include "bolt/reader.h"
#include "util/bytes.h"

#define MIN_PAGE_BYTES		1024
#define MAX_PAGE_BYTES		(64 * 1024)

/* Longest pages with their overflow pages.  Long values make long leaves. */
#define MAX_LEAF_BYTES		((uint64) 512 * 1024 * 1024)
#define MAX_BRANCH_BYTES	((uint64) 1024 * 1024)

#define MAX_LEVELS			64

typedef struct LoadedPage
{
	uint8	   *bytes;
	Size		allocated;
	Size		size;
	uint16		flags;
	int			count;
	int			next;			/* element */
} LoadedPage;

struct BoltReader
{
	MemoryContext context;
	BoltInput	input;
	void	   *arg;
	uint64		size;
	BoltMeta	meta;
	const char *wrong;
	bool		follows;

	const char *bucket;
	LoadedPage	levels[MAX_LEVELS]; /* from the root to the current leaf */
	int			nlevels;		/* 0: no scan, or at its end */
	uint64		visited;		/* pages that this scan has read */
	uint8	   *last_key;
	uint32		last_len;
	Size		last_allocated;
	bool		have_last;
};

/* In place of what is wrong; callers never see it */
static const char outdated[] = "It has changed.";

static bool read_meta(BoltReader *reader, uint64 offset, BoltMeta *meta);

/* Remember what is wrong, and end the scan */
static bool
fail(BoltReader *reader, const char *wrong)
{
	reader->wrong = wrong;
	reader->nlevels = 0;
	return false;
}

/* ----------------------------------------------------------------
 *	Pages
 * ----------------------------------------------------------------
 */

static void
reserve(MemoryContext context, uint8 **bytes, Size *allocated, Size len)
{
	if (len <= *allocated)
		return;
	if (*bytes != NULL)
		pfree(*bytes);
	*bytes = NULL;
	*allocated = 0;
	*bytes = MemoryContextAllocHuge(context, len);
	*allocated = len;
}

/* Check the header of a page that has been loaded, and begin with an element */
static bool
begin_page(BoltReader *reader, LoadedPage *page)
{
	BoltPageHeader header;

	bolt_decode_header(page->bytes, &header);
	page->flags = header.flags;
	page->count = header.count;
	page->next = 0;
	if (page->flags != BOLT_PAGE_BRANCH && page->flags != BOLT_PAGE_LEAF)
		return fail(reader, "A page of it has an unexpected type.");
	if (BOLT_HEADER_BYTES + (Size) page->count * BOLT_ELEMENT_BYTES >
		page->size)
		return fail(reader, "A page of it has too many elements.");

	/* the first key follows the last element, and only a root can be empty */
	if (page->count == 0 ? page != &reader->levels[0] :
		bolt_get32(page->bytes + BOLT_HEADER_BYTES +
				   (page->flags == BOLT_PAGE_LEAF ? 4 : 0)) !=
		(uint32) page->count * BOLT_ELEMENT_BYTES)
		return fail(reader, "A page of it has a wrong number of elements.");
	return true;
}

static bool
read_page(BoltReader *reader, uint64 id)
{
	uint32		page_size = reader->meta.page_size;
	LoadedPage *page;
	uint8		front[BOLT_HEADER_BYTES];
	BoltPageHeader header;
	uint64		size;

	CHECK_FOR_INTERRUPTS();
	if (reader->nlevels == MAX_LEVELS)
		return fail(reader, "A tree in it has too many levels.");
	if (id < 2 || id >= reader->meta.pages)
		return fail(reader, "A page number in it is not valid.");
	reader->input(id * page_size, front, sizeof(front), reader->arg);
	bolt_decode_header(front, &header);
	if (header.id != id || header.overflow >= reader->meta.pages - id)
		return fail(reader, "The header of a page in it is not valid.");
	reader->visited += header.overflow + 1;
	if (reader->visited > reader->meta.pages)
		return fail(reader, "Two pages of it refer to the same page.");
	size = ((uint64) header.overflow + 1) * page_size;
	if (size > (header.flags == BOLT_PAGE_BRANCH ? MAX_BRANCH_BYTES :
				MAX_LEAF_BYTES))
		return fail(reader, "A page of it is too long.");

	page = &reader->levels[reader->nlevels];
	reserve(reader->context, &page->bytes, &page->allocated, size);
	page->size = size;
	reader->input(id * page_size, page->bytes, size, reader->arg);
	reader->nlevels++;
	return begin_page(reader, page);
}

/* Load a page as the next level of the scan */
static bool
load_page(BoltReader *reader, uint64 id)
{
	bool		loaded = read_page(reader, id);
	BoltMeta	meta;

	for (uint64 i = 0; reader->follows && i < 2; i++)
	{
		if (read_meta(reader, i * reader->meta.page_size, &meta) &&
			meta.page_size == reader->meta.page_size &&
			meta.txid > reader->meta.txid)
		{
			reader->meta = meta;
			loaded = fail(reader, outdated);
		}
	}
	return loaded;
}

/* Has the last step failed only because the file has changed? */
static bool
must_repeat(BoltReader *reader)
{
	if (reader->wrong != outdated)
		return false;
	reader->wrong = NULL;
	return true;
}

/*
 * Get the bytes of an element: the key, and in a leaf the value.  "position" is
 * counted from the element.
 */
static bool
element_bytes(BoltReader *reader, const LoadedPage *page, Size element_at,
			  uint32 position, uint32 key_len, uint32 value_len,
			  const uint8 **bytes)
{
	if (key_len == 0 ||
		(uint64) element_at + position + key_len + value_len > page->size)
		return fail(reader, "An element in it is not valid.");
	*bytes = page->bytes + element_at + position;
	return true;
}

/* ----------------------------------------------------------------
 *	Scans
 * ----------------------------------------------------------------
 */

/* Compare a key with the last one, and remember it */
static bool
accept_key(BoltReader *reader, const uint8 *key, uint32 len)
{
	if (reader->have_last &&
		bytes_compare(reader->last_key, reader->last_len, key, len) >= 0)
		return fail(reader, "Its keys are not in order.");
	reserve(reader->context, &reader->last_key, &reader->last_allocated, len);
	memcpy(reader->last_key, key, len);
	reader->last_len = len;
	reader->have_last = true;
	return true;
}

static uint64
branch_child(const LoadedPage *page, int element)
{
	return bolt_get64(page->bytes + BOLT_HEADER_BYTES +
					  (Size) element * BOLT_ELEMENT_BYTES + 8);
}

/*
 * The next element of a leaf, going up and down the tree as needed.  Returns
 * false at the end or after an error.
 */
static bool
next_element(BoltReader *reader, BoltItem *item, uint32 *flags)
{
	while (reader->nlevels > 0)
	{
		LoadedPage *page = &reader->levels[reader->nlevels - 1];
		Size		at = BOLT_HEADER_BYTES +
			(Size) page->next * BOLT_ELEMENT_BYTES;
		const uint8 *element = page->bytes + at;

		if (page->next == page->count)
		{
			reader->nlevels--;
			continue;
		}
		page->next++;
		if (page->flags == BOLT_PAGE_BRANCH)
		{
			if (!load_page(reader, branch_child(page, page->next - 1)))
				return false;
			continue;
		}
		*flags = bolt_get32(element);
		item->key_len = bolt_get32(element + 8);
		item->value_len = bolt_get32(element + 12);
		if (!element_bytes(reader, page, at, bolt_get32(element + 4),
						   item->key_len, item->value_len, &item->key))
			return false;
		item->value = item->key + item->key_len;
		return accept_key(reader, item->key, item->key_len);
	}
	return false;
}

static void
begin_scan(BoltReader *reader)
{
	reader->nlevels = 0;
	reader->visited = 0;
	reader->have_last = false;
}

/* Begin with the page within a bucket's value */
static void
load_inline(BoltReader *reader, const BoltItem *item)
{
	LoadedPage *page = &reader->levels[0];
	Size		size = item->value_len - BOLT_BUCKET_BYTES;
	uint8	   *bytes;

	if (size < BOLT_HEADER_BYTES)
	{
		fail(reader, "A bucket in it is not valid.");
		return;
	}
	/* the item can be in the memory of this page */
	bytes = MemoryContextAllocHuge(reader->context, size);
	memcpy(bytes, item->value + BOLT_BUCKET_BYTES, size);
	begin_scan(reader);
	reserve(reader->context, &page->bytes, &page->allocated, size);
	memcpy(page->bytes, bytes, size);
	pfree(bytes);
	page->size = size;
	reader->nlevels = 1;
	if (begin_page(reader, page) && page->flags != BOLT_PAGE_LEAF)
		fail(reader, "A bucket in it is not valid.");
}

static void
find_bucket(BoltReader *reader, const char *name)
{
	BoltItem	item;
	uint32		flags;

	if (reader->wrong != NULL)
		return;
	begin_scan(reader);
	if (!load_page(reader, reader->meta.root))
		return;
	while (next_element(reader, &item, &flags))
	{
		uint64		root;

		if (item.key_len != strlen(name) ||
			memcmp(item.key, name, item.key_len) != 0)
			continue;
		if (!(flags & BOLT_ELEMENT_BUCKET) ||
			item.value_len < BOLT_BUCKET_BYTES)
		{
			fail(reader, "A bucket in it is not valid.");
			return;
		}
		root = bolt_get64(item.value);
		if (root == 0)
			load_inline(reader, &item);
		else
		{
			begin_scan(reader);
			(void) load_page(reader, root);
		}
		return;
	}
	if (reader->wrong == NULL)
		fail(reader, "A bucket is missing in it.");
}

void
bolt_reader_bucket(BoltReader *reader, const char *name)
{
	reader->bucket = name;
	do
		find_bucket(reader, name);
	while (must_repeat(reader));
}

/* Pass the elements of a page up to and including a key */
static bool
skip_elements(BoltReader *reader, LoadedPage *page, ProtobufCBinaryData last)
{
	for (; page->next < page->count; page->next++)
	{
		Size		at = BOLT_HEADER_BYTES +
			(Size) page->next * BOLT_ELEMENT_BYTES;
		const uint8 *place = page->bytes + at +
			(page->flags == BOLT_PAGE_LEAF ? 4 : 0);
		uint32		len = bolt_get32(place + 4);
		const uint8 *key;

		if (!element_bytes(reader, page, at, bolt_get32(place), len, 0, &key))
			return false;
		if (bytes_compare(key, len, last.data, last.len) > 0)
			break;
	}
	return true;
}

/* Go on after the last key, in the tree as it is now */
static void
resume_scan(BoltReader *reader)
{
	ProtobufCBinaryData last =
		bytes_copy(reader->last_key, reader->have_last ? reader->last_len : 0);

	bolt_reader_bucket(reader, reader->bucket);
	(void) accept_key(reader, last.data, last.len);
	while (reader->nlevels > 0)
	{
		LoadedPage *page = &reader->levels[reader->nlevels - 1];

		if (!skip_elements(reader, page, last) ||
			page->flags == BOLT_PAGE_LEAF || page->next == 0)
			break;
		(void) load_page(reader, branch_child(page, page->next - 1));
	}
	pfree(last.data);
}

bool
bolt_reader_next(BoltReader *reader, BoltItem *item)
{
	uint32		flags;

	while (reader->wrong != NULL || !next_element(reader, item, &flags))
	{
		if (!must_repeat(reader))
			return false;
		resume_scan(reader);
	}
	if (flags & BOLT_ELEMENT_BUCKET)
		return fail(reader, "It has a bucket within a bucket.");
	return true;
}

bool
bolt_reader_last(BoltReader *reader, const char *name, BoltItem *item)
{
	uint32		flags;

	bolt_reader_bucket(reader, name);
	while (reader->nlevels > 0)
	{
		LoadedPage *page = &reader->levels[reader->nlevels - 1];

		if (page->count == 0)
			return false;
		page->next = page->count - 1;
		if (page->flags == BOLT_PAGE_LEAF)
			return next_element(reader, item, &flags);
		if (!load_page(reader, branch_child(page, page->next)) &&
			must_repeat(reader))
			bolt_reader_bucket(reader, name);
	}
	return false;
}

const char *
bolt_reader_wrong(const BoltReader *reader)
{
	return reader->wrong;
}

/* ----------------------------------------------------------------
 *	Databases
 * ----------------------------------------------------------------
 */

static bool
read_meta(BoltReader *reader, uint64 offset, BoltMeta *meta)
{
	uint8		page[BOLT_META_BYTES];

	if (offset + BOLT_META_BYTES > reader->size)
		return false;
	reader->input(offset, page, sizeof(page), reader->arg);
	return bolt_decode_meta(page, meta);
}

/*
 * Find the valid meta page.  Page 0 can be damaged, and only it says where page
 * 1 is, so all page sizes are tried.
 */
static bool
find_meta(BoltReader *reader)
{
	bool		found = read_meta(reader, 0, &reader->meta);
	uint32		page_size;

	for (page_size = MIN_PAGE_BYTES; page_size <= MAX_PAGE_BYTES;
		 page_size *= 2)
	{
		BoltMeta	meta;

		if (read_meta(reader, page_size, &meta) &&
			meta.page_size == page_size &&
			(!found || (meta.txid > reader->meta.txid &&
						meta.page_size == reader->meta.page_size)))
		{
			reader->meta = meta;
			found = true;
		}
	}
	return found;
}

BoltReader *
bolt_reader_open(uint64 size, BoltInput input, void *arg, const char **wrong)
{
	BoltReader *reader = palloc0(sizeof(BoltReader));
	BoltMeta   *meta = &reader->meta;

	reader->context = CurrentMemoryContext;
	reader->input = input;
	reader->arg = arg;
	reader->size = size;
	*wrong = NULL;
	if (!find_meta(reader))
		*wrong = "It has no valid meta page.";
	else if (meta->page_size < MIN_PAGE_BYTES ||
			 meta->page_size > MAX_PAGE_BYTES ||
			 (meta->page_size & (meta->page_size - 1)) != 0)
		*wrong = "Its page size is not valid.";
	else if (meta->pages > size / meta->page_size)
		*wrong = "It is shorter than it should be.";
	if (*wrong == NULL)
		return reader;
	pfree(reader);
	return NULL;
}

void
bolt_reader_follow(BoltReader *reader)
{
	reader->follows = true;
}

void
bolt_reader_close(BoltReader *reader)
{
	int			i;

	for (i = 0; i < MAX_LEVELS; i++)
	{
		if (reader->levels[i].bytes != NULL)
			pfree(reader->levels[i].bytes);
	}
	if (reader->last_key != NULL)
		pfree(reader->last_key);
	pfree(reader);
}
