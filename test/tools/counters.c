/*-------------------------------------------------------------------------
 *
 * counters.c
 *	  Sessions that increment counters and hold a key each, and that notice if
 *	  an increment is lost or made twice, or if such a key vanishes.
 *
 *	counters [options] --member CONNINFO ...
 *
 *	--member C		conninfo of a member; sessions are spread over all members
 *	--sessions N	number of sessions (default 6)
 *	--counters N	number of counters that they share (default 2)
 *	--prefix P		prefix of all keys (default counters/)
 *	--ttl S			TTL of the sessions' leases (default 60)
 *	--rate N		most increments per second and session (default 20)
 *	--duration S	seconds to run (default 10); SIGTERM ends the run earlier
 *
 * Each session puts a key under its session lease.  The key must exist until
 * the connection ends, unless the member has had no quorum for the TTL.
 *
 * When all sessions have ended, every member must have the same value for each
 * counter.  These numbers are printed as name=count:
 *
 *	answered		increments that succeeded
 *	unknown			increments with an unknown outcome: 08007, a canceled
 *					statement, or a lost connection
 *	refused			increments that were certainly not made
 *	lost			answered increments that are missing in the counters
 *	surplus			increments made, but neither answered nor unknown
 *	repeated		values that were returned to two increments
 *	backwards		increments that returned no more than one that had been
 *					answered before they began
 *	held			keys put under session leases
 *	vanished		keys that did not exist although their session did
 *	state_X			errors by SQLSTATE; "conn" for a lost connection
 *
 * lost, surplus, repeated, backwards and vanished must be 0.  For each
 * violation, a line on standard error tells when and where it was noticed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/counters.c
 *
 *-------------------------------------------------------------------------
 */
#include <getopt.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "libpq-fe.h"

#define MAX_MEMBERS		16
#define MAX_COUNTERS	64
#define MAX_VALUE		(1 << 20)	/* of a counter */
#define MAX_STATES		32
#define CHECK_EVERY		10		/* increments between looks at the own key */

typedef struct Counter
{
	char		key[128];
	int64_t		highest;		/* returned so far */
	long		answered;
	long		unknown;
	unsigned char *returned;	/* which values were returned */
} Counter;

typedef struct Session
{
	pthread_t	thread;
	int			number;
	const char *conninfo;
	PGconn	   *conn;
	int			nconnections;
	char		key[128];		/* under the session's lease; "": none yet */
	unsigned	random_state;
} Session;

static const char *members[MAX_MEMBERS];
static int	nmembers = 0;
static int	nsessions = 6;
static int	ncounters = 2;
static const char *prefix = "counters/";
static int	ttl = 60;
static int	rate = 20;
static int	duration = 10;

static volatile sig_atomic_t stopping;

/* All below is protected by the lock. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static Counter counters[MAX_COUNTERS];
static long refused;
static long repeated;
static long backwards;
static long held;
static long vanished;
static struct
{
	char		state[8];
	long		count;
}			states[MAX_STATES];
static int	nstates;

static void
stop(int signo)
{
	(void) signo;
	stopping = 1;
}

/* Tell of a violation, with the time of day as in the logs of the servers */
static void __attribute__((format(printf, 1, 2)))
complain(const char *format,...)
{
	char		message[512];
	char		now[32];
	struct timespec ts;
	struct tm	tm;
	va_list		args;

	va_start(args, format);
	vsnprintf(message, sizeof(message), format, args);
	va_end(args);
	clock_gettime(CLOCK_REALTIME, &ts);
	strftime(now, sizeof(now), "%H:%M:%S", localtime_r(&ts.tv_sec, &tm));
	fprintf(stderr, "%s.%03d %s\n", now, (int) (ts.tv_nsec / 1000000), message);
}

static void
count_state(const char *state)
{
	int			i;

	for (i = 0; i < nstates && strcmp(states[i].state, state) != 0; i++)
		;
	if (i == nstates && nstates < MAX_STATES)
		snprintf(states[nstates++].state, sizeof(states[0].state), "%s", state);
	if (i < nstates)
		states[i].count++;
}

/*
 * Call a function with one key.  Returns its result if it succeeded; otherwise
 * NULL and the SQLSTATE, "conn" for a lost connection.
 */
