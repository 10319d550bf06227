/*-------------------------------------------------------------------------
 *
 * leased.h
 *	  Keys with a lease of their own, for callers that keep no session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/leased.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKS_LEASED_H
#define PGQ_LOCKS_LEASED_H

#include "sql/locks/queue.h"

/* Default TTL of a holder's key, in s */
#define LEASED_TTL				15

/* An argument that names the caller: 1 to 1,000 bytes of text */
#define LEASED_MAX_NAME_BYTES	1000
extern char *leased_arg_name(FunctionCallInfo fcinfo, int argno,
							 const char *argument);
extern char *leased_name(char *name, const char *argument);

/* ERROR unless a semaphore can have this capacity */
extern void leased_require_capacity(int64 capacity);

/* A timeout argument of up to 30 s as a deadline; -1 ms if NULL */
extern int	leased_arg_timeout(FunctionCallInfo fcinfo, int argno);

/* The lease of the key that this caller has below this prefix */
extern int64 leased_id(ProtobufCBinaryData prefix, const char *caller);

/*
 * The value of a holder's key: a JSON object with its name, a capacity other
 * than 1, and an address unless that is NULL; palloc'd.  leased_is_value()
 * recognizes such a value.
 */
extern ProtobufCBinaryData leased_value(const char *holder, int64 capacity,
										const char *address);
extern bool leased_is_value(ProtobufCBinaryData value);

/*
 * Linearizable: is the key with this token admitted?  Sets *key if so.  A
 * capacity other than 0 counts beside those that the keys name.
 */
extern bool leased_check_token(ProtobufCBinaryData prefix, int64 token,
							   int64 capacity, ProtobufCBinaryData *key);

/*
 * Put a key and grant or renew its lease; see LeasedPutRequest.  Returns the
 * create revision, or 0 if it is not the expected one.
 */
extern int64 leased_put(ProtobufCBinaryData key, ProtobufCBinaryData value,
						int64 lease, int64 ttl, int64 expected);

/* Delete a key with its lease.  Returns false if it was gone already. */
extern bool leased_delete(ProtobufCBinaryData key, int64 lease, int64 token);

/* ERROR 55000: the key with this token has lost its lease */
extern void leased_report_overwritten(int64 token);

#endif							/* PGQ_LOCKS_LEASED_H */
