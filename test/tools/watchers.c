/*-------------------------------------------------------------------------
 *
 * watchers.c
 *	  Many sessions that listen, and a record of what they receive.
 *
 *	watchers [options] SQL
 *
 *	--conninfo C	connection string
 *	--sessions N	number of sessions (default 1)
 *	--count			do not print the notifications. At the end, print how many
 *					notifications each session received, and the delay of those
 *					that contain "sent NUMBER", the time in microseconds since 1970.
 *	--stream		the SQL does not end, like CALL quorum.watch_stream().  A
 *					session is ready when pg_stat_activity shows that it waits.
 *
 * Every session executes the SQL once.  Each %d in it is replaced by the
 * number of the session, from 0.  Then "ready" is printed, followed by a line
 * "SESSION<tab>PAYLOAD" for each notification, in the order in which the
 * session received them.  The exit status is 0 at the end of the input, and 1
 * if a session fails.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/watchers.c
 *
 *-------------------------------------------------------------------------
 */
#include <getopt.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "libpq-fe.h"

#define MAX_SAMPLES		2000000
#define MAX_READY		256

static bool count_only = false;
static bool stream = false;
static long *heard;
static int64_t *delays;
static long ndelays = 0;

static void
fail(int session, const char *what, const char *why)
{
	fprintf(stderr, "session %d: %s: %s", session, what, why);
	exit(1);
}

static int64_t
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (int64_t) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* The SQL with each %d replaced by the number of the session */
static char *
session_sql(const char *sql, int session)
{
	char	   *result = malloc(strlen(sql) * 8 + 1);
	char	   *to = result;

	while (*sql != '\0')
	{
		if (sql[0] == '%' && sql[1] == 'd')
		{
			to += sprintf(to, "%d", session);
			sql += 2;
		}
		else
			*to++ = *sql++;
	}
	*to = '\0';
	return result;
}

static void
take_notification(int session, const char *payload)
{
	const char *sent;

	heard[session]++;
	if (!count_only)
	{
		printf("%d\t%s\n", session, payload);
		return;
	}

	/* value of an event: "sent NUMBER" */
	sent = strstr(payload, "sent ");
	if (sent != NULL && ndelays < MAX_SAMPLES)
		delays[ndelays++] = now_us() - strtoll(sent + 5, NULL, 10);
}

static void
hear(PGconn *conn, int session)
{
	PGnotify   *notification;

	if (!PQconsumeInput(conn))
		fail(session, "connection lost", PQerrorMessage(conn));
	while ((notification = PQnotifies(conn)) != NULL)
	{
		take_notification(session, notification->extra);
		PQfreemem(notification);
	}
	if (stream && !PQisBusy(conn))
		fail(session, "the statement has ended", PQerrorMessage(conn));
}

static PGconn *
start_session(const char *conninfo, const char *sql, int session)
{
	PGconn	   *conn = PQconnectdb(conninfo);
	PGresult   *result;
	char	   *own;

	if (PQstatus(conn) != CONNECTION_OK)
		fail(session, "could not connect", PQerrorMessage(conn));
	own = session_sql(sql, session);
	if (stream)
	{
		if (!PQsendQuery(conn, own))
			fail(session, own, PQerrorMessage(conn));
		free(own);
		return conn;
	}
	result = PQexec(conn, own);
	if (PQresultStatus(result) != PGRES_TUPLES_OK &&
		PQresultStatus(result) != PGRES_COMMAND_OK)
		fail(session, own, PQerrorMessage(conn));
	PQclear(result);
	free(own);
	return conn;
}

