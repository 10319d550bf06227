/*-------------------------------------------------------------------------
 *
 * value_batch.h
 *	  Reading ahead the short values of a scan.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/value_batch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_VALUE_BATCH_H
#define PGQ_STORE_VALUE_BATCH_H

#include "store/mvcc/versions.h"

typedef struct ValueBatch ValueBatch;

/*
 * For a scan of a range as of a revision.  The batch is one allocation in the
 * current memory context, and the caller frees it.
 */
extern ValueBatch *value_batch_new(Relation tree, VersionScan *scan,
								   const KeyRange *range, int64 revision);

/*
 * Fill version->value, for the item that the scan has just returned.  It is
 * valid until the next call.  False: use value_read().
 */
extern bool value_batch_read(ValueBatch *batch, KeyVersion *version);

#endif							/* PGQ_STORE_VALUE_BATCH_H */
