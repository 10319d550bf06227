/*-------------------------------------------------------------------------
 *
 * cancel.c
 *	  Cancelling the member's statement without blocking.
 *
 * PQcancel() waits until the member has acted, which is for ever if it hangs,
 * and libpq has no other way before PostgreSQL 17.  So a thread calls it.  The
 * caller closes the connection if the thread does not end in time, so that a
 * late request cannot hit another statement.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/cancel.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/latch.h"

#include "proxy/internal.h"
#include "util/thread.h"

/* Time for the member to take the request, in ms */
#define CANCEL_MS				2000

/* Belongs to the thread, which may outlast everything else */
typedef struct Cancellation
{
	PGcancel   *cancel;
	int			socket;			/* gets a byte after a success, and is closed */
} Cancellation;

static void
free_cancellation(Cancellation *cancellation)
{
	close(cancellation->socket);
	PQfreeCancel(cancellation->cancel);
	free(cancellation);
}

static void *
cancel_in_thread(void *arg)
{
	Cancellation *cancellation = arg;
	char		ignored[256];

	if (PQcancel(cancellation->cancel, ignored, sizeof(ignored)))
		(void) send(cancellation->socket, "", 1, MSG_NOSIGNAL);
	free_cancellation(cancellation);
	return NULL;
}

/* Start the thread, which takes over the socket; or close that */
static void
start_cancellation(int socket)
{
	Cancellation *cancellation = malloc(sizeof(Cancellation));

	if (cancellation == NULL)
	{
		close(socket);
		return;
	}
	cancellation->socket = socket;
	cancellation->cancel = PQgetCancel(proxy_connection.conn);
	if (cancellation->cancel == NULL ||
		!thread_start(cancel_in_thread, cancellation))
		free_cancellation(cancellation);
}

/* The caller holds interrupts */
bool
proxy_cancel(void)
{
	int			ends[2];
	char		byte;
	bool		sent;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0,
				   ends) != 0)
		return false;
	start_cancellation(ends[1]);
	(void) WaitLatchOrSocket(NULL, WL_SOCKET_READABLE | WL_TIMEOUT |
							 WL_EXIT_ON_PM_DEATH, ends[0], CANCEL_MS,
							 proxy_wait_event());
	sent = read(ends[0], &byte, 1) == 1;
	close(ends[0]);
	return sent;
}
