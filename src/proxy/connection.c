/*-------------------------------------------------------------------------
 *
 * connection.c
 *	  The connection of a proxy's session to a member.
 *
 * Each session that calls a function has a connection of its own, which lives
 * as long as the session.  So everything that belongs to a session has the
 * same lifetime on the member.  Only its lease and its locks can outlast the
 * connection (lease.c).
 *
 * If the connection fails, the next member of the roster takes over.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "libpq/libpq-be.h"
#include <poll.h>

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "address/conninfo.h"
#include "connect/dial.h"
#include "member/leases/session_report.h"
#include "member/requests/generation.h"
#include "member/process/session.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/audit.h"
#include "settings/prefix.h"

#include "util/compat.h"
#include "util/reason.h"

/* Time to look up a name, and to connect to one of its addresses, in ms */
#define CONNECT_MS				3000

/* A member whose login has failed only after so many ms is avoided */
#define SLOW_FAILURE_MS			2000

ProxyConnection proxy_connection;

static uint64 connections = 0;	/* made by this session */

/* What the processes of a proxy learn from each other */
typedef struct ProxyShared
{
	int			last_encoding;	/* of the member that was connected last */
} ProxyShared;

static ProxyShared *shared;

Size
proxy_shmem_size(void)
{
	return proxy_probes_size() + proxy_members_size() + proxy_roster_size() +
		proxy_session_size() + sizeof(*shared);
}

void
proxy_shmem_init(void)
{
	bool		found;

	proxy_probes_init();
	proxy_members_init();
	proxy_roster_init();
	proxy_session_init();
	shared = ShmemInitStruct("pg_quorum proxy", sizeof(*shared), &found);
	if (found)
		return;
	*shared = (ProxyShared) {.last_encoding = -1};
}

/* ----------------------------------------------------------------
 *	The end of a connection
 * ----------------------------------------------------------------
 */

void
proxy_disconnect(void)
{
	if (proxy_connection.conn == NULL)
		return;
	proxy_end_waits();
	/* first, since a signal handler looks at the socket until then */
	proxy_lease_disconnected();
	dial_close(proxy_connection.conn);
	proxy_connection.conn = NULL;
	proxy_connection.in_doubt = false;
	proxy_connection.ended = false;
	proxy_transaction_lost();
}

void
proxy_leave_member(void)
{
	proxy_end_comparison();
	proxy_disconnect();
	proxy_connection.member++;
}

/* The member closes the connection some time after it has said why it ends */
void
proxy_check_connection(void)
{
	PGconn	   *conn = proxy_connection.conn;
	struct pollfd input = {.fd = PQsocket(conn),.events = POLLIN};

	if (conn == NULL ||
		(PQstatus(conn) == CONNECTION_OK && poll(&input, 1, 0) == 0))
		return;
	/* the second read finds the end that follows the last message */
	(void) PQconsumeInput(conn);
	if (PQstatus(conn) == CONNECTION_OK && PQconsumeInput(conn))
		(void) PQisBusy(conn);	/* passes the messages to proxy_pass_notice() */
	if (PQstatus(conn) != CONNECTION_OK || proxy_connection.ended)
		proxy_disconnect();
}

/* DISCARD ALL: what belonged to the session ends, and nobody misses it */
void
proxy_discard_all(void)
{
	proxy_lease_leave();
	proxy_disconnect();
}

/* ----------------------------------------------------------------
 *	Connecting
 * ----------------------------------------------------------------
 */

/*
 * Values travel as text, so both sides must write and read them alike.  The
 * member looks for its client too, because this session may end at any time.
 * If the machine fails, the member must notice it, since the session holds
 * locks; stricter settings of the member stay.  No timeout may end the session
 * while this one works on something else.  The owner of the member's database
 * can set a search path that leads to operators and types of his own.
 */
static const char *const session_settings =
"SET search_path = pg_catalog; "
"SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; "
"SET timezone = UTC; SET bytea_output = hex; SET idle_session_timeout = 0; "
"SET idle_in_transaction_session_timeout = 0; "
"SELECT set_config('transaction_timeout', '0', false)"
" WHERE current_setting('transaction_timeout', true) IS NOT NULL; "
"SELECT set_config(name, most, false) FROM (VALUES"
" ('client_connection_check_interval', '2s'), ('tcp_keepalives_idle', '5'),"
" ('tcp_keepalives_interval', '2'), ('tcp_keepalives_count', '3'))"
" AS s (name, most)"
" WHERE current_setting(name)::interval NOT BETWEEN '1ms' AND most::interval; "
"SET default_transaction_isolation = 'read committed'";

