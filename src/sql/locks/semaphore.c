/*-------------------------------------------------------------------------
 *
 * semaphore.c
 *	  Semaphores: semaphore_acquire().
 *
 * The value of a key in the queue is the number of permits that its session
 * wants.  Permits are given strictly in the order of the queue.  A session
 * that wants many permits is not overtaken by sessions that want few.
 *
 * A session releases its permits by leaving the queue, so semaphore_release()
 * is unlock() (locks.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/semaphore.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "sql/locks/queue.h"
#include "proxy/proxy.h"
#include "member/member.h"

#include "util/compat.h"
#include "util/reason.h"

#define MAX_CAPACITY			INT64CONST(1000000000)

static int64
positive_argument(FunctionCallInfo fcinfo, int argno, const char *name,
				  int64 if_null)
{
	int64		value = PG_ARGISNULL(argno) ? if_null : PG_GETARG_INT64(argno);

	if (value <= 0 || value > MAX_CAPACITY)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must be between 1 and %lld", name,
						(long long) MAX_CAPACITY)));
	return value;
}

/* semaphore_acquire(name, capacity, permits, timeout) */
SQL_FUNCTION(quorum_semaphore_acquire)
{
	Contender	place;
	ProtobufCBinaryData prefix;
	Mvccpb__KeyValue *own;
	int64		capacity;
	int64		permits;
	int64		held;
	ClockTime	deadline;

	sql_require_writable("semaphore_acquire");
	prefix = queue_arg_prefix(fcinfo, 0);
	sql_require_argument(fcinfo, 1, "capacity");
	capacity = positive_argument(fcinfo, 1, "capacity", 0);
	permits = positive_argument(fcinfo, 2, "permits", 1);
	if (permits > capacity)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("permits must not be more than capacity")));
	deadline = queue_arg_deadline(fcinfo, 3);

	queue_find_place(prefix, &place);
	own = queue_get(place.key);
	held = own == NULL ? permits :
		store_queue_permits((char *) own->value.data, own->value.len);
	if (held != permits)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("permits_differ"),
				 errmsg("session has acquired this semaphore with another number of permits"),
				 errdetail("It has %lld.", (long long) held),
				 errhint("Call quorum.semaphore_release() first.")));
	place.value = bytes_of_string(psprintf(INT64_FORMAT, permits));
	place.capacity = capacity;
	place.permits = permits;
	PG_RETURN_INT64(queue_wait(fcinfo, &place, "semaphore", deadline));
}

/* CALL wait_semaphore(name, capacity, permits, timeout, token) */
SQL_FUNCTION(quorum_wait_semaphore)
{
	return queue_call(fcinfo, quorum_semaphore_acquire);
}
