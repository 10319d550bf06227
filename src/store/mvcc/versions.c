/*-------------------------------------------------------------------------
 *
 * versions.c
 *	  The versions of keys, whether they are archived or not.
 *
 * The writer raises the archived revision in the meta, copies a version to the
 * archive, and removes the original.  A reader takes the opposite order: a
 * leaf of SPACE_KEY, then the meta, then the archive if that can matter.  So
 * it finds a version that moves at least once.
 *
 * Of a key that has not changed after "since", the archive has nothing that
 * the reader needs.  If the changes are few and the archive is large, a scan
 * therefore lists the changed keys, and jumps from one to the next.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/versions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/mvcc/changes.h"
#include "store/mvcc/versions.h"
#include "store/read/read.h"

/*
 * The changes are first listed after so many steps in the archive, and only if
 * there are at most CHANGES_PER_STEP for each.  So a list that is of no use
 * costs about as much as the steps before it.
 */
#define FIRST_LIST_STEPS	16
#define CHANGES_PER_STEP	4
#define MAX_LIST_CHANGES	65536

/* One of the two keyspaces */
typedef struct Side
{
	TreeScan   *scan;
	TreeItem	item;			/* with a key of SPACE_KEY */
	bool		taken;			/* the next item must be fetched */
	bool		ended;
} Side;

struct VersionScan
{
	Relation	tree;
	KeySet		set;
	uint8		space;
	int64		since;
	const KeyRange *within;
	Side		keys;
	Side		archive;		/* ended while it does not matter */
	Side	   *last;			/* of the item that was returned */
	int64		archived;		/* as read after the current leaf of keys */

	/* keys that changed from since to archived, in order; NULL: not listed */
	MemoryContext list_context;
	KeyVersion *list;
	int			list_length;
	int			list_next;
	int64		steps;

	/* where to go on in the archive; set before each new leaf of keys */
	bool		sought;			/* it is set already */
	bool		jumped;			/* keys has moved without the archive */
	TreeKey		position;
	char		position_data[TREE_MAX_KEY_BYTES];
};

static int64
archived_revision(Relation tree, int64 since)
{
	MetaHead	head;

	if (since == VERSIONS_PRESENT)
		return 0;
	read_head(tree, &head);
	return head.archived_revision;
}

static bool
lookup_in_space(Relation tree, const TreeKey *key, uint32 max_value,
				TreeItem *item)
{
	return tree_lookup_head(tree, TREE_MAIN, key, max_value, item) &&
		item->key.space == key->space &&
		bytes_equal(item->key.data, item->key.len, key->data, key->len);
}

bool
versions_lookup(Relation tree, const TreeKey *key, int64 since,
				uint32 max_value, TreeItem *item)
{
	bool		found = lookup_in_space(tree, key, max_value, item);
	TreeKey		archived;
	TreeItem	other;

	if (since >= archived_revision(tree, since))
		return found;
	archived = archive_tree_key(key);
	if (!lookup_in_space(tree, &archived, max_value, &other))
		return found;
	other.key.space = key->space;
	if (!found || tree_key_compare(&other.key, &item->key) < 0)
		*item = other;
	return true;
}

VersionScan *
versions_begin(Relation tree, KeySet set, int64 since, const KeyRange *within)
{
	VersionScan *scan = palloc(sizeof(VersionScan));
	TreeKey		first;

	memset(scan, 0, offsetof(VersionScan, position_data));
	scan->tree = tree;
	scan->set = set;
	scan->space = space_in_set(SPACE_KEY, set);
	scan->since = since;
	scan->within = within;
	scan->keys.scan = tree_scan_begin(tree, TREE_MAIN);
	number_tree_key(&first, scan->space, 0, 0);
	versions_seek(scan, &first);
	return scan;
}

void
versions_end(VersionScan *scan)
{
	tree_scan_end(scan->keys.scan);
	if (scan->archive.scan != NULL)
		tree_scan_end(scan->archive.scan);
	if (scan->list_context != NULL)
		MemoryContextDelete(scan->list_context);
	pfree(scan);
}