/* This session and its newest connection; see member/requests/generation.c */
static char *
generation_name(void)
{
	static uint64 session = 0;

	while (session == 0)
	{
		if (!pg_strong_random(&session, sizeof(session)))
			elog(ERROR, "could not generate a random number");
	}
	return psprintf("%llx/%llu", (unsigned long long) session,
					(unsigned long long) connections);
}

/*
 * Returns no row unless the server has the extension.  Otherwise whoever may
 * create schemas there can give its names to code of his own, which this login
 * would run.  An unsupported member or another proxy may lack the extension's
 * settings, and an error about these would hide the cause.
 */
static char *
greeting(void)
{
	return psprintf("SELECT unsupported, (1000 * extract(epoch FROM"
					" current_setting('pg_quorum.request_timeout', true)::interval))::int,"
					" current_setting('" PREFIX_SETTING "', true),"
					" CASE WHEN NOT unsupported AND"
					" current_setting('" GENERATION_SETTING "', true) IS NOT NULL THEN"
					" set_config('pg_quorum.commit_mode', 'immediate', false) ||"
					" set_config('pg_quorum.keys_consistency', 'linearizable', false) ||"
					" set_config('" GENERATION_SETTING "', '%s', false) ||"
					" set_config('" PROXY_LOCK_TIMEOUT_SETTING "', '0', false) END,"
					" current_database(),"
					" has_parameter_privilege('" PREFIX_SETTING "', 'SET'),"
					" CASE WHEN current_setting('" PROXY_CALLER_SETTING "', true) IS NOT NULL THEN"
					" %s END,"
					" CASE WHEN current_setting('" PROXY_LEASE_SETTING "', true) IS NOT NULL THEN"
					" set_config('" PROXY_LEASE_SETTING "', '%s', false) END"
					" FROM pg_extension, (%s) AS member (unsupported)"
					" WHERE extname = 'pg_quorum'",
					generation_name(), proxy_session_introduction(),
					proxy_loopback ? PROXY_LEASE_REPORTED : PROXY_LEASE_KEPT,
					proxy_unsupported_query);
}

/* The search for a member that takes part in the cluster */
typedef struct Search
{
	int			reached;		/* the first one that does not; or -1 */
	char	   *problem;		/* of the last one that was not reached */
	bool		unsupported;	/* one was refused for its release */
	LoginRefusal refusal;		/* by one of them */
} Search;

/* Prepare the member's session.  Returns false if it cannot be used. */
static bool
set_up_session(Search *search)
{
	PGconn	   *conn = proxy_connection.conn;
	PGresult   *result;
	bool		usable = false;

	result = proxy_ask(psprintf("%s; %s", session_settings, greeting()));
	if (result == NULL)
		search->problem = pchomp(PQerrorMessage(conn));
	else if (PQntuples(result) == 0)
		ereport(LOG_SERVER_ONLY,
				(errmsg("server \"%s\" port %s does not have the extension pg_quorum",
						PQhost(conn), PQport(conn))));
	else if (strcmp(PQgetvalue(result, 0, 0), "t") == 0)
	{
		search->unsupported = true;
		proxy_report_unsupported(LOG_SERVER_ONLY,
								 psprintf("server \"%s\" port %s",
										  PQhost(conn), PQport(conn)));
	}
	else
	{
		ProxyLogin	login = {
			.prefix = PQgetvalue(result, 0, 2),
			.database = PQgetvalue(result, 0, 4),
			.may_set_prefix = strcmp(PQgetvalue(result, 0, 5), "t") == 0,
			.knows_proxies = !PQgetisnull(result, 0, 6)
		};

		usable = true;
		proxy_connection.own_timeout =
			(int) strtol(PQgetvalue(result, 0, 1), NULL, 10);
		proxy_connection.reports =
			!PQgetisnull(result, 0, PQnfields(result) - 1);
		shared->last_encoding = proxy_known_encoding();
		proxy_session_begins(&login);
	}
	PQclear(result);
	return usable;
}

