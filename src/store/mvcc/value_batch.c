/*-------------------------------------------------------------------------
 *
 * value_batch.c
 *	  Reading ahead the short values of a scan.
 *
 * Values lie in the order in which they were written, so each key of a range
 * can have its value on another leaf.  These are found much faster together
 * than one by one.  The keys that follow on the scan's leaf tell which values
 * it will probably want.  A wrong guess costs only time, since a value never
 * changes, and one that the batch lacks is read in the ordinary way.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/value_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/mvcc/value_batch.h"
#include "store/mvcc/values.h"

/*
 * The first batch has so many values, and each further one twice as many.  So a
 * scan that ends early has not read much in vain.
 */
#define FIRST_BATCH		8

typedef struct BatchValue
{
	uint32		len;			/* as its version says */
	bool		found;
	char		data[VALUE_PIECE_BYTES];
} BatchValue;

struct ValueBatch
{
	Relation	tree;
	VersionScan *scan;
	const KeyRange *range;
	int64		revision;
	int			wanted;			/* size of the next batch */
	int			count;
	int			next;			/* the first that was not passed yet */
	TreeKey		keys[TREE_MAX_BATCH];
	BatchValue	values[TREE_MAX_BATCH];
};

ValueBatch *
value_batch_new(Relation tree, VersionScan *scan, const KeyRange *range,
				int64 revision)
{
	ValueBatch *batch = palloc(sizeof(ValueBatch));

	batch->tree = tree;
	batch->scan = scan;
	batch->range = range;
	batch->revision = revision;
	batch->wanted = FIRST_BATCH;
	batch->count = 0;
	batch->next = 0;
	return batch;
}

static bool
is_one_piece(const KeyVersion *version)
{
	return version->apart && version->value_len <= VALUE_PIECE_BYTES;
}

static void
add_version(ValueBatch *batch, const KeyVersion *version)
{
	batch->keys[batch->count] = value_piece_key(version, 0);
	batch->values[batch->count].len = version->value_len;
	batch->values[batch->count].found = false;
	batch->count++;
}

/* Add the versions that the scan will probably return after this one */
static void
add_following(ValueBatch *batch, const KeyVersion *current)
{
	KeyVersion	last = *current;
	TreeItem	item;

	for (int ahead = 0; batch->count < batch->wanted &&
		 versions_peek(batch->scan, ahead, &item); ahead++)
	{
		KeyVersion	version;

		if (item.value == NULL)
			break;
		decode_version(&item, &version);
		if (key_range_ends_before(batch->range, version.key, version.key_len))
			break;
		if (version.revision > batch->revision ||
			bytes_equal(version.key, version.key_len, last.key, last.key_len))
			continue;
		last = version;
		if (is_one_piece(&version))
			add_version(batch, &version);
	}
}

/* TreeFound */
static void
keep_value(int number, const char *data, uint32 len, void *arg)
{
	BatchValue *value = &((ValueBatch *) arg)->values[number];

	value->found = len == value->len;
	if (value->found)
		memcpy(value->data, data, len);
}

static void
refill(ValueBatch *batch, const KeyVersion *current)
{
	batch->count = 0;
	batch->next = 0;
	add_version(batch, current);
	add_following(batch, current);
	tree_lookup_batch(batch->tree, TREE_MAIN, batch->keys, batch->count,
					  keep_value, batch);
	batch->wanted = Min(2 * batch->wanted, TREE_MAX_BATCH);
}

/* The position of a version among the remaining ones; -1 if it is not there */
static int
find_version(const ValueBatch *batch, const KeyVersion *version)
{
	TreeKey		key = value_piece_key(version, 0);

	for (int i = batch->next; i < batch->count; i++)
	{
		if (batch->keys[i].major == key.major &&
			batch->keys[i].minor == key.minor)
			return i;
	}
	return -1;
}

bool
value_batch_read(ValueBatch *batch, KeyVersion *version)
{
	BatchValue *value;
	int			position;

	if (!is_one_piece(version))
		return false;
	position = find_version(batch, version);
	if (position < 0)
	{
		/* an archived version comes between those of the batch */
		if (versions_last_is_archived(batch->scan))
			return false;
		refill(batch, version);
		position = 0;
	}
	batch->next = position + 1;
	value = &batch->values[position];
	if (!value->found || value->len != version->value_len)
		return false;
	version->value = value->data;
	return true;
}
