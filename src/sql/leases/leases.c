/*-------------------------------------------------------------------------
 *
 * leases.c
 *	  SQL functions for leases.
 *
 * Granting and revoking a lease are commands in the Raft log.  Only the leader
 * knows how much time a lease has left, so it is asked for that.  Which leases
 * exist, and which keys are attached to them, is read from this member's
 * store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/leases/leases.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "json/pbjson.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/leases/give_up.h"
#include "sql/mixed_encodings.h"
#include "sql/sql.h"
#include "sql/prefixed.h"

#include "store/auth/access.h"
#include "store/leases/lease_read.h"
#include "util/compat.h"

/* Rows of quorum.leases that are read, and asked about, at a time */
#define LEASES_AT_A_TIME	4096

/* ----------------------------------------------------------------
 *	Arguments and values
 * ----------------------------------------------------------------
 */

/* The id of a lease, which must not be NULL */
static int64
lease_arg(FunctionCallInfo fcinfo, int argno)
{
	sql_require_argument(fcinfo, argno, "id");
	return PG_GETARG_INT64(argno);
}

static Datum
microseconds_datum(int64 microseconds)
{
	Interval   *interval = palloc0(sizeof(Interval));

	interval->time = microseconds;
	return IntervalPGetDatum(interval);
}

static Datum
seconds_datum(int64 seconds)
{
	return microseconds_datum(seconds * USECS_PER_SEC);
}

/* ----------------------------------------------------------------
 *	lease_grant(ttl, id)
 * ----------------------------------------------------------------
 */

int64
sql_grant_lease(int64 id, int64 ttl)
{
	Etcdserverpb__LeaseGrantRequest grant =
		ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	grant.id = id != 0 ? id : member_new_lease_id();
	grant.ttl = Max(ttl, member_min_lease_ttl());

	return sql_execute(sql_command(&grant.base))->lease_grant->id;
}

static Datum
lease_grant(FunctionCallInfo fcinfo, int64 ttl)
{
	int64		id;

	if (ttl <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("ttl must be positive")));
	id = sql_arg_count(fcinfo, 1, "id");
	if (id != 0 && prefix_is_set())
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot choose the id of a lease while \"%s\" is set",
						PREFIX_SETTING),
				 errdetail("All prefixes share the ids of leases."),
				 errhint("Leave id out, and use the id that is returned.")));
	PG_RETURN_INT64(sql_grant_lease(id, ttl));
}

SQL_FUNCTION(quorum_lease_grant_interval)
{
	sql_require_writable("lease_grant");
	sql_require_argument(fcinfo, 0, "ttl");
	return lease_grant(fcinfo, sql_interval_seconds(PG_GETARG_INTERVAL_P(0)));
}

SQL_FUNCTION(quorum_lease_grant_seconds)
{
	sql_require_writable("lease_grant");
	sql_require_argument(fcinfo, 0, "ttl");
	return lease_grant(fcinfo, PG_GETARG_INT64(0));
}

/*
 * PostgreSQL cannot decide between interval and bigint for an untyped literal.
 * It prefers text, so this form accepts such literals.
 */
SQL_FUNCTION(quorum_lease_grant_text)
{
	Interval   *interval;

	sql_require_writable("lease_grant");
	sql_require_argument(fcinfo, 0, "ttl");
	interval = DatumGetIntervalP(
		DirectFunctionCall3(
			interval_in, CStringGetDatum(text_to_cstring(PG_GETARG_TEXT_PP(0))),
			ObjectIdGetDatum(InvalidOid), Int32GetDatum(-1)));
	return lease_grant(fcinfo, sql_interval_seconds(interval));
}

/* ----------------------------------------------------------------
 *	lease_keepalive(id), lease_revoke(id)
 * ----------------------------------------------------------------
 */

SQL_FUNCTION(quorum_lease_keepalive)
{
	int64		id;
	int64		ttl = 0;

	sql_require_writable("lease_keepalive");
	id = lease_arg(fcinfo, 0);
	sql_require_contents();
	sql_require_leases(&id, 1);
	if (!prefix_hides_lease(id))
		member_lease_renew_only(&id, 1, &ttl);
	if (ttl <= 0)
		sql_raise(STORE_LEASE_NOT_FOUND, 0, 0);
	return seconds_datum(ttl);
}

SQL_FUNCTION(quorum_lease_revoke)
{
	Etcdserverpb__LeaseRevokeRequest revoke =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	sql_require_writable("lease_revoke");
	revoke.id = lease_arg(fcinfo, 0);
	prefix_require_whole_lease(revoke.id);
	if (give_up_must_wait())
		give_up_lease(revoke.id);
	else
		(void) sql_execute(sql_command(&revoke.base));
	PG_RETURN_BOOL(true);
}

/* ----------------------------------------------------------------
 *	lease_ttl(id)
 * ----------------------------------------------------------------
 */

/* StoreKeyVisit: append a key to an array, as quorum.as_text() shows it */
static bool
add_key(const char *key, uint32 key_len, void *arg)
{
	ArrayBuildState **keys = arg;
	ProtobufCBinaryData prefix = prefix_current();
	bool		is_text = text_is_readable(bytes_of(key, key_len));

	if (!prefix_covers(prefix, bytes_of(key, key_len)))
		return true;
	key += prefix.len;
	key_len -= prefix.len;
	*keys = accumArrayResult(
		*keys,
		is_text ? PointerGetDatum(cstring_to_text_with_len(key, key_len)) :
		(Datum) 0,
		!is_text, TEXTOID, CurrentMemoryContext);
	return true;
}

