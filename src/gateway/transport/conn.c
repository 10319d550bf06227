/*-------------------------------------------------------------------------
 *
 * conn.c
 *	  Client connections: moving bytes between a socket and its protocol.
 *
 * All connections share one read buffer, whose bytes the protocol processes at
 * once.  Output is collected in a buffer that a connection has only while it
 * has something to send, and is sent with one system call per event loop
 * iteration ("turn").  So an idle connection holds no buffers.
 *
 * A connection that fails is marked dead at once, but freed only at the end of
 * the turn, because callers further up the stack may still use it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/conn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "util/clock.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"
#include "gateway/transport/stream.h"
#include "settings/settings.h"

/* Writes in a turn, beyond the first one to each connection */
#define EXTRA_WRITES		8

/* Time limits for the TLS handshake, and for the first bytes of a request */
#define HANDSHAKE_MS		10000
#define FIRST_BYTES_MS		30000

/* Seconds after which a silent client is checked, as in etcd */
#define KEEPALIVE_S				15

/*
 * A client that has accepted no bytes for this long is disconnected, even if
 * its kernel still answers.
 */
#define WRITE_STALL_MS		60000

/*
 * The kernel takes no more bytes for a client while so many are unsent.  It
 * would take megabytes, behind which renewals and events would have to wait,
 * and which would hide for seconds that a slow client is reading.
 */
#define UNSENT_BYTES		(128 * 1024)

/* How long CONN_LINGER lasts at most */
#define LINGER_MS			2000

/* File descriptors reserved for PostgreSQL's own files */
#define FILES_RESERVED		100

TransportStats transport_stats;

dlist_head	conns_alive = DLIST_STATIC_INIT(conns_alive);

static dlist_head dead = DLIST_STATIC_INIT(dead);
static dlist_head dirty = DLIST_STATIC_INIT(dirty);
static int	extra_writes;		/* left in this turn */

/*
 * The number of connections allowed at a time:
 * pg_quorum.max_client_connections, or less if the limit of open files is
 * lower.  The first call raises the soft limit of open files to the hard
 * limit.
 */
int
conns_limit(void)
{
	static int	files = 0;

	if (files == 0)
	{
		struct rlimit limit;

		files = INT_MAX;
		if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
		{
			/* raise the soft limit to the hard limit */
			if (limit.rlim_cur < limit.rlim_max)
			{
				limit.rlim_cur = limit.rlim_max;
				if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
					(void) getrlimit(RLIMIT_NOFILE, &limit);
			}
			if (limit.rlim_cur < INT_MAX)
				files = Max((int) limit.rlim_cur - FILES_RESERVED, 10);
		}
	}
	return Min(setting_max_client_connections, files);
}

/* ---------- life ---------- */

void
conn_touch(Conn *conn)
{
	if (conn->dirty || conn->state == CONN_DEAD)
		return;
	dlist_push_tail(&dirty, &conn->dirty_node);
	conn->dirty = true;
}

static void
forget_lists(Conn *conn)
{
	if (conn->dirty)
		dlist_delete(&conn->dirty_node);
	if (conn->rereadable)
		dlist_delete(&conn->reread_node);
	conn->dirty = conn->rereadable = false;
}

void
conn_abort(Conn *conn)
{
	if (conn->state == CONN_DEAD)
		return;
	conn->state = CONN_DEAD;
	forget_lists(conn);
	timer_clear(&conn->timer);
	timer_clear(&conn->write_timer);
	poll_forget(&conn->poll);
	dlist_delete(&conn->node);
	dlist_push_tail(&dead, &conn->node);
	conn_settle(conn);
	claims_end(conn);
	client_address_remove(conn->address);
	conn->address = NULL;
	transport_stats.connections--;
}

void
conn_close(Conn *conn)
{
	conn->closing = true;
	conn_touch(conn);
}

void
conn_release_streams(Conn *conn)
{
	while (!dlist_is_empty(&conn->streams))
		stream_release(dlist_head_element(Stream, conn_node, &conn->streams));
}

static void
free_conn(Conn *conn)
{
	if (conn->protocol != NULL)
		conn->protocol->end(conn);
	Assert(dlist_is_empty(&conn->streams));
	if (conn->tls != NULL)
		tls_free(conn->tls);
	if (conn->poll.fd >= 0)
		close(conn->poll.fd);
	conn_drop_out(conn);
	conn_wait(conn, -(ssize_t) conn->own_waiting);
	conn_charge(conn, -(ssize_t) (conn->tls_bytes + sizeof(Conn)));
	Assert(conn->buffered == 0 && conn->unfinished == 0 && conn->queued == 0);
	Assert(claims_held_by(conn) == 0);
	clients_leave(conn->ticket);
	free(conn->peer_user);
	free(conn);
}

