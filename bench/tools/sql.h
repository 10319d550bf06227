/*-------------------------------------------------------------------------
 *
 * sql.h
 *	  What the parts of sqlload share.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/sql.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef SQL_H
#define SQL_H

#include "libpq-fe.h"
#include "load.h"

#define PUT		"SELECT quorum.put($1::bytea, $2::bytea)"

/* epoll reports the session's input with this tag. */
extern PGconn *connect_session(int port, int epoll, void *tag);

/* Returns the result, or ends the program if it is an error. */
extern PGresult *check(PGconn *conn, PGresult *result);

#endif							/* SQL_H */
