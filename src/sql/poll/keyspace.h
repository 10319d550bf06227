/*-------------------------------------------------------------------------
 *
 * keyspace.h
 *	  Keeps a client of poll() from servers on which its names mean other keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/keyspace.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_POLL_KEYSPACE_H
#define PGQ_SQL_POLL_KEYSPACE_H

#include "poll.pb-c.h"

/*
 * The field "cluster" of the response to this request.  The client sends it with
 * its later requests, to any server.
 */
extern uint64 keyspace_id(const Quorum__PollRequest *request,
						  uint64 cluster_uid);

/* ERROR 57P03 if the request has a "cluster" that does not fit this session */
extern void keyspace_require(const Quorum__PollRequest *request,
							 uint64 cluster_uid);

#endif							/* PGQ_SQL_POLL_KEYSPACE_H */
