/*-------------------------------------------------------------------------
 *
 * failure.h
 *	  Why a background worker has failed, and waiting for memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/failure.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FAILURE_H
#define PGQ_MEMBER_FAILURE_H

/* For each worker at its start; number is its place among the workers */
extern void failure_watch(int number);

/* For the raft worker: an error that ends it becomes the status's reason */
extern void failure_show_in_status(void);

#endif							/* PGQ_MEMBER_FAILURE_H */
