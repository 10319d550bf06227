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

/* An argument that names the caller: 1 to 1,000 bytes of text */
#define LEASED_MAX_NAME_BYTES	1000
extern char *leased_arg_name(FunctionCallInfo fcinfo, int argno,
							 const char *argument);

/* A timeout argument of up to 30 s as a deadline; -1 ms if NULL */
extern int	leased_arg_timeout(FunctionCallInfo fcinfo, int argno);

/* The lease of the key that this caller has below this prefix */
extern int64 leased_id(ProtobufCBinaryData prefix, const char *caller);

/*
 * The value of a holder's key: a JSON object with its name, and with a capacity
 * other than 1; palloc'd.  leased_is_value() recognizes such a value.
 */
extern ProtobufCBinaryData leased_value(const char *holder, int64 capacity);
extern bool leased_is_value(ProtobufCBinaryData value);

/*
 * The capacity that the value of a key in this queue names; 0 if it names none
 */
extern int64 leased_capacity(ProtobufCBinaryData prefix,
							 const Mvccpb__KeyValue *kv);

/*
 * Put a key and grant or renew its lease; see LeasedPutRequest.  Returns the
 * create revision, or 0 if it is not the expected one.
 */
extern int64 leased_put(ProtobufCBinaryData key, ProtobufCBinaryData value,
						int64 lease, int64 ttl, int64 expected);

#endif							/* PGQ_LOCKS_LEASED_H */
