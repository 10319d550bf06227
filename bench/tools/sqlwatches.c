/*-------------------------------------------------------------------------
 *
 * sqlwatches.c
 *	  Watches in SQL, and the writes to their keys; see watchers.h.
 *
 * Each watcher is a session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/sqlwatches.c
 *
 *-------------------------------------------------------------------------
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "sql.h"
#include "watchers.h"

#define NO_WATCHER		(-1)

typedef struct Session
{
	PGconn	   *conn;
	int			watcher;
	bool		is_busy;		/* a writer with a put in flight */
} Session;

static int	epoll_fd;
static Session *watchers;

/* A stack of the writers that have no put in flight */
static Session **idle_writers;
static int	nidle = 0;
static int	nwriters = 0;

/* Execute a statement, and return its first value as a number. */
static int64_t
__attribute__((format(printf, 2, 3)))
execute(Session *session, const char *format, ...)
{
	char		sql[1024];
	va_list		arguments;
	PGresult   *result;
	int64_t		number;

	va_start(arguments, format);
	vsnprintf(sql, sizeof(sql), format, arguments);
	va_end(arguments);
	result = check(session->conn, PQexec(session->conn, sql));
	number = PQntuples(result) > 0 ? atoll(PQgetvalue(result, 0, 0)) : 0;
	PQclear(result);
	return number;
}

/* What follows a text in a notification */
static const char *
text_after(const char *payload, const char *text)
{
	const char *found = strstr(payload, text);

	if (found == NULL)
		fail("unexpected notification", payload);
	return found + strlen(text);
}

static void
take_notification(int watcher, const char *payload)
{
	const char *type = text_after(payload, "\"type\": \"");
	Event		event = {.value = payload, .value_size = strlen(payload)};

	if (strncmp(type, "COMPACTED", strlen("COMPACTED")) == 0)
	{
		take_compaction(watcher);
		return;
	}
	event.key = text_after(type, "\"key\": \"");
	event.key_size = strchrnul(event.key, '"') - event.key;
	event.revision = atoll(text_after(event.key, "\"mod_revision\": "));
	take_event(watcher, &event);
}

static void
take_notifications(Session *session)
{
	PGnotify   *notification;

	while ((notification = PQnotifies(session->conn)) != NULL)
	{
		take_notification(session->watcher, notification->extra);
		PQfreemem(notification);
	}
	if (PQtransactionStatus(session->conn) == PQTRANS_ACTIVE &&
		!PQisBusy(session->conn))
	{
		check(session->conn, PQgetResult(session->conn));
		fail(options.workload, "the call has ended");
	}
}

static void
take_answer(Session *writer)
{
	while (writer->is_busy && !PQisBusy(writer->conn))
	{
		PGresult   *result = PQgetResult(writer->conn);

		if (result != NULL)
			PQclear(check(writer->conn, result));
		else
		{
			writer->is_busy = false;
			idle_writers[nidle++] = writer;
		}
	}
}

void
pump_watches(int timeout_ms)
{
	struct epoll_event events[256];
	int			n = epoll_wait(epoll_fd, events, 256, timeout_ms);

	for (int i = 0; i < n; i++)
	{
		Session    *session = events[i].data.ptr;

		if (!PQconsumeInput(session->conn))
			fail(options.workload, PQerrorMessage(session->conn));
		if (session->watcher == NO_WATCHER)
			take_answer(session);
		else
			take_notifications(session);
	}
	if (n <= 0)
		check_not_stuck();
}

void
connect_watchers(void)
{
	epoll_fd = epoll_create1(0);
	watchers = allocate(options.clients, sizeof(Session));
	for (int i = 0; i < options.clients; i++)
	{
		watchers[i].conn = connect_session(options.port, epoll_fd,
										   &watchers[i]);
		watchers[i].watcher = i;
	}
}

/* A call does not say when it has begun, so it names its first revision. */
static void
start_stream(Session *session, int prefix)
{
	char		sql[1024];

	if (options.first == 0)
		options.first = execute(session, "SELECT quorum.revision() + 1");
	snprintf(sql, sizeof(sql),
			 "CALL quorum.watch_stream('%s/%d/', prefix => true, "
			 "start_revision => %" PRId64 ")",
			 options.name, prefix, options.first);
	if (!PQsendQuery(session->conn, sql))
		fail(options.workload, PQerrorMessage(session->conn));
}

void
start_watches(int watcher, int first_prefix, int prefixes)
{
	Session    *session = &watchers[watcher];

	if (is_workload("watch_stream"))
	{
		start_stream(session, first_prefix);
		return;
	}
	execute(session,
			"SELECT count(quorum.watch('%s/' || i || '/', prefix => true, "
			"start_revision => %" PRId64 ")) FROM generate_series(%d, %d) i",
			options.name, options.first,
			first_prefix, first_prefix + prefixes - 1);

	/* epoll does not report the events that came with the result */
	take_notifications(session);
}

/* Only streams can still be starting. */
void
await_watches(void)
{
	if (!is_workload("watch_stream"))
		return;
	for (int64_t until = now_us() + SECOND / 2; now_us() < until;)
		pump_watches(100);
}

void
connect_writers(int most_sessions)
{
	idle_writers = allocate(most_sessions, sizeof(Session *));
	for (; nwriters < most_sessions; nwriters++)
	{
		Session    *writer = allocate(1, sizeof(Session));

		writer->conn = connect_session(options.writer_port, epoll_fd, writer);
		writer->watcher = NO_WATCHER;
		PQclear(check(writer->conn,
					  PQprepare(writer->conn, "put", PUT, 0, NULL)));
		idle_writers[nidle++] = writer;
	}
}

bool
can_put(void)
{
	return nidle > 0;
}

void
send_put(const char *key, const char *value)
{
	Session    *writer = idle_writers[--nidle];
	const char *values[2] = {key, value};
	int			lengths[2] = {(int) strlen(key), (int) strlen(value)};
	int			formats[2] = {1, 1};

	writer->is_busy = true;
	if (!PQsendQueryPrepared(writer->conn, "put", 2, values, lengths,
							 formats, 1))
		fail(options.workload, PQerrorMessage(writer->conn));
}

int
puts_in_flight(void)
{
	return nwriters - nidle;
}

void
write_keys(int prefixes)
{
	execute(idle_writers[0],
			"INSERT INTO quorum.keys (key, value) "
			"SELECT '%s/' || i %% %d || '/' || %" PRId64 " + i, "
			"repeat('v', %d) FROM generate_series(0, %" PRId64 ") i",
			options.name, prefixes, KEY_BASE, options.size, options.keys - 1);
}
