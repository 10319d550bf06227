/*-------------------------------------------------------------------------
 *
 * conn_memory.c
 *	  The memory that is held for client connections, and its limit.
 *
 * All memory that a client can make the gateway hold is counted, in
 * transport_stats.buffered and for its connection.  Blocks of a protocol come
 * from conn_realloc(), which counts them.
 *
 * If all clients together hold more than pg_quorum.client_memory, connections
 * are closed, those that hold most first.  But many connections could take the
 * memory together, although each holds little.  Clients need no login for that,
 * only requests that they do not finish.  So two kinds of memory are limited
 * earlier, when three quarters are in use: that of idle connections, and the
 * bytes that wait for clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/conn_memory.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <malloc.h>

#include "util/clock.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/shared_bytes.h"
#include "gateway/transport/stats.h"
#include "settings/settings.h"

/* Connections that hold less are not closed for lack of memory */
#define LITTLE_BYTES		(64 * 1024)

/*
 * Connections for which fewer bytes wait are not closed for that.  Others are
 * closed after WAITING_MS when memory becomes short, and at once at its limit.
 */
#define WAITING_LITTLE		(16 * 1024)
#define WAITING_MS			1000

/* ---------- counting ---------- */

void
conn_hold(Conn *conn, ssize_t n)
{
	if (conn == NULL)
		return;
	conn->buffered += n;
	if (conn->idle)
		transport_stats.idle_bytes += n;
}

void
conn_charge(Conn *conn, ssize_t n)
{
	conn_hold(conn, n);
	transport_stats.buffered += n;
}

void
conn_wait(Conn *conn, ssize_t n)
{
	bool		many;

	if (conn == NULL)
		return;
	many = conn->waiting > WAITING_LITTLE;
	conn->waiting += n;
	transport_stats.waiting += n;
	if (!many && conn->waiting > WAITING_LITTLE)
		conn->waiting_since = gateway_now;
}

/* What a block takes, with the size that malloc() stores before it */
static ssize_t
block_space(void *block)
{
	return block == NULL ? 0 : malloc_usable_size(block) + sizeof(size_t);
}

void *
conn_realloc(Conn *conn, void *block, size_t size)
{
	ssize_t		before = block_space(block);
	void	   *result = realloc(block, size);

	if (result == NULL)
		return NULL;
	conn->allocated += block_space(result) - before;
	conn_charge(conn, block_space(result) - before);
	return result;
}

void
conn_free(Conn *conn, void *block)
{
	conn->allocated -= block_space(block);
	conn_charge(conn, -block_space(block));
	free(block);
}

void
conn_account(Conn *conn)
{
	size_t		tls = conn->tls == NULL ? 0 : tls_memory(conn->tls);
	size_t		waiting = conn->out == NULL ? 0 : sizeof(OutBuffer);

	conn_charge(conn, (ssize_t) tls - (ssize_t) conn->tls_bytes);
	conn->tls_bytes = tls;
	if (conn->session != NULL)
		waiting += conn->protocol->waiting(conn);
	conn_wait(conn, (ssize_t) waiting - (ssize_t) conn->own_waiting);
	conn->own_waiting = waiting;
}

/* ---------- the limit ---------- */

/* Are three quarters of the memory in use? */
static bool
becomes_short(void)
{
	return !memory_allows((size_t) setting_client_memory * 1024 / 4);
}

/*
 * Does a kind of memory take a good part of the whole?  Bytes that several
 * connections share are counted for each of them, so this alone does not mean
 * that memory is short.
 */
static bool
is_much(size_t bytes)
{
	return bytes > (size_t) setting_client_memory * 1024 / 8;
}

/*
 * Memory becomes short, and idle connections hold much of it: close one of
 * them.  Returns false if nothing is to be closed.
 */
static bool
shed_idle(void)
{
	return becomes_short() && is_much(transport_stats.idle_bytes) &&
		conns_dismiss_idle();
}

/*
 * Memory becomes short, and much of it waits for clients: close the connection
 * for which the most has waited for the longest time, as the product of both.
 * So a client that has just sent or requested much is not closed for many that
 * each hold little for long.  Connections for which memory waits only briefly
 * are spared until the limit is reached.
 *
 * Returns false if nothing is to be closed.
 */
static bool
shed_waiting(void)
{
	static ClockTime logged = 0;
	bool		full = !memory_allows(0);
	Conn	   *worst = NULL;
	double		most = 0;
	dlist_iter	iter;

	if (!becomes_short() || !is_much(transport_stats.waiting))
		return false;
	dlist_foreach(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);
		double		cost = (double) conn->waiting *
			(gateway_now - conn->waiting_since + 1);

		if (conn->waiting > WAITING_LITTLE && cost > most &&
			(full ||
			 clock_exceeds(conn->waiting_since, gateway_now, WAITING_MS)))
		{
			worst = conn;
			most = cost;
		}
	}
	if (worst == NULL)
		return false;
	if (logged == 0 || clock_exceeds(logged, gateway_now, 60000))
	{
		ereport(LOG,
				(errmsg("gateway is closing connections of slow clients to free memory"),
				 errdetail("Incomplete requests and unread responses use a large part of \"pg_quorum.client_memory\".  The first connection to be closed holds %zu bytes of them.",
						   worst->waiting)));
		logged = gateway_now;
	}
	transport_stats.shed++;
	conn_abort(worst);
	return true;
}

/*
 * All clients together hold more than pg_quorum.client_memory: close the
 * connection that holds most.  But not if much of the memory waits for clients,
 * and the rest is within the limit, so that clients with many watches do not
 * suffer for others.  Returns false if even that one holds less than
 * LITTLE_BYTES.
 */
static bool
shed_largest(void)
{
	Conn	   *largest = NULL;
	dlist_iter	iter;

	if (memory_allows(0))
		return false;
	if (is_much(transport_stats.waiting) &&
		transport_stats.buffered <=
		(size_t) setting_client_memory * 1024 + transport_stats.waiting)
		return false;
	dlist_foreach(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);

		if (largest == NULL || conn->buffered > largest->buffered)
			largest = conn;
	}
	if (largest == NULL || largest->buffered < LITTLE_BYTES)
		return false;
	ereport(LOG,
			(errmsg("gateway closes a connection that holds %zu bytes of memory", largest->buffered),
			 errdetail("All clients together hold more than pg_quorum.client_memory."),
			 errhint("A client sends requests faster than they are carried out, or does not read its answers.")));
	transport_stats.shed++;
	conn_abort(largest);
	return true;
}

bool
conns_shed(void)
{
	return shed_idle() || shed_waiting() || shed_largest();
}
