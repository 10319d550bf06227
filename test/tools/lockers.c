/*-------------------------------------------------------------------------
 *
 * lockers.c
 *	  Sessions that compete for a lock, and the resource that it protects.
 *
 *	lockers [options] --member CONNINFO ...
 *
 *	--member C		conninfo of a member; sessions are spread over all members
 *	--sessions N	number of sessions, each a process (default 6)
 *	--name S		name of the lock (default "lock")
 *	--capacity N	use a semaphore of this capacity instead of a lock
 *	--named 1		use acquire(), renew() and release(): each process is a
 *					named holder, and reconnects to the next member
 *	--duration S	seconds to run (default 10); SIGTERM ends the run earlier
 *	--hold MS		longest time for which a session holds the lock (default 10)
 *	--long P		in P of 1000 cases, hold the lock for twice the TTL plus two
 *					seconds, and use the resource all the time
 *	--ttl S			TTL of the sessions' leases (default 2)
 *	--cancel P		cancel P of 1000 waits
 *	--timeout P		let P of 1000 waits time out
 *	--die P			in P of 1000 cases, break the connection while waiting for
 *					the lock or while holding it
 *	--abandon P		in P of 1000 cases, a named holder dies without a release;
 *					its process continues under another name
 *	--seed N		seed of the random choices
 *
 * The resource is in shared memory.  It remembers the highest token that it
 * has seen, and refuses lower ones.  Each session takes the lock, uses the
 * resource several times, and releases the lock.  At the end, and for each
 * byte of input, these counters are printed as name=count:
 *
 *	locked			times the lock was taken
 *	uses			times the resource was used
 *	refused			uses refused because the resource had seen a newer token
 *	overlaps		times when more sessions than allowed were between lock and
 *					unlock; possible only if a lease was lost
 *	lost			times a session had lost the lock when it released it
 *	twice			uses of one token by two sessions
 *	asserted		calls of assert_token for a lock that have ended
 *	false_assert	times assert_token accepted a token although a newer one was
 *					in use
 *	false_refusal	times assert_token refused the newest token in use
 *	hung			sessions that did not end in time
 *	state_X			errors by SQLSTATE; "lost" for a lost connection
 *
 * A named holder has a promise: it holds the lock until the TTL has passed
 * since it sent acquire(), or the returned interval since it sent renew().  The
 * promise ends earlier only when the holder sends release().  No fault excuses
 * a broken promise.  These counters are for named holders:
 *
 *	renewed			successful renewals
 *	abandoned		holders that died without a release
 *	too_many		times when more holders than allowed had a promise
 *	lost_early		times renew() returned null during the promised time
 *
 * twice, false_assert, too_many, lost_early and hung must always be 0.  refused,
 * overlaps, lost and false_refusal must be 0 if no lease can have been lost.
 * In that case the sessions also got the lock in the order of their tokens.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/lockers.c
 *
 *-------------------------------------------------------------------------
 */
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "libpq-fe.h"

#define MAX_MEMBERS		16
#define MAX_SESSIONS	512
#define MAX_STATES		32
#define GRACE_SECONDS	120
#define STEP_MS			50		/* between two uses in a long hold */

typedef struct Counters
{
	long		locked;
	long		uses;
	long		refused;
	long		overlaps;
	long		lost;
	long		twice;
	long		asserted;
	long		false_assert;
	long		false_refusal;
	long		hung;
	long		renewed;
	long		abandoned;
	long		too_many;
	long		lost_early;
} Counters;

/* Shared by all sessions, protected by the spin lock */
typedef struct Resource
{
	volatile char spin;
	volatile bool stop;
	int64_t		newest;			/* highest token seen */
	int			newest_owner;
	int			inside;			/* sessions between lock and unlock */
	int64_t		promised[MAX_SESSIONS]; /* when each holder's promise ends */
	Counters	count;
	int			nstates;
	char		states[MAX_STATES][8];
	long		state_counts[MAX_STATES];
} Resource;

static const char *members[MAX_MEMBERS];
static int	nmembers = 0;
static int	sessions = 6;
static const char *name = "lock";
static int	capacity = 0;
static bool named = false;
static int	duration = 10;
static int	hold_ms = 10;
static int	ttl = 2;
static int	long_permille = 0;
static int	cancel_permille = 0;
static int	timeout_permille = 0;
static int	die_permille = 0;
static int	abandon_permille = 0;
static unsigned seed = 1;
static Resource *resource;

