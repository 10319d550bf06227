/*-------------------------------------------------------------------------
 *
 * worker.h
 *	  The raft worker: its start and its main loop.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/worker.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WORKER_H
#define PGQ_MEMBER_WORKER_H

PGDLLEXPORT extern void member_worker_main(Datum arg);

#endif							/* PGQ_MEMBER_WORKER_H */
