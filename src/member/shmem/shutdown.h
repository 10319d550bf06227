/*-------------------------------------------------------------------------
 *
 * shutdown.h
 *	  Is the server being shut down?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/shutdown.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SHUTDOWN_H
#define PGQ_MEMBER_SHUTDOWN_H

/* From now on, SIGTERM sets ShutdownRequestPending and the latch */
extern void shutdown_handle_sigterm(void);

/* Only reads shared memory, which the flusher updates once a second */
extern bool shutdown_is_known(void);

/* Reads the postmaster's file too */
extern bool shutdown_has_begun(void);

/*
 * For a process that the raft worker needs, and that has received SIGTERM: must
 * it stay until the worker has ended?
 */
extern bool shutdown_must_stay(void);

#endif							/* PGQ_MEMBER_SHUTDOWN_H */