/* The state of this process as a named holder */
static int	deaths = 0;			/* a part of its name */
static int	connections = 0;	/* selects the member */
static int64_t released = 0;	/* the last token that it sent to release() */

static void
resource_lock(void)
{
	while (__atomic_test_and_set(&resource->spin, __ATOMIC_ACQUIRE))
		usleep(10);
}

static void
resource_unlock(void)
{
	__atomic_clear(&resource->spin, __ATOMIC_RELEASE);
}

static int64_t
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static bool
chance(int permille)
{
	return rand_r(&seed) % 1000 < permille;
}

static void
count_one(long *counter)
{
	resource_lock();
	(*counter)++;
	resource_unlock();
}

static void
count_state(const char *state)
{
	int			i;

	resource_lock();
	for (i = 0; i < resource->nstates; i++)
		if (strcmp(resource->states[i], state) == 0)
			break;
	if (i < MAX_STATES)
	{
		if (i == resource->nstates)
		{
			snprintf(resource->states[i], sizeof(resource->states[i]), "%s",
					 state);
			resource->nstates++;
		}
		resource->state_counts[i]++;
	}
	resource_unlock();
}

/*
 * Wait for the result of a query.  At cancel_at, cancel it; at die_at, break
 * the connection and return NULL.  0: never.
 */
static PGresult *
await_result(PGconn *conn, int64_t cancel_at, int64_t die_at)
{
	PGresult   *result = NULL;
	PGresult   *next;

	while (PQisBusy(conn))
	{
		struct pollfd fd = {.fd = PQsocket(conn), .events = POLLIN};
		int64_t		now = now_ms();

		if (die_at != 0 && now >= die_at)
		{
			shutdown(PQsocket(conn), SHUT_RDWR);
			return NULL;
		}
		if (cancel_at != 0 && now >= cancel_at)
		{
			char		error[256];
			PGcancel   *cancel = PQgetCancel(conn);

			cancel_at = 0;
			if (cancel != NULL)
				(void) PQcancel(cancel, error, sizeof(error));
			PQfreeCancel(cancel);
		}
		(void) poll(&fd, 1, cancel_at != 0 || die_at != 0 ? 1 : 100);
		if (!PQconsumeInput(conn))
			break;
	}
	while ((next = PQgetResult(conn)) != NULL)
	{
		PQclear(result);
		result = next;
		if (PQstatus(conn) == CONNECTION_BAD)
			break;
	}
	return result;
}

/*
 * Run a query.  If it fails, count the error, store its SQLSTATE in state, and
 * return NULL.
 */
static PGresult *
query_with(PGconn *conn, const char *sql, int64_t cancel_at, int64_t die_at,
		   char *state)
{
	PGresult   *result = NULL;
	const char *sqlstate;

	snprintf(state, 8, "lost");
	if (PQsendQuery(conn, sql))
	{
		result = await_result(conn, cancel_at, die_at);
		if (result == NULL && die_at != 0)
			return NULL;
	}
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return result;
	sqlstate = result != NULL ? PQresultErrorField(result, PG_DIAG_SQLSTATE) :
		NULL;
	if (sqlstate != NULL)
		snprintf(state, 8, "%s", sqlstate);
	count_state(state);
	PQclear(result);
	return NULL;
}

/* Use the resource with a token; false if it refuses the token */
static bool
use_resource(int me, int64_t token)
{
	bool		accepted = true;

	resource_lock();
	resource->count.uses++;
	if (capacity == 0)
	{
		if (token < resource->newest)
		{
			resource->count.refused++;
			accepted = false;
		}
		else if (token == resource->newest && resource->newest_owner != me)
			resource->count.twice++;
		else
		{
			resource->newest = token;
			resource->newest_owner = me;
		}
	}
	resource_unlock();
	return accepted;
}

static void
enter_resource(void)
{
	resource_lock();
	resource->count.locked++;
	if (++resource->inside > (capacity == 0 ? 1 : capacity))
		resource->count.overlaps++;
	resource_unlock();
}

static void
leave_resource(void)
{
	resource_lock();
	resource->inside--;
	resource_unlock();
}

