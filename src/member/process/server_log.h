/*-------------------------------------------------------------------------
 *
 * server_log.h
 *	  A bound for the log of a server that the command has started.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/server_log.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SERVER_LOG_H
#define PGQ_MEMBER_SERVER_LOG_H

/* Rotate the log if it is full.  Raises no error, and takes no lock. */
extern void server_log_rotate(void);

#endif							/* PGQ_MEMBER_SERVER_LOG_H */
