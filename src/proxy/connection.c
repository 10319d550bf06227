/*-------------------------------------------------------------------------
 *
 * connection.c
 *	  The connection of a proxy's session to a member.
 *
 * Each session that calls a function has a connection of its own, which lives
 * as long as the session.  So everything that belongs to a session has the
 * same lifetime on the member: its lease, its locks and its transaction.
 *
 * If the connection fails, the next member in pg_quorum.proxy_for takes over.
 * A statement that was sent and may have been executed is repeated only if it
 * reads.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <poll.h>

#include "libpq/libpq.h"
#include "commands/async.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "fault.h"
#include "member/shared/procedure.h"
#include "member/shared/session.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"

#include "compat.h"

/* Time for one attempt to connect, in ms */
#define CONNECT_MS				3000

/* Time for a short statement, and for one that was cancelled to end, in ms */
#define SHORT_MS				5000

/* The same for an attempt to reach the member before that, in s */
#define REACH_SECONDS			"2"

/* Interval at which a session that waits looks for its client, in ms */
#define CLIENT_CHECK_MS			2000

/* Time for which a worker still waits for members at shutdown, in ms */
#define SHUTDOWN_MS				3000

/* With this name a proxy's session calls a member */
#define APPLICATION_NAME		"pg_quorum proxy"

static bool execute_quietly(const char *sql, int *nrows);

static PGconn *connection = NULL;
static WaitEventSet *input_set = NULL;	/* see wait_for_input() */
static uint64 connections = 0;	/* made by this session */
static int	member = 0;			/* in the list of pg_quorum.proxy_for */
static int	time_limit = 0;		/* of a statement, in ms; 0: none */
static ClockTime postponed_to = 0;	/* see proxy_postpone_limit() */
/* the connection has a lease, locks or the like */
static bool has_state = false;
static bool lost_state = false; /* ... and it was lost, which nobody knows */
/* the member has refused a transaction, and may be unable to serve any */
static bool in_doubt = false;
/* pg_quorum.request_timeout as the member's session has it; -1: unknown */
static int	request_timeout;
static const char *awaited = NULL;	/* see proxy_set_awaited() */
static ClockTime next_check;	/* see check_session() */

bool
proxy_is_open(void)
{
	return connection != NULL &&
		PQtransactionStatus(connection) != PQTRANS_IDLE;
}

void
proxy_disconnect(void)
{
	if (connection == NULL)
		return;
	if (input_set != NULL)
		FreeWaitEventSet(input_set);
	input_set = NULL;
	PQfinish(connection);
	connection = NULL;
	postponed_to = 0;
	proxy_transaction_lost();
	lost_state = lost_state || has_state;
	has_state = false;
	in_doubt = false;
}

/* Give up the connection; the next one is to another member */
static void
leave_member(void)
{
	proxy_disconnect();
	member++;
}

/* DISCARD ALL: what belonged to the session ends, and nobody misses it */
static void
discard_all(void)
{
	proxy_disconnect();
	lost_state = false;
}

void
proxy_session_init(void)
{
	session_at_discard(discard_all);
}

/*
 * Like WaitLatchOrSocket(), which needs five more system calls to make its set
 * of events each time.  The connection must be established, since its socket
 * can change until then.
 */
