/*-------------------------------------------------------------------------
 *
 * writeback.c
 *	  Making the kernel write the store's changed pages.
 *
 * PostgreSQL's own way is backend_flush_after.  But the kernel may make the
 * caller wait for other writes, and neither the raft worker nor a flush of the
 * WAL must wait for that.  So a thread of the flusher does it, which calls
 * nothing of PostgreSQL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/writeback.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "miscadmin.h"

#include "member/upkeep/writeback.h"
#include "util/thread.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* While this is true, first_segment belongs to the thread */
static bool running;
static char first_segment[MAXPGPATH];

/* Returns the value before */
static bool
set_running(bool value)
{
	bool		before;

	pthread_mutex_lock(&mutex);
	before = running;
	running = value;
	pthread_mutex_unlock(&mutex);
	return before;
}

/*
 * The file may have been removed or replaced meanwhile.  That is harmless: a
 * missing file is skipped, and another file under its name is only written
 * somewhat sooner.  Errors are left to the next checkpoint, which syncs it.
 */
static void *
writeback_main(void *arg)
{
	char		path[MAXPGPATH + 16];
	int			segment = 0;
	int			fd;

	strlcpy(path, first_segment, sizeof(path));
	while ((fd = open(path, O_RDONLY | O_CLOEXEC)) >= 0)
	{
		(void) sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
		close(fd);
		snprintf(path, sizeof(path), "%s.%d", first_segment, ++segment);
	}
	(void) set_running(false);
	return NULL;
}

/*
 * writeback_start() -- begin with all segments of the relation file at path.
 *
 * Returns false if that is not possible now, above all because the last call
 * is still at work.
 */
bool
writeback_start(const char *path)
{
	if (!enableFsync)
		return true;
	if (set_running(true))
		return false;
	strlcpy(first_segment, path, sizeof(first_segment));
	if (thread_start(writeback_main, NULL))
		return true;
	(void) set_running(false);
	return false;
}
