/*-------------------------------------------------------------------------
 *
 * shed.c
 *	  Taking memory back from clients.
 *
 * Waiting for memory helps only if others give theirs back.  So connections
 * are closed that keep it without using it: idle ones, those with unfinished
 * requests, and those whose clients have stopped reading.  Only memory without
 * a claim can pass the limit, and only that counts when it does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/shed.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/memory/shed.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"

/* Connections that hold less are not closed for holding most */
#define LITTLE_BYTES		(64 * 1024)

/* How long unfinished requests may hold memory that is short */
#define UNFINISHED_MS		1000

/*
 * A client that limits its rate, such as curl, reads megabytes and then pauses.
 * It may do so for as long as they would have taken at this rate, up to a limit.
 */
#define BURST_BYTES_PER_MS	256
#define BURST_PAUSE_MS		25000

/* Time between two searches for stalled clients that find none */
#define SEARCH_MS			250

/* What a connection costs the others; 0 if it is not to be closed */
typedef double (*ConnCost) (const Conn *conn);

/* ---------- progress of clients ---------- */

void
reading_begin(Reading *reading)
{
	reading->since = gateway_now;
	reading->bytes = 0;
}

void
reading_advance(Reading *reading, size_t bytes)
{
	ClockTime	from = Max(reading->may_pause_until, gateway_now);

	reading->may_pause_until =
		Min(clock_plus_ms(from, bytes / BURST_BYTES_PER_MS),
			clock_plus_ms(gateway_now, BURST_PAUSE_MS));
	reading->bytes += bytes;
	if (reading->bytes >= STALL_BYTES)
		reading_begin(reading);
}

static bool
has_stalled(const Reading *reading)
{
	ClockTime	since = Max(reading->since, reading->may_pause_until);

	return gateway_now >= clock_plus_ms(since, STALL_MS);
}

/* ---------- closing ---------- */

/*
 * Claims may take all of the memory, and will end.  Streams still send a
 * message at a time then, for which nobody is closed.
 */
static bool
is_over_limit(void)
{
	size_t		tolerated = claims_held() + MESSAGE_BYTES;

	if (budget_allows(LEVEL_LIMIT, 0) || transport_stats.buffered <= tolerated)
		return false;
	return !budget_is_little(transport_stats.buffered - tolerated);
}

/* What is left of some bytes of a connection without its claims */
static size_t
unclaimed(const Conn *conn, size_t bytes)
{
	return bytes - Min(bytes, claims_held_by(conn));
}

static Conn *
find_costliest(ConnCost cost_of)
{
	Conn	   *worst = NULL;
	double		most = 0;
	dlist_iter	iter;

	dlist_foreach(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);
		double		cost = cost_of(conn);

		if (cost > most)
		{
			worst = conn;
			most = cost;
		}
	}
	return worst;
}

static void
report_slow_client(size_t bytes)
{
	static ClockTime logged = 0;

	transport_stats.shed++;
	if (logged != 0 && !clock_exceeds(logged, gateway_now, LOG_MS))
		return;
	ereport(LOG,
			(errmsg("gateway is closing connections of slow clients to free memory"),
			 errdetail("Incomplete requests and unread responses use a large part of \"pg_quorum.client_memory\".  The first connection to be closed holds %zu bytes of them.",
					   bytes)));
	logged = gateway_now;
}

/* Returns false if no connection has such a cost */
static bool
close_slowest(ConnCost cost_of)
{
	Conn	   *conn = find_costliest(cost_of);

	if (conn == NULL)
		return false;
	report_slow_client(conn->unfinished +
					   Max(conn->queued, claims_held_by(conn)));
	conn_abort(conn);
	return true;
}

/*
 * Bytes times their age.  So a client that has just sent or requested much is
 * not closed for many that each hold little for long.
 */
static double
cost_of_bytes(size_t bytes, ClockTime since)
{
	return bytes > FEW_BYTES ? (double) bytes * (gateway_now - since + 1) : 0;
}

/* ---------- idle connections, and unfinished requests ---------- */

static bool
shed_idle(void)
{
	return memory_is_short() && budget_is_much(transport_stats.idle_bytes) &&
		conns_dismiss_idle();
}

