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

#include "sql.h"
#include "watchers.h"

typedef enum Arguments
{
	NOTHING,
	RANDOM_KEY,
	RANDOM_PAIR,				/* a key and a value */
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

#define GRANT	"SELECT quorum.lease_grant(86400::bigint)"
#define INSERT	"INSERT INTO leases (ttl, expires) " \
	"VALUES ('24 hours', now() + '24 hours') RETURNING id"

static const Workload workloads[] = {
	{"select", NOTHING, {"SELECT 1"}, NULL},
	{"function", RANDOM_KEY, {"SELECT repeat($1::text, 16)"}, NULL},
	{"table", RANDOM_KEY, {"SELECT value FROM plain WHERE key = $1"}, NULL},
	{"upsert", RANDOM_PAIR,
		{"INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) "
	"DO UPDATE SET value = excluded.value RETURNING 1"}, NULL},
	{"insert", NOTHING, {INSERT}, NULL},
	{"update", OWN,
		{"UPDATE leases SET expires = now() + ttl WHERE id = $1 RETURNING ttl"},
	INSERT},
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
	{NULL, NOTHING, {NULL}, NULL}
};

static const char *const step_names[] = {"first", "second"};
static const Workload *workload;
static int	epoll_fd;
static int	busy = 0;

PGresult *
check(PGconn *conn, PGresult *result)
{
	if (PQresultStatus(result) != PGRES_TUPLES_OK &&
		PQresultStatus(result) != PGRES_COMMAND_OK)
		fail(options.workload, PQerrorMessage(conn));
	return result;
}

/* Execute a statement, and keep its first value. */
static void
execute(Session *session, const char *format, int number)
{
	char		sql[256];
	PGresult   *result;

	snprintf(sql, sizeof(sql), format, number);
	result = check(session->conn, PQexec(session->conn, sql));
	snprintf(session->own, sizeof(session->own), "%s", PQgetvalue(result, 0, 0));
	PQclear(result);
}

PGconn *
connect_session(int port, int epoll, void *tag)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = tag};
	char		conninfo[256];
	PGconn	   *conn;

	snprintf(conninfo, sizeof(conninfo),
			 "host=127.0.0.1 port=%d user=%.63s dbname=postgres "
			 "sslmode=disable gssencmode=disable", port, options.user);
	conn = PQconnectdb(conninfo);
	if (PQstatus(conn) != CONNECTION_OK)
		fail("could not connect", PQerrorMessage(conn));
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, PQsocket(conn), &event) != 0)
		fail("epoll_ctl", strerror(errno));
	return conn;
}

static Session *
open_clients(int n)
{
	Session    *sessions = allocate(n, sizeof(Session));

	for (int i = 0; i < n; i++)
	{
		Session    *session = &sessions[i];

		session->conn = connect_session(options.port, epoll_fd, session);
		if (workload->setup != NULL)
			execute(session, workload->setup, i);
		for (int step = 0; step < 2 && workload->statements[step]; step++)
			PQclear(check(session->conn,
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
	count_operation(session->began, now_us());
	if (!time_is_up())
		start_operation(session);
}

static void
receive(Session *session)
{
	if (!PQconsumeInput(session->conn))
		fail(options.workload, PQerrorMessage(session->conn));
	while (session->is_busy && !PQisBusy(session->conn))
	{
		PGresult   *result = PQgetResult(session->conn);

		if (result == NULL)
		{
			end_step(session);
			return;
		}
		if (PQntuples(check(session->conn, result)) != 1 ||
			PQgetisnull(result, 0, 0))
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

void
run_workload(void)
{
	static Session *sessions;

	if (run_watchers())
		return;
	for (workload = workloads; !is_workload(workload->name); workload++)
		if (workload[1].name == NULL)
			fail(options.workload, "no such workload");
	epoll_fd = epoll_create1(0);
	sessions = open_clients(options.clients);

	/* new sessions first fill their caches */
	start_measuring(SECOND * (60 + options.clients) / 200);
	for (int i = 0; i < options.clients; i++)
		start_operation(&sessions[i]);
	while (busy > 0)
		pump(1000);
}