static PGresult *
call(Session *session, const char *query, const char *key, char *state)
{
	PGresult   *result = PQexecParams(session->conn, query, 1, NULL, &key,
									  NULL, NULL, 0);
	const char *sqlstate;

	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return result;
	sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	snprintf(state, 8, "%s", sqlstate != NULL ? sqlstate : "conn");
	PQclear(result);
	pthread_mutex_lock(&lock);
	count_state(state);
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* Was an increment that ended with this SQLSTATE certainly not made? */
static bool
is_refusal(const char *state)
{
	static const char *const refusals[] = {
		"57P03",				/* no leader, no quorum, quarantined */
		"55000",				/* no extension */
		"53100", "53300", "42883", "3F000", NULL
	};
	int			i;

	for (i = 0; refusals[i] != NULL; i++)
		if (strcmp(state, refusals[i]) == 0)
			return true;
	return false;
}

static void
increment(Session *session)
{
	Counter    *counter = &counters[rand_r(&session->random_state) % ncounters];
	char		state[8];
	int64_t		before;
	int64_t		value;
	PGresult   *result;

	pthread_mutex_lock(&lock);
	before = counter->highest;
	pthread_mutex_unlock(&lock);
	result = call(session, "SELECT quorum.increment($1::text)", counter->key,
				  state);

	pthread_mutex_lock(&lock);
	if (result == NULL)
	{
		if (is_refusal(state))
			refused++;
		else
			counter->unknown++;
	}
	else
	{
		value = strtoll(PQgetvalue(result, 0, 0), NULL, 10);
		counter->answered++;
		if (value <= before)
		{
			backwards++;
			complain("%s is %lld after %lld (%s)", counter->key,
					 (long long) value, (long long) before, session->conninfo);
		}
		if (value > counter->highest)
			counter->highest = value;
		if (value <= 0 || value >= MAX_VALUE || counter->returned[value]++)
		{
			repeated++;
			complain("%s returned %lld twice (%s)", counter->key,
					 (long long) value, session->conninfo);
		}
	}
	pthread_mutex_unlock(&lock);
	PQclear(result);
}

/* Put the session's key, or check that it still exists */
static void
hold_key(Session *session)
{
	char		query[160];
	char		state[8];
	PGresult   *result;

	if (session->key[0] == '\0')
	{
		char		key[sizeof(session->key)];

		snprintf(key, sizeof(key), "%sheld/%d.%d", prefix, session->number,
				 session->nconnections);
		snprintf(query, sizeof(query), "SELECT quorum.put($1::text, 'held', "
				 "lease => quorum.session_lease('%ds'))", ttl);
		result = call(session, query, key, state);
		if (result == NULL)
			return;
		strcpy(session->key, key);
		pthread_mutex_lock(&lock);
		held++;
		pthread_mutex_unlock(&lock);
	}
	else
	{
		result = call(session, "SELECT quorum.count($1::text)", session->key,
					  state);
		if (result == NULL)
			return;
		if (strcmp(PQgetvalue(result, 0, 0), "1") != 0)
		{
			pthread_mutex_lock(&lock);
			vanished++;
			pthread_mutex_unlock(&lock);
			complain("%s has vanished (%s)", session->key, session->conninfo);
			session->key[0] = '\0';
			session->nconnections++;
		}
	}
	PQclear(result);
}

/* Servers that are stopped send many warnings */
static void
ignore_notice(void *arg, const char *message)
{
	(void) arg;
	(void) message;
}

static bool
open_session(Session *session)
{
	const char *keywords[] = {"dbname", "connect_timeout",
		"application_name", NULL};
	const char *values[] = {session->conninfo, "3", "counters", NULL};

	session->conn = PQconnectdbParams(keywords, values, 1);
	PQsetNoticeProcessor(session->conn, ignore_notice, NULL);
	session->key[0] = '\0';
	session->nconnections++;
	if (PQstatus(session->conn) == CONNECTION_OK)
		return true;
	PQfinish(session->conn);
	session->conn = NULL;
	return false;
}

static void *
run_session(void *arg)
{
	Session    *session = arg;
	long		round;

	session->random_state = session->number + 1;
	for (round = 0; !stopping; round++)
	{
		if (session->conn != NULL || open_session(session))
		{
			if (session->key[0] == '\0' || round % CHECK_EVERY == 0)
				hold_key(session);
			increment(session);
			if (PQstatus(session->conn) != CONNECTION_OK)
			{
				PQfinish(session->conn);
				session->conn = NULL;
			}
		}
		usleep(1000000 / rate);
	}
	PQfinish(session->conn);
	return NULL;
}

/* The value of a counter on a member; exits if there is no answer */
static int64_t
final_value(const char *conninfo, const Counter *counter)
{
	Session		session = {.conninfo = conninfo};
	char		state[8];
	int64_t		value;
	PGresult   *result;

	if (!open_session(&session) ||
		(result = call(&session, "SELECT coalesce(quorum.get($1::text), '0')",
					   counter->key, state)) == NULL)
	{
		fprintf(stderr, "counters: no answer from %s\n", conninfo);
		exit(1);
	}
	value = strtoll(PQgetvalue(result, 0, 0), NULL, 10);
	PQclear(result);
	PQfinish(session.conn);
	return value;
}

/* Compare the counters with what was answered, and print all numbers */
static void
report(void)
{
	long		answered = 0;
	long		unknown = 0;
	long		lost = 0;
	long		surplus = 0;
	int			i;
	int			m;

	for (i = 0; i < ncounters; i++)
	{
		const Counter *counter = &counters[i];

		answered += counter->answered;
		unknown += counter->unknown;
		for (m = 0; m < nmembers; m++)
		{
			int64_t		value = final_value(members[m], counter);
			int64_t		most = counter->answered + counter->unknown;

			if (value >= counter->answered && value <= most)
				continue;
			if (value < counter->answered)
				lost += counter->answered - value;
			else
				surplus += value - most;
			complain("%s is %lld, with %ld answered and %ld unknown increments (%s)",
					 counter->key, (long long) value, counter->answered,
					 counter->unknown, members[m]);
		}
	}
	printf("answered=%ld\nunknown=%ld\nrefused=%ld\nlost=%ld\nsurplus=%ld\n"
		   "repeated=%ld\nbackwards=%ld\nheld=%ld\nvanished=%ld\n",
		   answered, unknown, refused, lost, surplus, repeated, backwards, held,
		   vanished);
	for (i = 0; i < nstates; i++)
		printf("state_%s=%ld\n", states[i].state, states[i].count);
}

int
main(int argc, char **argv)
{
	static const struct option options[] = {
		{"member", required_argument, NULL, 'm'},
		{"sessions", required_argument, NULL, 'n'},
		{"counters", required_argument, NULL, 'c'},
		{"prefix", required_argument, NULL, 'p'},
		{"ttl", required_argument, NULL, 't'},
		{"rate", required_argument, NULL, 'r'},
		{"duration", required_argument, NULL, 'd'},
		{NULL, 0, NULL, 0}
	};
	Session    *sessions;
	time_t		end;
	int			c;
	int			i;

	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1)
	{
		switch (c)
		{
			case 'm':
				if (nmembers < MAX_MEMBERS)
					members[nmembers++] = optarg;
				break;
			case 'n':
				nsessions = atoi(optarg);
				break;
			case 'c':
				ncounters = atoi(optarg);
				break;
			case 'p':
				prefix = optarg;
				break;
			case 't':
				ttl = atoi(optarg);
				break;
			case 'r':
				rate = atoi(optarg);
				break;
			case 'd':
				duration = atoi(optarg);
				break;
			default:
				return 1;
		}
	}
	if (nmembers == 0 || nsessions < 1 || ncounters < 1 ||
		ncounters > MAX_COUNTERS || rate < 1 || strlen(prefix) > 64)
	{
		fprintf(stderr, "usage: counters [options] --member CONNINFO ...\n");
		return 1;
	}
	signal(SIGTERM, stop);
	signal(SIGINT, stop);
	signal(SIGPIPE, SIG_IGN);

	for (i = 0; i < ncounters; i++)
	{
		snprintf(counters[i].key, sizeof(counters[i].key), "%s%d", prefix, i);
		counters[i].returned = calloc(MAX_VALUE, 1);
	}
	sessions = calloc(nsessions, sizeof(Session));
	for (i = 0; i < nsessions; i++)
	{
		sessions[i].number = i;
		sessions[i].conninfo = members[i % nmembers];
		if (pthread_create(&sessions[i].thread, NULL, run_session,
						   &sessions[i]) != 0)
		{
			fprintf(stderr, "counters: could not create a thread\n");
			return 1;
		}
	}
	end = time(NULL) + duration;
	while (!stopping && time(NULL) < end)
		usleep(50000);
	stopping = 1;
	for (i = 0; i < nsessions; i++)
		pthread_join(sessions[i].thread, NULL);
	report();
	return 0;
}
