/*-------------------------------------------------------------------------
 *
 * overlay.c
 *	  The versions of keys that a batch has made and not yet written to the
 *	  tree.
 *
 * Commands of a batch must see the effects of earlier ones, while all versions
 * are written together at the end.  The overlay keeps the new versions in
 * three orders: by key in a hash table (a put needs the previous version of
 * the key), in the order in which they were made (in which the revision index
 * is written), and sorted by key (for ranges, and for writing the versions).
 * Only the last order is made on demand: it is an array in which new keys form
 * the unsorted end.
 *
 * A version, with its key and its encoded items, is a single allocation.  So a
 * put costs the overlay one palloc and one copy.
 *
 * The overlay of a trial lasts for a whole SQL transaction.  Cursors and
 * savepoints may need any version that was replaced meanwhile, so these
 * versions move to a temporary file when they take much memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/overlay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "util/secret_hash.h"
#include "store/mvcc/overlay.h"
#include "store/mvcc/values.h"

#define OVERLAY_TABLE_SIZE		512
#define OVERLAY_BLOCK_SIZE		(256 * 1024)
#define MAX_REPLACED_BYTES		(8 * 1024 * 1024)

typedef struct OverlaySlot
{
	const OverlayKey *key;
	uint32		hash;
	char		status;
} OverlaySlot;

static inline uint32
hash_key(const OverlayKey *key)
{
	return secret_hash(key->key, key->key_len);
}

/* A lookup passes an OverlayKey in which only key and key_len are set. */
#define SH_PREFIX		slots
#define SH_ELEMENT_TYPE	OverlaySlot
#define SH_KEY_TYPE		const OverlayKey *
#define SH_KEY			key
#define SH_HASH_KEY(tb, k)	hash_key(k)
#define SH_EQUAL(tb, a, b) \
	bytes_equal((a)->key, (a)->key_len, (b)->key, (b)->key_len)
#define SH_STORE_HASH
#define SH_GET_HASH(tb, a)	(a)->hash
#define SH_SCOPE		static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

/* Create an overlay in the current memory context */
Overlay *
overlay_create(void)
{
	Overlay    *overlay = palloc0(sizeof(Overlay));

	overlay->context = AllocSetContextCreate(CurrentMemoryContext,
											 "quorum batch",
											 0, OVERLAY_BLOCK_SIZE,
											 ALLOCSET_DEFAULT_MAXSIZE);
	overlay->table_context = CurrentMemoryContext;
	overlay->table = slots_create(overlay->table_context, OVERLAY_TABLE_SIZE,
								  NULL);
	overlay->max_keys = OVERLAY_TABLE_SIZE;
	overlay->keys = palloc(overlay->max_keys * sizeof(OverlayKey *));
	overlay->max_versions = OVERLAY_TABLE_SIZE;
	overlay->versions = palloc(overlay->max_versions *
							   sizeof(OverlayVersion *));
	return overlay;
}

/* Forget all versions.  Frees the memory that only a very large batch needs. */
void
overlay_reset(Overlay *overlay)
{
	if (overlay->nversions == 0)
		return;

	MemoryContextReset(overlay->context);
	if (overlay->nkeys > OVERLAY_TABLE_SIZE * 4)
	{
		slots_destroy(overlay->table);
		overlay->table = slots_create(overlay->table_context,
									  OVERLAY_TABLE_SIZE, NULL);
	}
	else
		slots_reset(overlay->table);
	overlay->nkeys = 0;
	overlay->nsorted = 0;
	overlay->nversions = 0;
	overlay->unordered = false;
	overlay->bytes = overlay->newest_bytes = overlay->replaced_bytes = 0;
}

static int
version_order(const void *a, const void *b)
{
	const KeyVersion *x = &(*(OverlayVersion *const *) a)->version;
	const KeyVersion *y = &(*(OverlayVersion *const *) b)->version;

	if (x->revision != y->revision)
		return x->revision < y->revision ? -1 : 1;
	return x->sub < y->sub ? -1 : x->sub > y->sub ? 1 : 0;
}

