/*-------------------------------------------------------------------------
 *
 * queue.c
 *	  The queue behind a lock, an election or a semaphore: names and reads.
 *
 * Unless they are said to be linearizable, reads are of this member's state,
 * which contains the session's own writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "sql/leases/give_up.h"
#include "sql/locks/queue.h"
#include "sql/mixed_encodings.h"
#include "member/member.h"
#include "settings/prefix.h"
#include "store/leases/admission.h"
#include "store/read/meta.h"
#include "util/reason.h"

ProtobufCBinaryData
queue_arg_prefix(FunctionCallInfo fcinfo, int argno)
{
	sql_require_argument(fcinfo, argno, "name");
	return queue_prefix(sql_arg_key(fcinfo, argno));
}

ProtobufCBinaryData
queue_prefix(ProtobufCBinaryData name)
{
	if (name.len == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("name must not be empty")));
	/* the key is the name, a slash and up to 16 digits of the lease's id */
	if (name.len + 17 > STORE_MAX_KEY_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("name is too long"),
				 errdetail("The limit is %d bytes.",
						   STORE_MAX_KEY_BYTES - 17 -
						   (int) prefix_current().len)));
	text_require_unambiguous(name);

	return bytes_concat(name, "/", 1);
}

ClockTime
queue_arg_deadline(FunctionCallInfo fcinfo, int argno)
{
	int			timeout_ms = sql_arg_timeout(fcinfo, argno);

	return timeout_ms < 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout_ms);
}

void
queue_init_place(ProtobufCBinaryData prefix, Contender *place)
{
	held_check_lease();
	sql_require_user();
	contender_init(place, prefix, member_session_lease(SESSION_LEASE_TTL));

	/*
	 * The caller may be another client of a pooler, or a function whose unlock
	 * would free the lock of its own caller.
	 */
	if (held_token(place) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_IN_USE),
				 errreason("already_held"),
				 errmsg("session already holds this lock"),
				 errdetail("The locks, elections and semaphores of a session do not stack."),
				 errhint("Release it first, or change a leader's value with quorum.proclaim().  Through a connection pool, use quorum.acquire().")));
}

void
queue_find_place(ProtobufCBinaryData prefix, Contender *place)
{
	queue_init_place(prefix, place);
	queue_require_same_terms(place, queue_get(place->key));
}

bool
queue_find_own_place(ProtobufCBinaryData prefix, Contender *place)
{
	held_check_lease();
	contender_init(place, prefix, member_session_lease_id());
	return place->lease != 0 && !give_up_has(place);
}

char *
queue_key_for_message(ProtobufCBinaryData key)
{
	text	   *bytes;

	key = prefix_remove(prefix_current(), key);
	if (pg_verifymbstr((char *) key.data, (int) key.len, true))
		return pnstrdup((char *) key.data, key.len);
	bytes = cstring_to_text_with_len((char *) key.data, (int) key.len);
	return DatumGetCString(DirectFunctionCall1(byteaout,
											   PointerGetDatum(bytes)));
}

/*
 * ERROR if a key before the place has no lease.  A session or an etcd client
 * that waits in a queue always has one, since otherwise its key would remain
 * after a failure.  So this key is not a lock, and waiting for it could last
 * for ever.  A key that is not named after its lease is no lock either.  Behind
 * that, or the key of another lock, a caller would take its own for held.
 */
void
queue_require_leases(const QueueForeignKeys *foreign, const char *what)
{
	if (foreign->unleased.len > 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("lock_blocked"),
				 errmsg("%s is blocked by the key \"%s\", which has no lease",
						what, queue_key_for_message(foreign->unleased)),
				 errdetail("Every key below the name has a place in the queue.  A key without a lease keeps it until the key is deleted."),
				 errhint("Use a name that has no other keys below it.")));
	if (foreign->stray.len > 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("lock_blocked"),
				 errmsg("%s is blocked by the key \"%s\", which belongs to no lock",
						what, queue_key_for_message(foreign->stray)),
				 errdetail("Every key below the name has a place in the queue."),
				 errhint("Use a name that has no other keys below it.")));
	if (foreign->nested.len > 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("lock_blocked"),
				 errmsg("%s is blocked by the key \"%s\", which belongs to another lock",
						what, queue_key_for_message(foreign->nested)),
				 errdetail("Every key below the name has a place in the queue."),
				 errhint("Use names that do not lie below one another, such as \"a/all\" and \"a/b\".")));
}

void
queue_require_leader(ProtobufCBinaryData prefix, const Mvccpb__KeyValue *first)
{
	QueueForeignKeys foreign = {0};

	queue_note_foreign(&foreign, queue_key_kind(prefix, first), first->key);
	queue_require_leases(&foreign, "election");
}

Mvccpb__KeyValue *
queue_get(ProtobufCBinaryData key)
{
	Relation	store;
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreError	error;

	/* a previous call may have left the deletion of this key to the worker */
	member_await_detached();
	store = sql_begin_read(true);
	error = store_get(store, NULL, (char *) key.data, key.len, 0, &kv, &info);
	sql_end_read(store);
	sql_check(error, &info);
	return kv;
}

