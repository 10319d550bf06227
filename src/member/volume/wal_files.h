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

#include "room/room.h"

/* The files from the last checkpoint on, including the spare ones */
typedef struct WalFiles
{
	TimeLineID	timeline;
	uint64		first;			/* their numbers */
	uint64		last;
	uint64		bytes;
} WalFiles;

extern WalFiles wal_files_list(void);

/*
 * Remove spare files, also from the list, and request a checkpoint, as the room
 * requires.  Returns the position that the WAL should not pass for now.
 */
extern XLogRecPtr wal_files_fit(WalFiles *files, WalRoom room);

#endif							/* PGQ_MEMBER_WAL_FILES_H */