/*
 * Sort versions[] by revision.  They already are in this order, except those
 * of an imported copy, which come in key order.
 */
void
overlay_sort_versions(Overlay *overlay)
{
	if (!overlay->unordered)
		return;
	qsort(overlay->versions, overlay->nversions, sizeof(OverlayVersion *),
		  version_order);
	overlay->unordered = false;
}

static Size
entry_size(const KeyVersion *version)
{
	return MAXALIGN(sizeof(OverlayVersion)) + INDEX_HEADER_MAX +
		version->key_len + VERSION_HEADER_MAX + version->value_len;
}

static OverlayVersion *
make_entry(Overlay *overlay, const KeyVersion *version)
{
	OverlayVersion *entry = MemoryContextAllocHuge(overlay->context,
												   entry_size(version));
	char	   *p;

	overlay->bytes += entry_size(version);
	entry->older = NULL;
	entry->older_in_file = 0;
	entry->version = *version;
	entry->version.apart = overlay->values_apart && !version->tombstone &&
		version->value_len > VALUE_MAX_INLINE;

	/* the value of the index item, which contains the key */
	p = (char *) entry + MAXALIGN(sizeof(OverlayVersion));
	entry->index_value = p;
	p += encode_index_header(p, &entry->version, overlay->mark_creations);
	memcpy(p, version->key, version->key_len);
	entry->version.key = p;
	p += version->key_len;
	entry->index_value_len = p - entry->index_value;

	/* the value of the version item */
	entry->tree_value = p;
	p += encode_version_header(p, &entry->version);
	entry->tree_value_len = p - entry->tree_value +
		(entry->version.apart ? 0 : version->value_len);
	if (version->value_len > 0)
		memcpy(p, version->value, version->value_len);
	entry->version.value = p;
	return entry;
}

static void
free_entry(Overlay *overlay, OverlayVersion *entry)
{
	overlay->bytes -= entry_size(&entry->version);
	pfree(entry);
}

/* The key has its bytes from the newest entry, since the others may be freed */
static void
set_newest(Overlay *overlay, OverlayKey *key, OverlayVersion *entry)
{
	if (key->newest != NULL)
		overlay->newest_bytes -= key->key_len + key->newest->version.value_len;
	key->newest = entry;
	if (entry == NULL)
		return;
	key->key = entry->version.key;
	overlay->newest_bytes += key->key_len + entry->version.value_len;
}

/* Find or add the key of a version.  An error leaves the overlay as it was. */
static OverlayKey *
enter_key(Overlay *overlay, const KeyVersion *version)
{
	OverlayKey	new_key = {version->key, version->key_len, NULL,
	version->revision, version->create_revision, version->version};
	uint32		hash = hash_key(&new_key);
	OverlaySlot *slot = slots_lookup_hash(overlay->table, &new_key, hash);
	OverlayKey *key;
	bool		found;

	if (slot != NULL)
		return unconstify(OverlayKey *, slot->key);
	overlay->keys = array_grow(overlay->keys, overlay->nkeys,
							   &overlay->max_keys, sizeof(OverlayKey *));
	key = MemoryContextAlloc(overlay->context, sizeof(OverlayKey));
	*key = new_key;
	(void) slots_insert_hash(overlay->table, key, hash, &found);
	overlay->keys[overlay->nkeys++] = key;
	overlay->bytes += sizeof(OverlayKey);
	return key;
}

/*
 * Add a version, which must be newer than all others of its key.  Key and
 * value are copied.
 */
void
overlay_add(Overlay *overlay, const KeyVersion *version)
{
	OverlayVersion *entry = make_entry(overlay, version);
	OverlayKey *key;

	overlay->versions = array_grow(overlay->versions, overlay->nversions,
								   &overlay->max_versions,
								   sizeof(OverlayVersion *));
	key = enter_key(overlay, &entry->version);
	entry->older = key->newest;
	if (entry->older != NULL)
		overlay->replaced_bytes += entry_size(&entry->older->version);
	set_newest(overlay, key, entry);
	if (overlay->nversions > 0 &&
		version_order(&overlay->versions[overlay->nversions - 1], &entry) > 0)
		overlay->unordered = true;
	overlay->versions[overlay->nversions++] = entry;
}