static int
wait_for_input(long timeout_ms, uint32 wait_event)
{
	WaitEvent	event;

	if (input_set == NULL)
	{
		WaitEventSet *set = pgq_create_wait_event_set(3);

		AddWaitEventToSet(set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
		if (IsUnderPostmaster)
			AddWaitEventToSet(set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL,
							  NULL);
		AddWaitEventToSet(set, WL_SOCKET_READABLE, PQsocket(connection), NULL,
						  NULL);
		input_set = set;
	}
	if (WaitEventSetWait(input_set, timeout_ms, &event, 1, wait_event) == 0)
		return WL_TIMEOUT;
	return event.events;
}

void
proxy_set_awaited(const char *what)
{
	awaited = what;
}

/*
 * The member cannot see this session's client, nor who waits for this
 * transaction.  So look for both at intervals, however often a wait is woken.
 */
static void
check_session(void)
{
	ClockTime	now = clock_now();

	if (now < next_check)
		return;
	next_check = clock_plus_ms(now, CLIENT_CHECK_MS);
	session_check_client();
	if (awaited != NULL && INTERRUPTS_CAN_BE_PROCESSED())
		procedure_give_way(awaited);
}

/* Wait for the socket, the latch or the timeout; returns the events */
static int
wait_once(int events, long timeout_ms)
{
	static uint32 event_id = 0;
	uint32		wait_event = pgq_wait_event(&event_id, "QuorumProxy");
	int			rc;

	timeout_ms = Min(timeout_ms, CLIENT_CHECK_MS);
	if (events == WL_SOCKET_READABLE && PQstatus(connection) == CONNECTION_OK)
		rc = wait_for_input(timeout_ms, wait_event);
	else
		rc = WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH |
							   WL_TIMEOUT | events, PQsocket(connection),
							   timeout_ms, wait_event);
	if (rc & WL_LATCH_SET)
	{
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	if ((rc & WL_SOCKET_READABLE) == 0)
		check_session();
	return rc;
}

/* A cluster without a quorum must not hold up the shutdown of this server */
static ClockTime
limit_at_shutdown(ClockTime deadline)
{
	static ClockTime end = CLOCK_NEVER;

	if (unlikely(ShutdownRequestPending) && end == CLOCK_NEVER)
		end = clock_plus_ms(clock_now(), SHUTDOWN_MS);
	return Min(deadline, end);
}

/* Wait until the socket is ready.  Returns false at the deadline. */
static bool
await_socket(int events, ClockTime deadline)
{
	long		left;

	do
	{
		left = clock_ms_between(clock_now(),
								limit_at_shutdown(Max(deadline, postponed_to)));
		if (left == 0)
			return false;
	} while ((wait_once(events, left) & events) == 0);
	return true;
}

/* ----------------------------------------------------------------
 *	Connecting
 * ----------------------------------------------------------------
 */

/* The conninfos in pg_quorum.proxy_for, which changes only with a restart */
static List *
member_conninfos(void)
{
	static List *known = NIL;
	List	   *conninfos = NIL;
	MemoryContext old;
	char	   *text;
	char	   *next;

	if (known != NIL)
		return known;
	old = MemoryContextSwitchTo(TopMemoryContext);
	for (text = pstrdup(setting_proxy_for); text != NULL; text = next)
	{
		next = strchr(text, ';');
		if (next != NULL)
			*next++ = '\0';
		while (*text == ' ' || *text == '\n' || *text == '\t')
			text++;
		if (*text != '\0')
			conninfos = lappend(conninfos, text);
	}
	MemoryContextSwitchTo(old);
	known = conninfos;
	return known;
}

/*
 * Does the message say that the member has ended the session, for example
 * because it is shut down?  Then it is unknown what became of a statement.
 */
static bool
is_fatal(const PGresult *result)
{
	const char *severity = PQresultErrorField(result,
											  PG_DIAG_SEVERITY_NONLOCALIZED);

	return severity != NULL && (strcmp(severity, "FATAL") == 0 ||
								strcmp(severity, "PANIC") == 0);
}

/* Notices of the member, for the client of this session */
static void
pass_notice(void *arg, const PGresult *result)
{
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *severity = PQresultErrorField(result,
											  PG_DIAG_SEVERITY_NONLOCALIZED);

	/* the end of the connection is noticed without its message */
	if (message != NULL && !is_fatal(result))
		ereport(severity != NULL && strcmp(severity, "WARNING") == 0 ?
				WARNING : NOTICE,
				(errmsg_internal("%s", message)));
}

/*
 * Values travel as text, so both sides must write and read them alike.  The
 * member looks for its client too, because this session may end at any time.
 * If the machine fails, the member must notice it, since the session holds
 * locks.  No timeout may end the session while this one works on something
 * else.  The owner of the member's database can set a search path that leads to
 * operators and types of his own.
 */
static const char *const session_settings =
"SET search_path = pg_catalog; "
"SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; "
"SET timezone = UTC; SET bytea_output = hex; SET idle_session_timeout = 0; "
"SET idle_in_transaction_session_timeout = 0; "
"SELECT set_config('transaction_timeout', '0', false)"
" WHERE current_setting('transaction_timeout', true) IS NOT NULL; "
"SET client_connection_check_interval = '2s'; SET tcp_keepalives_idle = 5; "
"SET tcp_keepalives_interval = 2; SET tcp_keepalives_count = 3; "
"SET pg_quorum.commit_mode = immediate";

/*
 * Does the server have the extension?  Otherwise whoever may create schemas
 * there can give its names to code of his own, which this login would run.
 */
static bool
has_extension(void)
{
	int			nrows = 0;

	if (!execute_quietly("SELECT FROM pg_extension WHERE extname = 'pg_quorum'",
						 &nrows))
		return false;
	if (nrows == 0)
		ereport(LOG_SERVER_ONLY,
				(errmsg("server \"%s\" port %s does not have the extension pg_quorum",
						PQhost(connection), PQport(connection))));
	return nrows > 0;
}

static bool
connect_to(const char *conninfo)
{
	/* what the conninfo sets takes precedence over what stands before it */
	const char *const keywords[] = {"keepalives_idle", "keepalives_interval",
		"keepalives_count", "tcp_user_timeout", "dbname", "client_encoding",
		"application_name", NULL};
	const char *values[] = {"5", "2", "3", "10000", conninfo,
		GetDatabaseEncodingName(), APPLICATION_NAME, NULL};
	ClockTime	deadline = clock_plus_ms(clock_now(), CONNECT_MS);
	PostgresPollingStatusType polling = PGRES_POLLING_WRITING;

	connection = PQconnectStartParams(keywords, values, 1);
	if (connection == NULL)
		return false;
	while (PQstatus(connection) != CONNECTION_BAD)
	{
		if (!await_socket(polling == PGRES_POLLING_READING ?
						  WL_SOCKET_READABLE : WL_SOCKET_WRITEABLE, deadline))
			break;
		polling = PQconnectPoll(connection);
		if (polling == PGRES_POLLING_FAILED)
			break;
		if (polling == PGRES_POLLING_OK)
		{
			connections++;
			request_timeout = DEFAULT_REQUEST_TIMEOUT;
			(void) PQsetNoticeReceiver(connection, pass_notice, NULL);
			if (PQsetnonblocking(connection, 1) != 0)
				return false;
			return proxy_execute_quietly(session_settings) && has_extension();
		}
	}
	return false;
}

/*
 * Does the member take part in the cluster?  Otherwise it refuses most calls,
 * and what it can read is old.
 */
static bool
takes_part(void)
{
	int			nrows = 0;

	return execute_quietly("SELECT FROM quorum.status"
						   " WHERE leader IS NOT NULL AND quarantined IS NULL",
						   &nrows) && nrows > 0;
}

/* Connect to a member, and find out whether it takes part */
static bool
try_member(const char *conninfo, bool *part)
{
	volatile bool connected = false;

	PG_TRY();
	{
		connected = connect_to(conninfo);
		*part = connected && takes_part();
	}
	PG_CATCH();
	{
		/* the time may never suffice for a member that hangs */
		leave_member();
		PG_RE_THROW();
	}
	PG_END_TRY();
	return connected;
}

/*
 * Connect to the next member that takes part in the cluster.  If none does,
 * connect to one that can be reached, because its errors say what is wrong.
 * ERROR 57P03 if there is none.  No conninfo is shown, because it can contain a
 * password.
 */
static void
connect_to_any(void)
{
	List	   *conninfos = member_conninfos();
	int			n = list_length(conninfos);
	int			reached = -1;
	char	   *problem = NULL;
	bool		part;
	int			i;

	for (i = 0; i < n; i++)
	{
		member %= n;
		if (try_member(list_nth(conninfos, member), &part))
		{
			if (part)
				return;
			if (reached < 0)
				reached = member;
		}
		else if (connection != NULL)
			problem = pchomp(PQerrorMessage(connection));
		leave_member();
	}
	if (reached >= 0)
	{
		member = reached;
		if (try_member(list_nth(conninfos, member), &part))
			return;
		proxy_disconnect();
	}
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errmsg("could not connect to any member of the cluster"),
			 problem == NULL || problem[0] == '\0' ? 0 :
	/* it contains what only superusers may see of the setting */
			 errdetail_log("The last one said: %s", problem),
			 errhint("Check \"pg_quorum.proxy_for\".  The server log has the cause.")));
}

