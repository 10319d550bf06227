/*-------------------------------------------------------------------------
 *
 * wal_ahead.c
 *	  Making the next file of the WAL before it is needed.
 *
 * If PostgreSQL has no old file to reuse, it fills a new one with zeroes, and
 * all writes wait meanwhile.  So a thread of the flusher makes the file ahead.
 * If that fails or comes too late, PostgreSQL makes it as usual.
 *
 * The zeroes spare each flush a change of the file system's metadata, but they
 * double the bytes written.  That pays only if the file takes many flushes.
 * Otherwise its space is merely reserved.  Either way it has its blocks, even
 * if the disk runs full later.
 *
 * An instance with other tables is left alone, since the flushes of their
 * commits are not counted here.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/wal_ahead.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "common/file_perm.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/volume/disks.h"
#include "member/volume/wal_ahead.h"
#include "settings/tool.h"
#include "util/thread.h"

/* PostgreSQL removes files with this prefix after a crash */
#define TEMP_PATH			XLOGDIR "/xlogtemp.pg_quorum"

/* An estimate of what a journal writes for a change of metadata */
#define METADATA_BYTES		(16 * 1024)

/* A flush waits behind at most so many zeroes in the queue of the disk */
#define PIECE_BYTES			(256 * 1024)

typedef enum JobState
{
	JOB_NONE,
	JOB_RUNNING,				/* only the thread ends this state */
	JOB_DONE,
	JOB_FAILED
} JobState;

static struct
{
	JobState	state;			/* under the mutex */
	XLogSegNo	number;			/* of the file that was begun last */
	bool		wants_zeroes;
}			job;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static bool owns_instance;

/* The end of the WAL and the count of flushes, at the last decision */
static XLogRecPtr sampled_end;
static uint64 sampled_flushes;

static JobState
get_state(void)
{
	JobState	state;

	pthread_mutex_lock(&mutex);
	state = job.state;
	pthread_mutex_unlock(&mutex);
	return state;
}

static void
set_state(JobState state)
{
	pthread_mutex_lock(&mutex);
	job.state = state;
	pthread_mutex_unlock(&mutex);
}

/* ---------- the thread, which calls nothing of PostgreSQL ---------- */

static bool
write_zeroes(int fd)
{
	static char zeroes[XLOG_BLCKSZ];

	for (int end = XLOG_BLCKSZ; end <= wal_segment_size; end += XLOG_BLCKSZ)
	{
		if (write(fd, zeroes, XLOG_BLCKSZ) != XLOG_BLCKSZ)
			return false;
		if (end % PIECE_BYTES == 0 &&
			sync_file_range(fd, end - PIECE_BYTES, PIECE_BYTES,
							SYNC_FILE_RANGE_WRITE |
							SYNC_FILE_RANGE_WAIT_AFTER) != 0)
			return false;
	}
	return true;
}

/* Not every file system can reserve space */
static bool
allocate(int fd)
{
	if (!job.wants_zeroes && fallocate(fd, 0, 0, wal_segment_size) == 0)
		return true;
	return write_zeroes(fd);
}

static void *
make_file(void *arg)
{
	int			fd = open(TEMP_PATH, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
						  pg_file_create_mode);
	bool		made = fd >= 0 && allocate(fd) && fsync(fd) == 0;

	if (fd >= 0 && close(fd) != 0)
		made = false;
	set_state(made ? JOB_DONE : JOB_FAILED);
	return NULL;
}

/* ---------- the flusher ---------- */

static void
get_path(char *path, XLogSegNo number)
{
	XLogFilePath(path, GetWALInsertionTimeLine(), number, wal_segment_size);
}

/* Is this file missing, and has the WAL not passed it? */
static bool
is_needed(XLogSegNo number)
{
	char		path[MAXPGPATH];

	get_path(path, number);
	if (access(path, F_OK) == 0 || errno != ENOENT)
		return false;
	return number >= GetXLogInsertRecPtr() / wal_segment_size;
}

/*
 * The file must not take the member into its reserve, even if PostgreSQL makes
 * the same one meanwhile, and the store grows.
 */
static bool
has_room_for(XLogSegNo number)
{
	Room		room = disk_room(disk_measure(XLOGDIR));
	uint64		size = wal_segment_size;

	return (number + 1) * size <= gauge_get(&member_shared->wal_limit) &&
		room.spare >= (int64) (3 * size);
}

/*
 * Give the file its name.  PostgreSQL names files under ControlFileLock, so
 * none is replaced.  WALWriteLock keeps records out of the file until the name
 * is durable.  XLogWrite() takes the two locks in the same order.
 */
static void
install_file(void)
{
	char		path[MAXPGPATH];

	get_path(path, job.number);
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	LWLockAcquire(ControlFileLock, LW_EXCLUSIVE);
	if (is_needed(job.number) && durable_rename(TEMP_PATH, path, LOG) != 0)
		(void) unlink(path);
	LWLockRelease(ControlFileLock);
	LWLockRelease(WALWriteLock);
}

static void
end_job(void)
{
	(void) unlink(TEMP_PATH);
	set_state(JOB_NONE);
}

static void
begin_job(XLogSegNo number, bool wants_zeroes)
{
	job.number = number;
	job.wants_zeroes = wants_zeroes;
	set_state(JOB_RUNNING);
	if (!thread_start(make_file, NULL))
		end_job();
}

static uint64
count_flushes(void)
{
	MemberStats stats;

	member_get_stats(&stats);
	return stats.counters[STAT_FSYNCS] + stats.counters[STAT_FLUSHER_FSYNCS];
}

/* After each stretch of WAL, whose flushes tell whether zeroes would pay */
static void
consider_next_file(void)
{
	XLogRecPtr	end = GetXLogInsertRecPtr();
	XLogSegNo	next = end / wal_segment_size + 1;
	uint64		flushes;
	bool		wants_zeroes;

	if (end - sampled_end < WAL_STRETCH_BYTES)
		return;
	flushes = count_flushes();
	wants_zeroes =
		flushes - sampled_flushes >= (end - sampled_end) / METADATA_BYTES;
	sampled_end = end;
	sampled_flushes = flushes;
	if (next != job.number && is_needed(next) && has_room_for(next))
		begin_job(next, wants_zeroes);
}

void
wal_ahead_init(void)
{
	owns_instance = tool_owns_instance();
	sampled_end = GetXLogInsertRecPtr();
	sampled_flushes = count_flushes();
	(void) unlink(TEMP_PATH);
}

bool
wal_ahead_run(void)
{
	JobState	state = get_state();

	if (state == JOB_RUNNING)
		return true;
	if (state == JOB_DONE)
		install_file();
	if (state != JOB_NONE)
		end_job();
	if (owns_instance && wal_init_zero && enableFsync)
		consider_next_file();
	return get_state() != JOB_NONE;
}
