/*-------------------------------------------------------------------------
 *
 * sockets.c
 *	  The raft worker's wait for its latch and its sockets.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/sockets.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "member/network/sockets.h"
#include "member/shmem/wakeup.h"
#include "util/compat.h"

static dlist_head sockets = DLIST_STATIC_INIT(sockets);
static int	nsockets;
static WaitEventSet *wait_set;

/* A socket cannot be taken out of a set, so each change needs a new one */
static bool changed = true;

void
socket_watch(WatchedSocket *socket, pgsocket fd, uint32 events)
{
	if (socket->wanted != 0)
	{
		dlist_delete(&socket->node);
		nsockets--;
	}
	memset(socket, 0, sizeof(*socket));
	if (fd != PGINVALID_SOCKET)
	{
		socket->fd = fd;
		socket->wanted = events;
		dlist_push_tail(&sockets, &socket->node);
		nsockets++;
	}
	changed = true;
}

/* Rebuild the set if the sockets have changed, else only update their events */
static void
prepare_wait_set(void)
{
	dlist_iter	iter;

	if (changed)
	{
		if (wait_set != NULL)
			FreeWaitEventSet(wait_set);
		wait_set = pgq_create_wait_event_set(3 + nsockets);
		AddWaitEventToSet(wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch,
						  NULL);
		AddWaitEventToSet(wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL,
						  NULL);
		if (wakeup_descriptor() >= 0)
			AddWaitEventToSet(wait_set, WL_SOCKET_READABLE, wakeup_descriptor(),
							  NULL, NULL);
	}
	dlist_foreach(iter, &sockets)
	{
		WatchedSocket *socket = dlist_container(WatchedSocket, node, iter.cur);

		if (changed)
			socket->position = AddWaitEventToSet(wait_set, socket->wanted,
												 socket->fd, NULL, socket);
		else if (socket->registered != socket->wanted)
			ModifyWaitEvent(wait_set, socket->position, socket->wanted, NULL);
		socket->registered = socket->wanted;
	}
	changed = false;
}

bool
sockets_wait(long timeout, uint32 wait_event)
{
	WaitEvent	events[16];
	bool		woken;
	int			n;

	prepare_wait_set();
	if (timeout != 0 && !wakeup_begin_sleep())
		timeout = 0;
	n = WaitEventSetWait(wait_set, timeout, events, lengthof(events),
						 wait_event);
	woken = wakeup_end_sleep();
	for (int i = 0; i < n; i++)
	{
		WatchedSocket *socket = events[i].user_data;

		if (events[i].events & WL_LATCH_SET)
			ResetLatch(MyLatch);
		else if (socket == NULL)
			wakeup_consume();
		else
			socket->happened |= events[i].events;
	}
	return woken || n > 0;
}
