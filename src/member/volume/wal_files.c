/*-------------------------------------------------------------------------
 *
 * wal_files.c
 *	  Keeping the files of the WAL within their share of the volume.
 *
 * PostgreSQL makes a new file only when the WAL since the last checkpoint has
 * used up those that it has.  So a limit on that distance is a limit on the
 * files, whatever max_wal_size says.
 *
 * Older files, which an archiver or a replication slot retains, count like
 * anybody's files.  No checkpoint would free them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/wal_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "postmaster/bgwriter.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "member/state/timeouts.h"
#include "member/volume/wal_files.h"
#include "util/clock.h"

/* Its name before PostgreSQL 19 */
#ifndef CHECKPOINT_FAST
#define CHECKPOINT_FAST			CHECKPOINT_IMMEDIATE
#endif

WalFiles
wal_files_list(void)
{
	WalFiles	files = {.timeline = GetWALInsertionTimeLine()};
	DIR		   *dir;
	const struct dirent *entry;
	XLogRecPtr	redo;
	TimeLineID	timeline;

	/* despite its name, that is the last complete checkpoint */
	GetOldestRestartPoint(&redo, &timeline);
	files.first = files.last = redo / wal_segment_size;
	dir = AllocateDir(XLOGDIR);
	while ((entry = ReadDir(dir, XLOGDIR)) != NULL)
	{
		XLogSegNo	number;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &number, wal_segment_size);
		if (timeline != files.timeline || number < files.first)
			continue;
		files.last = Max(files.last, number);
		files.bytes += wal_segment_size;
	}
	FreeDir(dir);
	return files;
}

/* Is the WAL still more than a file away from this one? */
static bool
is_spare(XLogSegNo number)
{
	return number > GetXLogInsertRecPtr() / wal_segment_size + 1;
}

/*
 * PostgreSQL would keep a recycled file until it has filled it.  It opens one
 * for writing only under WALWriteLock, and makes it anew if it is missing.  Our
 * descriptor puts off the freeing of the blocks until that lock is released.
 */
static void
remove_spare(TimeLineID timeline, XLogSegNo number)
{
	char		path[MAXPGPATH];
	int			fd;

	XLogFilePath(path, timeline, number, wal_segment_size);
	fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);
	if (fd < 0)
		return;
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	if (is_spare(number))
		(void) unlink(path);
	LWLockRelease(WALWriteLock);
	CloseTransientFile(fd);
}

/* Not at each look: a request during a checkpoint causes another one */
static void
request_checkpoint(XLogSegNo first)
{
	static XLogSegNo requested_for = 0;
	static ClockTime requested_at = 0;

	if (first == requested_for &&
		!clock_exceeds(requested_at, clock_now(), RECHECK_MS))
		return;
	requested_for = first;
	requested_at = clock_now();
	RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE);
}

XLogRecPtr
wal_files_fit(WalFiles *files, WalRoom room)
{
	uint64		file = wal_segment_size;
	XLogRecPtr	start = files->first * file;

	if (room.allowance == ROOM_UNLIMITED)
		return PG_UINT64_MAX;
	while (files->last >= files->first + room.kept / file &&
		   is_spare(files->last))
	{
		remove_spare(files->timeline, files->last);
		files->last--;
		files->bytes -= Min(file, files->bytes);
	}
	if (GetXLogInsertRecPtr() - start >= room.checkpoint_at)
		request_checkpoint(files->first);
	return start + room.allowance;
}
