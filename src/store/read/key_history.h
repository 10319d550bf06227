/*-------------------------------------------------------------------------
 *
 * key_history.h
 *	  The last changes of one key, the newest first.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/key_history.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_READ_KEY_HISTORY_H
#define PGQ_STORE_READ_KEY_HISTORY_H

#include "store/store.h"

typedef struct KeyChange
{
	int64		revision;
	int64		version;		/* 0: a deletion */
} KeyChange;

typedef struct KeyHistory
{
	KeyChange  *changes;
	int			nchanges;
	bool		has_more;		/* than the limit */
	bool		is_cut;			/* a compaction may have removed earlier ones */
	int64		compacted_revision;
} KeyHistory;

/*
 * Read up to limit changes that are not after a revision, which is 0 for the
 * present.  The last one may be older than the compacted revision.  The errors
 * are those of a range.
 */
extern StoreError store_key_history(Relation tree, const StoreCaller *caller,
									ProtobufCBinaryData key, int64 revision,
									int limit, KeyHistory *history);

#endif							/* PGQ_STORE_READ_KEY_HISTORY_H */
