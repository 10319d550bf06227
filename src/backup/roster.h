/*-------------------------------------------------------------------------
 *
 * roster.h
 *	  The members of an etcd cluster, from its database and its WAL.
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

#include "backup/etcd_dir.h"
#include "backup/wal.h"
#include "bolt/reader.h"

/*
 * Fill in dir->members and dir->removed.  Returns NULL, or a sentence that says
 * what is wrong.
 */
extern const char *roster_read(EtcdDir *dir, BoltReader *reader,
							   const EtcdWal *wal);

#endif							/* PGQ_BACKUP_ROSTER_H */
