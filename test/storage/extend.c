/*-------------------------------------------------------------------------
 *
 * extend.c
 *	  Test of making a file longer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/storage/extend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "fmgr.h"

#include "storage/extend.h"
#include "test_util.h"

PG_FUNCTION_INFO_V1(test_tree_extend);

Datum
test_tree_extend(PG_FUNCTION_ARGS)
{
	Relation	rel = open_relation(STORAGE_TREE, RowExclusiveLock);
	BlockNumber nblocks = extend_relation(rel, PG_GETARG_INT32(0));

	relation_close(rel, RowExclusiveLock);
	PG_RETURN_INT64(nblocks);
}
