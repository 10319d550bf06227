/*-------------------------------------------------------------------------
 *
 * client_output.c
 *	  Calls functions at certain moments of a backend's output to its client.
 *
 * PostgreSQL has no hook between two statements.  But all output goes through
 * PqCommMethods, which this file alone replaces.  So the order of the calls
 * does not depend on what a session has used first.  A session that has asked
 * for no call never comes here.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/client_output.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "libpq/libpq.h"

#include "member/process/client_output.h"

/* Types of messages to the client */
#define NO_MESSAGE				'\0'
#define CLOSE_COMPLETE			'3'
#define NOTIFICATION			'A'
#define ERROR_RESPONSE			'E'
#define NOTICE_RESPONSE			'N'
#define READY_FOR_QUERY			'Z'

/* The status in ReadyForQuery, outside of a transaction block */
#define STATUS_IDLE				'I'

/* The methods that own_methods have replaced; NULL until they have */
static const PQcommMethods *next_methods = NULL;
static PQcommMethods own_methods;

static OutputCallback callbacks[OUTPUT_MOMENTS];

/* The last message since a flush, and whether the session idles after it */
static char last_type = NO_MESSAGE;
static bool becomes_idle = false;

/* Input has ended OUTPUT_IDLE, and has caused no output since */
static bool was_idle = false;

static void
call(OutputMoment moment)
{
	if (callbacks[moment] != NULL)
		callbacks[moment] ();
}

static void
call_idle(void)
{
	was_idle = false;
	call(OUTPUT_IDLE);
	was_idle = true;
}

/*
 * No ReadyForQuery follows the client's Flush or Close, but the session is idle
 * again.  PostgreSQL also flushes notifications in the middle of a read, whose
 * bytes are then neither in its buffer nor in the socket.
 */
static bool
is_still_idle(void)
{
	return was_idle && !IsTransactionOrTransactionBlock() &&
		!pq_is_reading_msg();
}

/* PQcommMethods.putmessage */
static int
put_message(char type, const char *body, size_t len)
{
	int			result;

	was_idle &= type == CLOSE_COMPLETE || type == NOTIFICATION;
	if (type == READY_FOR_QUERY)
	{
		call(OUTPUT_BEFORE_READY);
		call(OUTPUT_READY);
		call(OUTPUT_IN_PLACE_OF_READY);
	}

	/* only after the calls, whose own messages come through here too */
	last_type = type;
	becomes_idle = type == READY_FOR_QUERY && body[0] == STATUS_IDLE;
	result = next_methods->putmessage(type, body, len);
	if (result == 0 && type == CLOSE_COMPLETE && is_still_idle())
		call_idle();
	return result;
}

/* PQcommMethods.flush */
static int
flush_messages(void)
{
	bool		is_idle = becomes_idle;
	int			result;

	if (last_type != READY_FOR_QUERY && last_type != ERROR_RESPONSE &&
		last_type != NOTICE_RESPONSE)
		call(OUTPUT_BEFORE_FLUSH);
	last_type = NO_MESSAGE;
	becomes_idle = false;
	result = next_methods->flush();
	if (result == 0 && (is_idle || is_still_idle()))
		call_idle();
	return result;
}

void
client_output_call_at(OutputMoment moment, OutputCallback callback)
{
	Assert(callbacks[moment] == NULL || callbacks[moment] == callback);
	callbacks[moment] = callback;
	if (next_methods != NULL)
		return;
	next_methods = PqCommMethods;
	own_methods = *next_methods;
	own_methods.putmessage = put_message;
	own_methods.flush = flush_messages;
	PqCommMethods = &own_methods;
}

void
client_output_send_ready(void)
{
	const char	status = STATUS_IDLE;

	(void) next_methods->putmessage(READY_FOR_QUERY, &status, sizeof(status));
	(void) next_methods->flush();
}