void
queue_require_same_terms(const Contender *place, const Mvccpb__KeyValue *own)
{
	QueueTerms	held;

	if (own == NULL || bytes_same(own->value, place->value))
		return;
	held = admission_named_terms(own->lease, own->value);
	if (held.permits != place->permits || held.capacity != place->capacity)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("permits_differ"),
				 errmsg("caller already has this lock with another capacity or number of permits"),
				 errdetail("It has %lld of %lld permits.",
						   (long long) held.permits, (long long) held.capacity),
				 errhint("Release it first.")));
}

int64
queue_known_token(ProtobufCBinaryData key)
{
	Mvccpb__KeyValue *kv = queue_get(key);

	return kv != NULL ? kv->create_revision : 0;
}

typedef struct TokenSearch
{
	ProtobufCBinaryData prefix;
	Mvccpb__KeyValue *found;	/* has the token from the start */
} TokenSearch;

/* StoreKvVisit: copy the key if it is the one that a TokenSearch wants */
static bool
take_token(const Mvccpb__KeyValue *kv, void *arg)
{
	const TokenSearch *search = arg;
	Mvccpb__KeyValue *found = search->found;

	if (kv->create_revision != found->create_revision ||
		queue_key_kind(search->prefix, kv) == QUEUE_KEY_NESTED)
		return true;
	*found = *kv;
	found->key = bytes_copy(kv->key.data, kv->key.len);
	found->value = bytes_copy(kv->value.data, kv->value.len);
	return false;
}

Mvccpb__KeyValue *
queue_find_token(ProtobufCBinaryData prefix, int64 token)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Mvccpb__KeyValue *found = palloc0(sizeof(Mvccpb__KeyValue));
	TokenSearch search = {prefix, found};
	Relation	store = sql_begin_read(true);
	StoreRangeInfo info = {0};
	StoreError	error;

	request.key = prefix;
	request.range_end = queue_end(prefix);
	found->create_revision = token;
	do
	{
		found->key.len = 0;
		error = store_range(store, sql_caller(store), &request, false,
							take_token, &search, &info);
	} while (error == STORE_COMPACTED);
	sql_end_read(store);
	sql_check(error, &info);
	return found->key.len > 0 ? found : NULL;
}

/* Read the whole queue, and its first key unless first is NULL */
static void
read_queue(QueueScan *scan, bool serializable, Mvccpb__KeyValue **first)
{
	Relation	store = sql_begin_read(serializable);
	const StoreCaller *caller = sql_caller(store);

	while (!scan->seen.done)
		sql_check(first == NULL ?
				  queue_scan_slice(scan, store, caller, QUEUE_WHOLE) :
				  queue_scan_first(scan, store, caller, QUEUE_WHOLE, first),
				  &(StoreRangeInfo) {0});
	sql_end_read(store);
}

Mvccpb__KeyValue *
queue_first(ProtobufCBinaryData prefix, bool serializable)
{
	Mvccpb__KeyValue *first = NULL;
	QueueScan	scan;

	queue_scan_init(&scan, prefix, QUEUE_END, 1);
	read_queue(&scan, serializable, &first);
	return first;
}

void
queue_read_place(QueueScan *scan, ProtobufCBinaryData prefix, int64 token)
{
	queue_scan_init(scan, prefix, token, PG_INT64_MAX);
	scan->own_wanted = true;
	read_queue(scan, false, NULL);
}

bool
queue_is_first(ProtobufCBinaryData prefix, int64 token)
{
	QueueScan	scan;

	queue_scan_init(&scan, prefix, token, 1);
	read_queue(&scan, true, NULL);
	return scan.seen.present && queue_deletions_needed(&scan, 1) == 0;
}

QueueCache *
queue_session_cache(void)
{
	static QueueCache *cache = NULL;

	if (cache == NULL)
		cache = queue_cache_create(TopMemoryContext, member_skip_unchanged);
	return cache;
}

static bool
cache_shows_room(ProtobufCBinaryData prefix, int64 capacity)
{
	Relation	store = sql_begin_read(true);
	int64		revision = store_read_meta(store)->revision;
	bool		has_room = queue_cache_has_room(queue_session_cache(), store,
												sql_caller(store), prefix,
												revision, QUEUE_END, capacity,
												1);

	sql_end_read(store);
	return has_room;
}

bool
queue_has_room(ProtobufCBinaryData prefix, int64 capacity)
{
	QueueScan	scan;

	if (capacity > 1 && cache_shows_room(prefix, capacity))
		return true;
	queue_scan_init(&scan, prefix, QUEUE_END, capacity);
	read_queue(&scan, true, NULL);
	queue_require_leases(&scan.seen.foreign, "lock");
	if (queue_deletions_needed(&scan, 1) == 0)
		return true;
	give_up_refuse_queue(prefix);
	return false;
}