static void
set_position(VersionScan *scan, const TreeKey *key)
{
	scan->position = *key;
	scan->position.data = memmove(scan->position_data, key->data, key->len);
}

void
versions_seek(VersionScan *scan, const TreeKey *key)
{
	set_position(scan, key);
	tree_seek(scan->keys.scan, &scan->position);
	scan->sought = scan->keys.taken = true;
}

static bool
is_before(const Side *side, const TreeKey *key)
{
	return side->taken ||
		(!side->ended && tree_key_compare(&side->item.key, key) < 0);
}

/* Like versions_seek(), for a key after the item that was just returned */
void
versions_skip(VersionScan *scan, const TreeKey *key)
{
	if (is_before(&scan->keys, key))
	{
		set_position(scan, key);
		tree_skip(scan->keys.scan, key);
		scan->sought = scan->keys.taken = true;
	}
	if (is_before(&scan->archive, key))
	{
		TreeKey		archived = archive_tree_key(key);

		tree_skip(scan->archive.scan, &archived);
		scan->archive.taken = true;
	}
}

static void
fetch(VersionScan *scan, Side *side, uint8 space)
{
	side->ended = !tree_next(side->scan, &side->item) ||
		side->item.key.space != space;
	side->item.key.space = scan->space;
	side->taken = false;
}

/* After a new leaf of keys, what was read of the archive is outdated */
static void
restart_archive(VersionScan *scan)
{
	int64		archived = archived_revision(scan->tree, scan->since);
	TreeKey		position = archive_tree_key(&scan->position);

	if (archived != scan->archived)
	{
		scan->archived = archived;
		scan->list = NULL;
		scan->steps = 0;
	}
	scan->archive.ended = true;
	scan->archive.taken = scan->since < archived;
	if (!scan->archive.taken)
		return;
	if (scan->archive.scan == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(scan));

		scan->archive.scan = tree_scan_begin(scan->tree, TREE_MAIN);
		MemoryContextSwitchTo(old);
	}
	tree_seek(scan->archive.scan, &position);

	/* the old scan had looked ahead */
	while (scan->list != NULL && scan->list_next > 0 &&
		   bytes_compare(scan->list[scan->list_next - 1].key,
						 scan->list[scan->list_next - 1].key_len,
						 position.data, position.len) >= 0)
		scan->list_next--;
}

static void
fetch_from_keys(VersionScan *scan)
{
	bool		new_leaf = scan->jumped ||
		tree_scan_needs_leaf(scan->keys.scan);

	if (new_leaf && !scan->sought)
	{
		set_position(scan, &scan->keys.item.key);
		if (++scan->position.minor == 0)
			scan->position.major++;
	}
	scan->sought = scan->jumped = false;
	fetch(scan, &scan->keys, scan->space);
	if (new_leaf)
		restart_archive(scan);
}

/* List the changed keys, unless there are more than max changes */
static void
list_changed_keys(VersionScan *scan, int64 max)
{
	MemoryContext old;
	ChangeScan	changes;
	KeyVersion	change;
	KeyVersion *list;
	int			room = 0;
	int			n = 0;

	if (max > MAX_LIST_CHANGES || scan->archived - scan->since > max)
		return;
	if (scan->list_context == NULL)
		scan->list_context = AllocSetContextCreate(GetMemoryChunkContext(scan),
												   "quorum changed keys",
												   ALLOCSET_DEFAULT_SIZES);
	MemoryContextReset(scan->list_context);
	old = MemoryContextSwitchTo(scan->list_context);
	list = array_grow(NULL, n, &room, sizeof(KeyVersion));
	changes_begin(&changes, scan->tree, scan->set, position_after(scan->since),
				  position_after(scan->archived));
	while (changes_next(&changes, &change) && --max >= 0)
	{
		/* a put that creates a key has nothing archived */
		if (change_effect(&change) > 0 ||
			!key_range_contains(scan->within, change.key, change.key_len))
			continue;
		change.key = (char *) bytes_copy(change.key, change.key_len).data;
		list = array_grow(list, n, &room, sizeof(KeyVersion));
		list[n++] = change;
	}
	changes_end(&changes);
	MemoryContextSwitchTo(old);
	if (max < 0)
		return;
	changes_sort(list, n);
	scan->list = list;
	scan->list_length = n;
	scan->list_next = 0;
}

