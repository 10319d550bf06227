/*-------------------------------------------------------------------------
 *
 * values.c
 *	  Values that are stored apart from their versions.
 *
 * Versions are sorted by key, so a put changes a random leaf, which PostgreSQL
 * then logs and writes as a whole.  With their values the versions would need
 * many more leaves than shared buffers can hold.  So values are appended to
 * SPACE_VALUE, in the order of revisions, and fill one leaf after the other.
 *
 * A value is cut into pieces, so that any length fills the leaves.  One that
 * would have too many pieces is a single item, on overflow pages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/values.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/damage.h"
#include "store/read/read.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"

/* The number of items that the value of a version takes in SPACE_VALUE */
int
value_pieces(const KeyVersion *version)
{
	uint32		n = (version->value_len + VALUE_PIECE_BYTES - 1) /
		VALUE_PIECE_BYTES;

	if (!version->apart)
		return 0;
	return n <= VALUE_MAX_PIECES ? (int) n : 1;
}

/* The pieces of a value have consecutive minor numbers */
TreeKey
value_piece_key(const KeyVersion *version, int number)
{
	TreeKey		key;

	number_tree_key(&key, space_in_set(SPACE_VALUE, version->set),
					version->revision,
					(uint64) version->sub * VALUE_MAX_PIECES + number);
	return key;
}

/* The change that writes a piece, or removes it if version->value is NULL */
void
value_piece(const KeyVersion *version, int number, TreeChange *change)
{
	uint32		offset = number * VALUE_PIECE_BYTES;

	change->key = value_piece_key(version, number);
	change->remove = version->value == NULL;
	change->value = change->remove ? NULL : version->value + offset;
	change->value_len = number < value_pieces(version) - 1 ?
		VALUE_PIECE_BYTES : version->value_len - offset;
}

/* The first size bytes of a value; NULL if a piece is missing */
static const char *
read_pieces(Relation tree, const KeyVersion *version, uint32 size)
{
	TreeChange	piece;
	TreeItem	item;
	TreeScan   *scan;
	char	   *value;
	uint32		done = 0;

	value_piece(version, 0, &piece);
	if (size <= piece.value_len)
		return tree_lookup_head(tree, TREE_MAIN, &piece.key, size, &item) &&
			tree_key_compare(&item.key, &piece.key) == 0 &&
			item.value_len >= size ? item.value : NULL;

	value = palloc(size);
	scan = tree_scan_begin(tree, TREE_MAIN);
	tree_seek(scan, &piece.key);
	for (int number = 0; done < size; number++)
	{
		value_piece(version, number, &piece);
		if (!tree_next(scan, &item) ||
			tree_key_compare(&item.key, &piece.key) != 0 ||
			item.value_len != piece.value_len)
			break;
		memcpy(value + done, item.value, Min(item.value_len, size - done));
		done += item.value_len;
	}
	tree_scan_end(scan);
	return done >= size ? value : NULL;
}

/*
 * Read a short value that is probably on the leaf of the scan's last item, or
 * near it.  It is valid until the scan moves.  False: use value_read().
 */
bool
value_read_near(TreeScan *scan, KeyVersion *version)
{
	TreeChange	piece;
	TreeItem	item;

	if (version->value_len > VALUE_PIECE_BYTES)
		return false;
	value_piece(version, 0, &piece);
	if (!tree_scan_find(scan, &piece.key, &item) ||
		item.value_len != version->value_len)
		return false;
	version->value = item.value;
	return true;
}

/* Is the version in the tree in this form, and out of compaction's reach? */
static bool
is_kept(Relation tree, const KeyVersion *version, int64 compacted)
{
	TreeKey		own;
	TreeKey		newest;
	TreeItem	item;
	KeyVersion	found;

	version_tree_key(&own, version->set, version->key, version->key_len,
					 version->revision, version->sub);
	version_tree_key(&newest, version->set, version->key, version->key_len,
					 compacted, PG_INT64_MAX);
	if (!versions_lookup(tree, version->revision > compacted ? &own : &newest,
						 VERSIONS_ALL, VERSION_HEADER_MAX, &item) ||
		tree_key_compare(&item.key, &own) != 0)
		return false;
	decode_version(&item, &found);

	/* a store with another history may have replaced that of the version */
	return found.apart && found.value_len == version->value_len;
}

/*
 * value_read
 *		Read the value of a decoded version into the current memory context,
 *		if it is stored apart.  Returns false if the version has vanished.
 *
 * Only the first max_bytes are read, and value_len says how many there are.
 */
bool
value_read(Relation tree, KeyVersion *version, uint32 max_bytes)
{
	uint32		size = Min(version->value_len, max_bytes);
	int64		generation = -1;

	if (version->value != NULL)
		return true;
	while ((version->value = size == 0 ? "" :
			read_pieces(tree, version, size)) == NULL)
	{
		MetaHead	head;

		read_head(tree, &head);
		if (version->set != head.set || version->revision > head.revision ||
			!is_kept(tree, version, head.compacted_revision))
			return false;

		/* a second attempt, since the store may have been replaced */
		if (head.generation == generation)
			ereport(ERROR,
					(errdamage(NULL),
					 errmsg("a value of revision %lld is missing in the key-value store",
							(long long) version->revision),
					 errhint("Run quorum.check() to look for damaged pages.")));
		generation = head.generation;
	}
	version->value_len = size;
	return true;
}
