/*-------------------------------------------------------------------------
 *
 * v2_keys.h
 *	  Looks for keys that clients have written with etcd's API v2.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/v2_keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_V2_KEYS_H
#define PGQ_BACKUP_V2_KEYS_H

#include "backup/wal.h"

/* One that they have not deleted, or NULL.  snapshot may be NULL. */
extern const char *v2_keys_find(const Etcdwal__RaftSnapshot *snapshot,
								const EtcdWal *wal);

#endif							/* PGQ_BACKUP_V2_KEYS_H */