/* Wait until each stream has begun: it is idle then, within its statement. */
static void
await_streams(const char *conninfo, PGconn **conns, int sessions)
{
	PGconn	   *conn = PQconnectdb(conninfo);
	char	   *sql = malloc(256 + (size_t) sessions * 12);
	char	   *to = sql;

	to += sprintf(to, "SELECT FROM pg_stat_activity WHERE state = 'idle' "
				  "AND query <> '' AND pid = ANY('{0");
	for (int i = 0; i < sessions; i++)
		to += sprintf(to, ",%d", PQbackendPID(conns[i]));
	sprintf(to, "}')");
	for (;;)
	{
		PGresult   *result = PQexec(conn, sql);
		int			begun = PQntuples(result);

		if (PQresultStatus(result) != PGRES_TUPLES_OK)
			fail(sessions, "could not look at the streams",
				 PQerrorMessage(conn));
		PQclear(result);
		if (begun == sessions)
			break;
		usleep(20000);
	}
	free(sql);
	PQfinish(conn);
}

/* Hear the sessions until the end of the input. */
static void
hear_all(PGconn **conns, int sessions)
{
	int			set = epoll_create1(0);
	struct epoll_event ready[MAX_READY];
	char		input[64];

	for (int i = 0; i <= sessions; i++)
	{
		struct epoll_event event = {.events = EPOLLIN,.data.u32 = i};

		/* an input that is a file cannot be waited for, and ends at once */
		if (epoll_ctl(set, EPOLL_CTL_ADD,
					  i < sessions ? PQsocket(conns[i]) : STDIN_FILENO,
					  &event) != 0)
			return;

		/* what arrived with a result does not make the socket readable */
		if (i < sessions)
			hear(conns[i], i);
	}
	for (;;)
	{
		int			n = epoll_wait(set, ready, MAX_READY, -1);

		for (int i = 0; i < n; i++)
		{
			int			session = (int) ready[i].data.u32;

			if (session < sessions)
				hear(conns[session], session);
			else if (read(STDIN_FILENO, input, sizeof(input)) <= 0)
				return;
		}
	}
}

static int
compare_delays(const void *a, const void *b)
{
	int64_t		x = *(const int64_t *) a;
	int64_t		y = *(const int64_t *) b;

	return x < y ? -1 : x > y;
}

static void
print_counts(int sessions)
{
	int			i;

	for (i = 0; i < sessions; i++)
		printf("%d\t%ld\n", i, heard[i]);
	if (ndelays > 0)
	{
		qsort(delays, ndelays, sizeof(int64_t), compare_delays);
		printf("delay_us\tp50 %lld\tp99 %lld\tmax %lld\n",
			   (long long) delays[ndelays / 2],
			   (long long) delays[ndelays * 99 / 100],
			   (long long) delays[ndelays - 1]);
	}
}

int
main(int argc, char **argv)
{
	static const struct option options[] = {
		{"conninfo", required_argument, NULL, 'c'},
		{"sessions", required_argument, NULL, 's'},
		{"count", no_argument, NULL, 'n'},
		{"stream", no_argument, NULL, 'm'},
		{NULL, 0, NULL, 0}
	};
	const char *conninfo = "";
	int			sessions = 1;
	struct rlimit files;
	PGconn	  **conns;
	int			option;
	int			i;

	while ((option = getopt_long(argc, argv, "", options, NULL)) != -1)
	{
		switch (option)
		{
			case 'c':
				conninfo = optarg;
				break;
			case 's':
				sessions = atoi(optarg);
				break;
			case 'n':
				count_only = true;
				break;
			case 'm':
				stream = true;
				break;
			default:
				return 1;
		}
	}
	if (optind != argc - 1 || sessions < 1)
	{
		fprintf(stderr,
				"usage: watchers [--conninfo C] [--sessions N] [--count] [--stream] SQL\n");
		return 1;
	}

	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
	{
		files.rlim_cur = files.rlim_max;
		(void) setrlimit(RLIMIT_NOFILE, &files);
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	heard = calloc(sessions, sizeof(long));
	delays = calloc(MAX_SAMPLES, sizeof(int64_t));
	conns = calloc(sessions, sizeof(PGconn *));
	for (i = 0; i < sessions; i++)
		conns[i] = start_session(conninfo, argv[optind], i);
	if (stream)
		await_streams(conninfo, conns, sessions);
	printf("ready\n");
	hear_all(conns, sessions);
	if (count_only)
		print_counts(sessions);
	for (i = 0; i < sessions; i++)
		PQfinish(conns[i]);
	return 0;
}
