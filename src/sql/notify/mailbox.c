/*-------------------------------------------------------------------------
 *
 * mailbox.c
 *	  Mailboxes, in which the notifier leaves the payloads for sessions.
 *
 * A mailbox has a cursor, and the payloads before it that its backend has not
 * taken yet.  Both change together, under its lock.  So either side can close
 * it at any time, and the backend reads on from the cursor without a gap.  An
 * idle session has a subscription in place of the cursor; see wake/.
 *
 * A backend always takes all payloads, and the next ones begin at the front.
 * So a mailbox that keeps up touches one page of memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/mailbox.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/wait_event.h"

#include "lockfree/gauge.h"
#include "lockfree/parking.h"
#include "member/member.h"
#include "member/shmem/wakeup.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/registry.h"

#include "util/compat.h"

StaticAssertDecl(2 * WATCH_MAX_KEY_BYTES < MAILBOX_BYTES,
				 "the longest range must fit in a mailbox");

typedef struct Mailbox
{
	Parking		parking;
	LWLock		lock;			/* for the rest */
	uint32		serial;			/* counts openings and closings; odd: open */
	uint32		seen;			/* the serial that the notifier knows */
	bool		news;			/* payloads, or closed */
	Oid			role;
	WatchCursor cursor;
	char	   *subscription;	/* NULL for a stream */
	Size		subscription_len;
	char	   *bytes;			/* key and end, or subscription; payloads */
	Size		front;			/* where the payloads begin */
	Size		used;
} Mailbox;

/* The bytes of all mailboxes follow the array */
typedef struct Mailboxes
{
	Gauge		generation;
	Gauge		progress;		/* the revision that the notifier has seen */
	slock_t		mutex;			/* for the next two */
	uint64		complete_generation;
	int64		complete_revision;
	Mailbox		of[FLEXIBLE_ARRAY_MEMBER];	/* by process number */
} Mailboxes;

static Mailboxes *mailboxes = NULL;

/* The first generation that has this backend's open mailbox */
static uint64 my_generation = 0;

Size
mailbox_shmem_size(void)
{
	return add_size(offsetof(Mailboxes, of),
					mul_size(MaxBackends, sizeof(Mailbox) + MAILBOX_BYTES));
}

/* Called with AddinShmemInitLock held.  Does not touch the bytes. */
void
mailbox_shmem_init(void)
{
	bool		found;
	int			tranche;

	mailboxes = ShmemInitStruct("pg_quorum mailboxes", mailbox_shmem_size(),
								&found);
	if (found)
		return;

	tranche = pgq_new_lock_tranche("pg_quorum mailbox");
	gauge_init(&mailboxes->generation, 1);
	gauge_init(&mailboxes->progress, 0);
	SpinLockInit(&mailboxes->mutex);
	mailboxes->complete_generation = 0;
	for (int i = 0; i < MaxBackends; i++)
	{
		Mailbox    *box = &mailboxes->of[i];

		LWLockInitialize(&box->lock, tranche);
		parking_init(&box->parking);
		box->serial = box->seen = 0;
		box->bytes = (char *) &mailboxes->of[MaxBackends] +
			(Size) i * MAILBOX_BYTES;
	}
}

static bool
is_open(Mailbox *box)
{
	return box->serial % 2 == 1;
}

/* ----------------------------------------------------------------
 *	The backend's side
 * ----------------------------------------------------------------
 */

static Mailbox *
my_mailbox(void)
{
	return &mailboxes->of[pgq_my_procno()];
}

bool
mailbox_is_served(void)
{
	return watch_registry->notifier_procno >= 0 &&
		member_published_revision() > 0;
}

static void
open_and_unlock(Mailbox *box, Size front)
{
	Assert(!is_open(box));
	box->used = box->front = front;
	box->news = false;
	box->serial++;
	LWLockRelease(&box->lock);
	my_generation = gauge_add(&mailboxes->generation, 1);
	registry_wake_notifier();
}