/* ----------------------------------------------------------------
 *	Statements
 * ----------------------------------------------------------------
 */

/*
 * ProxyNotificationVisit: pass it on to the client of this session.  It comes
 * from watch_stream(); nothing else makes the member's session listen.
 */
static void
pass_to_client(const char *channel, const char *payload)
{
	NotifyMyFrontEnd(channel, payload, MyProcPid);
}

static ProxyNotificationVisit notification_visit = pass_to_client;

void
proxy_begin_worker(ProxyNotificationVisit visit, int limit_ms)
{
	notification_visit = visit;
	time_limit = limit_ms;
}

void
proxy_postpone_limit(void)
{
	postponed_to = clock_plus_ms(clock_now(), SHORT_MS);
}

static void
pass_notifications(void)
{
	PGnotify   *notify;
	bool		any = false;

	while ((notify = PQnotifies(connection)) != NULL)
	{
		notification_visit(notify->relname, notify->extra);
		PQfreemem(notify);
		any = true;
	}
	if (any && notification_visit == pass_to_client)
		pq_flush();
}

uint64
proxy_connection_number(void)
{
	return connection != NULL ? connections : 0;
}

bool
proxy_listen(long timeout_ms)
{
	if (connection == NULL)
		return false;
	(void) wait_once(WL_SOCKET_READABLE, timeout_ms);
	if (!PQconsumeInput(connection))
	{
		proxy_disconnect();
		return false;
	}
	pass_notifications();
	return true;
}

