/*-------------------------------------------------------------------------
 *
 * thread.h
 *	  Starting a thread beside the main one of a server process.
 *
 * Such a thread must call no function of PostgreSQL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/thread.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_THREAD_H
#define PGQ_THREAD_H

#include <pthread.h>
#include <signal.h>

/*
 * Start a thread that takes no signals, and that nobody waits for.  Returns
 * false if the system has no resources for it.
 */
static inline bool
thread_start(void *(*function) (void *), void *arg)
{
	pthread_t	thread;
	sigset_t	all;
	sigset_t	before;
	int			rc;

	sigfillset(&all);
	(void) pthread_sigmask(SIG_SETMASK, &all, &before);
	rc = pthread_create(&thread, NULL, function, arg);
	(void) pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (rc == 0)
		(void) pthread_detach(thread);
	return rc == 0;
}

#endif							/* PGQ_THREAD_H */