/* By this application_name, a member gives each role its share of connections */
static char *
name_at_login(void)
{
	StringInfoData name;

	initStringInfo(&name);
	appendStringInfoString(&name, PROXY_APPLICATION);
	if (MyProcPort != NULL)
		appendStringInfo(&name, " %08x",
						 hash_bytes((const unsigned char *) MyProcPort->user_name,
									strlen(MyProcPort->user_name)));
	return name.data;
}

static bool
connect_to(const char *conninfo, Search *search)
{
	/* what the conninfo sets takes precedence over what stands before it */
	const char *const keywords[] = {"keepalives_idle", "keepalives_interval",
		"keepalives_count", "tcp_user_timeout", "dbname", "client_encoding",
		"application_name", NULL};
	const char *values[] = {"5", "2", "3", "10000", conninfo,
		GetDatabaseEncodingName(), name_at_login(), NULL};
	Dial	   *dial = dial_start(keywords, values, true, CONNECT_MS);

	proxy_connection.conn =
		proxy_await_connection(dial, &search->problem, &search->refusal);
	if (proxy_connection.conn == NULL)
		return false;
	if (proxy_loopback)
		proxy_loopback_admit();
	connections++;
	proxy_connection.timeout = DEFAULT_REQUEST_TIMEOUT;
	(void) PQsetNoticeReceiver(proxy_connection.conn, proxy_pass_notice, NULL);
	return set_up_session(search);
}

/*
 * Does the member take part in the cluster?  Otherwise it refuses most calls,
 * and what it can read is old.
 */
static bool
takes_part(void)
{
	PGresult   *result = proxy_ask("SELECT FROM quorum.status"
								   " WHERE leader IS NOT NULL AND quarantined IS NULL");
	bool		part = PQntuples(result) > 0;

	proxy_connection.leaderless = result != NULL && !part;
	PQclear(result);
	return part;
}

/*
 * A member can know a leader that does not answer it.  So one that has failed
 * must prove more before sessions come back to it.
 */
static bool
has_recovered(int member)
{
	if (!proxy_has_failed(member) || proxy_member_serves())
		return true;
	proxy_note_unreachable(member);
	return false;
}

/*
 * The time may never suffice for a member that hangs.  A client that gives up
 * its new session and connects again must not wait for the same member again.
 */
static void
give_up_member(int code, Datum arg)
{
	if (connections == 0)
		proxy_note_unreachable(proxy_connection.member);
	if (!proc_exit_inprogress)
		proxy_leave_member();
}

/* Connect to a member, and find out whether it takes part */
static bool
try_member(int member, bool *part, Search *search)
{
	const char *conninfo = list_nth(proxy_members(), member);
	ClockTime	began = clock_now();
	volatile bool connected = false;

	proxy_connection.member = member;
	proxy_connection.dialed_at = began;
	PG_ENSURE_ERROR_CLEANUP(give_up_member, 0);
	{
		connected = connect_to(conninfo, search);
		*part = connected && takes_part() && has_recovered(member);
	}
	PG_END_ENSURE_ERROR_CLEANUP(give_up_member, 0);
	if (*part)
		proxy_note_alive(member, began);
	else if (!connected && clock_exceeds(began, clock_now(), SLOW_FAILURE_MS))
		proxy_note_unreachable(member);
	return connected;
}

/* Returns true if the session is connected to the member now. */
static bool
search_at(Search *search, int member)
{
	bool		part;

	if (try_member(member, &part, search))
	{
		if (part)
			return true;
		if (search->reached < 0 && proxy_is_complete())
			search->reached = member;
	}
	proxy_leave_member();
	return false;
}

/* A member that other sessions have found silent */
typedef struct AvoidedMember
{
	int			member;
	ClockTime	since;
} AvoidedMember;

static int
compare_avoided(const void *a, const void *b)
{
	ClockTime	since_a = ((const AvoidedMember *) a)->since;
	ClockTime	since_b = ((const AvoidedMember *) b)->since;

	return since_a < since_b ? -1 : since_a > since_b;
}

/*
 * Try the members from the current one on, and last those that are avoided, the
 * oldest failure first.  Returns true if one takes part.
 */
