/*-------------------------------------------------------------------------
 *
 * sockets.h
 *	  The raft worker's wait for its latch and its sockets.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/sockets.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SOCKETS_H
#define PGQ_MEMBER_SOCKETS_H

#include "lib/ilist.h"
#include "storage/latch.h"

/* A socket that the worker waits for.  Zeroed memory is none. */
typedef struct WatchedSocket
{
	uint32		wanted;			/* WL_SOCKET_ events; the owner may change
								 * them, but not to 0 */
	uint32		happened;		/* reported since the owner has cleared this */

	dlist_node	node;
	pgsocket	fd;
	int			position;		/* in the wait event set */
	uint32		registered;		/* the events that are set there */
} WatchedSocket;

/* Wait for this socket from now on, or for none if it is PGINVALID_SOCKET */
extern void socket_watch(WatchedSocket *socket, pgsocket fd, uint32 events);

/*
 * Wait for the sockets, the latch and wake_worker(), at most timeout ms.
 * Returns whether one of them has ended the wait.
 */
extern bool sockets_wait(long timeout, uint32 wait_event);

#endif							/* PGQ_MEMBER_SOCKETS_H */
