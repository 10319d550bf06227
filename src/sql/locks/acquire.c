/*-------------------------------------------------------------------------
 *
 * acquire.c
 *	  Locks and semaphores without a session: acquire, renew, release.
 *
 * Each attempt (attempt.c) has a key in the queue, with the form of all others:
 * the name of the lock, a slash and the id of a lease.  So these holders, the
 * sessions of locks.c and etcd's clients wait for each other.  The value of the
 * key is a JSON object with the holder's name.  It counts as one permit of a
 * semaphore.
 *
 * A call decides only on a state that contains everything that was committed
 * before the call.  So a repeated call sees what the first one did, also
 * through another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/acquire.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "datatype/timestamp.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "util/bytes.h"
#include "util/fault.h"
#include "sql/leases/give_up.h"
#include "sql/locks/attempt.h"
#include "sql/locks/leased.h"
#include "sql/sql.h"
#include "proxy/proxy.h"
#include "member/leases/unchanged.h"
#include "member/member.h"
#include "util/reason.h"

/* A place that was renewed within this time, in ms, is not renewed again */
#define FRESH_MS				100

/*
 * Renew a place, and set its TTL unless that is 0.  Returns false if the place
 * was lost.  A new TTL costs a log entry.  Without shorten, a longer TTL
 * stays, since another call of the attempt may have promised it.
 *
 * The lease has an id that its attempt uses again and again.  So it may be one
 * that was granted after the place had been lost.  The key is therefore looked
 * up after the renewal.
 */
static bool
renew_place(Contender *place, int64 ttl, bool shorten)
{
	int64		granted;

	place->renewed = clock_now();
	sql_require_leases(&place->lease, 1);
	FAULT_POINT("renewing");
	granted = member_lease_keepalive(place->lease);
	if (granted <= 0)
		return false;
	if (ttl == 0 || ttl == granted || (ttl < granted && !shorten))
	{
		place->ttl = granted;
		if (!member_keys_are_current(&place->key, 1))
			member_read_barrier(-1);
		FAULT_POINT("renewed");
		return queue_known_token(place->key) == place->token;
	}
	place->renewed = clock_now();
	place->ttl = ttl;
	return leased_put(place->key, place->value, place->lease, ttl,
					  place->token) != 0;
}

/*
 * Milliseconds until the lease of a place ends, if nobody renews it.  The answer
 * to a renewal may have been on its way for longer than the TTL.
 */
static int64
time_left(const Contender *place)
{
	return place->ttl * 1000 - clock_ms_between(place->renewed, clock_now());
}

/*
 * Renew the attempt's place if it has one.  Otherwise the token is 0, and the
 * place is ready to be entered.
 */
static void
find_place(Contender *place, int64 ttl)
{
	for (;;)
	{
		Mvccpb__KeyValue *own;

		member_read_barrier(-1);
		own = queue_get(place->key);
		place->token = own != NULL ? own->create_revision : 0;
		place->renewed = clock_now();
		place->ttl = ttl;
		if (own == NULL)
			return;
		/* a caller that may not read the queue must not renew the place */
		if (queue_find_token(place->prefix, place->token) == NULL)
			continue;
		if (own->lease != place->lease)
			leased_report_overwritten(place->token);
		queue_require_same_terms(place, own);
		if (renew_place(place, ttl, false))
			return;
	}
}

/*
 * A place was admitted.  After a wait, renew it, so that the holder has about
 * its whole TTL, and at least half of it.  Returns false if it was lost.
 */
static bool
refresh_place(Contender *place, int64 ttl)
{
	if (!clock_exceeds(place->renewed, clock_now(), FRESH_MS))
		return true;
	while (renew_place(place, ttl, false))
	{
		if (time_left(place) >= ttl * 1000 / 2)
			return true;
	}
	return false;
}

