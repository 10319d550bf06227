/*-------------------------------------------------------------------------
 *
 * connection.h
 *	  Statements that a proxy's session sends to a member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/connection.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PROXY_CONNECTION_H
#define PGQ_PROXY_CONNECTION_H

#include "libpq-fe.h"

/* What a statement does, which decides how it is treated after a failure */
typedef enum ProxyStatement
{
	PROXY_READ,					/* can be repeated */
	PROXY_FENCE,				/* and counts at the commit, with on_commit */
	PROXY_STREAM,				/* sends events, which a repetition would lose
								 * or send twice */
	PROXY_WRITE,				/* must not be sent twice */
	PROXY_SESSION,				/* and makes something that lives as long as
								 * the connection */
	PROXY_PROCEDURE				/* and begins no transaction before it */
} ProxyStatement;

/* Called for each notification that the member's session receives */
typedef void (*ProxyNotificationVisit) (const char *channel,
										const char *payload);

/*
 * Called for each result, which belongs to the caller of the function.  NULL:
 * the statement is repeated, so forget the results that came before.
 */
typedef void (*ProxyResultVisit) (const PGresult *result, void *arg);

/*
 * Execute a statement on a member, and pass its rows to visit, some at a time,
 * unless visit is NULL.  Parameters and rows are in text format.
 *
 * If the connection fails before the statement was sent, or if the statement
 * can be repeated, the next member is tried.  Otherwise ERROR 08007.
 */
extern void proxy_execute(const char *sql, int nparams,
						  const char *const *values, ProxyStatement kind,
						  ProxyResultVisit visit, void *arg);

/* ProxyResultVisit: store the first column in the int64 to which arg points */
extern void proxy_take_bigint(const PGresult *result, void *arg);

/* These bytes as a parameter of the type bytea; palloc'd */
extern const char *proxy_bytea(const void *bytes, size_t len);

/* Where a statement is prepared.  All zeroes: nowhere. */
typedef struct ProxyPrepared
{
	uint64		connection;		/* see proxy_connection_number() */
	char		name[24];
} ProxyPrepared;

/*
 * proxy_execute() for a statement that is prepared once for each connection,
 * unless prepared is NULL.  The types of its parameters and columns must stay
 * the same whatever happens to the member's extension.
 */
extern void proxy_execute_prepared(const char *sql, ProxyPrepared *prepared,
								   int nparams, const char *const *values,
								   ProxyStatement kind, ProxyResultVisit visit,
								   void *arg);

/*
 * Execute statements without results.  Raises no errors of the member; returns
 * false if it failed, and then the connection may be in any state.
 */
extern bool proxy_execute_quietly(const char *sql);

/* Does the member's session have a transaction that ends with the local one? */
extern bool proxy_in_transaction(void);

/* Called once, when the library is loaded */
extern void proxy_session_init(void);

/* Give up the connection, for example because it is in an unknown state */
extern void proxy_disconnect(void);

/*
 * For a worker that listens on the member.
 *
 * proxy_begin_worker() sets who receives notifications, by default the client
 * of this session, and the time after which a member that does not answer a
 * statement counts as lost.  proxy_postpone_limit() gives the member some more
 * seconds from now on, because it is still sending.
 *
 * proxy_listen() waits for notifications, the latch or the timeout.  It
 * returns false if there is no connection any more.  proxy_connection_number()
 * is different for each connection, and 0 if there is none.
 */
extern void proxy_begin_worker(ProxyNotificationVisit visit, int limit_ms);
extern void proxy_postpone_limit(void);
extern bool proxy_listen(long timeout_ms);
extern uint64 proxy_connection_number(void);

/* The encoding of the member's database.  Connects if necessary. */
extern int	proxy_member_encoding(void);

#endif							/* PGQ_PROXY_CONNECTION_H */
