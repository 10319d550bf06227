/*-------------------------------------------------------------------------
 *
 * wal_files.h
 *	  Keeping the files of the WAL within their share of the volume.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/wal_files.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WAL_FILES_H
#define PGQ_MEMBER_WAL_FILES_H

#include "access/xlogdefs.h"

/*
 * Remove spare files and request a checkpoint, as the free bytes of the volume
 * require.  Returns the position that the WAL should not pass for now.
 */
extern XLogRecPtr wal_files_fit(uint64 free_bytes, uint64 reserve);

#endif							/* PGQ_MEMBER_WAL_FILES_H */
