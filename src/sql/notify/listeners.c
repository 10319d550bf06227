/*-------------------------------------------------------------------------
 *
 * listeners.c
 *	  The sessions that listen, and which of them have read the last batch.
 *
 * PostgreSQL shows only how far the slowest listener is.  But a listener reads
 * the queue in a transaction.  So one that ends a transaction, and has no
 * signal left that tells it to read, has read everything, and notes that here.
 *
 * The counts only pace the notifier, and need not be exact.  LISTEN and
 * UNLISTEN count at once, even if they are rolled back.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/listeners.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "lockfree/gauge.h"
#include "sql/notify/listeners.h"

#include "util/compat.h"

typedef struct Listener
{
	Gauge		has_read;		/* the last batch; 0: it does not listen */
	Gauge		woken_by;		/* the last one that was meant for it */
} Listener;

typedef struct Listeners
{
	Gauge		batch;			/* the number of the last one, from 1 */
	Gauge		all_woken_by;
	Listener	of[FLEXIBLE_ARRAY_MEMBER];	/* by process number */
} Listeners;

static Listeners *listeners = NULL;

/* The channels of this session, in TopMemoryContext */
static List *channels = NIL;

Size
listeners_shmem_size(void)
{
	return add_size(offsetof(Listeners, of),
					mul_size(MaxBackends, sizeof(Listener)));
}

/* Called with AddinShmemInitLock held */
void
listeners_shmem_init(void)
{
	bool		found;

	listeners = ShmemInitStruct("pg_quorum listeners", listeners_shmem_size(),
								&found);
	if (found)
		return;
	gauge_init(&listeners->batch, 1);
	gauge_init(&listeners->all_woken_by, 0);
	for (int i = 0; i < MaxBackends; i++)
	{
		gauge_init(&listeners->of[i].has_read, 0);
		gauge_init(&listeners->of[i].woken_by, 0);
	}
}

static void
publish_session(void)
{
	gauge_set(&listeners->of[pgq_my_procno()].has_read,
			  channels != NIL ? gauge_get(&listeners->batch) : 0);
}

/* XactCallback */
static void
note_transaction(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_COMMIT && channels != NIL &&
		!notifyInterruptPending)
		publish_session();
}

static void
note_exit(int code, Datum arg)
{
	listeners_remove(NULL);
}

void
listeners_add(const char *channel)
{
	static bool registered = false;
	MemoryContext old;

	if (!registered)
	{
		RegisterXactCallback(note_transaction, NULL);
		on_shmem_exit(note_exit, (Datum) 0);
		registered = true;
	}
	listeners_remove(channel);
	old = MemoryContextSwitchTo(TopMemoryContext);
	channels = lappend(channels, pstrdup(channel));
	MemoryContextSwitchTo(old);
	publish_session();
}

void
listeners_remove(const char *channel)
{
	ListCell   *lc;

	foreach(lc, channels)
	{
		char	   *own = lfirst(lc);

		if (channel != NULL && strcmp(own, channel) != 0)
			continue;
		channels = foreach_delete_current(channels, lc);
		pfree(own);
		if (channels == NIL)
			publish_session();
	}
}

void
listeners_note_recipient(int procno)
{
	gauge_set(NOTIFY_WAKES_ALL || procno < 0 ? &listeners->all_woken_by :
			  &listeners->of[procno].woken_by,
			  gauge_get(&listeners->batch) + 1);
}

void
listeners_note_batch(void)
{
	gauge_add(&listeners->batch, 1);
}

ListenerCount
listeners_count(void)
{
	uint64		all_woken_by = gauge_get(&listeners->all_woken_by);
	ListenerCount count = {0};

	for (int i = 0; i < MaxBackends; i++)
	{
		uint64		has_read = gauge_get(&listeners->of[i].has_read);
		uint64		woken_by = gauge_get(&listeners->of[i].woken_by);

		count.all += has_read != 0;
		count.behind += has_read != 0 && has_read < Max(woken_by, all_woken_by);
	}
	return count;
}
