/*-------------------------------------------------------------------------
 *
 * send.c
 *	  Sends the events of this session's watches to its client.
 *
 * They look like those of NOTIFY, and come at the same moments: before
 * ReadyForQuery, and while the session is idle.  But they never enter
 * PostgreSQL's queue.  An idle session writes only as much as its socket takes,
 * so a client that does not read keeps it from nothing else.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/send.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "libpq/libpq.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "member/process/client_output.h"
#include "settings/settings.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/turns.h"
#include "sql/notify/idle.h"
#include "sql/notify/payload.h"
#include "sql/notify/session/send.h"

/* What is put into the output before it is flushed */
#define PART_BYTES				(64 * 1024)

/* For so long they can hold up a ReadyForQuery; the rest follows it */
#define BEFORE_READY_MS			100

#define PAYLOAD_DROPPED \
	"{\"type\": \"CANCELED\", \"reason\": \"watch was dropped\"}"

typedef struct Sender
{
	const SendHooks *hooks;		/* NULL while the session has no channel */
	MemoryContext context;		/* of a part */
	bool		is_sending;
	int			pid;			/* that the notifications name */
	int64		sent;			/* bytes */
	int64		part_end;
	List	   *fading;			/* of SessionWatch */
	List	   *unsent;			/* those that owe the client a revision */
} Sender;

static bool tell_event(Watch *watch, const Change *change);
static void tell_alert(Watch *watch, CursorStatus why, int64 compacted);

static const ReaderListener listener = {tell_event, tell_alert, false};
static Reader reader = {.kind = FOLLOWER_SESSION, .listener = &listener};
static Sender sender;

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 */

static List *
remember(List *watches, SessionWatch *watch)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	watches = lappend(watches, watch);
	MemoryContextSwitchTo(old);
	return watches;
}

SessionWatch *
send_add(const char *channel, const WatchSpec *spec, const WatchOrder *order)
{
	SessionWatch *watch = MemoryContextAllocZero(TopMemoryContext,
												 sizeof(SessionWatch));

	strlcpy(watch->channel, channel, NAMEDATALEN);
	watch->prefix_len = spec->prefix_len;
	watch->payload = spec->payload;
	watch->last_revision = PG_INT64_MAX;
	PG_TRY();
	{
		(void) reader_add(&reader, &watch->watch, spec, order);
	}
	PG_CATCH();
	{
		pfree(watch);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return watch;
}

void
send_remove(SessionWatch *watch)
{
	sender.fading = list_delete_ptr(sender.fading, watch);
	sender.unsent = list_delete_ptr(sender.unsent, watch);
	reader_remove(&reader, &watch->watch);
	pfree(watch);
}

void
send_fade(SessionWatch *watch, int64 revision)
{
	watch->last_revision = revision;
	sender.fading = remember(sender.fading, watch);
}

void
send_remove_faded(const char *channel)
{
	for (int i = list_length(sender.fading) - 1; i >= 0; i--)
	{
		SessionWatch *watch = list_nth(sender.fading, i);
		StorePosition next = reader_position(&reader, &watch->watch);

		if (channel != NULL ? strcmp(watch->channel, channel) != 0 :
			next.revision <= watch->last_revision || watch->unsent != 0)
			continue;
		if (channel == NULL && watch->is_named)
			send_notice(watch->channel, PAYLOAD_DROPPED);
		send_remove(watch);
	}
}

/* ----------------------------------------------------------------
 *	Notifications
 * ----------------------------------------------------------------
 */

void
send_notice(const char *channel, const char *payload)
{
	sender.sent += payload_send(sender.pid, channel, payload);
}

/* ReaderListener.event */
static bool
tell_event(Watch *of, const Change *change)
{
	SessionWatch *watch = (SessionWatch *) of;
	char	   *payload;

	if (change->position.revision > watch->last_revision)
		return true;
	if (watch->payload == WATCH_PAYLOAD_REVISION)
	{
		if (watch->unsent == 0)
			sender.unsent = remember(sender.unsent, watch);
		watch->unsent = change->position.revision;
		return true;
	}
	if (sender.sent >= sender.part_end)
		return false;
	payload = payload_event(&change->event, of->node.prev_value,
							watch->prefix_len, NOTIFY_MAX_PAYLOAD);
	send_notice(watch->channel, payload);
	pfree(payload);
	return true;
}

/* ReaderListener.alert */
static void
tell_alert(Watch *of, CursorStatus why, int64 compacted)
{
	SessionWatch *watch = (SessionWatch *) of;
	bool		is_gap = why == CURSOR_COMPACTED || why == CURSOR_OUTDATED;

	/* that there were events up to a revision is true all the same */
	if (watch->payload == WATCH_PAYLOAD_REVISION && is_gap)
		send_notice(watch->channel,
					payload_revision(why == CURSOR_COMPACTED ? compacted :
									 feed_head().revision));
	else
		send_notice(watch->channel, payload_end(why, compacted));
	if (watch->last_revision != PG_INT64_MAX)
		send_remove(watch);
	else
		sender.hooks->ended(watch, why, compacted);
}

/* The least time between two revisions of a watch, in ms */
static int
revision_interval(void)
{
	/* PostgreSQL reloads at the next statement, which may never come */
	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
	}
	return idle_is_possible() ? setting_notify_interval : 0;
}