bool
mailbox_open(const WatchCursor *cursor)
{
	Mailbox    *box = my_mailbox();
	const WatchRange *range = &cursor->range;

	Assert(range->key_len + range->end_len <= 2 * WATCH_MAX_KEY_BYTES);
	if (!mailbox_is_served())
		return false;

	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	box->role = GetUserId();
	box->cursor = *cursor;
	box->cursor.range.key = box->bytes;
	box->cursor.range.end = box->bytes + range->key_len;
	memcpy(box->bytes, range->key, range->key_len);
	if (range->end_len > 0)
		memcpy(box->bytes + range->key_len, range->end, range->end_len);
	box->subscription = NULL;
	open_and_unlock(box, (Size) range->key_len + range->end_len);
	return true;
}

void
mailbox_subscribe(const void *subscription, Size len, char *overflow)
{
	Mailbox    *box = my_mailbox();

	Assert(overflow != NULL || len <= MAILBOX_SUBSCRIPTION_BYTES);
	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	box->subscription = overflow != NULL ? overflow : box->bytes;
	box->subscription_len = len;
	memcpy(box->subscription, subscription, len);
	open_and_unlock(box, overflow != NULL ? 0 : len);
}

bool
mailbox_is_open(void)
{
	Mailbox    *box = my_mailbox();
	bool		result;

	LWLockAcquire(&box->lock, LW_SHARED);
	result = is_open(box);
	LWLockRelease(&box->lock);
	return result;
}

/* In this order, since the notifier fills a mailbox before it notes that */
int64
mailbox_taken_until(void)
{
	Mailbox    *box = my_mailbox();
	int64		revision = 0;

	SpinLockAcquire(&mailboxes->mutex);
	if (mailboxes->complete_generation >= my_generation)
		revision = mailboxes->complete_revision;
	SpinLockRelease(&mailboxes->mutex);

	LWLockAcquire(&box->lock, LW_SHARED);
	if (!is_open(box) || box->news)
		revision = 0;
	LWLockRelease(&box->lock);
	return revision;
}

/* The notifier looks within a second, or when the mailbox is opened again. */
void
mailbox_close(void)
{
	Mailbox    *box = my_mailbox();

	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	if (is_open(box))
		box->serial++;
	LWLockRelease(&box->lock);
	gauge_add(&mailboxes->generation, 1);
}

bool
mailbox_take(char *payloads, Size *len, WatchCursor *cursor)
{
	Mailbox    *box = my_mailbox();
	bool		more;

	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	*len = box->used - box->front;
	memcpy(payloads, box->bytes + box->front, *len);
	box->used = box->front;
	if (cursor != NULL)
	{
		cursor->next = box->cursor.next;
		cursor->history = box->cursor.history;
	}
	box->news = false;
	more = is_open(box);
	LWLockRelease(&box->lock);
	return more;
}

/* *seen: does the notifier know this mailbox? */
static bool
has_news(Mailbox *box, bool *seen)
{
	bool		news;

	LWLockAcquire(&box->lock, LW_SHARED);
	news = box->news;
	*seen = box->seen == box->serial;
	LWLockRelease(&box->lock);
	return news;
}

bool
mailbox_wait(void)
{
	static uint32 wait_event = 0;
	Mailbox    *box = my_mailbox();
	int64		published = member_published_revision();
	uint32		ticket = parking_ticket(&box->parking);
	bool		seen;

	if (has_news(box, &seen))
		return true;
	park(&box->parking, ticket, 1, WATCH_LOOK_MS,
		 pgq_wait_event(&wait_event, "QuorumRevision"));
	if (has_news(box, &seen))
		return true;

	/*
	 * The notifier has had the whole sleep to see this mailbox and to reach
	 * that revision.  It may wait for another session's NOTIFY, for example.
	 * Without a revision it does nothing at all.
	 */
	if (published <= 0 || !seen ||
		(int64) gauge_get(&mailboxes->progress) < published)
		mailbox_close();
	return false;
}

/* ----------------------------------------------------------------
 *	The notifier's side
 * ----------------------------------------------------------------
 */

uint64
mailbox_generation(void)
{
	return gauge_get(&mailboxes->generation);
}