PROXY_FUNCTION(static, acquire)
{
	ProtobufCBinaryData prefix;
	Contender	place;
	Attempt		attempt;
	int64		capacity;
	int64		ttl;
	int			timeout;
	ClockTime	deadline;

	sql_require_writable("acquire");
	prefix = queue_arg_prefix(fcinfo, 0);
	attempt = attempt_from_arg(fcinfo, 1);
	ttl = sql_arg_ttl(fcinfo, 2, LEASED_TTL);
	capacity = PG_ARGISNULL(3) ? 1 : PG_GETARG_INT64(3);
	leased_require_capacity(capacity);
	timeout = leased_arg_timeout(fcinfo, 4);
	deadline = clock_plus_ms(clock_now(), Max(timeout, 0));

	contender_init(&place, prefix, leased_id(prefix, attempt.name));
	place.value = leased_value(attempt.holder, capacity, NULL);
	place.capacity = capacity;
	place.shared = attempt.repeatable;
	for (;;)
	{
		ContenderStep step;

		find_place(&place, ttl);
		if (place.token == 0 && timeout <= 0 &&
			!queue_has_room(prefix, capacity))
			break;
		step = queue_contend(&place, "lock", deadline, false);
		if (step == CONTENDER_HELD && refresh_place(&place, ttl))
			PG_RETURN_INT64(place.token);
		/* another call of the attempt has entered first */
		if (step == CONTENDER_REFUSED)
			continue;
		/* if the place was lost, a later call may have released it */
		if (step == CONTENDER_LEFT || clock_now() >= deadline)
			break;
	}
	if (timeout >= 0)
		queue_report_timeout(prefix, "lock");
	PG_RETURN_NULL();
}

/*
 * acquire(name, holder, ttl, capacity, timeout)
 *
 * A proxy sends a call to the next member if the first loses its quorum.  The
 * second call must find the place of the first, so the proxy names the attempt.
 */
PG_FUNCTION_INFO_V1(quorum_acquire);
Datum
quorum_acquire(PG_FUNCTION_ARGS)
{
	Size		size = SizeForFunctionCallInfo(PG_NARGS());
	FunctionCallInfo call;
	Datum		token;

	if (!proxy_is_on())
		return acquire(fcinfo);
	call = memcpy(palloc(size), fcinfo, size);
	call->args[1].value = CStringGetTextDatum(attempt_from_arg(fcinfo, 1).name);
	token = acquire(call);
	fcinfo->isnull = call->isnull;
	return token;
}

/*
 * Find what renew() and release() are called for.  Returns false if the token
 * is not held any more; then only the prefix and the token of the place are
 * set.  The state in which it was found may be old.
 */
static bool
find_held(FunctionCallInfo fcinfo, const char *function, Contender *place)
{
	ProtobufCBinaryData prefix = queue_arg_prefix(fcinfo, 0);
	Mvccpb__KeyValue *kv;

	sql_require_argument(fcinfo, 1, "token");
	kv = queue_find_token(prefix, PG_GETARG_INT64(1));
	if (kv == NULL)
	{
		member_read_barrier(-1);
		kv = queue_find_token(prefix, PG_GETARG_INT64(1));
	}
	contender_init(place, prefix, kv != NULL ? kv->lease : 0);
	place->token = PG_GETARG_INT64(1);
	if (kv == NULL)
		return false;
	place->value = kv->value;
	if (!leased_is_value(place->value))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_holder"),
				 errmsg("the holder of this token is a session or a client of etcd"),
				 errhint("quorum.%s() is for what quorum.acquire() has returned.",
						 function)));
	/* a key is named after its own lease; any other belongs to somebody else */
	if (!bytes_same(kv->key, place->key))
		leased_report_overwritten(place->token);
	return true;
}

/* renew(name, token, ttl) */
SQL_FUNCTION(quorum_renew)
{
	Contender	place;
	Interval   *left;
	int64		left_ms;
	int64		ttl;

	sql_require_writable("renew");
	ttl = sql_arg_ttl(fcinfo, 2, 0);
	do
	{
		if (!find_held(fcinfo, "renew", &place) || give_up_has(&place) ||
			!renew_place(&place, ttl, true))
			PG_RETURN_NULL();
		left_ms = time_left(&place);
	} while (left_ms <= 0);
	left = palloc0(sizeof(Interval));
	left->time = left_ms * 1000;
	PG_RETURN_INTERVAL_P(left);
}

/* Returns false if the key has gone meanwhile */
static bool
release_place(const Contender *place)
{
	if (!give_up_must_wait())
		return leased_delete(place->key, place->lease, place->token);
	if (!give_up_has(place))
		give_up_leased_key(place);
	return true;
}

/*
 * release(name, token)
 *
 * If the place is gone, this member has applied its deletion.  So it can tell
 * whether that was an earlier call, whose reply may have been lost.
 */
SQL_FUNCTION(quorum_release)
{
	Contender	place;

	sql_require_writable("release");
	if (find_held(fcinfo, "release", &place) && release_place(&place))
		PG_RETURN_BOOL(true);
	PG_RETURN_BOOL(member_was_released(place.prefix, place.token));
}