/*
 * The next result of a statement.  NULL at the end, if the connection failed,
 * or at the deadline; see is_complete().
 */
static PGresult *
next_result(ClockTime deadline)
{
	for (;;)
	{
		int			unsent = PQflush(connection);

		pass_notifications();
		if (!PQisBusy(connection))
			return PQgetResult(connection);
		if (!await_socket(unsent > 0 ? WL_SOCKET_READABLE | WL_SOCKET_WRITEABLE :
						  WL_SOCKET_READABLE, deadline) ||
			!PQconsumeInput(connection))
			return NULL;
	}
}

/* After next_result() has returned NULL: has the member sent everything? */
static bool
is_complete(void)
{
	return PQstatus(connection) == CONNECTION_OK && !PQisBusy(connection);
}

/*
 * Ask the member to cancel the statement.  Returns false if it does not answer.
 * PQcancel() would wait for a member that hangs for ever.
 */
static bool
cancel_statement(void)
{
	const char *const keywords[] = {"host", "hostaddr", "port", "dbname",
		"user", "connect_timeout", NULL};
	const char *values[] = {PQhost(connection), PQhostaddr(connection),
		PQport(connection), PQdb(connection), PQuser(connection),
		REACH_SECONDS, NULL};
	char		ignored[256];
	PGcancel   *cancel;
	bool		sent;

	if (PQpingParams(keywords, values, 0) != PQPING_OK)
		return false;
	cancel = PQgetCancel(connection);
	sent = cancel != NULL && PQcancel(cancel, ignored, sizeof(ignored));
	PQfreeCancel(cancel);
	return sent;
}

/*
 * An error, such as a cancellation, has ended this session's wait for a
 * statement.  Cancel the statement too, so that the connection can be used
 * again. Called in an error handler.
 *
 * The statement may have ended before it was cancelled.  If it has obtained a
 * lock, nobody knows, so the lock must end with the connection.
 */
static void
end_interrupted(ProxyStatement kind)
{
	ClockTime	deadline;
	PGresult   *result;
	bool		answers;
	bool		done = false;

	HOLD_INTERRUPTS();
	answers = cancel_statement();
	deadline = clock_plus_ms(clock_now(), SHORT_MS);
	while (answers && (result = next_result(deadline)) != NULL)
	{
		done = done || PQresultStatus(result) != PGRES_FATAL_ERROR;
		PQclear(result);
	}
	answers = answers && is_complete();
	if (!answers || (done && kind >= PROXY_SESSION))
		proxy_disconnect();
	if (!answers)
		member++;
	RESUME_INTERRUPTS();
}

/* proxy_execute_quietly(), which also counts the rows */
static bool
execute_quietly(const char *sql, int *nrows)
{
	ClockTime	deadline;
	PGresult   *result;
	bool		done = true;

	deadline = clock_plus_ms(clock_now(), SHORT_MS);
	if (connection == NULL || !PQsendQuery(connection, sql))
		return false;
	while ((result = next_result(deadline)) != NULL)
	{
		done = done && (PQresultStatus(result) == PGRES_COMMAND_OK ||
						PQresultStatus(result) == PGRES_TUPLES_OK);
		*nrows += PQntuples(result);
		PQclear(result);
	}
	return done && is_complete();
}

