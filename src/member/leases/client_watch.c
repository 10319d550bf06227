/*-------------------------------------------------------------------------
 *
 * client_watch.c
 *	  Ending a session whose client's machine no longer answers.
 *
 * A session's lease is renewed as long as the session exists, and TCP needs two
 * hours to give up a silent peer.  Its options alone do not help.  Keepalives
 * stop while data is unacknowledged, TCP_USER_TIMEOUT also ends a live client
 * that does not read, and a backend that runs a query notices neither.
 *
 * So the kernel is made to ask often, and a timer looks at the answers.  It is
 * not one of PostgreSQL's timeouts, because each ERROR disables all of them.
 *
 * A backend that waits for a stalled disk cannot end.  So the timer also tells
 * those who renew the lease whether the session still has a client.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/client_watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <time.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/latch.h"

#include "member/leases/client_watch.h"
#include "member/leases/stakes.h"
#include "util/clock.h"

/* Since Linux 6.15; the headers may be older than the kernel */
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS			44
#endif

/* PostgreSQL does not use it, and debuggers pass it on */
#define WATCH_SIGNAL			SIGVTALRM

/* The silence that ends a session, in s: beyond its TTL, and during a wait */
#define BEYOND_TTL				5
#define WAIT_LIMIT				7
#define ROWS_LIMIT				15	/* with row locks */
#define MAX_LIMIT				7200

/* Packets that must be unanswered, since one can be lost or on its way */
#define UNANSWERED				3

/* An option of the socket */
typedef struct Option
{
	int			name;
	int			before;			/* 0: it has not been changed here */
} Option;

enum
{
	IDLE, INTERVAL, COUNT, RTO_MAX
};

static Option options[] = {
	[IDLE] = {TCP_KEEPIDLE, 0},
	[INTERVAL] = {TCP_KEEPINTVL, 0},
	[COUNT] = {TCP_KEEPCNT, 0},
	[RTO_MAX] = {TCP_RTO_MAX_MS, 0}
};

static int	lease_limit;
static bool waiting;
static bool has_rows;
static volatile sig_atomic_t limit; /* in s; 0: the handler does nothing */
static volatile sig_atomic_t ended; /* the handler has ended the session */
static Gauge *volatile lease_seen_alive;
static void (*volatile also_call) (void);
static timer_t timer;

static bool
client_uses_tcp(void)
{
	return MyProcPort != NULL && MyProcPort->laddr.addr.ss_family != AF_UNIX;
}

/* 0 if the kernel does not know the option */
static int
get_option(const Option *option)
{
	int			value = 0;
	socklen_t	size = sizeof(value);

	(void) getsockopt(MyProcPort->sock, IPPROTO_TCP, option->name, &value,
					  &size);
	return value;
}

static void
set_option(Option *option, int value)
{
	int			before = get_option(option);

	if (before == value)
		return;
	option->before = before;
	(void) setsockopt(MyProcPort->sock, IPPROTO_TCP, option->name, &value,
					  sizeof(value));
}

static void
restore_options(void)
{
	size_t		i;

	for (i = 0; i < lengthof(options); i++)
	{
		if (options[i].before != 0)
			set_option(&options[i], options[i].before);
		options[i].before = 0;
	}
}

/*
 * Make the kernel ask several times within the limit, unless it does already.
 * This is repeated, because SET and a reload can change the options.
 */
static void
ask_often(void)
{
	int			idle = get_option(&options[IDLE]);
	int			interval = get_option(&options[INTERVAL]);
	int			period = Max(1, Min(limit / 7, 60));

	if (idle + interval * get_option(&options[COUNT]) > limit)
	{
		idle = Min(idle, period);
		interval = Max(1, Min(interval, period));
		set_option(&options[IDLE], idle);
		set_option(&options[INTERVAL], interval);
		set_option(&options[COUNT], Min((limit - idle) / interval, 127));
	}
	/* for retransmissions, and for the probes of a client that does not read */
	if (get_option(&options[RTO_MAX]) > limit * 1000 / (UNANSWERED + 1))
		set_option(&options[RTO_MAX], limit * 1000 / (UNANSWERED + 1));
}