/*
 * Free dead connections, and close others whose memory is needed.
 * Called at the end of a turn.
 */
void
conns_reap(void)
{
	do
	{
		while (!dlist_is_empty(&dead))
			free_conn(dlist_container(Conn, node, dlist_pop_head_node(&dead)));
	} while (shed_one());
}

static void
abort_by_timer(Timer *timer)
{
	conn_abort((Conn *) ((char *) timer - offsetof(Conn, timer)));
}

static void
abort_by_write_timer(Timer *timer)
{
	Conn	   *conn = (Conn *) ((char *) timer - offsetof(Conn, write_timer));
	ClockTime	due = clock_plus_ms(conn->progress_at, WRITE_STALL_MS);

	if (due <= gateway_now)
		conn_abort(conn);
	else
		timer_set(&conn->write_timer, due, abort_by_write_timer);
}

/*
 * Tell epoll which events this connection waits for.  False: that failed, and
 * the connection is dead.
 */
bool
conn_watch(Conn *conn)
{
	uint32		events = 0;

	if (!conn->hung_up)
		events |= EPOLLRDHUP;
	if (!conn->read_off && !conn->eof)
		events |= EPOLLIN;
	if (conn->write_blocked)
		events |= EPOLLOUT;
	if (poll_want(&conn->poll, events))
		return true;
	conn_abort(conn);
	return false;
}

static void
set_socket_options(int fd)
{
	int			on = 1;
	int			keepalive_s = KEEPALIVE_S;
	int			stall_ms = WRITE_STALL_MS;
	int			unsent = UNSENT_BYTES;

	/* these fail on sockets other than TCP, which do not need them */
	(void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	(void) setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &keepalive_s,
					  sizeof(keepalive_s));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &keepalive_s,
					  sizeof(keepalive_s));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &stall_ms,
					  sizeof(stall_ms));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent,
					  sizeof(unsent));
}

bool
conn_begin(Conn *conn, bool tls)
{
	if (tls)
	{
		conn->tls = tls_new(conn->poll.fd);
		if (conn->tls == NULL)
		{
			conn_abort(conn);
			return false;
		}
	}
	conn->state = tls ? CONN_HANDSHAKE : CONN_DETECT;
	conn_account(conn);
	timer_set(&conn->timer,
			  clock_plus_ms(gateway_now, tls ? HANDSHAKE_MS : FIRST_BYTES_MS),
			  abort_by_timer);
	return true;
}

Conn *
conn_new(int fd, TlsUse tls, Purpose purpose,
		 const struct sockaddr_storage *address)
{
	Conn	   *conn = calloc(1, sizeof(Conn));

	if (conn != NULL)
		conn->address = client_address_add(address);
	if (conn == NULL || conn->address == NULL)
	{
		if (fd >= 0)
			close(fd);
		free(conn);
		return NULL;
	}
	conn->poll.fd = fd;
	conn->poll.ready = conn_ready;
	conn->state = CONN_UNKNOWN;
	conn->purpose = purpose;
	conn->host = client_host_of(address);
	conn->host_text = client_host_text(&conn->host, conn->host_buffer);
	conn->is_unix = address != NULL && address->ss_family == AF_UNIX;
	conn->accepted_at = gateway_now;
	conn->last_read = conn->progress_at = gateway_now;
	dlist_init(&conn->streams);
	dlist_init(&conn->scheduled);
	dlist_init(&conn->scheduled_new);
	claims_begin(conn);
	dlist_push_tail(&conns_alive, &conn->node);
	transport_stats.connections++;
	conn_charge(conn, sizeof(Conn));
	conn_settle(conn);
	if (tls == TLS_BY_CLIENT)
		timer_set(&conn->timer, clock_plus_ms(gateway_now, FIRST_BYTES_MS),
				  abort_by_timer);
	else if (!conn_begin(conn, tls == TLS_ALWAYS))
		return NULL;
	if (fd >= 0)
	{
		set_socket_options(fd);
		if (!conn_watch(conn))
			return NULL;
	}
	return conn;
}

/* ---------- out ---------- */

/*
 * Everything has been sent.  Shut down our side, and wait until the client
 * closes its side.
 */
