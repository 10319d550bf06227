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

#include "libpq/libpq.h"

#include "member/process/client_output.h"

/* Types of messages to the client */
#define NO_MESSAGE				'\0'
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

static void
call(OutputMoment moment)
{
	if (callbacks[moment] != NULL)
		callbacks[moment] ();
}

/* PQcommMethods.putmessage */
static int
put_message(char type, const char *body, size_t len)
{
	if (type == READY_FOR_QUERY)
	{
		call(OUTPUT_BEFORE_READY);
		call(OUTPUT_READY);
		call(OUTPUT_IN_PLACE_OF_READY);
	}

	/* only after the calls, whose own messages come through here too */
	last_type = type;
	becomes_idle = type == READY_FOR_QUERY && body[0] == STATUS_IDLE;
	return next_methods->putmessage(type, body, len);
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
	if (result == 0 && is_idle)
		call(OUTPUT_IDLE);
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