bool
proxy_execute_quietly(const char *sql)
{
	int			nrows = 0;
	bool		done;

	if (!has_state)
		return execute_quietly(sql, &nrows);

	/* to stop halfway would cost the connection, and the locks with it */
	HOLD_CANCEL_INTERRUPTS();
	done = execute_quietly(sql, &nrows);
	RESUME_CANCEL_INTERRUPTS();
	if (InterruptPending)
		SetLatch(MyLatch);		/* the next wait must notice it */
	return done;
}

/* Raise an error of the member as one of this session; frees the result */
static void
raise_error(PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
	const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
	const char *copy[3];
	int			sqlstate = ERRCODE_CONNECTION_FAILURE;

	if (state != NULL && strlen(state) == 5)
		sqlstate = MAKE_SQLSTATE(state[0], state[1], state[2], state[3],
								 state[4]);
	copy[0] = pstrdup(message != NULL ? message : "unknown error of a member");
	copy[1] = detail != NULL ? pstrdup(detail) : NULL;
	copy[2] = hint != NULL ? pstrdup(hint) : NULL;
	PQclear(result);
	if (sqlstate == ERRCODE_INSUFFICIENT_PRIVILEGE && hint == NULL)
		copy[2] = "The member checks the privileges of the user in \"pg_quorum.proxy_for\".";
	ereport(ERROR,
			(errcode(sqlstate),
			 errmsg_internal("%s", copy[0]),
			 copy[1] != NULL ? errdetail_internal("%s", copy[1]) : 0,
			 copy[2] != NULL ? errhint("%s", copy[2]) : 0));
}

/* Did the member refuse the statement because it cannot serve anybody now? */
static bool
is_unable(const PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

	return state != NULL && strcmp(state, "57P03") == 0;
}

/* Can the member serve anybody?  Its session must not be in a transaction. */
static bool
member_serves(void)
{
	return proxy_execute_quietly("SELECT quorum.read_barrier('3s')");
}

/*
 * The member has refused a statement with 57P03.  Should the session stay with
 * it all the same?  To leave releases the session's locks while its client
 * relies on them.  And healthy members refuse statements too, for example
 * because of max_staleness.
 */
static bool
stays_after_refusal(void)
{
	if (!has_state)
		return false;
	if (!proxy_in_transaction())
		return member_serves();
	in_doubt = true;			/* find out when the transaction has ended */
	return true;
}

/* Returns false if a doubt about the member turns out to be right */
static bool
clear_doubt(void)
{
	if (!in_doubt || proxy_in_transaction())
		return true;
	in_doubt = false;
	return member_serves();
}

static void
execute_commit(void)
{
	PGresult   *result;
	PGresult   *next;

	if (connection == NULL || !PQsendQuery(connection, "COMMIT") ||
		(result = next_result(CLOCK_NEVER)) == NULL || is_fatal(result) ||
		PQstatus(connection) != CONNECTION_OK)
	{
		proxy_disconnect();
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errmsg("connection to the member has been lost"),
				 errdetail("It is unknown whether the writes of this transaction were executed.")));
	}
	while ((next = next_result(CLOCK_NEVER)) != NULL)
		PQclear(next);
	if (PQresultStatus(result) != PGRES_COMMAND_OK)
	{
		/* another member does not have the writes, but serves the next ones */
		if (is_unable(result) && !stays_after_refusal())
			leave_member();
		raise_error(result);
	}
	/* a transaction that has failed answers COMMIT with ROLLBACK */
	if (strcmp(PQcmdStatus(result), "COMMIT") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_ROLLBACK),
				 errmsg("the member has rolled back the writes of this transaction")));
	PQclear(result);
}

