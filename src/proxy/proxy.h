/*-------------------------------------------------------------------------
 *
 * proxy.h
 *	  SQL functions that a member executes for an instance that is none.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/proxy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PROXY_H
#define PGQ_PROXY_H

#include "fmgr.h"

#include "member/process/session.h"
#include "member/usage/timed_call.h"
#include "settings/settings.h"
#include "util/bytes.h"

/* See loopback.c */
extern bool proxy_loopback;

/* Called at a login, with the name of the database */
extern void proxy_note_database(const char *database);

/* ERROR 55000: pg_quorum does not serve this database */
extern void proxy_refuse_database(void);

/*
 * Does a member execute the calls of this process?  So it is on a proxy, and in
 * a member's other databases.  Fixed from the login on.
 */
static inline bool
proxy_is_on(void)
{
	return setting_is_proxy || proxy_loopback;
}

/*
 * Execute the SQL function that is being called on a member.  Errors of the
 * member are raised here with their SQLSTATE, message, detail and hint.
 * only_reads is for txn(), whose arguments decide whether it writes.
 */
extern Datum proxy_call(FunctionCallInfo fcinfo, bool only_reads);

/* Is this the result of a call that the member could serve? */
typedef bool (*ProxyIsServed) (Datum result, void *arg);

/*
 * proxy_call() for a short call that can be repeated.  It moves to another
 * member within a second if that one would serve it.  is_served is called for
 * each result.
 */
extern Datum proxy_call_urgently(FunctionCallInfo fcinfo,
								 ProxyIsServed is_served, void *arg);

/*
 * For functions that only a member can execute: ERROR 55000 on a proxy, and for
 * a client that is a proxy of an unsupported release
 */
extern void proxy_refuse(void);

/* Raise the latter error, for a request that only such a proxy sends */
extern void proxy_refuse_client(void);

/* Only in _PG_init() of a member: define what proxies set; see client.c */
extern void proxy_client_install(void);

/* Has a proxy opened this session? */
extern bool proxy_is_client(void);

/* Does that session serve one in another database of this server? */
struct PgBackendStatus;
extern bool proxy_is_loopback_client(const struct PgBackendStatus *session);

/*
 * The whole prefix of a session with this prefix_own().  Unlike
 * prefix_current(), it asks no member if any session has reached one before.
 */
extern ProtobufCBinaryData proxy_known_prefix(ProtobufCBinaryData own);

/* Called once: when the library is loaded, or by proxy_note_database() */
extern void proxy_init(void);

/* Only in _PG_init() of a proxy */
extern void proxy_register_keeper(void);
extern void proxy_register_scout(void);

/* Called after DISCARD ALL */
extern void proxy_discard_all(void);

extern Size proxy_shmem_size(void);
extern void proxy_shmem_init(void);

/* Begins the definition of a function whose calls a proxy passes on */
#define PROXY_FUNCTION(scope, name) \
static Datum name##_here(PG_FUNCTION_ARGS); \
scope Datum \
name(PG_FUNCTION_ARGS) \
{ \
	if (unlikely(proxy_is_on())) \
		return proxy_call(fcinfo, false); \
	return timed_call_function(#name, name##_here, fcinfo); \
} \
static Datum \
name##_here(PG_FUNCTION_ARGS)

/*
 * Begins the definition of a SQL function that a proxy passes on to a member,
 * instead of PG_FUNCTION_INFO_V1 and the function's head
 */
#define SQL_FUNCTION(name) \
PG_FUNCTION_INFO_V1(name); \
PROXY_FUNCTION(extern, name)

/* The same for one that passes its calls on by itself, or not at all */
#define COUNTED_FUNCTION(name) \
static Datum name##_body(PG_FUNCTION_ARGS); \
PG_FUNCTION_INFO_V1(name); \
Datum \
name(PG_FUNCTION_ARGS) \
{ \
	if (unlikely(proxy_is_on())) \
		return name##_body(fcinfo); \
	return timed_call_function(#name, name##_body, fcinfo); \
} \
static Datum \
name##_body(PG_FUNCTION_ARGS)

#endif							/* PGQ_PROXY_H */
