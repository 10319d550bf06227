/*-------------------------------------------------------------------------
 *
 * replay.h
 *	  Turns the entries in etcd's WAL into commands of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/replay.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_REPLAY_H
#define PGQ_BACKUP_REPLAY_H

#include "backup/load.h"
#include "backup/wal.h"

/* Begin to read the WAL that belongs to a database */
extern EtcdWal *replay_begin(Load *load);

/*
 * Add the writes that only the WAL has to the contents of a database.  Returns
 * the reasons why that cannot be done, as char * that also say what to do.
 * *nospace tells whether etcd has that alarm.
 */
extern List *replay_wal(Load *load, const EtcdWal *wal, bool *nospace);

/*
 * The same for segments that a client has sent, ProtobufCBinaryData * in their
 * order.  Each has this magic, the size of the file in four big-endian bytes,
 * and the file without the zeros at its end.  Returns NULL, or one reason.
 */
#define REPLAY_SEGMENT_MAGIC	"PGQWAL\001"

extern const char *replay_segments(Load *load, List *segments);

#endif							/* PGQ_BACKUP_REPLAY_H */