void
proxy_commit(void)
{
	/* the tables must commit with the keys, even if the client has gone */
	next_check = CLOCK_NEVER;
	PG_TRY();
	{
		execute_commit();
	}
	PG_CATCH();
	{
		if (connection != NULL &&
			PQtransactionStatus(connection) == PQTRANS_ACTIVE)
			end_interrupted(PROXY_WRITE);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

typedef enum Outcome
{
	DONE,
	NOT_DONE,					/* certainly */
	UNKNOWN						/* the connection failed */
} Outcome;

/*
 * proxy_check_connection() -- see connection.h.
 *
 * The first look may find only the message that says why it has ended.
 */
void
proxy_check_connection(void)
{
	struct pollfd input = {.fd = PQsocket(connection),.events = POLLIN};

	if (connection == NULL ||
		(PQstatus(connection) == CONNECTION_OK && poll(&input, 1, 0) == 0))
		return;
	if (!PQconsumeInput(connection) || !PQconsumeInput(connection))
		proxy_disconnect();
}

/* Visit the results of what was sent.  Errors of the member are raised. */
static Outcome
read_results(bool last_try, ProxyResultVisit visit, void *arg)
{
	ClockTime	deadline = time_limit == 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), time_limit);
	PGresult   *result;
	PGresult   *error = NULL;
	bool		unable;

	while ((result = next_result(deadline)) != NULL)
	{
		if (PQresultStatus(result) == PGRES_FATAL_ERROR)
		{
			/* read to the end, so that the connection can be used again */
			PQclear(error);
			error = result;
			continue;
		}
		if (visit != NULL && PQresultStatus(result) != PGRES_COMMAND_OK)
		{
			visit(result, arg);
			FAULT_POINT("proxy_rows");
		}
		PQclear(result);
	}
	if (!is_complete() || (error != NULL && is_fatal(error)))
	{
		PQclear(error);
		return UNKNOWN;
	}
	if (error == NULL)
		return DONE;
	unable = is_unable(error);
	if (!unable || last_try || stays_after_refusal())
		raise_error(error);
	PQclear(error);
	return NOT_DONE;
}

/*
 * Prepare a statement, unless this connection has it.  Returns false if another
 * member must be tried.  Errors of the member are raised.
 */
static bool
try_prepare(const char *sql, ProxyPrepared *prepared, bool last_try)
{
	static uint64 names = 0;

	if (prepared == NULL || prepared->connection == connections)
		return true;
	/* an attempt that was interrupted may have taken its name */
	snprintf(prepared->name, sizeof(prepared->name), "q" UINT64_FORMAT,
			 ++names);
	if (!PQsendPrepare(connection, prepared->name, sql, 0, NULL) ||
		read_results(last_try, NULL, NULL) != DONE)
		return false;
	prepared->connection = connections;
	return true;
}

/*
 * Returns false if the statement could not be sent.
 *
 * Even a single row needs single-row mode.  Otherwise libpq drops it if an
 * error follows, and end_interrupted() would not learn of a lock.
 */
static bool
send_statement(const char *sql, const ProxyPrepared *prepared, int nparams,
			   const char *const *values)
{
	bool		sent;

	if (prepared != NULL)
		sent = PQsendQueryPrepared(connection, prepared->name, nparams, values,
								   NULL, NULL, 0);
	else
		sent = PQsendQueryParams(connection, sql, nparams, NULL, values, NULL,
								 NULL, 0);
	if (sent)
		(void) PQsetSingleRowMode(connection);
	return sent;
}

/*
 * Pass on pg_quorum.request_timeout.  While it has its default here, the member
 * uses its own.  Returns false if the connection has failed.
 */
static bool
send_request_timeout(void)
{
	if (likely(request_timeout == setting_request_timeout))
		return true;
	/* a rollback would undo it */
	request_timeout = proxy_is_open() ? -1 : setting_request_timeout;
	if (setting_request_timeout == DEFAULT_REQUEST_TIMEOUT)
		return proxy_execute_quietly("RESET pg_quorum.request_timeout");
	return proxy_execute_quietly(psprintf("SET pg_quorum.request_timeout = %d",
										  setting_request_timeout));
}

/*
 * Make the member's session ready for a statement.  Returns false if another
 * member must be tried.
 */
static bool
ready_session(ProxyStatement kind)
{
	/* a stream cannot move to another member once it was sent */
	if (kind == PROXY_STREAM)
		in_doubt = true;
	if (!clear_doubt() || !send_request_timeout())
		return false;
	if (kind == PROXY_FENCE || kind == PROXY_WRITE || kind == PROXY_SESSION ||
		proxy_in_transaction())
		proxy_join_transaction();
	return true;
}

