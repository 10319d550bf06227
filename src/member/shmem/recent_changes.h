/*-------------------------------------------------------------------------
 *
 * recent_changes.h
 *	  The keys of the latest changes, which outlast a compaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/recent_changes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_RECENT_CHANGES_H
#define PGQ_MEMBER_RECENT_CHANGES_H

#include "store/writer.h"
#include "util/bytes.h"

/* For member/shmem.c */
extern Size recent_changes_shmem_size(void);
extern void recent_changes_shmem_init(void);

/* The raft worker has opened its store: forget all changes, and note its own. */
extern void recent_changes_start(Store *store);

/*
 * A revision up to which no key of a range is known to have changed after the
 * revision "seen"; at least that one.  It can be above the published revision,
 * and holds only up to there.  The range is as in etcd.
 */
extern int64 recent_changes_skip(int64 seen, ProtobufCBinaryData key,
								 ProtobufCBinaryData end);

#endif							/* PGQ_MEMBER_RECENT_CHANGES_H */
