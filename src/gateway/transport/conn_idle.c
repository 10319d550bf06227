/*-------------------------------------------------------------------------
 *
 * conn_idle.c
 *	  Idle client connections: which are closed to admit a new client.
 *
 * A connection is idle while it has no request whose head is complete, and
 * nothing to send.  So a client that connects and then says nothing, or never
 * finishes the head of its first request, is idle too.
 *
 * If there are too many connections, the one is closed that has been idle for
 * the longest time.  Clients connect again when they need to.  Connections that
 * are not idle are never closed for this reason.
 *
 * An address whose clients already have their share of the connections
 * (share.h) gets a new one only in place of its own idle ones.  So clients with
 * other addresses can always connect, and are not disturbed.  A connection that
 * is busy for a named application counts towards the share of that instead.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/conn_idle.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"
#include "util/share.h"

/* All idle connections, the one first that has been idle for longest */
static dlist_head idle_conns = DLIST_STATIC_INIT(idle_conns);

/* By application, the connections that are not idle */
static int	busy[MAX_APPLICATIONS];

static void
count_busy(Conn *conn, bool is_busy)
{
	int			change;

	is_busy = is_busy && conn->application != APPLICATION_UNNAMED;
	change = is_busy - conn->counts_as_busy;
	conn->counts_as_busy = is_busy;
	if (change == 0)
		return;
	conn->within_share = false;
	busy[conn->application] += change;
	conn->address->named += change;
}

void
conn_set_application(Conn *conn, Application application)
{
	count_busy(conn, false);
	conn_change_lane(conn, application);
	count_busy(conn, !conn->idle && conn->state != CONN_DEAD);
}

bool
conn_may_stay_busy(Conn *conn)
{
	int64		unused = (int64) conns_limit() - transport_stats.connections +
		transport_stats.idle;

	if (!conn->counts_as_busy)
		return true;
	conn->within_share |=
		share_allows(busy[conn->application] - 1, unused + 1, SHARE_MULTIPLE);
	return conn->within_share;
}

void
conn_settle(Conn *conn)
{
	bool		idle = conn->requests == 0 && conn->out == NULL &&
		conn->state != CONN_DEAD;

	count_busy(conn, !idle && conn->state != CONN_DEAD);
	if (idle == conn->idle)
		return;
	conn->idle = idle;
	if (idle)
	{
		dlist_push_tail(&idle_conns, &conn->idle_node);
		dlist_push_tail(&conn->address->idle, &conn->address_node);
		transport_stats.idle++;
		transport_stats.idle_bytes += conn->buffered;
	}
	else
	{
		dlist_delete(&conn->idle_node);
		dlist_delete(&conn->address_node);
		transport_stats.idle--;
		transport_stats.idle_bytes -= conn->buffered;
	}
}

void
conn_stir(Conn *conn)
{
	if (!conn->idle)
		return;
	dlist_delete(&conn->idle_node);
	dlist_push_tail(&idle_conns, &conn->idle_node);
	dlist_delete(&conn->address_node);
	dlist_push_tail(&conn->address->idle, &conn->address_node);
}

/* Close an idle connection, and log the reason at most once a minute */
static void
dismiss(Conn *conn, const char *reason)
{
	static ClockTime logged = 0;

	transport_stats.dismissed++;
	conn_dismiss(conn);
	if (logged != 0 && !clock_exceeds(logged, gateway_now, 60000))
		return;
	ereport(LOG,
			(errmsg("gateway closes idle connections"),
			 errdetail("%s", reason),
			 errhint("The limits are pg_quorum.max_client_connections, pg_quorum.client_memory and that of open files.")));
	logged = gateway_now;
}

bool
conns_admit(const struct sockaddr_storage *address)
{
	ClientAddress *client = client_address_find(address);
	int64		held = client == NULL ? 0 : client->connections - client->named;
	int64		unused = (int64) conns_limit() - transport_stats.connections;
	Conn	   *oldest = NULL;

	if (share_allows(held, Max(unused, 1), SHARE_MULTIPLE))
	{
		if (unused > 0)
			return true;
		if (!dlist_is_empty(&idle_conns))
			oldest = dlist_head_element(Conn, idle_node, &idle_conns);
	}
	else if (client != NULL && !dlist_is_empty(&client->idle))
		oldest = dlist_head_element(Conn, address_node, &client->idle);
	if (oldest == NULL)
		return false;
	dismiss(oldest, "There are too many connections to admit new clients.");
	return true;
}

bool
conns_dismiss_idle(void)
{
	size_t		average;
	dlist_iter	iter;

	if (transport_stats.idle == 0)
		return false;
	average = transport_stats.idle_bytes / transport_stats.idle;
	dlist_foreach(iter, &idle_conns)
	{
		Conn	   *conn = dlist_container(Conn, idle_node, iter.cur);

		if (conn->buffered >= average)
		{
			dismiss(conn, "They hold much of the memory for clients.");
			return true;
		}
	}
	Assert(false);				/* one of them holds the average */
	return false;
}
