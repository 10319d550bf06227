/*-------------------------------------------------------------------------
 *
 * rows.c
 *	  The rows of the table quorum.mvcc.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/rows.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/rel.h"

#include "storage/storage.h"
#include "store/mvcc/items.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/read/meta.h"
#include "store/read/read.h"

static void *
rows_begin(Relation tree)
{
	MetaHead	head;

	if (!store_is_formatted(tree))
		return NULL;
	read_head(tree, &head);
	return versions_begin(tree, head.set, VERSIONS_ALL, NULL);
}

static bool
rows_next(void *scan, TreeItem *item)
{
	return versions_next(scan, item);
}

static bool
rows_value(void *scan, TreeItem *item)
{
	return versions_value(scan, item);
}

static void
rows_end(void *scan)
{
	versions_end(scan);
}

/*
 * store_mvcc_row
 *		Make a row of a stored version of a key: key, mod_revision, sub,
 *		create_revision, version, lease, deleted, value.
 */
static bool
store_mvcc_row(Relation tree, const TreeItem *item, Datum *values,
			   bool *isnull)
{
	TupleDesc	desc = RelationGetDescr(tree);
	KeyVersion	version;
	MetaHead	head;

	read_head(tree, &head);
	if (space_set(item->key.space) != head.set)
		return false;
	if (desc->natts != 8)
		ereport(ERROR,
				(errcode(ERRCODE_DATATYPE_MISMATCH),
				 errmsg("a relation of key versions must have 8 columns, not %d",
						desc->natts)));

	decode_version(item, &version);
	if (version.revision > head.revision ||
		!value_read(tree, &version, PG_UINT32_MAX))
		return false;
	memset(isnull, 0, 8 * sizeof(bool));
	values[0] = bytes_datum(version.key, version.key_len);
	values[1] = Int64GetDatum(version.revision);
	values[2] = Int64GetDatum(version.sub);
	values[3] = Int64GetDatum(version.create_revision);
	values[4] = Int64GetDatum(version.version);
	values[5] = Int64GetDatum(version.lease);
	values[6] = BoolGetDatum(version.tombstone);
	if (version.tombstone)
		isnull[7] = true;
	else
		values[7] = bytes_datum(version.value, version.value_len);
	return true;
}

const StorageTreeRows store_mvcc_rows = {
	rows_begin, rows_next, rows_value, store_mvcc_row, rows_end
};
