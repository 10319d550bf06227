/*-------------------------------------------------------------------------
 *
 * inbox.c
 *	  The shared memory in which notifications wait for their session.
 *
 * Only the notifier adds to an inbox, so the room that it has found stays.  A
 * backend always takes everything.  So an inbox that keeps up touches one page
 * of memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/inbox.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/procsignal.h"
#include "storage/shmem.h"

#include "lockfree/gauge.h"
#include "bypass/inbox.h"

#include "util/compat.h"

typedef struct Inbox
{
	LWLock		lock;			/* for the rest */
	int			pid;			/* of its last session */
	int			signal_slot;	/* of that, for SendProcSignal() */
	bool		is_enabled;
	uint64		closed_by;		/* the number of a batch; 0: it is open */
	int			sender;
	char	   *bytes;
	Size		used;
} Inbox;

/* The bytes of all inboxes follow the array */
typedef struct Inboxes
{
	Gauge		ended_batch;	/* the number of the last one that has ended */
	Inbox		of[FLEXIBLE_ARRAY_MEMBER];	/* by process number */
} Inboxes;

static Inboxes *inboxes = NULL;

Size
inbox_shmem_size(void)
{
	return add_size(offsetof(Inboxes, of),
					mul_size(MaxBackends, sizeof(Inbox) + INBOX_BYTES));
}

/* Called with AddinShmemInitLock held.  Does not touch the bytes. */
void
inbox_shmem_init(void)
{
	bool		found;
	int			tranche;
	char	   *bytes;

	inboxes = ShmemInitStruct("pg_quorum inboxes", inbox_shmem_size(), &found);
	if (found)
		return;

	tranche = pgq_new_lock_tranche("pg_quorum inbox");
	gauge_init(&inboxes->ended_batch, 0);
	bytes = (char *) &inboxes->of[MaxBackends];
	for (int i = 0; i < MaxBackends; i++)
	{
		Inbox	   *inbox = &inboxes->of[i];

		memset(inbox, 0, sizeof(Inbox));
		LWLockInitialize(&inbox->lock, tranche);
		inbox->bytes = bytes + (Size) i * INBOX_BYTES;
	}
}

static Inbox *
lock_inbox(int procno)
{
	Assert(procno >= 0 && procno < MaxBackends);
	LWLockAcquire(&inboxes->of[procno].lock, LW_EXCLUSIVE);
	return &inboxes->of[procno];
}

void
inbox_disable(int procno)
{
	Inbox	   *inbox = lock_inbox(procno);

	inbox->is_enabled = false;
	LWLockRelease(&inbox->lock);
}

/* ---------- the backend's side ---------- */

/* before_shmem_exit callback: the next session here may not read its inbox */
static void
disable_at_exit(int code, Datum arg)
{
	inbox_disable(pgq_my_procno());
}

void
inbox_enable(void)
{
	Inbox	   *inbox;

	before_shmem_exit(disable_at_exit, (Datum) 0);
	inbox = lock_inbox(pgq_my_procno());
	inbox->pid = MyProcPid;
#if PG_VERSION_NUM >= 170000
	inbox->signal_slot = MyProcNumber;
#else
	inbox->signal_slot = MyBackendId;
#endif
	inbox->is_enabled = true;
	inbox->closed_by = 0;
	inbox->used = 0;
	LWLockRelease(&inbox->lock);
}

Size
inbox_take(char *buffer, int *sender)
{
	Inbox	   *inbox = lock_inbox(pgq_my_procno());
	Size		len = inbox->used;

	memcpy(buffer, inbox->bytes, len);
	*sender = inbox->sender;
	inbox->used = 0;
	LWLockRelease(&inbox->lock);
	return len;
}

uint64
inbox_closed_by(void)
{
	Inbox	   *inbox = lock_inbox(pgq_my_procno());
	uint64		batch = inbox->is_enabled ? inbox->closed_by : 0;

	LWLockRelease(&inbox->lock);
	return batch <= gauge_get(&inboxes->ended_batch) ? batch : 0;
}

void
inbox_reopen(uint64 batch)
{
	Inbox	   *inbox = lock_inbox(pgq_my_procno());

	if (inbox->closed_by == batch)
		inbox->closed_by = 0;
	LWLockRelease(&inbox->lock);
}

/* ---------- the notifier's side ---------- */

bool
inbox_admits(int procno, Size len)
{
	Inbox	   *inbox = lock_inbox(procno);
	bool		admits = inbox->is_enabled && inbox->closed_by == 0 &&
		len <= INBOX_BYTES - inbox->used;

	if (!admits)
		inbox->closed_by = gauge_get(&inboxes->ended_batch) + 1;
	LWLockRelease(&inbox->lock);
	return admits;
}

void
inbox_note_batch_end(void)
{
	gauge_add(&inboxes->ended_batch, 1);
}

/* Send the signal of NOTIFY.  That does nothing if the session has ended. */
static void
unlock_and_signal(Inbox *inbox)
{
	int			pid = inbox->pid;
	int			signal_slot = inbox->signal_slot;

	LWLockRelease(&inbox->lock);
	Assert(pid > 0);
	(void) SendProcSignal(pid, PROCSIG_NOTIFY_INTERRUPT, signal_slot);
}

void
inbox_put(int procno, const char *bytes, Size len)
{
	Inbox	   *inbox = lock_inbox(procno);

	Assert(len <= INBOX_BYTES - inbox->used);
	memcpy(inbox->bytes + inbox->used, bytes, len);
	inbox->used += len;
	inbox->sender = MyProcPid;
	unlock_and_signal(inbox);
}

void
inbox_ask_to_reopen(int procno)
{
	Inbox	   *inbox = lock_inbox(procno);

	if (inbox->is_enabled)
		unlock_and_signal(inbox);
	else
		LWLockRelease(&inbox->lock);
}
