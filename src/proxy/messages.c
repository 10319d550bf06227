/*-------------------------------------------------------------------------
 *
 * messages.c
 *	  The member's errors and notices.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/messages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "member/leases/session_report.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "transaction/reads.h"
#include "util/reason.h"

/* Its strings are palloc'd, and can be NULL */
typedef struct Message
{
	int			sqlstate;
	const char *reason;
	const char *text;
	const char *detail;
	const char *hint;
} Message;

static bool
has_severity(const PGresult *result, const char *wanted)
{
	const char *severity = PQresultErrorField(result,
											  PG_DIAG_SEVERITY_NONLOCALIZED);

	return severity != NULL && strcmp(severity, wanted) == 0;
}

static int
sqlstate_of(const PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

	if (state == NULL || strlen(state) != 5)
		return ERRCODE_CONNECTION_FAILURE;
	return MAKE_SQLSTATE(state[0], state[1], state[2], state[3], state[4]);
}

bool
proxy_is_fatal(const PGresult *result)
{
	return has_severity(result, "FATAL") || has_severity(result, "PANIC");
}

bool
proxy_is_unable(const PGresult *result)
{
	return sqlstate_of(result) == ERRCODE_CANNOT_CONNECT_NOW;
}

/* A cancellation has a detail only if it came too late */
bool
proxy_leaves_outcome_open(const PGresult *result)
{
	return sqlstate_of(result) == ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN ||
		(sqlstate_of(result) == ERRCODE_QUERY_CANCELED &&
		 PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL) != NULL);
}

bool
proxy_has_waited_for_leader(const PGresult *result)
{
	const char *reason = PQresultErrorField(result, PG_DIAG_CONSTRAINT_NAME);

	if (reason == NULL)
		return false;
	return strcmp(reason, "no_leader") == 0 || strcmp(reason, "no_quorum") == 0;
}

static const char *
copy_field(const PGresult *result, int field)
{
	const char *text = PQresultErrorField(result, field);

	return text != NULL ? pstrdup(text) : NULL;
}

static Message
copy_message(const PGresult *result)
{
	Message		message = {
		.sqlstate = sqlstate_of(result),
		.reason = copy_field(result, PG_DIAG_CONSTRAINT_NAME),
		.text = copy_field(result, PG_DIAG_MESSAGE_PRIMARY),
		.detail = copy_field(result, PG_DIAG_MESSAGE_DETAIL),
		.hint = copy_field(result, PG_DIAG_MESSAGE_HINT)
	};

	if (message.text == NULL)
		message.text = "unknown error of a member";
	if (message.sqlstate == ERRCODE_INSUFFICIENT_PRIVILEGE &&
		message.hint == NULL)
		message.hint = proxy_loopback ?
			"The role needs the privilege in the database of the store too." :
			"The member checks the privileges of the user in \"pg_quorum.proxy_for\".";
	/* the statements fit this instance's catalog, so the member has another */
	if (message.sqlstate == ERRCODE_UNDEFINED_FUNCTION ||
		message.sqlstate == ERRCODE_UNDEFINED_COLUMN ||
		message.sqlstate == ERRCODE_CANNOT_COERCE)
		message.hint = "The member has another version of the extension.  Install this version, and run ALTER EXTENSION pg_quorum UPDATE on all members.";
	return message;
}

static void
report(int level, Message message)
{
	ereport(level,
			(errcode(message.sqlstate),
			 errreason(message.reason),
			 errmsg_internal("%s", message.text),
			 message.detail ? errdetail_internal("%s", message.detail) : 0,
			 message.hint ? errhint("%s", message.hint) : 0));
}

void
proxy_pass_notice(void *arg, const PGresult *result)
{
	/* the session may go on with another member, so its client is not told */
	if (proxy_is_fatal(result))
	{
		proxy_connection.ended = true;
		return;
	}
	/* ereport() processes interrupts, and no ERROR must jump out of libpq */
	HOLD_INTERRUPTS();
	if (sqlstate_of(result) == ERRCODE_LEASE_REPORT)
		proxy_lease_take_report(copy_message(result).text);
	else if (sqlstate_of(result) != ERRCODE_READ_REPORT)
		report(has_severity(result, "WARNING") ? WARNING : NOTICE,
			   copy_message(result));
	else
		reads_take_report(copy_message(result).text, proxy_takes_reports);
	RESUME_INTERRUPTS();
}

void
proxy_raise(PGresult *result)
{
	Message		message = copy_message(result);

	PQclear(result);
	report(ERROR, message);
}