/*
 * Is the archive's item one of a listed key?  If not, position the scan before
 * the next such key, or end it.
 */
static bool
at_listed_key(VersionScan *scan)
{
	const TreeKey *key = &scan->archive.item.key;

	for (; scan->list_next < scan->list_length; scan->list_next++)
	{
		const KeyVersion *listed = &scan->list[scan->list_next];
		TreeKey		next = {.space = space_in_set(SPACE_ARCHIVE, scan->set),
		.len = listed->key_len, .data = listed->key};
		int			cmp = bytes_compare(next.data, next.len, key->data,
										key->len);

		if (cmp > 0)
			tree_skip(scan->archive.scan, &next);
		if (cmp >= 0)
			return cmp == 0;
	}
	scan->archive.ended = true;
	return false;
}

static void
fetch_from_archive(VersionScan *scan)
{
	Side	   *archive = &scan->archive;
	int64		steps = ++scan->steps;

	if (scan->within != NULL && scan->list == NULL &&
		steps >= FIRST_LIST_STEPS && (steps & (steps - 1)) == 0)
		list_changed_keys(scan, steps * CHANGES_PER_STEP);
	do
		fetch(scan, archive, space_in_set(SPACE_ARCHIVE, scan->set));
	while (scan->list != NULL && !archive->ended && !at_listed_key(scan) &&
		   !archive->ended);
}

bool
versions_next(VersionScan *scan, TreeItem *item)
{
	Side	   *keys = &scan->keys;
	Side	   *archive = &scan->archive;
	int			cmp;

	if (keys->taken)
		fetch_from_keys(scan);
	if (archive->taken)
		fetch_from_archive(scan);
	if (keys->ended && archive->ended)
		return false;
	cmp = archive->ended ? -1 : keys->ended ? 1 :
		tree_key_compare(&keys->item.key, &archive->item.key);
	keys->taken = cmp <= 0;
	archive->taken = cmp >= 0;
	scan->last = cmp <= 0 ? keys : archive;
	*item = scan->last->item;
	return true;
}

bool
versions_peek(VersionScan *scan, int ahead, TreeItem *item)
{
	return tree_scan_peek(scan->keys.scan, ahead, item) &&
		item->key.space == scan->space;
}

bool
versions_last_is_archived(const VersionScan *scan)
{
	return scan->last == &scan->archive;
}

/* Go to the version with exactly this key; false if there is none */
bool
versions_find(VersionScan *scan, const TreeKey *key, TreeItem *item)
{
	/* it is often on the same leaf as the last one */
	if (tree_scan_find(scan->keys.scan, key, item))
	{
		scan->last = &scan->keys;
		scan->keys.item = *item;
		scan->keys.taken = scan->jumped = true;
		scan->sought = false;
		return true;
	}
	versions_seek(scan, key);
	return versions_next(scan, item) && tree_key_compare(&item->key, key) == 0;
}

/* Read a long value; false if a compaction has removed the version */
bool
versions_head(VersionScan *scan, uint32 max_value, TreeItem *item)
{
	TreeItem	moved;

	if (tree_scan_head(scan->last->scan, max_value, item))
		return true;
	if (!versions_lookup(scan->tree, &item->key, VERSIONS_ALL, max_value,
						 &moved) ||
		tree_key_compare(&moved.key, &item->key) != 0)
		return false;
	item->value = moved.value;
	item->value_len = moved.value_len;
	return true;
}

void
versions_prefetch_value(VersionScan *scan)
{
	tree_scan_prefetch_value(scan->last->scan);
}
