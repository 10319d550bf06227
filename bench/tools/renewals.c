/*-------------------------------------------------------------------------
 *
 * renewals.c
 *	  Many leases, which one keep-alive stream renews.
 *
 * Each lease is renewed three times in its TTL from its grant on, whether or
 * not its last renewal is answered.  An operation is a renewal that finds its
 * lease.  The measured time begins when all leases are granted.  If the server
 * ends the stream, the next one takes over, as in etcd's client; the output
 * counts these "ends", and the leases that are "lost": those for which no
 * renewal was confirmed for a whole TTL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/renewals.c
 *
 *-------------------------------------------------------------------------
 */
#include <stdio.h>

#include "grpc.h"

#define TTL				10
#define PERIOD			(TTL * SECOND / 3)
#define TICK_MS			100
#define MAX_GRANTS_IN_FLIGHT 500

/* Its ID is its place in the array, from 1. */
typedef struct Lease
{
	int64_t		granted_at;		/* 0 before */
	int			sent;			/* renewals */
	int			answered;
	int64_t		confirmed_at;
	bool		is_lost;
} Lease;

static Lease *leases;
static int	requested;
static int	granted;
static Call *stream;
static int	ends;

static int64_t
time_of_renewal(const Lease *lease, int number)
{
	return lease->granted_at + number * PERIOD;
}

static bool
is_overdue(const Lease *lease)
{
	return now_us() > lease->confirmed_at + TTL * SECOND;
}

static void
take_grant(void *arg, Slice answer)
{
	Lease	   *lease = arg;

	lease->granted_at = lease->confirmed_at = now_us();
	if (++granted == options.clients)
		start_measuring(0);
}

static void
send_grants(Connection *connection)
{
	while (requested < options.clients &&
		   calls_in_flight() < MAX_GRANTS_IN_FLIGHT)
	{
		Bytes	   *grant = new_request();

		requested++;
		add_number(grant, 1, TTL);
		add_number(grant, 2, requested);
		call(connection, LEASE_GRANT, take_grant, &leases[requested]);
	}
}

/* The last renewal of each lease is repeated, unless it was answered. */
static void
take_end_of_stream(void)
{
	stream = NULL;
	ends++;
	for (Lease *lease = &leases[1]; lease <= &leases[requested]; lease++)
		if (lease->answered < lease->sent)
			lease->answered = --lease->sent;
}

static void
take_renewal(void *arg, Slice answer)
{
	uint64_t	id;
	Lease	   *lease;

	if (answer.data == NULL)
	{
		take_end_of_stream();
		return;
	}
	id = number_of(answer, 2);
	if (id == 0 || id > (uint64_t) options.clients)
		fail("renewal", "the answer is for an unknown lease");
	lease = &leases[id];
	lease->answered++;
	if ((int64_t) number_of(answer, 3) <= 0)
		return;
	lease->is_lost |= is_overdue(lease);
	lease->confirmed_at = now_us();
	count_operation(time_of_renewal(lease, lease->answered), now_us());
}

static int
count_lost(void)
{
	int			lost = 0;

	for (int id = 1; id <= granted; id++)
		lost += leases[id].is_lost || is_overdue(&leases[id]);
	return lost;
}

static void
send_renewals(Connection *connection)
{
	int64_t		now = now_us();

	for (int id = 1; id <= requested; id++)
	{
		Lease	   *lease = &leases[id];

		if (lease->granted_at == 0 ||
			now < time_of_renewal(lease, lease->sent + 1))
			continue;
		lease->sent++;
		add_number(new_request(), 1, id);
		if (stream == NULL)
			stream = open_ending_stream(connection, LEASE_KEEPALIVE,
										take_renewal, NULL);
		else
			send_on_stream(stream);
	}
}

void
run_renewals(void)
{
	Connection *connection = open_connection();
	int64_t		next_tick = 0;

	leases = allocate(options.clients + 1, sizeof(Lease));
	while (granted < options.clients || !time_is_up())
	{
		send_grants(connection);
		if (now_us() >= next_tick)
		{
			send_renewals(connection);
			next_tick = now_us() + TICK_MS * 1000;
		}
		pump(TICK_MS / 10);
	}
	printf("ends %d lost %d\n", ends, count_lost());
}