/*
 * Call assert_token.  It must not accept the token if a newer one was already
 * in use before the call.
 */
static void
check_assertion(PGconn *conn, int64_t token)
{
	char		sql[256];
	char		state[8];
	int64_t		newest;
	PGresult   *result;

	resource_lock();
	newest = resource->newest;
	resource_unlock();
	snprintf(sql, sizeof(sql), "SELECT quorum.assert_token('%s', %lld%s)", name,
			 (long long) token, capacity == 0 ? "" : ", 1000000");
	result = query_with(conn, sql, 0, 0, state);
	if (capacity != 0)
	{
		PQclear(result);
		return;
	}
	resource_lock();
	resource->count.asserted++;
	if (result != NULL && newest > token)
		resource->count.false_assert++;
	if (result == NULL && strcmp(state, "40001") == 0 &&
		resource->newest == token)
		resource->count.false_refusal++;
	resource_unlock();
	PQclear(result);
}

/*
 * Record a promise, and count the promises that are in force.  Their number
 * grows only here, so no violation is missed.
 */
static void
record_promise(int me, int64_t until)
{
	int64_t		now;
	int			holders = 0;
	int			i;

	resource_lock();
	now = now_ms();
	if (until > resource->promised[me])
		resource->promised[me] = until;
	for (i = 0; i < sessions; i++)
		if (resource->promised[i] > now)
			holders++;
	if (holders > (capacity == 0 ? 1 : capacity))
		resource->count.too_many++;
	resource_unlock();
}

static void
end_promise(int me)
{
	resource_lock();
	resource->promised[me] = 0;
	resource_unlock();
}

/* Only this process changes its promise, so it needs no lock to read it */
static int64_t
promised_ms(int me)
{
	return resource->promised[me] - now_ms();
}

static PGconn *
connect_member(int me)
{
	return PQconnectdb(members[(me + (named ? connections++ : 0)) % nmembers]);
}

/*
 * Renew a hold.  Returns false if it was lost.  After an error the holder keeps
 * the promise that it has, and connects to the next member.
 */
static bool
renew_hold(PGconn **conn, int me, int64_t token)
{
	char		sql[256];
	char		state[8];
	int64_t		sent = now_ms();
	PGresult   *result;
	bool		held;

	snprintf(sql, sizeof(sql),
			 "SELECT floor(1000 * extract(epoch FROM quorum.renew('%s', %lld)))",
			 name, (long long) token);
	result = query_with(*conn, sql, 0, 0, state);
	if (result == NULL)
	{
		PQfinish(*conn);
		*conn = connect_member(me);
		return true;
	}
	held = !PQgetisnull(result, 0, 0);
	if (held)
	{
		record_promise(me, sent + strtoll(PQgetvalue(result, 0, 0), NULL, 10));
		count_one(&resource->count.renewed);
	}
	else if (promised_ms(me) > 0)
		count_one(&resource->count.lost_early);
	PQclear(result);
	return held;
}

/* A holder renews after a third of the TTL, and sometimes earlier */
static bool
wants_renewal(int me)
{
	return named && (promised_ms(me) < ttl * 1000 * 2 / 3 || chance(100));
}

/* Use the resource for a while, or until the lock turns out to be lost */
static void
hold_lock(PGconn **conn, int me, int64_t token)
{
	bool		held = true;
	int			uses = 1 + rand_r(&seed) % 3;
	int			pause_us = 0;
	int			i;

	if (chance(long_permille))
	{
		uses = (2 * ttl + 2) * 1000 / STEP_MS;
		pause_us = STEP_MS * 1000;
	}
	else if (hold_ms > 0)
		pause_us = rand_r(&seed) % (hold_ms * 1000 / uses);

	enter_resource();
	for (i = 0; i < uses && !resource->stop; i++)
	{
		held = (!wants_renewal(me) || renew_hold(conn, me, token)) &&
			use_resource(me, token);
		if (!held)
			break;
		usleep(pause_us);
	}
	if (chance(100) || !held)
		check_assertion(*conn, token);
	leave_resource();
}

/*
 * Die as a named holder.  The promise outlives the holder, and a process has
 * room for one promise, so the next holder of this process begins after it.
 */