/* Returns when the next of them is due, in ms, or READ_WHEN_WOKEN. */
static long
send_revisions(void)
{
	long		wait_ms = READ_WHEN_WOKEN;
	ListCell   *lc;

	foreach(lc, sender.unsent)
	{
		SessionWatch *watch = lfirst(lc);
		ClockTime	now = clock_now();
		ClockTime	due = clock_plus_ms(watch->sent_at, revision_interval());

		if (watch->sent_at != 0 && now < due)
		{
			wait_ms = idle_sooner(wait_ms, Max(clock_ms_between(now, due), 1));
			continue;
		}
		send_notice(watch->channel, payload_revision(watch->unsent));
		watch->unsent = 0;
		watch->sent_at = now;
		sender.unsent = foreach_delete_current(sender.unsent, lc);
	}
	return wait_ms;
}

/*
 * A step that tells events needs a transaction if their text is converted.  One
 * that fetches events begins its own, since it must be able to fail.
 */
static long
take_step(void)
{
	FeedHead	head = feed_head();
	long		wait_ms;

	if (sender.hooks == NULL)
		return READ_WHEN_WOKEN;
	sender.pid = head.notifier_pid;
	follower_await(follower_of(FOLLOWER_SESSION));
	sender.hooks->prepare();
	wait_ms = turns_await(&reader);
	if (wait_ms > 0)
		return wait_ms;
	if (!reader_has_records(&reader) || !payload_set_encoding(head.encoding))
		return reader_read(&reader);
	StartTransactionCommand();
	MemoryContextSwitchTo(sender.context);
	wait_ms = reader_read(&reader);
	CommitTransactionCommand();
	MemoryContextSwitchTo(sender.context);
	return wait_ms;
}

/*
 * Puts a part of the notifications into the output, and returns when to go on.
 * As when PostgreSQL reads its queue, an ERROR ends the session, since the
 * client would otherwise miss notifications.
 */
static long
send_part(void)
{
	MemoryContext old = MemoryContextSwitchTo(sender.context);
	bool		exit_on_error = ExitOnAnyError;
	long		wait_ms;

	ExitOnAnyError = true;
	HOLD_CANCEL_INTERRUPTS();
	sender.part_end = sender.sent + PART_BYTES;
	wait_ms = take_step();
	if (wait_ms == READ_AGAIN && sender.sent < sender.part_end)
		wait_ms = take_step();
	wait_ms = idle_sooner(wait_ms, send_revisions());
	send_remove_faded(NULL);
	RESUME_CANCEL_INTERRUPTS();
	ExitOnAnyError = exit_on_error;
	MemoryContextSwitchTo(old);
	MemoryContextReset(sender.context);
	return wait_ms;
}

/* ----------------------------------------------------------------
 *	The moments
 * ----------------------------------------------------------------
 */

/* OutputCallback: the client waits for the output, so this may block. */
static void
send_before_output(void)
{
	bool		can_idle = idle_is_possible();
	ClockTime	end = clock_plus_ms(clock_now(), BEFORE_READY_MS);

	if (sender.hooks == NULL || sender.is_sending || proc_exit_inprogress ||
		IsTransactionOrTransactionBlock())
		return;
	sender.is_sending = true;
	while (sender.hooks != NULL)
	{
		long		wait_ms = send_part();

		if (wait_ms == READ_WHEN_WOKEN ||
			(can_idle && (wait_ms > 0 || clock_now() >= end)))
			break;
		if (sender.sent >= sender.part_end || wait_ms > 0)
		{
			if (pq_flush() != 0)
				break;
			pg_usleep(wait_ms * 1000L);
		}
		if (ProcDiePending)
			break;
	}
	sender.is_sending = false;
}

bool
send_needs_listen(void)
{
	return !idle_is_possible();
}

void
send_set_hooks(const SendHooks *hooks)
{
	int			follower = follower_of(FOLLOWER_SESSION);

	sender.hooks = hooks;
	if (sender.context == NULL)
		sender.context = AllocSetContextCreate(TopMemoryContext,
											   "pg_quorum notifications",
											   ALLOCSET_DEFAULT_SIZES);
	client_output_call_at(OUTPUT_BEFORE_READY, send_before_output);
	if (idle_is_possible())
		idle_set_work(IDLE_WATCHES, hooks != NULL ? send_part : NULL);
	else
	{
		/* after the signal of NOTIFY, a session that listens flushes */
		follower_use_signal(follower, hooks != NULL);
		client_output_call_at(OUTPUT_BEFORE_FLUSH, send_before_output);
	}
}
