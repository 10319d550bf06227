/*-------------------------------------------------------------------------
 *
 * semaphore.c
 *	  Semaphores: semaphore_acquire().
 *
 * The value of a key in the queue names the permits that its session wants, and
 * the capacity.  Permits are given strictly in the order of the queue.  A
 * session that wants many permits is not overtaken by sessions that want few.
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
#include "migration/entry_rules.h"
#include "store/leases/admission.h"
#include "store/read/meta.h"

#include "util/compat.h"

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

static ProtobufCBinaryData
value_of(int64 permits, int64 capacity)
{
	Relation	store = sql_begin_read(true);
	const EntryRules *rules = entry_rules(store_read_meta(store));

	sql_end_read(store);
	/* by those rules, all but a bare number counts as one permit */
	if (rules->ignores_capacities && permits > 1)
		return bytes_of_string(psprintf(INT64_FORMAT, permits));
	return bytes_of_string(psprintf(ADMISSION_BEFORE_PERMITS INT64_FORMAT
									ADMISSION_BEFORE_CAPACITY INT64_FORMAT "}",
									permits, capacity));
}

/* semaphore_acquire(name, capacity, permits, timeout) */
SQL_FUNCTION(quorum_semaphore_acquire)
{
	Contender	place;
	ProtobufCBinaryData prefix;
	int64		capacity;
	int64		permits;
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

	queue_init_place(prefix, &place);
	place.value = value_of(permits, capacity);
	place.capacity = capacity;
	place.permits = permits;
	queue_require_same_terms(&place, queue_get(place.key));
	PG_RETURN_INT64(queue_wait(fcinfo, &place, "semaphore", deadline));
}

/* CALL wait_semaphore(name, capacity, permits, timeout, token) */
SQL_FUNCTION(quorum_wait_semaphore)
{
	return queue_call(fcinfo, quorum_semaphore_acquire);
}