/* Find the new versions of a key; NULL if there are none */
const OverlayKey *
overlay_find(Overlay *overlay, const char *key, uint32 key_len)
{
	OverlayKey	probe;
	OverlaySlot *slot;

	if (overlay->nkeys == 0)
		return NULL;
	probe.key = key;
	probe.key_len = key_len;
	slot = slots_lookup(overlay->table, &probe);
	return slot != NULL ? slot->key : NULL;
}

/* overlay_version_at() for the versions from this position backwards */
static const KeyVersion *
recall_version(Overlay *overlay, UndoPosition position, int64 revision)
{
	UndoRecord *record = &overlay->recalled;

	for (;;)
	{
		CHECK_FOR_INTERRUPTS();
		(void) undo_file_read(overlay->undo_file, position, record);
		if (record->replaced.revision <= revision)
			break;
		position = record->older;
	}
	undo_file_read_bytes(overlay->undo_file, position, record);
	return &record->replaced;
}

/*
 * The newest version that is not above the revision; NULL if there is none.  A
 * version that was evicted is valid only until the next call.
 */
const KeyVersion *
overlay_version_at(Overlay *overlay, const OverlayKey *key, int64 revision)
{
	const OverlayVersion *entry = key->newest;

	if (key->first_revision > revision)
		return NULL;
	for (; entry->version.revision > revision; entry = entry->older)
	{
		if (entry->older == NULL)
			return recall_version(overlay, entry->older_in_file, revision);
	}
	return &entry->version;
}

static int
overlay_key_cmp(const void *a, const void *b)
{
	const OverlayKey *x = *(OverlayKey *const *) a;
	const OverlayKey *y = *(OverlayKey *const *) b;

	return bytes_compare(x->key, x->key_len, y->key, y->key_len);
}