static bool
tcp_client_is_gone(void)
{
	struct tcp_info info;
	socklen_t	size = sizeof(info);
	uint32		limit_ms = limit * 1000;

	if (getsockopt(MyProcPort->sock, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return false;
	if (info.tcpi_state == TCP_CLOSE)
		return true;
	if (info.tcpi_last_data_recv < limit_ms)
		return false;
	/* a machine goes on answering for a client that has closed its end */
	return info.tcpi_state == TCP_CLOSE_WAIT ||
		(info.tcpi_last_ack_recv >= limit_ms &&
		 info.tcpi_probes + info.tcpi_retransmits >= UNANSWERED);
}

/* A client on this machine cannot vanish without closing its socket */
static bool
local_client_is_gone(void)
{
	static int	looks_since_close = 0;
	struct pollfd client = {.fd = MyProcPort->sock};

	if (poll(&client, 1, 0) == 1 && (client.revents & POLLHUP) != 0)
		looks_since_close++;
	return looks_since_close >= limit;
}

/* A background worker has no client to lose */
static bool
client_is_gone(void)
{
	if (!client_uses_tcp())
		return MyProcPort != NULL && local_client_is_gone();
	ask_often();
	return tcp_client_is_gone();
}

/* Signal handler, once a second */
static void
look_at_client(SIGNAL_ARGS)
{
	int			saved_errno = errno;

	if (limit != 0 && !proc_exit_inprogress && !ended)
	{
		if (client_is_gone())
		{
			/* a wait for the socket or for a standby ignores the first flag */
			ClientConnectionLost = true;
			(void) shutdown(MyProcPort->sock, SHUT_RDWR);
			QueryCancelPending = true;
			InterruptPending = true;
			ended = true;
			SetLatch(MyLatch);
		}
		if (lease_seen_alive != NULL)
			gauge_set(lease_seen_alive, ended ? 0 : clock_now_ms());
		if (also_call != NULL)
			also_call();
	}
	errno = saved_errno;
}

static void
report_end(int code, Datum arg)
{
	if (ended)
		ereport(LOG_SERVER_ONLY,
				(errmsg("session with a lease was ended because its client does not answer")));
}

static void
create_timer(void)
{
	static bool created = false;
	struct sigevent event = {
		.sigev_notify = SIGEV_SIGNAL,
		.sigev_signo = WATCH_SIGNAL
	};

	if (created)
		return;
	pqsignal(WATCH_SIGNAL, look_at_client);
	if (timer_create(CLOCK_MONOTONIC, &event, &timer) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				 errmsg("could not create a timer to watch the client: %m")));
	created = true;
	on_shmem_exit(report_end, (Datum) 0);
}

static void
update_limit(void)
{
	int			wanted = lease_limit;
	struct itimerspec period = {0};

	if (has_rows && (wanted == 0 || wanted > ROWS_LIMIT))
		wanted = ROWS_LIMIT;
	if (waiting && (wanted == 0 || wanted > WAIT_LIMIT))
		wanted = WAIT_LIMIT;
	if (!client_uses_tcp())
		wanted = lease_limit;
	if (wanted == limit || proc_exit_inprogress)
		return;
	create_timer();
	limit = 0;
	pg_compiler_barrier();
	restore_options();
	pg_compiler_barrier();
	limit = wanted;
	period.it_value.tv_sec = period.it_interval.tv_sec = wanted != 0 ? 1 : 0;
	(void) timer_settime(timer, 0, &period, NULL);
}

void
client_watch_lease(int64 ttl, Gauge *seen_alive)
{
	/* the handler must not interrupt a change of the same gauge */
	lease_seen_alive = NULL;
	if (seen_alive != NULL)
		gauge_set(seen_alive, clock_now_ms());
	lease_seen_alive = seen_alive;
	lease_limit = ttl == 0 ? 0 : (int) Min(ttl + BEYOND_TTL, MAX_LIMIT);
	update_limit();
}

void
client_watch_wait(bool waits)
{
	waiting = waits;
	update_limit();
}

void
client_watch_rows(bool locked)
{
	has_rows = locked;
	session_set_stake(STAKE_ROWS, locked);
	update_limit();
}

void
client_watch_call(void (*callback) (void))
{
	also_call = callback;
}

void
client_watch_signal(int pid)
{
	(void) kill(pid, WATCH_SIGNAL);
}