/*
 * Tell once that a connection was lost with everything that belonged to it.
 * Otherwise a session would believe that it still has its locks.
 */
static void
report_lost_state(void)
{
	if (!lost_state)
		return;
	lost_state = false;
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("connection to the member has been lost"),
			 errdetail("The lease of this session ends, and its locks with it."),
			 errhint("Call again to go on with a new lease.")));
}

/*
 * proxy_is_client() -- see proxy.h.
 */
bool
proxy_is_client(void)
{
	return application_name != NULL &&
		strcmp(application_name, APPLICATION_NAME) == 0;
}

/*
 * ERROR if this session was opened by a proxy.  If that were this one, it would
 * open connections to itself without end.
 */
static void
refuse_proxy(void)
{
	if (proxy_is_client())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("\"pg_quorum.proxy_for\" leads to a proxy"),
				 errhint("Name members of the cluster there.")));
}

/*
 * proxy_member_encoding() -- see connection.h.
 */
int
proxy_member_encoding(void)
{
	int			encoding;

	refuse_proxy();
	if (connection == NULL)
		connect_to_any();
	encoding = pg_char_to_encoding(PQparameterStatus(connection,
													 "server_encoding"));
	return encoding >= 0 ? encoding : GetDatabaseEncoding();
}

/*
 * proxy_take_bigint() -- see connection.h.
 */
void
proxy_take_bigint(const PGresult *result, void *arg)
{
	if (PQntuples(result) > 0)
		*(int64 *) arg = strtoi64(PQgetvalue(result, 0, 0), NULL, 10);
}

const char *
proxy_bytea(const void *bytes, size_t len)
{
	char	   *text = palloc(2 * len + 3);

	strcpy(text, "\\x");
	text[2 + hex_encode(bytes, len, text + 2)] = '\0';
	return text;
}

/*
 * proxy_execute() -- see connection.h.
 */
void
proxy_execute(const char *sql, int nparams, const char *const *values,
			  ProxyStatement kind, ProxyResultVisit visit, void *arg)
{
	proxy_execute_prepared(sql, NULL, nparams, values, kind, visit, arg);
}

/*
 * proxy_execute_prepared() -- see connection.h.
 */
void
proxy_execute_prepared(const char *sql, ProxyPrepared *prepared, int nparams,
					   const char *const *values, ProxyStatement kind,
					   ProxyResultVisit visit, void *arg)
{
	int			tries = list_length(member_conninfos()) + 1;

	refuse_proxy();
	session_refuse_parallel_worker();
	next_check = clock_plus_ms(clock_now(), CLIENT_CHECK_MS);
	while (tries-- > 0)
	{
		volatile Outcome outcome = NOT_DONE;
		volatile bool joined = false;
		volatile bool sent = false;
		bool		repeatable;

		proxy_check_connection();
		if (connection == NULL)
			connect_to_any();
		if (kind >= PROXY_SESSION)
			report_lost_state();

		PG_TRY();
		{
			joined = ready_session(kind);
			if (joined && try_prepare(sql, prepared, tries == 0))
			{
				CHECK_FOR_INTERRUPTS();
				sent = send_statement(sql, prepared, nparams, values);
			}
			if (sent)
				outcome = read_results(tries == 0 || kind == PROXY_STREAM,
									   visit, arg);
		}
		PG_CATCH();
		{
			if (connection != NULL && PQtransactionStatus(connection) ==
				PQTRANS_ACTIVE)
			{
				/* to prepare a statement obtains no lock */
				if (joined)
					end_interrupted(sent ? kind : PROXY_READ);
				else
					proxy_disconnect();
			}
			PG_RE_THROW();
		}
		PG_END_TRY();

		if (outcome == DONE)
		{
			has_state = has_state || kind >= PROXY_SESSION;
			return;
		}
		/* another member does not have the transaction's writes */
		repeatable = kind <= PROXY_FENCE && !proxy_in_transaction();
		leave_member();
		if (visit != NULL)
			visit(NULL, arg);
		if (outcome == UNKNOWN && !repeatable)
			ereport(ERROR,
					(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					 errmsg("connection to the member has been lost"),
					 errdetail("It is unknown whether the statement was executed.")));
	}
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errmsg("no member of the cluster could execute the statement")));
}
