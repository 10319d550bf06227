/*-------------------------------------------------------------------------
 *
 * mailbox.h
 *	  Mailboxes, in which the notifier leaves the payloads for sessions.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/mailbox.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_MAILBOX_H
#define PGQ_NOTIFY_MAILBOX_H

#include "watch/hub.h"

/* Room for the bounds of a range and for payloads, each with its zero byte */
#define MAILBOX_BYTES			(32 * 1024)

/* So much of it can be a subscription, in place of the range */
#define MAILBOX_SUBSCRIPTION_BYTES	(MAILBOX_BYTES / 2)

extern Size mailbox_shmem_size(void);
extern void mailbox_shmem_init(void);

/* ---------- for a backend, which has one mailbox ---------- */

/* Is there a notifier that fills mailboxes? */
extern bool mailbox_is_served(void);

/*
 * Asks the notifier for the events after the cursor, as far as the current
 * user may read them.  Returns false if there is no notifier to do so.  The
 * caller must close the mailbox after an error, and at its exit.
 */
extern bool mailbox_open(const WatchCursor *cursor);
extern void mailbox_close(void);
extern bool mailbox_is_open(void);

/*
 * Opens the mailbox with a subscription, which is copied.  For a long one,
 * overflow is shared memory that stays until the mailbox is closed, otherwise
 * NULL.  News set the backend's latch.
 */
extern void mailbox_subscribe(const void *subscription, Size len, char *overflow);

/* A revision up to which all its payloads have been taken, or 0 */
extern int64 mailbox_taken_until(void);

/*
 * Moves the payloads to a buffer of MAILBOX_BYTES, sets *len, and puts the
 * cursor, if any, behind them.  Returns false if the mailbox is closed: these
 * were the last ones.
 */
extern bool mailbox_take(char *payloads, Size *len, WatchCursor *cursor);

/*
 * Sleeps until there is something to take, for at most WATCH_LOOK_MS.  Returns
 * false if there is nothing.  Closes the mailbox if the notifier has stalled.
 */
extern bool mailbox_wait(void);

/* ---------- for the notifier ---------- */

/* One period in which a mailbox is open */
typedef struct MailboxRef
{
	int			procno;
	uint32		serial;
} MailboxRef;

/* Changes whenever a backend has opened or closed its mailbox */
extern uint64 mailbox_generation(void);

/* Has the mailbox been opened or closed since the reference was renewed? */
extern bool mailbox_has_changed(const MailboxRef *ref);

/* What a backend has asked for; the bytes are palloc'd */
typedef struct MailboxOrder
{
	void	   *subscription;	/* NULL for a stream, which has the rest */
	WatchCursor cursor;
	Oid			role;
} MailboxOrder;

/*
 * Renews a reference.  If the mailbox is open, returns true, with its order.
 * A subscription keeps no position here, so a second call closes it.
 */
extern bool mailbox_renew(MailboxRef *ref, MailboxOrder *order);

/*
 * Adds events, if any, and notes that the cursor is behind them.  Returns false
 * if the mailbox is closed.  That happens here if they do not all fit.
 */
extern bool mailbox_put(const MailboxRef *ref, const HubEvents *events,
						const WatchCursor *cursor);

/* The same for the payloads of a subscription */
extern bool mailbox_append(const MailboxRef *ref, const void *bytes, Size len);

/* Closes a mailbox: its backend has to read for itself */
extern void mailbox_give_up(const MailboxRef *ref);

/* Tells the backends that the notifier has got as far as this revision */
extern void mailbox_note_progress(int64 revision);

/* All open mailboxes of this generation have everything up to the revision */
extern void mailbox_note_complete(uint64 generation, int64 revision);

#endif							/* PGQ_NOTIFY_MAILBOX_H */