/* The position of the first key at or after this one, among the first n */
static int
search_sorted(const Overlay *overlay, int n, const char *key, uint32 key_len)
{
	int			low = 0;
	int			high = n;

	while (low < high)
	{
		int			middle = low + (high - low) / 2;
		const OverlayKey *candidate = overlay->keys[middle];

		if (bytes_compare(candidate->key, candidate->key_len, key, key_len) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/*
 * Sort keys[]: sort the new keys at the end, and merge them into those that
 * are already sorted, starting from the end.  The merge searches, because there
 * is often just one new key among many.
 */
void
overlay_sort(Overlay *overlay)
{
	OverlayKey **keys = overlay->keys;
	int			ntail = overlay->nkeys - overlay->nsorted;
	int			unmoved = overlay->nsorted;
	OverlayKey **tail;

	if (ntail == 0)
		return;
	tail = MemoryContextAllocHuge(overlay->table_context,
								  ntail * sizeof(OverlayKey *));
	memcpy(tail, keys + unmoved, ntail * sizeof(OverlayKey *));
	qsort(tail, ntail, sizeof(OverlayKey *), overlay_key_cmp);
	for (int i = ntail - 1; i >= 0; i--)
	{
		int			at = search_sorted(overlay, unmoved, tail[i]->key,
									   tail[i]->key_len);

		memmove(keys + at + i + 1, keys + at,
				(unmoved - at) * sizeof(OverlayKey *));
		keys[at + i] = tail[i];
		unmoved = at;
	}
	pfree(tail);
	overlay->nsorted = overlay->nkeys;
}

/* Sort keys[], and return the position of the first key at or after this one */
int
overlay_seek(Overlay *overlay, const char *key, uint32 key_len)
{
	overlay_sort(overlay);
	return search_sorted(overlay, overlay->nkeys, key, key_len);
}

/* ----------------------------------------------------------------
 *	Replaced versions
 * ----------------------------------------------------------------
 */

/* Write the record for the change that has made this entry */
static UndoPosition
write_undo(Overlay *overlay, UndoPosition after, OverlayVersion *entry)
{
	UndoRecord	record = {.changed_at = entry->version.revision};

	if (entry->older == NULL)
	{
		record.replaced.key = entry->version.key;
		record.replaced.key_len = entry->version.key_len;
		return undo_file_write(overlay->undo_file, after, &record);
	}
	record.replaced = entry->older->version;
	record.older = entry->older->older_in_file;
	entry->older_in_file = undo_file_write(overlay->undo_file, after, &record);
	return entry->older_in_file;
}

/*
 * If the replaced versions take much memory, move them to the file, and empty
 * versions[].  Nothing is freed before all is written, so an error loses none.
 */
void
overlay_evict_replaced(Overlay *overlay)
{
	UndoPosition end = overlay->undo_end;

	if (overlay->replaced_bytes <= MAX_REPLACED_BYTES)
		return;
	if (overlay->undo_file == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(overlay->context);

		overlay->undo_file = undo_file_create();
		MemoryContextSwitchTo(old);
	}
	for (int i = 0; i < overlay->nversions; i++)
		end = write_undo(overlay, end, overlay->versions[i]);
	undo_file_flush(overlay->undo_file);

	for (int i = 0; i < overlay->nversions; i++)
	{
		OverlayVersion *entry = overlay->versions[i];

		if (entry->older != NULL)
			free_entry(overlay, entry->older);
		entry->older = NULL;
	}
	overlay->undo_end = end;
	overlay->nversions = 0;
	overlay->replaced_bytes = 0;
}

/* Remove the key that was added last, which ends the unsorted part if any */
static void
remove_key(Overlay *overlay, OverlayKey *key)
{
	if (overlay->nsorted == overlay->nkeys)
	{
		int			at = overlay_seek(overlay, key->key, key->key_len);

		overlay->nsorted--;
		memmove(overlay->keys + at, overlay->keys + at + 1,
				(overlay->nsorted - at) * sizeof(OverlayKey *));
	}
	else
		Assert(overlay->keys[overlay->nkeys - 1] == key);
	overlay->nkeys--;
	(void) slots_delete(overlay->table, key);
	overlay->bytes -= sizeof(OverlayKey);
	pfree(key);
}

/* Take the last change back.  "replaced" is NULL if it has added its key. */
static void
undo_change(Overlay *overlay, const KeyVersion *of_key,
			OverlayVersion *replaced)
{
	OverlayKey *key = unconstify(OverlayKey *,
								 overlay_find(overlay, of_key->key,
											  of_key->key_len));
	OverlayVersion *undone = key->newest;

	set_newest(overlay, key, replaced);
	if (replaced == NULL)
		remove_key(overlay, key);
	free_entry(overlay, undone);
}

static void
rewind_file(Overlay *overlay, int64 revision)
{
	while (overlay->undo_end > 0)
	{
		UndoRecord	record;
		UndoPosition before = undo_file_read(overlay->undo_file,
											 overlay->undo_end, &record);
		OverlayVersion *replaced = NULL;

		if (record.changed_at <= revision)
			return;
		undo_file_read_bytes(overlay->undo_file, overlay->undo_end, &record);
		if (record.replaced.revision != 0)
		{
			replaced = make_entry(overlay, &record.replaced);
			replaced->older_in_file = record.older;
		}
		undo_change(overlay, &record.replaced, replaced);
		overlay->undo_end = before;
		CHECK_FOR_INTERRUPTS();
	}
}

/* Take back the changes above a revision.  After an error, call it again. */
void
overlay_rewind(Overlay *overlay, int64 revision)
{
	for (; overlay->nversions > 0; overlay->nversions--)
	{
		OverlayVersion *entry = overlay->versions[overlay->nversions - 1];

		if (entry->version.revision <= revision)
			return;
		if (entry->older != NULL)
			overlay->replaced_bytes -= entry_size(&entry->older->version);
		undo_change(overlay, &entry->version, entry->older);
	}
	rewind_file(overlay, revision);
}