static double
cost_of_unfinished(const Conn *conn)
{
	if (!clock_exceeds(conn->unfinished_since, gateway_now, UNFINISHED_MS))
		return 0;
	return cost_of_bytes(conn->unfinished, conn->unfinished_since);
}

static bool
shed_unfinished(void)
{
	return memory_is_short() && budget_is_much(transport_stats.unfinished) &&
		close_slowest(cost_of_unfinished);
}

/* ---------- clients that have stopped reading ---------- */

static bool
is_in_the_way(const Conn *conn)
{
	return memory_is_short() || claims_hold_up_others(conn);
}

/*
 * A proxy has the calls of many clients on one connection, and stops reading
 * only those of a client that has.  Cancel such calls, and keep the connection.
 * Returns whether there were any.
 */
static bool
cancel_withheld_answers(Conn *conn)
{
	bool		any = false;
	dlist_iter	iter;

	if (conn->protocol->cancel_if_withheld == NULL)
		return false;
	dlist_foreach(iter, &conn->streams)
	{
		Stream	   *stream = dlist_container(Stream, conn_node, iter.cur);

		if (stream->claim.state == CLAIM_BUILT && stream->out_bytes > 0 &&
			has_stalled(&stream->reading) &&
			conn->protocol->cancel_if_withheld(stream))
		{
			report_slow_client(stream->out_bytes);
			any = true;
		}
	}
	return any;
}

/* Returns whether it has cancelled any call */
static bool
cancel_stalled_calls(void)
{
	bool		any = false;
	dlist_iter	iter;

	dlist_foreach(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);

		if (claims_held_by(conn) > 0 &&
			(is_in_the_way(conn) || claims_wait_on(conn)))
			any |= cancel_withheld_answers(conn);
	}
	return any;
}

static double
cost_of_stall(const Conn *conn)
{
	if (!has_stalled(&conn->reading) || !is_in_the_way(conn))
		return 0;
	/* the rest of an answer may be a few bytes, and keeps all of its memory */
	if (conn->queued > 0 && claims_held_by(conn) > 0)
		return cost_of_bytes(conn->queued + claims_held_by(conn),
							 conn->reading.since);
	return cost_of_bytes(conn->queued, conn->reading.since);
}

static bool
shed_stalled(void)
{
	static ClockTime searched = 0;

	if (!memory_is_short() && claims_waiting() == 0)
		return false;
	if (!clock_exceeds(searched, gateway_now, SEARCH_MS))
		return false;
	if (!cancel_stalled_calls() && close_slowest(cost_of_stall))
		return true;
	searched = gateway_now;
	return false;
}

/* ---------- beyond the limit ---------- */

static double
cost_of_transit(const Conn *conn)
{
	return cost_of_bytes(conn->unfinished, conn->unfinished_since) +
		cost_of_bytes(unclaimed(conn, conn->queued), conn->reading.since);
}

static double
cost_of_size(const Conn *conn)
{
	size_t		bytes = unclaimed(conn, conn->buffered);

	return bytes >= LITTLE_BYTES ? (double) bytes : 0;
}

/*
 * If much memory waits for clients, those are closed at once.  The connection
 * that holds most is closed only if the rest is too much by itself, so that a
 * client with many watches does not suffer for others.
 */
static bool
shed_excess(void)
{
	size_t		in_transit = transport_stats.unfinished +
		transport_stats.unread;
	Conn	   *largest;

	if (!is_over_limit())
		return false;
	if (budget_is_much(in_transit))
	{
		if (close_slowest(cost_of_transit))
			return true;
		if (transport_stats.buffered <= budget_level(LEVEL_LIMIT) + in_transit)
			return false;
	}
	largest = find_costliest(cost_of_size);
	if (largest == NULL)
		return false;
	ereport(LOG,
			(errmsg("gateway closes a connection that holds %zu bytes of memory",
					largest->buffered),
			 errdetail("All clients together hold more than pg_quorum.client_memory."),
			 errhint("A client sends requests faster than they are carried out, or does not read its answers.")));
	transport_stats.shed++;
	conn_abort(largest);
	return true;
}

bool
shed_one(void)
{
	return shed_idle() || shed_unfinished() || shed_stalled() || shed_excess();
}
