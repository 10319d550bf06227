/*-------------------------------------------------------------------------
 *
 * notify_queue.c
 *	  PostgreSQL's queue of notifications, as a user of the volume.
 *
 * An application's NOTIFY stays in pg_notify until each listener has read it.
 * PostgreSQL removes the files only in a later NOTIFY, which never comes once
 * the clients have left a suspended member.  So the flusher asks for that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/notify_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/slru.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/fmgrprotos.h"

#include "lockfree/gauge.h"
#include "member/volume/notify_queue.h"
#include "member/volume/sizes.h"
#include "util/compat.h"

#define QUEUE_FOLDER		"pg_notify"
#define QUEUE_FILE_BYTES	(SLRU_PAGES_PER_SEGMENT * BLCKSZ)

/*
 * PostgreSQL writes the queue's buffers before it removes any file, and fails
 * if the volume has no byte free.  This file keeps the room for them.  Base
 * backups leave such a name out.
 */
#define SPARE_FILE			"pgsql_tmp.notify_spare"
#define SPARE_BYTES			QUEUE_FILE_BYTES

/* ---------- the listeners, of which PostgreSQL shows no list ---------- */

static Gauge *listener_pids;	/* by process number */

Size
notify_queue_shmem_size(void)
{
	return mul_size(MaxBackends, sizeof(Gauge));
}

void
notify_queue_shmem_init(void)
{
	bool		found;

	listener_pids = ShmemInitStruct("pg_quorum listeners of the queue",
									notify_queue_shmem_size(), &found);
	for (int i = 0; !found && i < MaxBackends; i++)
		gauge_init(&listener_pids[i], 0);
}

void
notify_queue_note_listener(void)
{
	gauge_set(&listener_pids[pgq_my_procno()], MyProcPid);
}

bool
notify_queue_has_listener(int pid)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		if (gauge_get(&listener_pids[i]) == (uint64) pid)
			return true;
	}
	return false;
}

/* ---------- the files ---------- */

uint64
notify_queue_bytes(void)
{
	DIR		   *folder = AllocateDir(QUEUE_FOLDER);
	struct dirent *entry;
	uint64		bytes = 0;

	while ((entry = ReadDirExtended(folder, QUEUE_FOLDER, DEBUG1)) != NULL)
	{
		if (entry->d_name[0] != '.')
			bytes += QUEUE_FILE_BYTES;
	}
	FreeDir(folder);
	return bytes;
}

static bool
make_spare(void)
{
	int			fd = BasicOpenFile(SPARE_FILE, O_RDWR | O_CREAT | PG_BINARY);
	bool		made;

	if (fd < 0)
		return false;
	made = posix_fallocate(fd, 0, SPARE_BYTES) == 0;
	close(fd);
	return made;
}

/*
 * The function that measures the queue truncates it first.  Its error must not
 * end the flusher, without which the raft worker stops.
 */
static bool
try_to_truncate(void)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool done = true;

	PG_TRY();
	{
		(void) DirectFunctionCall1(pg_notification_queue_usage, (Datum) 0);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		FlushErrorState();
		LWLockReleaseAll();
		done = false;
	}
	PG_END_TRY();
	return done;
}

void
notify_queue_trim(void)
{
	static bool has_spare = false;
	Room		room = sizes_room();

	if (!has_spare && room.usable > SPARE_BYTES)
		has_spare = make_spare();

	/* without need, the flusher should not wait for an application's NOTIFY */
	if (room.state == ROOM_AMPLE || try_to_truncate() ||
		unlink(SPARE_FILE) != 0)
		return;
	has_spare = false;
	if (try_to_truncate())
		ereport(LOG,
				(errmsg("used file \"%s\" to truncate the NOTIFY queue on a full disk",
						SPARE_FILE)));
}
