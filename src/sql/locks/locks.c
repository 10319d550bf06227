/*-------------------------------------------------------------------------
 *
 * locks.c
 *	  SQL functions for locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "sql/leases/give_up.h"
#include "sql/locks/leased.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/commit/pending.h"

#include "util/compat.h"
#include "util/reason.h"

/* lock(name, timeout), for text and bytea */
SQL_FUNCTION(quorum_lock)
{
	Contender	place;
	ProtobufCBinaryData prefix;
	ClockTime	deadline;

	sql_require_writable("lock");
	prefix = queue_arg_prefix(fcinfo, 0);
	deadline = queue_arg_deadline(fcinfo, 1);
	queue_find_place(prefix, &place);
	PG_RETURN_INT64(queue_wait(fcinfo, &place, "lock", deadline));
}

/* CALL wait_lock(name, timeout, token) */
SQL_FUNCTION(quorum_wait_lock)
{
	return queue_call(fcinfo, quorum_lock);
}

/* try_lock(name), for text and bytea */
SQL_FUNCTION(quorum_try_lock)
{
	Contender	place;
	ProtobufCBinaryData prefix;

	sql_require_writable("try_lock");
	prefix = queue_arg_prefix(fcinfo, 0);
	queue_find_place(prefix, &place);
	place.only_if_empty = true;
	if (queue_contend(&place, "lock", clock_now(), false) != CONTENDER_HELD)
	{
		/* for its error, if the key in the way is no lock */
		(void) queue_has_room(prefix, 1);
		PG_RETURN_NULL();
	}
	held_add(&place);
	PG_RETURN_INT64(place.token);
}

/*
 * The deletion of a session's key has failed, or was cancelled.  A program does
 * not repeat an unlock, so the key would last as long as the session.
 */
static void
rethrow_given_up(const Contender *place, MemoryContext context)
{
	ErrorData  *error;

	give_up_detached(place);
	MemoryContextSwitchTo(context);
	error = CopyErrorData();
	FlushErrorState();
	error->hint = pstrdup("The session has given the lock up.  It becomes free as soon as the cluster can be reached.");
	ReThrowError(error);
}

/* Delete the session's key now.  Returns whether it was there. */
static bool
delete_place(const Contender *place)
{
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	MemoryContext context = CurrentMemoryContext;
	Quorum__Result *volatile result = NULL;

	request.key = place->key;
	held_remove(place);
	member_set_session_doubt(DOUBT_IN_CALL);
	PG_TRY();
	{
		result = sql_try_execute(sql_command(&request.base));
	}
	PG_CATCH();
	{
		member_set_session_doubt(DOUBT_LEAVING);
		if (place->token != 0)
			rethrow_given_up(place, context);
		PG_RE_THROW();
	}
	PG_END_TRY();
	member_set_session_doubt(DOUBT_NONE);

	/* after a refusal, as for lack of permission, the session keeps the lock */
	if (result->error != STORE_OK && place->token != 0)
		held_add(place);
	sql_check((StoreError) result->error, &(StoreRangeInfo) {0});
	return result->delete_range->deleted > 0;
}

/*
 * unlock(name); the SQL functions resign(name) and semaphore_release(name)
 * call it too
 */
SQL_FUNCTION(quorum_unlock)
{
	Contender	place;

	sql_require_writable("unlock");
	if (!queue_find_own_place(queue_arg_prefix(fcinfo, 0), &place))
		PG_RETURN_BOOL(false);
	place.token = held_token(&place);
	if (place.token == 0 || !give_up_must_wait())
		PG_RETURN_BOOL(delete_place(&place));
	give_up_session_key(&place);
	held_remove(&place);
	PG_RETURN_BOOL(true);
}

static void
report_lost_token(int64 token)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("stale_token"),
			 errmsg("token %lld is not that of the present holder",
					(long long) token),
			 errhint("The lock has been lost; the transaction must not do what it protects.")));
}

/*
 * assert_token(name, token, capacity)
 *
 * ERROR 40001 unless the key with this token holds the lock or leads the
 * election, or has its permits of a semaphore.
 */
SQL_FUNCTION(quorum_assert_token)
{
	ProtobufCBinaryData prefix = queue_arg_prefix(fcinfo, 0);
	int64		capacity = PG_ARGISNULL(2) ? 0 : PG_GETARG_INT64(2);
	int64		token;
	ProtobufCBinaryData key;

	sql_require_argument(fcinfo, 1, "token");
	token = PG_GETARG_INT64(1);
	if (!PG_ARGISNULL(2) && capacity <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("capacity must be positive")));

	if (!leased_check_token(prefix, token, capacity, &key))
		report_lost_token(token);
	/* nobody else is admitted in its place as long as its key exists */
	if (sql_call_mode(fcinfo) != WRITE_LONE)
		pending_require(key, token);
	PG_RETURN_INT64(token);
}
