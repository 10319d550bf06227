/*-------------------------------------------------------------------------
 *
 * sqlload.c
 *	  The load generator for SQL; load.c has its options.
 *
 * Each client is a session with prepared statements.  Arguments and results are
 * binary, so values are the same random bytes as with gRPC, which pgbench cannot
 * send.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/sqlload.c
 *
 *-------------------------------------------------------------------------
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#include "libpq-fe.h"
#include "load.h"

/* Sessions that make the watched puts */
#define WRITERS			32

typedef enum Arguments
{
	NOTHING,
	RANDOM_KEY,
	RANDOM_PAIR,				/* a key and a value */
	WATCHED_PAIR,
	NAME,
	OWN							/* the result of the workload's setup */
} Arguments;

typedef struct Workload
{
	const char *name;
	Arguments	arguments;
	const char *statements[2];	/* each must return one value */
	const char *setup;			/* %d is the number of the session */
} Workload;

typedef struct Session
{
	PGconn	   *conn;
	char		own[64];
	int			step;
	bool		is_busy;
	int64_t		began;
} Session;

#define PUT		"SELECT quorum.put($1::bytea, $2::bytea)"
#define GRANT	"SELECT quorum.lease_grant(86400::bigint)"

static const Workload workloads[] = {
	{"select", NOTHING, {"SELECT 1"}, NULL},
	{"function", RANDOM_KEY, {"SELECT repeat($1::text, 16)"}, NULL},
	{"table", RANDOM_KEY, {"SELECT value FROM plain WHERE key = $1"}, NULL},
	{"upsert", RANDOM_PAIR,
		{"INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) "
	"DO UPDATE SET value = excluded.value RETURNING 1"}, NULL},
	{"put", RANDOM_PAIR, {PUT}, NULL},
	{"get", RANDOM_KEY, {"SELECT quorum.get($1::bytea)"}, NULL},
	{"serializable_get", RANDOM_KEY,
	{"SELECT quorum.get($1::bytea, serializable => true)"}, NULL},
	{"lease", NOTHING, {GRANT}, NULL},
	{"keepalive", OWN, {"SELECT quorum.lease_keepalive($1::bigint)"}, GRANT},
	{"lock", OWN,
		{"SELECT quorum.lock($1::text)", "SELECT quorum.unlock($1::text)"},
	"SELECT 'locked/%d'"},
	{"acquire", NAME,
		{"SELECT nullif(quorum.release($1::text, "
	"quorum.acquire($1::text, 'holder')), false)"}, NULL},
	{"list", NAME,
		{"SELECT sum(length(value)) "
	"FROM quorum.range($1::bytea || '/'::bytea, prefix => true)"}, NULL},
	{"watch", WATCHED_PAIR, {PUT}, NULL},
	{"watch_stream", WATCHED_PAIR, {PUT}, NULL},
	{NULL, NOTHING, {NULL}, NULL}
};

static const char *const step_names[] = {"first", "second"};
static const Workload *workload;
static int	epoll_fd;
static int	busy = 0;

static PGresult *
check(Session *session, PGresult *result)
{
	if (PQresultStatus(result) != PGRES_TUPLES_OK &&
		PQresultStatus(result) != PGRES_COMMAND_OK)
		fail(options.workload, PQerrorMessage(session->conn));
	return result;
}

/* Execute a statement, and keep its first value. */
static void
execute(Session *session, const char *format, int number)
{
	char		sql[256];
	PGresult   *result;

	snprintf(sql, sizeof(sql), format, number);
	result = check(session, PQexec(session->conn, sql));
	snprintf(session->own, sizeof(session->own), "%s", PQgetvalue(result, 0, 0));
	PQclear(result);
}

static void
open_session(Session *session)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = session};
	char		conninfo[128];

	snprintf(conninfo, sizeof(conninfo),
			 "host=127.0.0.1 port=%d user=postgres dbname=postgres "
			 "sslmode=disable gssencmode=disable", options.port);
	session->conn = PQconnectdb(conninfo);
	if (PQstatus(session->conn) != CONNECTION_OK)
		fail("could not connect", PQerrorMessage(session->conn));
	if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, PQsocket(session->conn), &event) != 0)
		fail("epoll_ctl", strerror(errno));
}

static Session *
open_clients(int n)
{
	Session    *sessions = allocate(n, sizeof(Session));

	for (int i = 0; i < n; i++)
	{
		Session    *session = &sessions[i];

		open_session(session);
		if (workload->setup != NULL)
			execute(session, workload->setup, i);
		for (int step = 0; step < 2 && workload->statements[step]; step++)
			PQclear(check(session,
						  PQprepare(session->conn, step_names[step],
									workload->statements[step], 0, NULL)));
	}
	return sessions;
}