SQL_FUNCTION(quorum_lease_ttl)
{
	int64		id;
	int64		remaining;
	int64		granted;
	Relation	store;
	ArrayBuildState *keys = NULL;
	StoreError	error;
	SqlRow		row = {0};

	sql_require_member();
	id = lease_arg(fcinfo, 0);
	sql_require_contents();
	if (!member_lease_ttl(id, &remaining, &granted))
		sql_raise(STORE_LEASE_NOT_FOUND, 0, 0);

	store = sql_begin_read(false);
	error = store_lease_keys(store, sql_caller(store), id, add_key, &keys);
	sql_end_read(store);
	if (error == STORE_OK && prefix_hides_lease(id))
		error = STORE_LEASE_NOT_FOUND;
	if (error != STORE_OK)
		sql_raise(error, 0, 0);

	row_add_int64(&row, id);
	row_add(&row, microseconds_datum(remaining * 1000));
	row_add(&row, seconds_datum(granted));
	row_add(&row, keys != NULL ? makeArrayResult(keys, CurrentMemoryContext) :
			sql_text_array(NIL));
	return row_result(fcinfo, &row);
}

/* ----------------------------------------------------------------
 *	quorum.leases
 * ----------------------------------------------------------------
 */

/* A batch of leases, ordered by id */
typedef struct LeaseList
{
	StoreLease *leases;
	int			n;
} LeaseList;

/* StoreLeaseVisit: append a lease, until the batch is full */
static bool
add_lease(const StoreLease *lease, void *arg)
{
	LeaseList  *list = arg;

	list->leases[list->n++] = *lease;
	return list->n < LEASES_AT_A_TIME;
}

typedef struct KeyCount
{
	ProtobufCBinaryData prefix;
	int64		n;
} KeyCount;

/* StoreKeyVisit: count the keys of a lease that have the prefix */
static bool
count_key(const char *key, uint32 key_len, void *arg)
{
	KeyCount   *count = arg;

	count->n += prefix_covers(count->prefix, bytes_of(key, key_len));
	return true;
}

/* Is there a leader that can be asked for the remaining times? */
static bool
leader_is_known(void)
{
	MemberStatus status;

	if (RecoveryInProgress())
		return false;
	member_get_status(&status);
	return status.leader_id != 0;
}

/*
 * scan_leases(): the rows of quorum.leases
 *
 * Shows the leases of which the caller may read all keys.  Leases without keys
 * are shown to root only: whoever knows the id of one can attach a key, and
 * then the owner of the lease cannot use it any more.  The store is not locked
 * while the leader is asked.
 */
SQL_FUNCTION(quorum_scan_leases)
{
	SqlRowSink	sink;
	LeaseList	list;
	KeyCount	count = {prefix_current(), 0};
	int64	   *ids;
	int64	   *keys;
	MemberLeaseTime *times;
	bool		serializable = setting_keys_consistency == KEYS_SERIALIZABLE;
	bool		ask = false;
	int64		after = 0;
	int			read;
	int			n;
	int			i;

	sql_require_member();
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	list.leases = palloc(LEASES_AT_A_TIME * sizeof(StoreLease));
	ids = palloc(LEASES_AT_A_TIME * sizeof(int64));
	keys = palloc0(LEASES_AT_A_TIME * sizeof(int64));
	times = palloc(LEASES_AT_A_TIME * sizeof(MemberLeaseTime));

	do
	{
		Relation	store = sql_begin_read(serializable);
		const StoreCaller *caller = sql_caller(store);
		StorePermissions *permissions;
		StoreError	error = store_permissions(store, caller, &permissions);

		if (error != STORE_OK)
			sql_raise(error, 0, 0);
		list.n = 0;
		store_scan_leases(store, after, add_lease, &list);
		read = list.n;
		if (read > 0)
			after = list.leases[read - 1].id;
		for (i = 0, n = 0; i < read; i++)
		{
			StoreLease	lease = list.leases[i];

			if (permissions != NULL &&
				store_check_lease(store, caller, STORE_READ,
								  lease.id) != STORE_OK)
				continue;
			list.leases[n] = lease;
			ids[n] = lease.id;
			count.n = 0;
			(void) store_lease_keys(store, NULL, lease.id, count_key, &count);
			keys[n] = count.n;
			if (keys[n] > 0 || (permissions == NULL && !prefix_is_set()))
				n++;
		}
		sql_end_read(store);
		serializable = true;	/* one read barrier serves all batches */

		ask = n > 0 && leader_is_known();
		if (ask)
			member_lease_ttl_many(ids, n, times);
		for (i = 0; i < n; i++)
		{
			MemoryContext old_context = MemoryContextSwitchTo(sink.row_context);
			Datum		values[4];
			bool		isnull[4] = {false, false, false, false};

			values[0] = Int64GetDatum(ids[i]);
			values[1] = seconds_datum(list.leases[i].ttl);
			isnull[2] = !ask || times[i].remaining_ms < 0;
			values[2] = isnull[2] ? (Datum) 0 :
				microseconds_datum(times[i].remaining_ms * 1000);
			values[3] = Int64GetDatum(keys[i]);
			sql_sink_row(&sink, values, isnull);
			MemoryContextSwitchTo(old_context);
			MemoryContextReset(sink.row_context);
		}
	} while (read == LEASES_AT_A_TIME);

	sql_sink_end(&sink);
	return (Datum) 0;
}
