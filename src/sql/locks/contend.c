/*-------------------------------------------------------------------------
 *
 * contend.c
 *	  The driver of a contender in a client backend.
 *
 * A backend must not wait while it handles an error.  So it hands the leave to
 * the raft worker then, and the session's next request waits for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/contend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/pquery.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"

#include "member/rows/row_locks.h"
#include "sql/leases/give_up.h"
#include "sql/locks/queue.h"
#include "member/leases/client_watch.h"
#include "member/leases/session_locks.h"
#include "member/member.h"
#include "settings/prefix.h"

#include "util/compat.h"
#include "util/reason.h"

/*
 * Interval at which a waiting session checks its client, its lease, and whether
 * another session waits for it, in ms
 */
#define CHECK_MS				3000

/* Interval at which it reads the queue even if nothing woke it, in ms */
#define LOOK_ANYWAY_MS			60000

typedef struct Driver
{
	Contender  *place;
	const char *what;
	ClockTime	deadline;
	bool		commit;
	/* of the last check; it outlasts a sleep, since each may end early */
	ClockTime	checked;
	ContenderCommand space;
} Driver;

static Driver *running;			/* for the end of the session */

static void
execute(Driver *driver)
{
	Quorum__Result *result =
		sql_try_execute(contender_command(driver->place, &driver->space));
	StoreError	error = contender_executed(driver->place, result);

	if (error == STORE_LEASE_NOT_FOUND)
	{
		session_locks_lose(LOSS_LEASE_GONE);
		member_lose_session_lease(driver->place->lease);
		session_locks_check();
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("lease_lost"),
				 errmsg("lease of this session has been lost"),
				 errdetail("It expired or was revoked."),
				 errhint("Call again to go on with a new lease.")));
	}
	if (error != STORE_OK)
		sql_raise(error, result->revision, result->compacted_revision);
}

static void
read_store(Driver *driver)
{
	Contender  *place = driver->place;
	Relation	store;
	StoreError	error;

	/* first, so that no deletion is missed */
	member_queue_join((char *) place->key.data, place->key.len,
					  place->prefix.len, place->token);
	store = sql_begin_read(true);
	error = contender_read(place, store, sql_caller(store), QUEUE_WHOLE);
	sql_end_read(store);
	sql_check(error, &(StoreRangeInfo) {0});
	if (place->step != CONTENDER_LOST)
		queue_require_leases(&place->scan.seen.foreign, driver->what);
}

/* Milliseconds until the deadline */
static long
left_until(ClockTime deadline)
{
	return deadline == CLOCK_NEVER ? LONG_MAX :
		clock_ms_between(clock_now(), deadline);
}

/* Has the lease of the place expired?  Renews a lease of the key alone. */
static bool
lease_lost(Contender *place)
{
	if (place->ttl == 0)
	{
		member_refuse_blind_wait();
		return member_session_lease_lost();
	}
	place->renewed = clock_now();
	return member_lease_keepalive(place->lease) <= 0;
}

/*
 * Sleep until there is a reason to read the queue, or give up at the deadline.
 * Returns false if the lease of the place was lost.
 */
static bool
sleep_in_queue(Driver *driver)
{
	Contender  *place = driver->place;
	int64		ttl = place->ttl != 0 ? place->ttl : member_session_lease_ttl();
	long		check_ms = ttl != 0 ? Min(CHECK_MS, ttl * 1000 / 3) : CHECK_MS;
	long		since_look = 0;

	if (driver->commit)
		procedure_commit();
	give_up_refuse_queue(place->prefix);
	if (place->ttl != 0)
		client_watch_wait(true);
	while (since_look < LOOK_ANYWAY_MS)
	{
		long		left = left_until(driver->deadline);
		long		to_check = left_until(clock_plus_ms(driver->checked,
														check_ms));
		int			ms = (int) Min(left, to_check);

		if (left <= 0)
		{
			(void) contender_give_up(place);
			return true;
		}
		if (ms > 0 && member_queue_wait(place->departures, ms))
			break;
		session_check_client();
		member_refuse_quarantined();
		if (lease_lost(place))
			return false;
		procedure_give_way(driver->what);
		row_locks_give_way(driver->what);
		give_up_give_way(driver->what);
		driver->checked = clock_now();
		since_look += ms;
	}
	contender_resume(place);
	return true;
}

/* Carry out the steps that the contender asks for, and return its last one */
static ContenderStep
drive(Driver *driver)
{
	Contender  *place = driver->place;

	for (;;)
	{
		switch (place->step)
		{
			case CONTENDER_ENTER:
			case CONTENDER_SET_VALUE:
			case CONTENDER_LEAVE:
				execute(driver);
				break;
			case CONTENDER_READ:
				read_store(driver);
				break;
			case CONTENDER_WAIT:
				if (!sleep_in_queue(driver))
					return CONTENDER_LOST;
				break;
			case CONTENDER_BARRIER:
				if (driver->commit)
					procedure_resume();
				member_read_barrier(-1);
				contender_resume(place);
				break;
			case CONTENDER_WON:
				contender_acknowledge(place);
				break;
			default:
				return place->step;
		}
	}
}

/*
 * Stop driving.  If the contender has not ended, the raft worker leaves for it.
 * Should that be impossible, the end of the session's lease deletes the key as
 * well.  A lease of the key alone expires.
 */