static void
abandon_lock(int me)
{
	count_one(&resource->count.abandoned);
	while (promised_ms(me) > 0 && !resource->stop)
		usleep(STEP_MS * 1000);
	deaths++;
}

/* Release the lock.  Returns false if the outcome is not known. */
static bool
release_lock(PGconn *conn, int me, int64_t token)
{
	char		sql[256];
	char		state[8];
	PGresult   *result;

	if (named)
	{
		end_promise(me);
		released = token;
		snprintf(sql, sizeof(sql), "SELECT quorum.release('%s', %lld)", name,
				 (long long) token);
	}
	else
		snprintf(sql, sizeof(sql), "SELECT quorum.unlock('%s')", name);
	result = query_with(conn, sql, 0, 0, state);
	if (result == NULL)
		return false;
	if (PQgetvalue(result, 0, 0)[0] != 't')
		count_one(&resource->count.lost);
	PQclear(result);
	return true;
}

/*
 * Take the lock, use the resource, release the lock.  Returns false if the
 * connection cannot be used any more.
 */
static bool
one_round(PGconn **conn, int me)
{
	char		sql[256];
	char		state[8];
	int64_t		now = now_ms();
	int64_t		cancel_at = chance(cancel_permille) ? now + rand_r(&seed) % 40 :
		0;
	int64_t		die_at = chance(die_permille) ? now + rand_r(&seed) % 40 : 0;
	int			timeout = chance(timeout_permille) ? rand_r(&seed) % 40 : 20000;
	int64_t		token;
	PGresult   *result;

	if (named)
		snprintf(sql, sizeof(sql),
				 "SELECT quorum.acquire('%s', 'p%d#00000000-0000-4000-8000-%012d', '%ds', %d, '%dms')",
				 name, me, deaths, ttl, capacity == 0 ? 1 : capacity, timeout);
	else if (capacity == 0)
		snprintf(sql, sizeof(sql), "SELECT quorum.lock('%s', '%dms')", name,
				 timeout);
	else
		snprintf(sql, sizeof(sql),
				 "SELECT quorum.semaphore_acquire('%s', %d, 1, '%dms')",
				 name, capacity, timeout);
	result = query_with(*conn, sql, cancel_at, die_at, state);
	/* a statement can be cancelled when its call has just got the lock */
	if (result == NULL && strcmp(state, "55006") == 0)
		return release_lock(*conn, me, 0);
	if (result == NULL)
		return strcmp(state, "lost") != 0;
	token = strtoll(PQgetvalue(result, 0, 0), NULL, 10);
	PQclear(result);

	/* a release that failed may still take effect, so the token is spent */
	if (token == released)
		return release_lock(*conn, me, token);

	if (named)
		record_promise(me, now + ttl * 1000);
	hold_lock(conn, me, token);
	if (named && !resource->stop && chance(abandon_permille))
	{
		abandon_lock(me);
		return false;
	}
	if (chance(die_permille))
		return false;
	return release_lock(*conn, me, token);
}

static PGconn *
open_session(int me)
{
	char		sql[128];
	char		state[8];
	PGconn	   *conn = connect_member(me);
	PGresult   *result;

	if (PQstatus(conn) == CONNECTION_OK && named)
		return conn;
	if (PQstatus(conn) == CONNECTION_OK)
	{
		snprintf(sql, sizeof(sql), "SELECT quorum.session_lease('%ds')", ttl);
		result = query_with(conn, sql, 0, 0, state);
		if (result != NULL)
		{
			PQclear(result);
			return conn;
		}
	}
	PQfinish(conn);
	usleep(100000);
	return NULL;
}

static void
run_session(int me)
{
	PGconn	   *conn = NULL;

	seed = seed * 1000 + me;
	while (!resource->stop)
	{
		if (conn == NULL)
			conn = open_session(me);
		if (conn != NULL && !one_round(&conn, me))
		{
			/*
			 * close without a message to the server, as if the client was
			 * killed
			 */
			shutdown(PQsocket(conn), SHUT_RDWR);
			PQfinish(conn);
			conn = NULL;
		}
	}
	PQfinish(conn);
	exit(0);
}

static void
on_term(int signo)
{
	(void) signo;
	resource->stop = true;
}

