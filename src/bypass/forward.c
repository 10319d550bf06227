/*-------------------------------------------------------------------------
 *
 * forward.c
 *	  A backend passes the notifications in its inbox on to its client.
 *
 * The notifier sends the signal of NOTIFY.  So PostgreSQL chooses the moment, as
 * for any notification: outside of a transaction it reads its queue, and then
 * flushes its output or sends ReadyForQuery.  This file wraps these two steps in
 * PqCommMethods.  Sessions without a watch never come here.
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
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "tcop/tcopprot.h"

#include "bypass/forward.h"
#include "bypass/inbox.h"

#include "util/compat.h"

/* Types of messages to the client */
#define NOTIFICATION_RESPONSE	'A'
#define ERROR_RESPONSE			'E'
#define NOTICE_RESPONSE			'N'
#define READY_FOR_QUERY			'Z'

/* The methods that forward_methods have replaced; NULL until they have */
static const PQcommMethods *next_methods = NULL;
static PQcommMethods forward_methods;

static ChannelTest is_watched_channel;
static bool is_stopped = false;
static bool is_forwarding = false;

/* The next flush belongs to the last message, and must add nothing to that */
static bool flush_is_plain = false;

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
	if (IsTransactionOrTransactionBlock())
		return;
	forward_inbox();
	try_to_reopen();
}

/* PQcommMethods.putmessage */
static int
forward_and_put(char type, const char *body, size_t len)
{
	/* what the inbox has is older than what comes from the queue */
	if (type == NOTIFICATION_RESPONSE && !is_forwarding)
		forward_inbox();
	else if (type == READY_FOR_QUERY)
		forward_unless_in_transaction();
	flush_is_plain = type == READY_FOR_QUERY || type == ERROR_RESPONSE ||
		type == NOTICE_RESPONSE;
	return next_methods->putmessage(type, body, len);
}

/* PQcommMethods.flush */
static int
forward_and_flush(void)
{
	if (!flush_is_plain && !is_forwarding)
		forward_unless_in_transaction();
	flush_is_plain = false;
	return next_methods->flush();
}

void
forward_start(ChannelTest is_watched)
{
	if (next_methods != NULL || is_stopped || whereToSendOutput != DestRemote)
		return;
	inbox_enable();
	is_watched_channel = is_watched;
	next_methods = PqCommMethods;
	forward_methods = *next_methods;
	forward_methods.putmessage = forward_and_put;
	forward_methods.flush = forward_and_flush;
	PqCommMethods = &forward_methods;
}

void
forward_stop(void)
{
	is_stopped = true;
	if (next_methods != NULL)
		inbox_disable(pgq_my_procno());
}
