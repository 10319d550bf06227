/*-------------------------------------------------------------------------
 *
 * last_snapshot.h
 *	  The snapshot file that a member in etcd's place leaves when it stops.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/last_snapshot.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LAST_SNAPSHOT_H
#define PGQ_MEMBER_LAST_SNAPSHOT_H

#include "utils/relcache.h"

/* Before the first turn of a raft worker */
extern void last_snapshot_remove(void);

/* After its last turn, in a transaction.  If it saves none, it logs why. */
extern void last_snapshot_save(Relation tree);

#endif							/* PGQ_MEMBER_LAST_SNAPSHOT_H */
