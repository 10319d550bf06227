/*-------------------------------------------------------------------------
 *
 * client_watch.h
 *	  Ending a session whose client's machine no longer answers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/client_watch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CLIENT_WATCH_H
#define PGQ_MEMBER_CLIENT_WATCH_H

#include "lockfree/gauge.h"

/*
 * The session has a lease with this TTL in s; 0: it has none any more.  It ends
 * when its client has been silent for a few seconds longer than the TTL.
 *
 * Once a second, the gauge is set to clock_now_ms(), or to 0 if the client is
 * gone.  A process that hangs in the kernel, as on a stalled disk, sets
 * nothing.  The gauge may be NULL.
 */
extern void client_watch_lease(int64 ttl, Gauge *seen_alive);

/*
 * The session begins or ends to wait in a queue with a lease that outlasts it.
 * Meanwhile, it ends when its client has been silent for some seconds.
 */
extern void client_watch_wait(bool waits);

/* The same while it has row locks on quorum.keys, with a longer limit */
extern void client_watch_rows(bool locked);

/* Have the timer's signal handler call this function too */
extern void client_watch_call(void (*callback) (void));

/* Make that handler run now, in the process of a session with a lease */
extern void client_watch_signal(int pid);

#endif							/* PGQ_MEMBER_CLIENT_WATCH_H */
