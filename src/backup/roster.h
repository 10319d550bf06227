/*-------------------------------------------------------------------------
 *
 * roster.h
 *	  The members of an etcd cluster, from a .snap file and its WAL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/roster.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_ROSTER_H
#define PGQ_BACKUP_ROSTER_H

#include "backup/wal.h"
#include "bolt/reader.h"

/*
 * Find the members as of the end of the log, Etcdserverpb__Member * in the
 * order of their ids.  snapshot is NULL if there is none.  Returns NULL, or a
 * sentence that says what is wrong.
 */
extern const char *roster_read(const Etcdwal__RaftSnapshot *snapshot,
							   const EtcdWal *wal, BoltReader *database,
							   List **members);

#endif							/* PGQ_BACKUP_ROSTER_H */
