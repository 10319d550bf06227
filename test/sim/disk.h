/*-------------------------------------------------------------------------
 *
 * disk.h
 *	  The disk of a server: its WAL, and the pages of the two relations.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/disk.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_DISK_H
#define PGQ_SIM_DISK_H

#include "lib/stringinfo.h"
#include "storage/buf.h"
#include "utils/rel.h"

#include "member/reports/ages_file.h"
#include "sim.h"

/* A relation, as long as its server is up */
typedef struct SimFile
{
	RelationData relation;		/* must be first */
	FormData_pg_class class;
	StorageKind kind;
	SimServer  *server;
	BlockNumber nblocks;
	Buffer	   *buffers;		/* by block; InvalidBuffer: still zeroes */
} SimFile;

typedef struct SimDisk
{
	StringInfoData wal;			/* all of it, since the disk was empty */
	XLogRecPtr	flushed;
	SimFile    *files[2];		/* by StorageKind */

	uint64		fence;			/* the number in pg_quorum.identity; 0: no
								 * file */
	bool		is_copy;		/* that file was restored from a backup */
	bool		closed;			/* it says that the server was shut down */
	Ages		ages;			/* in pg_quorum.ages; zeroes: no file */
	int			ages_writes;

	ClockTime	flush_time;		/* what a flush usually takes */
	bool		is_even;		/* each takes just that */
	int64		bandwidth;		/* in bytes a second; 0: no limit */
	ClockTime	hangs_until;
	bool		writes_hang;	/* then too, and not only flushes */
	uint64		free_bytes;
	bool		wal_is_full;	/* until a checkpoint ends */
} SimDisk;

/* ---------- disk.c ---------- */

extern SimDisk *disk_create(void);
extern SimDisk *disk_copy(const SimDisk *disk);
extern XLogRecPtr disk_wal_end(const SimDisk *disk);

/* In a process of the server: wait until the WAL is durable up to here */
extern void disk_flush(XLogRecPtr lsn);

/* In the raft worker: wait if the disk does not take its writes */
extern void disk_await_writes(void);

/* Log that a file gets shorter, flush, and cut it */
extern void disk_truncate(SimFile *file, BlockNumber nblocks);

/* While its server is down: fill a page with zeroes */
extern void disk_zero_page(SimDisk *disk, StorageKind kind, BlockNumber block);

/* Lose some or all of the WAL that was not flushed, and all pages */
extern void disk_crash(SimServer *server);

/* Make the pages from the WAL */
extern void disk_recover(SimServer *server);

/* ---------- buffers.c ---------- */

extern SimFile *file_create(SimServer *server, StorageKind kind);
extern void file_truncate(SimFile *file, BlockNumber nblocks);

/* The page of a block; the file is extended to it */
extern char *file_page(SimFile *file, BlockNumber block);
extern SimFile *buffer_file(Buffer buffer);

/* After an ERROR: release the content locks of the present process */
extern void buffers_unlock_all(void);

/* The relations of the present server */
#define SIM_TREE	(&sim.server->disk->files[STORAGE_TREE]->relation)
#define SIM_LOG		(&sim.server->disk->files[STORAGE_LOG]->relation)

#endif							/* PGQ_SIM_DISK_H */
