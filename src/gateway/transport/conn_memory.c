/*-------------------------------------------------------------------------
 *
 * conn_memory.c
 *	  The memory that is held for client connections.
 *
 * All memory that a client can make the gateway hold is counted, in
 * transport_stats.buffered and for its connection.  Blocks of a protocol come
 * from conn_realloc(), which counts them.
 *
 * What follows from these counts is decided in ../memory/.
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
#include "gateway/transport/stats.h"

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
	many = conn->unfinished > FEW_BYTES;
	conn->unfinished += n;
	transport_stats.unfinished += n;
	if (!many && conn->unfinished > FEW_BYTES)
		conn->unfinished_since = gateway_now;
}

void
conn_queue(Conn *conn, ssize_t n, bool claimed)
{
	if (conn == NULL)
		return;
	if (conn->queued == 0)
		reading_begin(&conn->reading);
	conn->queued += n;
	if (!claimed)
		transport_stats.unread += n;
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
	size_t		waiting = 0;

	conn_charge(conn, (ssize_t) tls - (ssize_t) conn->tls_bytes);
	conn->tls_bytes = tls;
	if (conn->session != NULL)
		waiting = conn->protocol->waiting(conn);
	conn_wait(conn, (ssize_t) waiting - (ssize_t) conn->own_waiting);
	conn->own_waiting = waiting;
}