static void
linger(Conn *conn)
{
	conn_drop_out(conn);
	if (conn->tls != NULL)
		tls_goodbye(conn->tls);
	if (conn->eof || conn->poll.fd < 0 || shutdown(conn->poll.fd, SHUT_WR) < 0)
	{
		conn_abort(conn);
		return;
	}
	/*
	 * Closing a socket with unread input sends a reset, which can destroy
	 * output that the client has not read yet.
	 */
	conn->state = CONN_LINGER;
	conn->read_off = false;
	timer_clear(&conn->write_timer);
	timer_set(&conn->timer, clock_plus_ms(gateway_now, LINGER_MS),
			  abort_by_timer);
	(void) conn_watch(conn);
}

static void
flush(Conn *conn)
{
	for (int i = 0; conn->state == CONN_OPEN && !conn->write_blocked; i++)
	{
		if (conn->out == NULL || conn->out->end == 0)
		{
			if (!conn->protocol->produce(conn))
			{
				/* send what was produced: it may tell the client why */
				if (conn->out != NULL && conn->out->end > 0)
					(void) conn_send_out(conn);
				conn_abort(conn);
				return;
			}
			if (conn->out == NULL || conn->out->end == 0)
				break;
		}
		if (i > 0 && --extra_writes < 0)
			break;
		if (!conn_send_out(conn))
			break;
	}
	if (conn->state != CONN_OPEN)
		return;

	if (conn->out != NULL && conn->out->end > 0 && !conn->write_blocked)
		conn_touch(conn);		/* more to send, but not in this turn */
	if (conn->out == NULL || conn->out->end == 0)
	{
		conn_drop_out(conn);
		timer_clear(&conn->write_timer);
		if (conn->closing && conn->protocol->at_rest(conn))
		{
			linger(conn);
			return;
		}
	}
	else if (conn->write_blocked && conn->write_timer.at == 0)
	{
		conn->progress_at = gateway_now;
		timer_set(&conn->write_timer,
				  clock_plus_ms(gateway_now, WRITE_STALL_MS),
				  abort_by_write_timer);
	}
	(void) conn_watch(conn);
}

void
conn_dismiss(Conn *conn)
{
	if (conn->state == CONN_OPEN)
	{
		conn->protocol->drain(conn);
		flush(conn);
	}
	conn_abort(conn);
}

/* ---------- a turn ---------- */

/*
 * Send the output of all connections that have some.  Called at the end of a
 * turn.
 */
void
conns_flush(void)
{
	dlist_head	now = DLIST_STATIC_INIT(now);

	extra_writes = EXTRA_WRITES;
	while (!dlist_is_empty(&dirty))
		dlist_push_tail(&now, dlist_pop_head_node(&dirty));
	while (!dlist_is_empty(&now))
	{
		Conn	   *conn = dlist_container(Conn, dirty_node,
										   dlist_pop_head_node(&now));

		conn->dirty = false;
		flush(conn);
		if (conn->state != CONN_DEAD)
			conn_account(conn);
	}
}

bool
conns_have_more(void)
{
	return conns_rereadable() || !dlist_is_empty(&dirty);
}

/* ---------- the server goes ---------- */

/*
 * End the connections that were accepted by this time, as a server does that
 * stops: end calls that would not end by themselves, and have each protocol tell
 * its client.  Connections without a request yet are closed.
 */
void
conns_drain(ClockTime accepted_by)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);
		dlist_mutable_iter inner;

		if (conn->accepted_at > accepted_by)
			continue;
		if (conn->state == CONN_HANDSHAKE || conn->state == CONN_DETECT)
			conn_abort(conn);
		if (conn->state != CONN_OPEN)
			continue;
		dlist_foreach_modify(inner, &conn->streams)
			stream_handler->shutdown(dlist_container(Stream, conn_node,
													 inner.cur));
		conn->protocol->drain(conn);
	}
}

/*
 * Is there a client that has been sent everything, but has not closed its side
 * of the connection?
 */
bool
conns_lingering(void)
{
	dlist_iter	iter;

	dlist_foreach(iter, &conns_alive)
	{
		if (dlist_container(Conn, node, iter.cur)->state == CONN_LINGER)
			return true;
	}
	return false;
}

/*
 * Has all output been sent?
 */
bool
conns_drained(void)
{
	dlist_iter	iter;

	dlist_foreach(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);

		if (conn->state == CONN_OPEN &&
			(conn->dirty || conn->out != NULL ||
			 !dlist_is_empty(&conn->streams)))
			return false;
	}
	return true;
}