static void
report(void)
{
	const Counters *c = &resource->count;
	int			i;

	printf("locked=%ld\nuses=%ld\nrefused=%ld\noverlaps=%ld\nlost=%ld\ntwice=%ld\n"
		   "false_assert=%ld\nfalse_refusal=%ld\nhung=%ld\n",
		   c->locked, c->uses, c->refused, c->overlaps, c->lost, c->twice,
		   c->false_assert, c->false_refusal, c->hung);
	printf("renewed=%ld\nabandoned=%ld\ntoo_many=%ld\nlost_early=%ld\n",
		   c->renewed, c->abandoned, c->too_many, c->lost_early);
	for (i = 0; i < resource->nstates; i++)
		printf("state_%s=%ld\n", resource->states[i],
			   resource->state_counts[i]);
	printf("asserted=%ld\n", c->asserted);
	fflush(stdout);
}

/* Wait for the sessions until the end of the run, then for a limited time */
static void
supervise(const pid_t *pids)
{
	int64_t		end = now_ms() + duration * 1000;
	int64_t		limit;
	int			running = sessions;
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char		byte;

	while (!resource->stop && now_ms() < end)
	{
		if (poll(&input, 1, 200) <= 0)
			continue;
		if (read(input.fd, &byte, 1) == 1)
			report();
		else
			input.fd = -1;
	}
	resource->stop = true;
	limit = now_ms() + GRACE_SECONDS * 1000;
	while (running > 0 && now_ms() < limit)
	{
		if (waitpid(-1, NULL, WNOHANG) > 0)
			running--;
		else
			usleep(20000);
	}
	resource->count.hung = running;
	if (running > 0)
	{
		int			i;

		for (i = 0; i < sessions; i++)
			(void) kill(pids[i], SIGKILL);
	}
}

int
main(int argc, char **argv)
{
	static const struct option options[] = {
		{"member", required_argument, NULL, 'm'},
		{"sessions", required_argument, NULL, 'n'},
		{"name", required_argument, NULL, 'N'},
		{"capacity", required_argument, NULL, 'C'},
		{"named", required_argument, NULL, 'a'},
		{"duration", required_argument, NULL, 'd'},
		{"hold", required_argument, NULL, 'h'},
		{"long", required_argument, NULL, 'l'},
		{"ttl", required_argument, NULL, 't'},
		{"cancel", required_argument, NULL, 'c'},
		{"timeout", required_argument, NULL, 'o'},
		{"die", required_argument, NULL, 'x'},
		{"abandon", required_argument, NULL, 'b'},
		{"seed", required_argument, NULL, 's'},
		{NULL, 0, NULL, 0}
	};
	pid_t		pids[MAX_SESSIONS];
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
				sessions = atoi(optarg);
				break;
			case 'N':
				name = optarg;
				break;
			case 'C':
				capacity = atoi(optarg);
				break;
			case 'a':
				named = atoi(optarg) != 0;
				break;
			case 'd':
				duration = atoi(optarg);
				break;
			case 'h':
				hold_ms = atoi(optarg);
				break;
			case 'l':
				long_permille = atoi(optarg);
				break;
			case 't':
				ttl = atoi(optarg);
				break;
			case 'c':
				cancel_permille = atoi(optarg);
				break;
			case 'o':
				timeout_permille = atoi(optarg);
				break;
			case 'x':
				die_permille = atoi(optarg);
				break;
			case 'b':
				abandon_permille = atoi(optarg);
				break;
			case 's':
				seed = (unsigned) atoi(optarg);
				break;
			default:
				return 2;
		}
	}
	if (nmembers == 0 || sessions < 1 || sessions > MAX_SESSIONS)
	{
		fprintf(stderr,
				"lockers: give at least one --member, and 1 to %d --sessions\n",
				MAX_SESSIONS);
		return 2;
	}

	resource = mmap(NULL, sizeof(Resource), PROT_READ | PROT_WRITE,
					MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (resource == MAP_FAILED)
	{
		perror("lockers: mmap");
		return 2;
	}
	signal(SIGPIPE, SIG_IGN);
	signal(SIGTERM, on_term);
	for (i = 0; i < sessions; i++)
	{
		pids[i] = fork();
		if (pids[i] < 0)
		{
			perror("lockers: fork");
			return 2;
		}
		if (pids[i] == 0)
			run_session(i);
	}
	supervise(pids);
	report();
	return 0;
}