bool
mailbox_has_changed(const MailboxRef *ref)
{
	Mailbox    *box = &mailboxes->of[ref->procno];
	bool		changed;

	LWLockAcquire(&box->lock, LW_SHARED);
	changed = box->serial != ref->serial;
	LWLockRelease(&box->lock);
	return changed;
}

/* Returns the mailbox with its lock held, or NULL if it has been closed. */
static Mailbox *
lock_open_mailbox(const MailboxRef *ref)
{
	Mailbox    *box = &mailboxes->of[ref->procno];

	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	if (is_open(box) && box->serial == ref->serial)
		return box;
	LWLockRelease(&box->lock);
	return NULL;
}

/* A backend that has not taken its last news is awake already. */
static void
unlock_and_wake(Mailbox *box)
{
	bool		first = !box->news;
	bool		idle = box->subscription != NULL;

	box->news = true;
	LWLockRelease(&box->lock);
	if (first && idle)
		wake_procno((int) (box - mailboxes->of));
	else if (first)
		unpark(&box->parking, 1);
}

static void
copy_order(const Mailbox *box, MailboxOrder *order)
{
	char	   *bytes;

	if (box->subscription != NULL)
	{
		order->subscription = memcpy(palloc(box->subscription_len),
									 box->subscription, box->subscription_len);
		return;
	}
	bytes = memcpy(palloc(box->front), box->bytes, box->front);
	*order = (MailboxOrder) {NULL, box->cursor, box->role};
	order->cursor.range.key = bytes;
	order->cursor.range.end = bytes + box->cursor.range.key_len;
}

bool
mailbox_renew(MailboxRef *ref, MailboxOrder *order)
{
	Mailbox    *box = &mailboxes->of[ref->procno];
	bool		opened;

	LWLockAcquire(&box->lock, LW_EXCLUSIVE);
	opened = is_open(box);
	if (opened && box->subscription != NULL && box->seen == box->serial)
	{
		ref->serial = ++box->serial;
		unlock_and_wake(box);
		return false;
	}
	ref->serial = box->seen = box->serial;
	if (opened)
		copy_order(box, order);
	LWLockRelease(&box->lock);
	return opened;
}

bool
mailbox_put(const MailboxRef *ref, const HubEvents *events,
			const WatchCursor *cursor)
{
	int			n = events != NULL ? events->n : 0;
	Size		len = 0;
	Mailbox    *box;

	for (int i = 0; i < n; i++)
		len += events->items[i]->len;
	box = lock_open_mailbox(ref);
	if (box == NULL)
		return false;

	box->cursor.history = cursor->history;
	if (n > 0 && len > MAILBOX_BYTES - box->used)
	{
		box->cursor.next = events->items[0]->position;
		box->serial++;
		unlock_and_wake(box);
		return false;
	}
	box->cursor.next = cursor->next;
	for (int i = 0; i < n; i++)
	{
		const HubEvent *event = events->items[i];

		memcpy(box->bytes + box->used, event->data, event->len);
		box->used += event->len;
	}
	if (n > 0)
		unlock_and_wake(box);
	else
		LWLockRelease(&box->lock);
	return true;
}

bool
mailbox_append(const MailboxRef *ref, const void *bytes, Size len)
{
	Mailbox    *box = lock_open_mailbox(ref);
	bool		fits;

	if (box == NULL)
		return false;
	fits = len <= MAILBOX_BYTES - box->used;
	if (fits)
	{
		memcpy(box->bytes + box->used, bytes, len);
		box->used += len;
	}
	else
		box->serial++;
	unlock_and_wake(box);
	return fits;
}

void
mailbox_give_up(const MailboxRef *ref)
{
	Mailbox    *box = lock_open_mailbox(ref);

	if (box == NULL)
		return;
	box->serial++;
	unlock_and_wake(box);
}

void
mailbox_note_progress(int64 revision)
{
	gauge_set(&mailboxes->progress, (uint64) revision);
}

void
mailbox_note_complete(uint64 generation, int64 revision)
{
	SpinLockAcquire(&mailboxes->mutex);
	mailboxes->complete_generation = generation;
	mailboxes->complete_revision = revision;
	SpinLockRelease(&mailboxes->mutex);
}
