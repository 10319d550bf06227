/*-------------------------------------------------------------------------
 *
 * keys_ctid.c
 *	  The system columns of quorum.keys.
 *
 * Deletes in batches, Hibernate and postgres_fdw find rows by ctid.  A key has
 * no fixed place, so its ctid is a hash of the key, the value and the lease.
 * That is the same in all sessions and on all servers.  The revisions and the
 * version are not hashed, because COMMIT changes those of a pending write.
 *
 * A ctid has only 48 bits.  So a query remembers those that it has read, and
 * fails rather than take two rows for one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_ctid.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_operator.h"
#include "common/cryptohash.h"
#include "common/sha2.h"
#include "optimizer/optimizer.h"
#include "port/pg_bswap.h"

#include "sql/keys/keys_modify.h"
#include "util/bytes.h"

typedef struct SeenRow
{
	ItemPointerData ctid;
	char		status;			/* for simplehash.h */
	uint32		check;			/* further bits of the hash */
} SeenRow;

#define SH_PREFIX				seen_rows
#define SH_ELEMENT_TYPE			SeenRow
#define SH_KEY_TYPE				ItemPointerData
#define SH_KEY					ctid
#define SH_HASH_KEY(table, key)	ItemPointerGetBlockNumber(&(key))
#define SH_EQUAL(table, a, b)	ItemPointerEquals(&(a), &(b))
#define SH_SCOPE				static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

/* Offsets begin at 1, and the highest ones have special meanings */
#define OFFSETS		(MovedPartitionsOffsetNumber - 1)

static SeenRow
hash_row(const Datum *values)
{
	ProtobufCBinaryData key = bytes_of_datum(values[KEYS_KEY_BYTES - 1]);
	ProtobufCBinaryData value = bytes_of_datum(values[KEYS_VALUE_BYTES - 1]);
	pg_cryptohash_ctx *hash = pg_cryptohash_create(PG_SHA256);
	uint64		numbers[3];
	uint32		digest[PG_SHA256_DIGEST_LENGTH / sizeof(uint32)];
	SeenRow		row = {0};

	/* the lengths tell where the key ends and the value begins */
	numbers[0] = pg_hton64(key.len);
	numbers[1] = pg_hton64(DatumGetInt64(values[KEYS_LEASE - 1]));
	numbers[2] = pg_hton64(key.len + value.len);
	if (pg_cryptohash_init(hash) < 0 ||
		pg_cryptohash_update(hash, (uint8 *) numbers, sizeof(numbers)) < 0 ||
		pg_cryptohash_update(hash, key.data, key.len) < 0 ||
		pg_cryptohash_update(hash, value.data, value.len) < 0 ||
		pg_cryptohash_final(hash, (uint8 *) digest, sizeof(digest)) < 0)
		elog(ERROR, "could not compute ctid: %s", pg_cryptohash_error(hash));
	pg_cryptohash_free(hash);

	ItemPointerSet(&row.ctid, pg_ntoh32(digest[0]) % InvalidBlockNumber,
				   pg_ntoh32(digest[1]) % OFFSETS + 1);
	row.check = digest[2];
	return row;
}

ItemPointerData
keys_ctid(const Datum *values)
{
	return hash_row(values).ctid;
}

void
keys_set_unique_ctid(KeysSnapshot *snapshot, TupleTableSlot *slot)
{
	SeenRow		row;
	SeenRow    *seen;
	bool		found;

	slot_getallattrs(slot);
	row = hash_row(slot->tts_values);
	if (snapshot->seen_rows == NULL)
		snapshot->seen_rows = seen_rows_create(snapshot->context, BATCH, NULL);
	seen = seen_rows_insert(snapshot->seen_rows, row.ctid, &found);
	if (found && seen->check != row.check)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("two rows of quorum.keys have the same ctid"),
				 errhint("Identify the rows by the column key or key_bytes.")));
	seen->check = row.check;
	slot->tts_tid = row.ctid;
}

void
keys_check_system_columns(const Bitmapset *columns)
{
	for (int column = MaxCommandIdAttributeNumber;
		 column <= MinTransactionIdAttributeNumber; column++)
	{
		if (bms_is_member(KEYS_COLUMN_BIT(column), columns))
			keys_refuse("the system columns xmin, xmax, cmin and cmax",
						"Use mod_revision to notice a change, and version = 1 to recognize a new key.");
	}
}

/* The X of a condition such as "ctid < X" or "X >= ctid"; else NULL */
static Node *
upper_bound(const Expr *clause)
{
	const OpExpr *comparison = (const OpExpr *) clause;

	if (!IsA(clause, OpExpr))
		return NULL;
	switch (comparison->opno)
	{
		case TIDLessOperator:
		case TIDLessEqOperator:
			return lsecond(comparison->args);
		case TIDGreaterOperator:
		case TIDGreaterEqOperator:
			return linitial(comparison->args);
		default:
			return NULL;
	}
}

/*
 * A program that goes through a table page by page would miss nearly all keys
 */
void
keys_check_ctid_range(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell   *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		Node	   *bound = upper_bound(lfirst_node(RestrictInfo, cell)->clause);
		ItemPointer ctid;

		if (bound == NULL)
			continue;
		bound = estimate_expression_value(root, bound);
		if (!IsA(bound, Const) || castNode(Const, bound)->constisnull)
			continue;
		ctid = (ItemPointer) DatumGetPointer(castNode(Const, bound)->constvalue);
		if (ItemPointerGetBlockNumberNoCheck(ctid) != InvalidBlockNumber)
			keys_refuse("ranges of pages",
						"The ctid of a key is a hash.  Use ranges of the column key.");
	}
}
