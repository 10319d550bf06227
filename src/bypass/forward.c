/*-------------------------------------------------------------------------
 *
 * forward.c
 *	  A backend passes the notifications in its inbox on to its client.
 *
 * The notifier sends the signal of NOTIFY.  So PostgreSQL chooses the moment, as
 * for any notification: outside of a transaction it reads its queue, and then
 * flushes its output or sends ReadyForQuery.  This file is called before these
 * two steps (member/process/client_output.h).  Sessions without a watch never
 * come here.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/forward.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "tcop/tcopprot.h"

#include "bypass/forward.h"
#include "bypass/inbox.h"
#include "member/process/client_output.h"

#include "util/compat.h"

static ChannelTest is_watched_channel;
static bool is_started = false;
static bool is_stopped = false;
static bool is_forwarding = false;

/* The batch after whose end this session has last asked to read the queue */
static uint64 awaited_batch = 0;

/*
 * Send all that the inbox has.  As when PostgreSQL reads its queue, an ERROR
 * ends the session, since the client would otherwise miss notifications.
 */
static void
forward_inbox(void)
{
	static char buffer[INBOX_BYTES];
	bool		exit_on_error = ExitOnAnyError;
	int			sender;
	Size		len = inbox_take(buffer, &sender);
	const char *channel = buffer;

	is_forwarding = true;
	ExitOnAnyError = true;
	while (channel < buffer + len)
	{
		const char *payload = channel + strlen(channel) + 1;

		if (is_watched_channel(channel))
			NotifyMyFrontEnd(channel, payload, sender);
		channel = payload + strlen(payload) + 1;
	}
	ExitOnAnyError = exit_on_error;
	is_forwarding = false;
}

/*
 * Open a closed inbox when nothing in the queue can be overtaken.  That takes
 * two calls: the first has PostgreSQL read the queue once more.
 */
static void
try_to_reopen(void)
{
	uint64		batch = inbox_closed_by();

	if (batch == 0)
		return;
	if (batch != awaited_batch)
	{
		awaited_batch = batch;
		HandleNotifyInterrupt();
	}
	else if (!notifyInterruptPending)
		inbox_reopen(batch);
}

static void
forward_unless_in_transaction(void)
{
	if (is_forwarding || IsTransactionOrTransactionBlock())
		return;
	forward_inbox();
	try_to_reopen();
}

/* What the inbox has is older than what comes from the queue */
static void
forward_before_notification(void)
{
	if (!is_forwarding)
		forward_inbox();
}

void
forward_start(ChannelTest is_watched)
{
	if (is_started || is_stopped || whereToSendOutput != DestRemote)
		return;
	inbox_enable();
	is_watched_channel = is_watched;
	is_started = true;
	client_output_call_at(OUTPUT_BEFORE_NOTIFICATION,
						  forward_before_notification);
	client_output_call_at(OUTPUT_BEFORE_READY, forward_unless_in_transaction);
	client_output_call_at(OUTPUT_BEFORE_FLUSH, forward_unless_in_transaction);
}

void
forward_stop(void)
{
	is_stopped = true;
	if (is_started)
		inbox_disable(pgq_my_procno());
}