static bool
search_members(Search *search)
{
	int			n = list_length(proxy_members());
	int			first = proxy_connection.member;
	AvoidedMember *avoided = palloc(n * sizeof(AvoidedMember));
	int			navoided = 0;

	for (int i = 0; i < n; i++)
	{
		int			member = (first + i) % n;
		ClockTime	since = proxy_avoided_since(member);

		if (since != 0)
			avoided[navoided++] = (AvoidedMember) {member, since};
		else if (search_at(search, member))
			return true;
	}
	qsort(avoided, navoided, sizeof(AvoidedMember), compare_avoided);
	for (int i = 0; i < navoided; i++)
	{
		/* the others are probably electing the successor of this one */
		if (search->reached >= 0 &&
			!clock_exceeds(avoided[i].since, clock_now(), CONNECT_MS))
			break;
		if (search_at(search, avoided[i].member))
			return true;
	}
	return false;
}

/*
 * Connect to the next member that takes part in the cluster.  If none does,
 * connect to one that can be reached, because its errors say what is wrong.
 * ERROR if there is none.  No conninfo is shown, because it can contain a
 * password.
 */
static void
connect_to_any(void)
{
	Search		search = {.reached = -1};
	char	   *problem;
	bool		part;

	proxy_update_members();
	if (proxy_members() == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("misconfigured"),
				 errmsg("\"pg_quorum.proxy_for\" names no member"),
				 errhint("Set it again, and reload the configuration.")));
	if (search_members(&search))
		return;
	if (search.reached >= 0)
	{
		if (try_member(search.reached, &part, &search))
			return;
		proxy_disconnect();
	}
	if (search.unsupported)
		proxy_report_unsupported(ERROR, "a member of the cluster");
	problem = search.problem;
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("no_member"),
			 errmsg("could not connect to any member of the cluster"),
			 search.refusal == LOGIN_DENIED && !proxy_loopback ?
			 errdetail("A member has refused the login of this proxy.") : 0,
			 search.refusal == LOGIN_NO_ROOM && MyProcPort != NULL ?
			 errdetail("A member has no room for more connections of role \"%s\".",
					   MyProcPort->user_name) : 0,
			 problem == NULL || problem[0] == '\0' ? 0 :
	/* it contains what only superusers may see of the setting */
			 errdetail_log("The last one said: %s", problem),
			 proxy_loopback ?
			 errhint("This database reaches the store over the server's Unix socket, as the bootstrap superuser.  Check pg_hba.conf.  The server log has the cause.") :
			 errhint("Check \"pg_quorum.proxy_for\".  The server log has the cause.")));
}

void
proxy_connect(void)
{
	/* a proxy that names itself would open connections without end */
	if (proxy_is_client())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("misconfigured"),
				 errmsg("\"pg_quorum.proxy_for\" leads to a proxy"),
				 errhint("Name members of the cluster there.")));
	settings_require_right();
	if (proxy_connection.conn != NULL)
		return;
	connect_to_any();
	proxy_ensure_mark();
}

/* ----------------------------------------------------------------
 *	What is known about the connection
 * ----------------------------------------------------------------
 */

bool
proxy_is_open(void)
{
	return proxy_connection.conn != NULL &&
		PQtransactionStatus(proxy_connection.conn) != PQTRANS_IDLE;
}

bool
proxy_can_move(void)
{
	return !proxy_has_lease() && !proxy_in_transaction() &&
		!proxy_has_locked_rows;
}

bool
proxy_member_is_given_up(void)
{
	return proxy_should_leave(proxy_connection.member,
							  proxy_connection.dialed_at);
}

uint64
proxy_connection_number(void)
{
	return proxy_connection.conn != NULL ? connections : 0;
}

int
proxy_member_encoding(void)
{
	proxy_require_database();
	proxy_connect();
	return proxy_known_encoding();
}

int
proxy_known_encoding(void)
{
	int			encoding;

	if (proxy_connection.conn == NULL)
		return shared->last_encoding;
	encoding = pg_char_to_encoding(PQparameterStatus(proxy_connection.conn,
													 "server_encoding"));
	return encoding >= 0 ? encoding : GetDatabaseEncoding();
}
