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
#include "nodes/pg_list.h"

#include "pull.pb-c.h"

/* What a statement does, which decides how it is treated after a failure */
typedef enum ProxyStatement
{
	PROXY_READ,					/* can be repeated */
	PROXY_FENCE,				/* and can count at the commit */
	PROXY_STREAM,				/* sends events, which a repetition would lose
								 * or send twice */
	PROXY_WRITE,				/* must not be sent twice */
	PROXY_SESSION,				/* and makes something that lives as long as
								 * the connection */
	PROXY_PROCEDURE				/* and begins no transaction before it */
} ProxyStatement;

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

/* Call quorum.pull() as proxy_execute() would; the response is palloc'd */
extern Quorum__PullResponse *proxy_pull(const Quorum__PullRequest *pull);

/* Does the member's session have a transaction that ends with the local one? */
extern bool proxy_in_transaction(void);

/* ERROR 40001 unless the reads hold: now, or at the end of that transaction */
extern void proxy_check_reads(void);

/* The ChangeFinder of a proxy; see transaction/snapshot.h */
extern List *proxy_find_changes(const List *revisions);

/*
 * proxy_execute() for a read of quorum.keys.  Its rows are in binary format.
 * The session prepares each text once, so there must be few.
 */
extern void proxy_fetch(const char *sql, int nparams, const char *const *values,
						ProxyResultVisit visit, void *arg);

/*
 * The same for one that calls quorum.lock_row(), whose result visit stores in
 * *claim.  The lock lasts as long as the transaction.
 */
extern void proxy_fetch_locked(const char *sql, int nparams,
							   const char *const *values, ProxyResultVisit visit,
							   void *arg, const int64 *claim);

/* End the lock that proxy_fetch_locked() has just taken */
extern void proxy_unlock_last_row(void);

/* The next call may lock rows until the member's transaction ends */
extern void proxy_expect_row_locks(void);

/* Give up the connection, for example because it is in an unknown state */
extern void proxy_disconnect(void);

/* Give it up; the next one is to another member */
extern void proxy_leave_member(void);

/* The encoding of the member's database.  Connects if necessary. */
extern int	proxy_member_encoding(void);

/* The same without connecting; -1 until this server has reached a member */
extern int	proxy_known_encoding(void);

/* On a member: a text that differs for each role of the proxy that logs in; or NULL */
extern const char *proxy_caller_at_login(void);

#endif							/* PGQ_PROXY_CONNECTION_H */