static void
send_step(Session *session)
{
	char		key[32];
	const char *values[2] = {key, NULL};
	int			lengths[2] = {KEY_SIZE, options.size};
	int			formats[2] = {1, 1};
	int			n = 1;

	switch (workload->arguments)
	{
		case NOTHING:
			n = 0;
			break;
		case RANDOM_KEY:
			format_key(key, random_below(options.keys));
			break;
		case RANDOM_PAIR:
			format_key(key, random_below(options.keys));
			values[n++] = random_value(options.size);
			break;
		case WATCHED_PAIR:
			lengths[0] = snprintf(key, sizeof(key), "watched/%d/key",
								  (int) random_below(options.clients));
			values[n++] = stamped_value();
			lengths[1] = (int) strlen(values[1]);
			break;
		case NAME:
			values[0] = options.name;
			formats[0] = 0;
			break;
		case OWN:
			values[0] = session->own;
			formats[0] = 0;
			break;
	}
	if (!PQsendQueryPrepared(session->conn, step_names[session->step], n,
							 values, lengths, formats, 1))
		fail(options.workload, PQerrorMessage(session->conn));
}

static void
start_operation(Session *session)
{
	session->began = now_us();
	session->step = 0;
	session->is_busy = true;
	busy++;
	send_step(session);
}

static void
end_step(Session *session)
{
	if (session->step == 0 && workload->statements[1] != NULL)
	{
		session->step++;
		send_step(session);
		return;
	}
	session->is_busy = false;
	busy--;
	if (workload->arguments == WATCHED_PAIR)
		return;
	count_operation(session->began, now_us());
	if (!time_is_up())
		start_operation(session);
}

static void
take_notifications(Session *session)
{
	PGnotify   *event;

	while ((event = PQnotifies(session->conn)) != NULL)
	{
		count_operation(stamp_in(event->extra, strlen(event->extra)), now_us());
		PQfreemem(event);
	}
	if (is_workload("watch_stream") && !session->is_busy &&
		PQtransactionStatus(session->conn) == PQTRANS_ACTIVE &&
		!PQisBusy(session->conn))
	{
		check(session, PQgetResult(session->conn));
		fail(options.workload, "the call has ended");
	}
}

static void
receive(Session *session)
{
	if (!PQconsumeInput(session->conn))
		fail(options.workload, PQerrorMessage(session->conn));
	take_notifications(session);
	while (session->is_busy && !PQisBusy(session->conn))
	{
		PGresult   *result = PQgetResult(session->conn);

		if (result == NULL)
		{
			end_step(session);
			return;
		}
		if (PQntuples(check(session, result)) != 1 || PQgetisnull(result, 0, 0))
			fail(options.workload, "the result is missing");
		PQclear(result);
	}
}

static void
pump(int timeout_ms)
{
	struct epoll_event events[256];
	int			n = epoll_wait(epoll_fd, events, 256, timeout_ms);

	for (int i = 0; i < n; i++)
		receive(events[i].data.ptr);
	if (n <= 0)
		check_not_stuck();
}

/* A session for each watch.  Returns when all of them wait for events. */
static void
open_watches(Session *writer)
{
	static Session *watchers;

	watchers = allocate(options.clients, sizeof(Session));
	execute(writer, "SELECT quorum.revision() + 1", 0);
	for (int i = 0; i < options.clients; i++)
	{
		char		sql[256];

		open_session(&watchers[i]);
		if (is_workload("watch"))
		{
			execute(&watchers[i],
					"SELECT quorum.watch('watched/%d/', prefix => true)", i);
			continue;
		}
		snprintf(sql, sizeof(sql),
				 "CALL quorum.watch_stream('watched/%d/', prefix => true, "
				 "start_revision => %s)", i, writer->own);
		if (!PQsendQuery(watchers[i].conn, sql))
			fail(options.workload, PQerrorMessage(watchers[i].conn));
	}

	/* a call does not say when it has begun */
	for (int64_t until = now_us() + SECOND / 2; now_us() < until;)
		pump(100);
}

/* An operation is an event; its latency counts from the sending of its put. */
static void
run_watches(Session *writers)
{
	int64_t		sent = 0;

	open_watches(&writers[0]);
	start_measuring(SECOND);
	while (!time_is_up())
	{
		int64_t		due = operations_due();

		for (int i = 0; i < WRITERS && sent < due; i++)
			if (!writers[i].is_busy)
			{
				start_operation(&writers[i]);
				sent++;
			}
		pump(1);
	}
}

void
run_workload(void)
{
	static Session *sessions;

	for (workload = workloads; !is_workload(workload->name); workload++)
		if (workload[1].name == NULL)
			fail(options.workload, "no such workload");
	epoll_fd = epoll_create1(0);
	if (workload->arguments == WATCHED_PAIR)
	{
		sessions = open_clients(WRITERS);
		run_watches(sessions);
	}
	else
	{
		sessions = open_clients(options.clients);

		/* new sessions first fill their caches */
		start_measuring(SECOND * (60 + options.clients) / 200);
		for (int i = 0; i < options.clients; i++)
			start_operation(&sessions[i]);
	}
	while (busy > 0)
		pump(1000);
}
