/*-------------------------------------------------------------------------
 *
 * confine.c
 *	  Limits a session of quorum_peer that may be anybody's.
 *
 * Where pg_hba.conf trusts quorum_peer over the network, whoever reaches the
 * port gets such a session.  It may send the statements that members send to
 * each other (network/connection.h), and nothing else.  The machine of a
 * removed member may only open a link, on which it learns of its removal.
 *
 * PostgreSQL has no hook before its parser, and none for most messages of its
 * protocol.  So the session never gets to PostgreSQL's loop over the messages:
 * when that first tells the client that it is ready, the loop here takes over.
 * After an error PostgreSQL cleans up and says so again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/confine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/printtup.h"
#include "access/xact.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/backend_status.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"
#include "utils/snapmgr.h"
#include "utils/timeout.h"

#include "member/trust/confine.h"
#include "member/network/connection.h"
#include "member/process/client_output.h"
#include "member/trust/peer_role.h"
#include "util/compat.h"
#include "util/reason.h"

/* More than any of the members' statements has */
#define CALL_BYTES_MAX			2048

static bool is_removed = false;

static void
refuse(void)
{
	if (is_removed)
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
				 errreason("machine_removed"),
				 errmsg("this machine was removed from the cluster")));
	ereport(FATAL,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("role \"%s\" may only make the calls of a member",
					PEER_ROLE),
			 errdetail("It has logged in with the method \"trust\".")));
}

/* If the text begins with this prefix, go on after it */
static bool
skip(const char **text, const char *prefix)
{
	if (strncmp(*text, prefix, strlen(prefix)) != 0)
		return false;
	*text += strlen(prefix);
	return true;
}

static bool
skip_integer(const char **text)
{
	size_t		digits;

	(void) skip(text, "-");
	digits = strspn(*text, "0123456789");
	*text += digits;
	return digits > 0;
}

static bool
is_hash_query(const char *text)
{
	if (!skip(&text, PEER_HASH_QUERY) || !skip_integer(&text))
		return false;
	while (skip(&text, ", '"))
	{
		if (!skip_integer(&text) || !skip(&text, "'"))
			return false;
	}
	return strcmp(text, ")") == 0;
}

static bool
is_members_call(const char *text)
{
	if (strcmp(text, PEER_FUNCTIONS_QUERY) == 0 ||
		strcmp(text, LINK_CHECK_QUERY) == 0 ||
		strcmp(text, PEER_STREAM_CALL) == 0)
		return true;
	return !is_removed &&
		(strcmp(text, PEER_COURIER_CALL) == 0 ||
		 strcmp(text, FIRST_PEER_HASH_QUERY) == 0 || is_hash_query(text));
}

/* A client that is silent holds a connection, and delays DROP DATABASE */
static void
end_silent_session(void)
{
	ProcDiePending = true;
	InterruptPending = true;
}

/*
 * Wait for the next statement.  Ends the session if anything else comes.
 */
static const char *
read_call(void)
{
	static TimeoutId silence = MAX_TIMEOUTS;
	StringInfoData message;
	int			type;

	if (silence == MAX_TIMEOUTS)
		silence = RegisterTimeout(USER_TIMEOUT, end_silent_session);
	enable_timeout_after(silence, AuthenticationTimeout * 1000);
	initStringInfo(&message);
	pq_startmsgread();
	type = pq_getbyte();
	if (type != 'Q' && type != 'X' && type != EOF)
		refuse();
	if (type != 'Q' || pq_getmessage(&message, CALL_BYTES_MAX) != 0)
	{
		whereToSendOutput = DestNone;
		proc_exit(0);
	}
	disable_timeout(silence, false);
	if (strlen(message.data) + 1 != (size_t) message.len ||
		!is_members_call(message.data))
		refuse();
	return message.data;
}

static List *
plan_call(RawStmt *statement, const char *text)
{
	List	   *plans;

	PushActiveSnapshot(GetTransactionSnapshot());
	plans = pg_plan_queries(pg_analyze_and_rewrite_fixedparams(statement, text,
															   NULL, 0, NULL),
							text, 0, NULL);
	PopActiveSnapshot();
	return plans;
}

/*
 * Execute one statement, as PostgreSQL does for a message of the type Query.
 */
static void
execute_call(const char *text)
{
	DestReceiver *receiver = CreateDestReceiver(DestRemote);
	RawStmt    *statement;
	List	   *plans;
	Portal		portal;
	QueryCompletion completion;

	SetCurrentStatementStartTimestamp();
	debug_query_string = text;
	pgstat_report_activity(STATE_RUNNING, text);
	StartTransactionCommand();
	MemoryContextSwitchTo(MessageContext);
	statement = linitial(pg_parse_query(text));
	set_ps_display(GetCommandTagName(CreateCommandTag(statement->stmt)));
	plans = plan_call(statement, text);

	portal = CreatePortal("", true, true);
	portal->visible = false;
	PortalDefineQuery(portal, NULL, text, CreateCommandTag(statement->stmt),
					  plans, NULL);
	PortalStart(portal, NULL, 0, InvalidSnapshot);
	PortalSetResultFormat(portal, 0, NULL);
	SetRemoteDestReceiverParams(receiver, portal);
	(void) pgq_run_portal(portal, receiver, &completion);
	PortalDrop(portal, false);

	CommitTransactionCommand();
	EndCommand(&completion, DestRemote, false);
	debug_query_string = NULL;
	pgstat_report_activity(STATE_IDLE, NULL);
}

/* Returns only by an error */
static void
serve_calls(void)
{
	for (;;)
	{
		client_output_send_ready();
		MemoryContextSwitchTo(MessageContext);
		MemoryContextReset(MessageContext);
		execute_call(read_call());
	}
}

static void
confine(Port *port)
{
	MemoryContext old;

	if (am_walsender)
		refuse();

	/* the client's settings have not been applied yet */
	port->cmdline_options = PEER_OPTIONS;
	old = MemoryContextSwitchTo(TopMemoryContext);
	port->guc_options = list_make4("client_encoding", "UTF8",
								   "application_name",
								   port->application_name != NULL ?
								   port->application_name : "");
	MemoryContextSwitchTo(old);

	client_output_call_at(OUTPUT_IN_PLACE_OF_READY, serve_calls);
}

void
confine_login(Port *port)
{
	if (port->hba->auth_method == uaTrust &&
		port->raddr.addr.ss_family != AF_UNIX &&
		strcmp(port->user_name, PEER_ROLE) == 0)
		confine(port);
}

void
confine_removed(Port *port)
{
	is_removed = true;
	if (strcmp(port->user_name, PEER_ROLE) != 0)
		refuse();
	confine(port);
}

bool
confine_is_removed(void)
{
	return is_removed;
}
