/*-------------------------------------------------------------------------
 *
 * read.h
 *	  Functions shared by the files that implement reads.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/read.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_READ_H
#define PGQ_STORE_READ_H

#include "store/auth/access.h"
#include "store/mvcc/txn.h"

extern void read_head(Relation tree, MetaHead *head);
extern void read_revisions(Relation tree, int64 *revision, int64 *compacted);
extern void read_view(StoreView *view, Relation tree);

/* auth/access.c */
extern StoreError access_check(Relation tree, const StoreCaller *caller,
							   const MetaHead *head,
							   StoreAccess access, const char *key,
							   uint32 key_len,
							   const char *range_end, uint32 range_end_len);

extern StoreError read_check_txn_access(Relation tree,
										const StoreCaller *caller,
										const MetaHead *head,
										const Etcdserverpb__TxnRequest *txn);

/* stretch.c */
extern ProtobufCBinaryData view_last_keys(const StoreView *view,
										  const Etcdserverpb__RangeRequest *request,
										  int64 revision, int64 wanted);

/* range_slices.c: a copy in the current memory context */
extern StoreCaller *caller_copy(const StoreCaller *caller);

extern StoreError read_check_range(const StoreView *view,
								   const StoreCaller *caller,
								   ProtobufCBinaryData key,
								   ProtobufCBinaryData end, int64 wanted,
								   int64 *revision, StoreRangeInfo *info);
extern StoreError read_verify(Relation tree, uint32 generation, int64 revision,
							  int64 *compacted);
extern int64 read_lowest_revision(const Etcdserverpb__TxnRequest *txn,
								  int64 latest);

#endif							/* PGQ_STORE_READ_H */