static void
stop(Driver *driver)
{
	Contender  *place = driver->place;
	Quorum__Command last = driver->space.write.command;
	Quorum__Command *leave;

	running = NULL;
	member_queue_leave();
	client_watch_wait(false);
	if (!contender_give_up(place))
		return;
	leave = contender_command(place, &driver->space);
	/* finding out the caller could fail now */
	if (!leave->internal)
	{
		leave->user = last.user;
		leave->role = last.role;
	}
	if (!member_execute_detached(leave) && place->ttl == 0)
		member_lose_session_lease(place->lease);

	/* the contender has ended with that, so that acquire() can begin anew */
	(void) contender_executed(place, NULL);
}

/* Unlike a session's lease, that of a key alone outlasts the session */
static void
stop_at_exit(int code, Datum arg)
{
	if (running != NULL && running->place->ttl != 0)
		stop(running);
	member_queue_leave();
}

ContenderStep
queue_contend(Contender *place, const char *what, ClockTime deadline,
			  bool commit)
{
	static bool registered = false;
	Driver		driver = {.place = place, .what = what, .deadline = deadline,
	.commit = commit};
	volatile ContenderStep step = CONTENDER_REFUSED;
	Relation	store;

	/* after the callback of the requests, so that this one runs before it */
	member_prepare_requests();
	if (!registered)
		before_shmem_exit(stop_at_exit, (Datum) 0);
	registered = true;

	give_up_refuse_lease(place->lease);
	/* the worker takes one leave at a time */
	member_await_detached();
	store = sql_begin_read(true);
	place->cache = queue_session_cache();
	contender_begin(place, store);
	sql_end_read(store);
	driver.checked = place->ttl != 0 ? place->renewed : clock_now();
	quorum__command__init(&driver.space.write.command);
	running = &driver;
	if (place->ttl == 0)
		member_set_session_doubt(DOUBT_IN_CALL);
	PG_TRY();
	{
		step = drive(&driver);
	}
	PG_CATCH();
	{
		if (place->step == CONTENDER_ENTER &&
			geterrcode() == ERRCODE_CANNOT_CONNECT_NOW)
			(void) contender_executed(place, NULL);
		stop(&driver);
		if (place->ttl == 0)
			member_set_session_doubt(DOUBT_LEAVING);
		PG_RE_THROW();
	}
	PG_END_TRY();
	stop(&driver);
	if (place->ttl == 0)
		member_set_session_doubt(DOUBT_NONE);
	if (step == CONTENDER_HELD)
		give_up_take_back(place);
	return step;
}

static void
report_lost(const Contender *place)
{
	session_locks_check();
	if (member_session_lease_lost())
		member_lose_session_lease(place->lease);
	session_locks_check();
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("lock_lost"),
			 errmsg("place in the queue has been lost"),
			 errdetail("The lease of this session expired or was revoked, or its key was deleted."),
			 errhint("Call again to wait anew.")));
}

void
queue_report_timeout(ProtobufCBinaryData prefix, const char *what)
{
	Mvccpb__KeyValue *first = queue_first(prefix, true);

	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("%s was not obtained within the timeout", what),
			 first == NULL ? 0 :
			 errdetail("The first key in the queue is \"%s\".",
					   queue_key_for_message(first->key)),
			 errhint("The view quorum.locks shows who has it.")));
}

int64
queue_wait(FunctionCallInfo fcinfo, Contender *place, const char *what,
		   ClockTime deadline)
{
	ContenderStep step = queue_contend(place, what, deadline,
									   procedure_is_called(fcinfo));

	if (step == CONTENDER_LEFT)
		queue_report_timeout(place->prefix, what);
	if (step != CONTENDER_HELD)
		report_lost(place);
	held_add(place);
	return place->token;
}

/* Replace the arguments by copies in the current memory context */
static void
copy_arguments(FunctionCallInfo fcinfo)
{
	int			i;

	for (i = 0; i < PG_NARGS(); i++)
	{
		Datum	   *value = &fcinfo->args[i].value;
		int16		len;
		bool		by_value;

		if (PG_ARGISNULL(i))
			continue;
		get_typlenbyval(get_fn_expr_argtype(fcinfo->flinfo, i), &len,
						&by_value);
		*value = len == -1 ? PointerGetDatum(PG_DETOAST_DATUM_COPY(*value)) :
			datumCopy(*value, by_value, len);
	}
}

/*
 * queue_call() -- see queue.h.
 *
 * The caller's transaction commits before the session enters the queue, since
 * its deferred triggers can take and release locks themselves.  What the
 * function allocates belongs to SPI's context, which the commits do not reset.
 */
Datum
queue_call(FunctionCallInfo fcinfo, PGFunction function)
{
	Datum		token;
	bool		isnull = false;
	ProtobufCBinaryData prefix;

	procedure_require_nonatomic(fcinfo);
	SPI_connect_ext(SPI_OPT_NONATOMIC);
	copy_arguments(fcinfo);
	prefix = prefix_current();
	SPI_commit();
	prefix_require_same(prefix);
	/* the conversion of a value to text can need a snapshot */
	EnsurePortalSnapshotExists();
	token = function(fcinfo);
	procedure_resume();
	SPI_finish();
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo), &token,
											 &isnull));
}
