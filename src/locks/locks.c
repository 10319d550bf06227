/*-------------------------------------------------------------------------
 *
 * locks.c
 *	  SQL functions for locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/locks/locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "clock.h"
#include "locks/leased.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/pending.h"

#include "compat.h"

/* As with etcd's clients, the key of a lock has an empty value */
static const ProtobufCBinaryData no_value = {0, NULL};

/* lock(name, timeout), for text and bytea */
SQL_FUNCTION(quorum_lock)
{
	QueuePlace	place;
	ProtobufCBinaryData prefix;
	ClockTime	deadline;

	sql_require_writable("lock");
	prefix = queue_arg_prefix(fcinfo, 0);
	deadline = queue_arg_deadline(fcinfo, 1);
	queue_find_place(prefix, &place);
	queue_enter(&place, no_value, false);
	queue_wait(fcinfo, &place, &queue_lock, deadline);
	PG_RETURN_INT64(place.token);
}

/* CALL wait_lock(name, timeout, token) */
SQL_FUNCTION(quorum_wait_lock)
{
	return queue_call(fcinfo, quorum_lock);
}

/* try_lock(name), for text and bytea */
SQL_FUNCTION(quorum_try_lock)
{
	QueuePlace	place;
	ProtobufCBinaryData prefix;

	sql_require_writable("try_lock");
	prefix = queue_arg_prefix(fcinfo, 0);
	queue_find_place(prefix, &place);
	queue_enter(&place, no_value, true);
	if (place.token == 0 ||
		(!place.entered && !queue_is_let_in(&place, &queue_lock)))
	{
		queue_require_leases(&place, &queue_lock);
		PG_RETURN_NULL();
	}
	held_add(&place);
	PG_RETURN_INT64(place.token);
}

/*
 * unlock(name); the SQL functions resign(name) and semaphore_release(name)
 * call it too
 */
SQL_FUNCTION(quorum_unlock)
{
	sql_require_writable("unlock");
	PG_RETURN_BOOL(queue_leave(queue_arg_prefix(fcinfo, 0)));
}

static void
report_lost_token(int64 token)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("token %lld is not that of the present holder",
					(long long) token),
			 errhint("The lock has been lost; the transaction must not do what it protects.")));
}

static void
report_not_first(int64 token)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("token %lld is not that of the present holder",
					(long long) token),
			 errdetail("Its key is in the queue, but others are before it."),
			 errhint("For a semaphore, pass its capacity.")));
}

/* Does the key with this token have its permits in this member's state? */
static bool
is_admitted(ProtobufCBinaryData prefix, int64 token, int64 capacity)
{
	QueueRule	rule = {.exclusive = capacity == 0, .capacity = capacity};
	Relation	store = sql_begin_read(true);
	bool		admitted = queue_token_is_let_in(store, prefix, token, &rule);

	sql_end_read(store);
	return admitted;
}

/*
 * ERROR 40001 unless the key with this token holds the lock or leads the
 * election, or has its permits of a semaphore.  Only a key of acquire() tells
 * the capacity; for others it must be given.
 */
PROXY_FUNCTION(static, check_token)
{
	ProtobufCBinaryData prefix = queue_arg_prefix(fcinfo, 0);
	int64		capacity = PG_ARGISNULL(2) ? 0 : PG_GETARG_INT64(2);
	int64		token;
	QueuePlace	place;

	sql_require_argument(fcinfo, 1, "token");
	token = PG_GETARG_INT64(1);
	if (!PG_ARGISNULL(2) && capacity <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("capacity must be positive")));

	sql_end_read(sql_begin_read(false));
	if (!queue_find_token(prefix, token, &place))
		report_lost_token(token);
	if (capacity == 0)
		capacity = leased_capacity(&place);
	if (!is_admitted(prefix, token, capacity))
	{
		if (capacity == 0 && queue_known_token(place.key) == token)
			report_not_first(token);
		report_lost_token(token);
	}
	/* nobody else is admitted in its place as long as its key exists */
	pending_require(place.key, token);
	PG_RETURN_INT64(token);
}

/* assert_token(name, token, capacity) */
PG_FUNCTION_INFO_V1(quorum_assert_token);
Datum
quorum_assert_token(PG_FUNCTION_ARGS)
{
	Datum		token = check_token(fcinfo);

	/* the proxy warns its own client */
	if (!proxy_is_client())
		pending_note_token();
	return token;
}
