/*-------------------------------------------------------------------------
 *
 * queue.c
 *	  The queue behind a lock, an election or a semaphore.
 *
 * The queue works like that of etcd's clients.  The queue of "name" consists
 * of the keys under "name/", ordered by create revision.  A session's key is
 * "name/" followed by the id of the session's lease in hexadecimal.  A
 * transaction puts the key unless it exists already.  The README explains why
 * decisions on this member's own state are correct.
 *
 * No key may stay in a queue without its session knowing, since it would block
 * the queue when its turn comes.  Therefore the transaction that puts the key
 * is sent together with an undo command, which is executed if the session
 * stops waiting for the result.  And a session that stops waiting in the queue
 * deletes its key, or has the raft worker delete it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/locks/queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/pquery.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"

#include "bytes.h"
#include "clock.h"
#include "locks/queue.h"
#include "member/leases/client_watch.h"
#include "member/member.h"

#include "compat.h"

/*
 * Interval at which a waiting session checks its client, its lease, and whether
 * another session waits for it, in ms
 */
#define CHECK_MS				3000

/* Interval at which it reads the queue even if nothing woke it, in ms */
#define LOOK_ANYWAY_MS			60000

/* What a scan of the queue found out for one place in it */
typedef struct QueueLook
{
	const QueuePlace *place;
	bool		want_permits;
	bool		present;		/* is the key of the place in the queue? */
	int64		ahead;			/* number of keys before it */
	int64		permits_ahead;
	int64		most_permits;	/* of a single key before it */
	char	   *unleased;		/* name of a key before it without a lease */
	char	   *marker;			/* likewise; see is_marker() */
	Witnesses  *witnesses;		/* during the scan, if the place has any */
} QueueLook;

const QueueRule queue_lock = {.what = "lock", .exclusive = true};
const QueueRule queue_election = {.what = "leadership", .exclusive = true};

/* ----------------------------------------------------------------
 *	Names and places
 * ----------------------------------------------------------------
 */

ProtobufCBinaryData
queue_arg_prefix(FunctionCallInfo fcinfo, int argno)
{
	struct varlena *name;
	ProtobufCBinaryData prefix;

	sql_require_argument(fcinfo, argno, "name");
	name = PG_GETARG_VARLENA_PP(argno);
	if (VARSIZE_ANY_EXHDR(name) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("name must not be empty")));
	/* the key is the name, a slash and up to 16 digits of the lease's id */
	if (VARSIZE_ANY_EXHDR(name) + 17 > STORE_MAX_KEY_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("name is too long"),
				 errdetail("The limit is %d bytes.",
						   STORE_MAX_KEY_BYTES - 17)));

	prefix.len = VARSIZE_ANY_EXHDR(name) + 1;
	prefix.data = palloc(prefix.len);
	memcpy(prefix.data, VARDATA_ANY(name), prefix.len - 1);
	prefix.data[prefix.len - 1] = '/';
	return prefix;
}

void
queue_set_place(ProtobufCBinaryData prefix, int64 lease, QueuePlace *place)
{
	char		digits[32];
	int			n = snprintf(digits, sizeof(digits), "%llx",
							 (unsigned long long) lease);

	memset(place, 0, sizeof(QueuePlace));
	place->lease = lease;
	place->key = bytes_concat(prefix, digits, n);
	place->prefix.data = place->key.data;
	place->prefix.len = prefix.len;
}

/*
 * queue_find_place() -- see queue.h.
 */
void
queue_find_place(ProtobufCBinaryData prefix, QueuePlace *place)
{
	held_check_lease();
	sql_require_user();
	queue_set_place(prefix, member_session_lease(SESSION_LEASE_TTL), place);
}

bool
queue_find_own_place(ProtobufCBinaryData prefix, QueuePlace *place)
{
	int64		lease;

	held_check_lease();
	lease = member_session_lease_id();
	if (lease == 0)
		return false;
	queue_set_place(prefix, lease, place);
	return true;
}

/* ----------------------------------------------------------------
 * Reading the queue
 * ----------------------------------------------------------------
 */

int64
queue_permits(ProtobufCBinaryData value)
{
	return store_queue_permits((const char *) value.data, (uint32) value.len);
}

/*
 * Visit the keys of the queue.  Returns false if a compaction has overtaken the
 * scan, which must then be repeated.  Other errors of the store are raised.
 */
static bool
scan_queue(Relation store, ProtobufCBinaryData prefix, bool keys_only,
		   StoreKvVisit visit, void *arg)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	uint32		len;
	StoreError	error;

	request.key = prefix;
	request.range_end.data = (uint8_t *)
		store_prefix_end((const char *) prefix.data, prefix.len, &len);
	request.range_end.len = len;
	request.keys_only = keys_only;
	error = store_range(store, sql_caller(store), &request, false, visit, arg,
						&info);
	if (error == STORE_COMPACTED)
		return false;
	sql_check(error, &info);
	return true;
}

char *
queue_key_for_message(ProtobufCBinaryData key)
{
	text	   *bytes;

	if (pg_verifymbstr((char *) key.data, (int) key.len, true))
		return pnstrdup((char *) key.data, key.len);
	bytes = cstring_to_text_with_len((char *) key.data, (int) key.len);
	return DatumGetCString(DirectFunctionCall1(byteaout,
											   PointerGetDatum(bytes)));
}

/*
 * Has once() or confirm() made this key?  It has a lease of its own, as a key
 * of acquire() does, but is not named after it.
 */
static bool
is_marker(const Mvccpb__KeyValue *kv)
{
	char		digits[32];
	size_t		n;

	if (kv->lease >= 0)
		return false;
	n = snprintf(digits, sizeof(digits), "/%llx",
				 (unsigned long long) kv->lease);
	return kv->key.len < n ||
		memcmp(kv->key.data + kv->key.len - n, digits, n) != 0;
}

/* StoreKvVisit: count a key if it is before the place */
static bool
look_at_key(const Mvccpb__KeyValue *kv, void *arg)
{
	QueueLook  *look = arg;
	int64		permits;

	if (kv->create_revision == look->place->token)
		look->present = true;
	if (kv->create_revision >= look->place->token)
		return true;
	look->ahead++;
	if (look->witnesses != NULL)
		witnesses_add(look->witnesses, kv);
	if (kv->lease == 0 && look->unleased == NULL)
		look->unleased = queue_key_for_message(kv->key);
	if (look->marker == NULL && is_marker(kv))
		look->marker = queue_key_for_message(kv->key);
	if (look->want_permits)
	{
		permits = queue_permits(kv->value);
		look->permits_ahead += permits;
		look->most_permits = Max(look->most_permits, permits);
	}
	return true;
}

static void
look_from(Relation store, const QueuePlace *place, const QueueRule *rule,
		  QueueLook *look)
{
	do
	{
		memset(look, 0, sizeof(QueueLook));
		look->place = place;
		look->want_permits = !rule->exclusive;
		if (place->witnesses != NULL)
			look->witnesses = witnesses_create(place->capacity,
											   place->prefix.len);
	} while (!scan_queue(store, place->prefix, rule->exclusive, look_at_key,
						 look));
	/* only now, because a scan that is cancelled has found too few */
	if (place->witnesses != NULL)
		witnesses_replace(place->witnesses, look->witnesses);
}

/*
 * How many of the keys before the place must at least go before the session
 * can have what it waits for.  0: it has it now.
 */
static uint32
must_go(const QueueLook *look, const QueueRule *rule)
{
	int64		excess;

	if (rule->exclusive)
		return (uint32) Min(look->ahead, PG_INT32_MAX);
	excess = look->permits_ahead + rule->permits - rule->capacity;
	if (excess <= 0)
		return 0;
	/* assert_token() can name a capacity below the permits of the key itself */
	if (look->ahead == 0)
		return PG_INT32_MAX;
	/* one key that goes frees at most most_permits */
	return (uint32) Min((excess + look->most_permits - 1) / look->most_permits,
						PG_INT32_MAX);
}

/*
 * Read the queue in this member's state, which contains the session's own
 * writes
 */
static void
look_here(const QueuePlace *place, const QueueRule *rule, QueueLook *look)
{
	Relation	store = sql_begin_read(true);

	look_from(store, place, rule, look);
	sql_end_read(store);
}

/*
 * ERROR if a key before the place has no lease.  A session or an etcd client
 * that waits in a queue always has one, since otherwise its key would remain
 * after a failure.  So this key is not a lock, and waiting for it could last
 * for ever.  A key of once() or confirm() is no lock either, and can last days.
 */
static void
require_leases(const QueueLook *look, const QueueRule *rule)
{
	if (look->unleased != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("%s is blocked by the key \"%s\", which has no lease",
						rule->what, look->unleased),
				 errdetail("Every key below the name has a place in the queue.  A key without a lease keeps it until the key is deleted."),
				 errhint("Use a name that has no other keys below it.")));
	if (look->marker != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("%s is blocked by the key \"%s\", which belongs to once() or confirm()",
						rule->what, look->marker),
				 errdetail("Every key below the name has a place in the queue."),
				 errhint("Use a name that has no other keys below it.")));
}

void
queue_require_leases(const QueuePlace *place, const QueueRule *rule)
{
	QueuePlace	last = *place;
	QueueLook	look;

	last.token = PG_INT64_MAX;
	look_here(&last, rule, &look);
	require_leases(&look, rule);
}

bool
queue_has_room(ProtobufCBinaryData prefix, const QueueRule *rule)
{
	QueuePlace	last = {.prefix = prefix, .token = PG_INT64_MAX};
	QueueLook	look;

	look_here(&last, rule, &look);
	require_leases(&look, rule);
	return must_go(&look, rule) == 0;
}

bool
queue_is_let_in(const QueuePlace *place, const QueueRule *rule)
{
	QueueLook	look;

	look_here(place, rule, &look);
	return look.present && must_go(&look, rule) == 0;
}

bool
queue_token_is_let_in(Relation store, ProtobufCBinaryData prefix, int64 token,
					  const QueueRule *rule)
{
	QueuePlace	place = {.prefix = prefix, .token = token};
	QueueRule	with_own = *rule;
	QueueLook	look;

	if (!rule->exclusive)
	{
		/*
		 * The permits of the key itself are the difference between those up
		 * to and including it, and those before it.
		 */
		QueuePlace	behind = {.prefix = prefix, .token = token + 1};
		QueueLook	up_to;

		look_from(store, &behind, rule, &up_to);
		look_from(store, &place, rule, &look);
		with_own.permits = up_to.permits_ahead - look.permits_ahead;
	}
	else
		look_from(store, &place, rule, &look);
	return look.present && must_go(&look, &with_own) == 0;
}

/* StoreKvVisit: take over the key whose create revision is the token */
static bool
take_token(const Mvccpb__KeyValue *kv, void *arg)
{
	QueuePlace *place = arg;

	CHECK_FOR_INTERRUPTS();
	if (kv->create_revision != place->token)
		return true;
	place->lease = kv->lease;
	place->key = bytes_copy(kv->key.data, kv->key.len);
	place->value = bytes_copy(kv->value.data, kv->value.len);
	return false;
}

bool
queue_find_token(ProtobufCBinaryData prefix, int64 token, QueuePlace *place)
{
	Relation	store = sql_begin_read(true);

	do
	{
		memset(place, 0, sizeof(QueuePlace));
		place->prefix = prefix;
		place->token = token;
	} while (!scan_queue(store, prefix, false, take_token, place));
	sql_end_read(store);
	return place->key.len > 0;
}

/* StoreKvVisit: remember the key with the lowest create revision */
static bool
keep_first(const Mvccpb__KeyValue *kv, void *arg)
{
	Mvccpb__KeyValue *first = arg;

	CHECK_FOR_INTERRUPTS();
	if (first->create_revision == 0 ||
		kv->create_revision < first->create_revision)
	{
		first->create_revision = kv->create_revision;
		if (first->key.len < kv->key.len)
		{
			if (first->key.data != NULL)
				pfree(first->key.data);
			first->key.data = palloc(kv->key.len);
		}
		memcpy(first->key.data, kv->key.data, kv->key.len);
		first->key.len = kv->key.len;
	}
	return true;
}

/*
 * queue_first() -- see queue.h.
 *
 * First find the key, then read its value, so that the values of the other
 * keys use no memory.  If the key was deleted in between, search again.
 */
Mvccpb__KeyValue *
queue_first(Relation store, ProtobufCBinaryData prefix)
{
	for (;;)
	{
		Mvccpb__KeyValue first = MVCCPB__KEY_VALUE__INIT;
		Mvccpb__KeyValue *kv = NULL;
		StoreRangeInfo info = {0};
		StoreError	error;

		CHECK_FOR_INTERRUPTS();
		if (!scan_queue(store, prefix, true, keep_first, &first))
			continue;
		if (first.create_revision == 0)
			return NULL;
		error = store_get(store, sql_caller(store), (char *) first.key.data,
						  first.key.len, 0, &kv, &info);
		sql_check(error, &info);
		if (kv != NULL && kv->create_revision == first.create_revision)
			return kv;
	}
}

/* ----------------------------------------------------------------
 *	Entering and leaving
 * ----------------------------------------------------------------
 */

static void
set_compare(Etcdserverpb__Compare *compare, ProtobufCBinaryData key,
			Etcdserverpb__Compare__CompareResult result, int64 create_revision)
{
	etcdserverpb__compare__init(compare);
	compare->key = key;
	compare->result = result;
	compare->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	compare->target_union_case =
		ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	compare->create_revision = create_revision;
}

/* A command that deletes a key if a comparison on its create revision holds */
typedef struct DeleteIf
{
	Quorum__Command command;
	Etcdserverpb__TxnRequest txn;
	Etcdserverpb__Compare compare;
	Etcdserverpb__Compare *compares[1];
	Etcdserverpb__RequestOp op;
	Etcdserverpb__RequestOp *ops[1];
	Etcdserverpb__DeleteRangeRequest request;
} DeleteIf;

static void
set_delete_if(DeleteIf *d, ProtobufCBinaryData key,
			  Etcdserverpb__Compare__CompareResult result,
			  int64 create_revision)
{
	quorum__command__init(&d->command);
	etcdserverpb__txn_request__init(&d->txn);
	etcdserverpb__request_op__init(&d->op);
	etcdserverpb__delete_range_request__init(&d->request);
	set_compare(&d->compare, key, result, create_revision);
	d->request.key = key;
	d->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	d->op.request_delete_range = &d->request;
	d->compares[0] = &d->compare;
	d->ops[0] = &d->op;
	d->txn.n_compare = 1;
	d->txn.compare = d->compares;
	d->txn.n_success = 1;
	d->txn.success = d->ops;
	d->command.op_case = QUORUM__COMMAND__OP_TXN;
	d->command.txn = &d->txn;
	/*
	 * it is the session's own key: delete it whatever the role may do by then
	 */
	d->command.internal = true;
}

/*
 * queue_known_token() -- see queue.h.
 */
int64
queue_known_token(ProtobufCBinaryData key)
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
	return kv != NULL ? kv->create_revision : 0;
}

/* Execute the transaction that enters the queue; the result is palloc'd. */
static Quorum__Result *
execute_enter(QueuePlace *place, ProtobufCBinaryData value, bool only_if_empty)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare;
	Etcdserverpb__RequestOp op_put = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp op_get = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__Compare *compares[1] = {&compare};
	Etcdserverpb__RequestOp *puts[1] = {&op_put};
	Etcdserverpb__RequestOp *gets[1] = {&op_get};
	DeleteIf	undo;
	Quorum__Result *result;

	set_compare(&compare, place->key,
				ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL, 0);
	if (only_if_empty)
	{
		uint32		len;

		/*
		 * a comparison on a range holds for each of its keys, so this one
		 * holds only if the range is empty
		 */
		compare.key = place->prefix;
		compare.range_end.data = (uint8_t *)
			store_prefix_end((const char *) place->prefix.data,
							 place->prefix.len, &len);
		compare.range_end.len = len;
	}
	put.key = get.key = place->key;
	put.value = value;
	put.lease = place->lease;
	op_put.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op_put.request_put = &put;
	op_get.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	op_get.request_range = &get;
	txn.n_compare = txn.n_success = txn.n_failure = 1;
	txn.compare = compares;
	txn.success = puts;
	txn.failure = gets;
	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = &txn;

	/* undo only what this call does: keep a key that the session had before */
	set_delete_if(&undo, place->key,
				  ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER,
				  queue_known_token(place->key));
	PG_TRY();
	{
		result = sql_try_execute(&command);
	}
	PG_CATCH();
	{
		if (geterrcode() == ERRCODE_QUERY_CANCELED ||
			geterrcode() == ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN)
			(void) member_execute_detached(&undo.command);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return result;
}

void
queue_enter(QueuePlace *place, ProtobufCBinaryData value, bool only_if_empty)
{
	Quorum__Result *result = execute_enter(place, value, only_if_empty);

	if (result->error == STORE_LEASE_NOT_FOUND)
	{
		(void) member_end_session_lease();
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("lease of this session has been lost"),
				 errdetail("It expired or was revoked.  Whatever the session held is not held any more."),
				 errhint("Call again to go on with a new lease.")));
	}
	if (result->error != STORE_OK)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);

	place->entered = result->txn->succeeded;
	if (place->entered)
	{
		place->token = result->revision;
		place->value = value;
	}
	else
	{
		const Etcdserverpb__RangeResponse *range =
			result->txn->responses[0]->response_range;

		if (range->n_kvs > 0)
		{
			place->token = range->kvs[0]->create_revision;
			place->value = range->kvs[0]->value;
		}
	}
}

/* A command that gives up a place, with the lease if it belongs to the key */
typedef struct Withdrawal
{
	DeleteIf	delete_if;
	Quorum__Command command;
	Quorum__LeasedDeleteRequest leased;
} Withdrawal;

static Quorum__Command *
set_withdrawal(Withdrawal *withdrawal, const QueuePlace *place)
{
	if (place->ttl == 0)
	{
		set_delete_if(&withdrawal->delete_if, place->key,
					  ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL,
					  place->token);
		return &withdrawal->delete_if.command;
	}
	quorum__command__init(&withdrawal->command);
	quorum__leased_delete_request__init(&withdrawal->leased);
	withdrawal->leased.key = place->key;
	withdrawal->leased.lease = place->lease;
	withdrawal->leased.create_revision = place->token;
	withdrawal->leased.capacity = place->capacity;
	witnesses_name(place->witnesses, &withdrawal->leased);
	withdrawal->command.op_case = QUORUM__COMMAND__OP_LEASED_DELETE;
	withdrawal->command.leased_delete = &withdrawal->leased;
	withdrawal->command.internal = true;
	return &withdrawal->command;
}

/*
 * Delete the key and wait for the result.  The next one in the queue can then
 * proceed before the caller reports its error.
 *
 * Returns false if a key with a lease of its own was admitted in the meantime.
 * Another call of its holder may have returned its token already.
 */
static bool
withdraw(const QueuePlace *place)
{
	Withdrawal	withdrawal;
	Quorum__Result *result = sql_try_execute(set_withdrawal(&withdrawal, place));

	return place->ttl == 0 || result->error != STORE_CONDITION_FAILED;
}

/*
 * queue_withdraw_later() -- see queue.h.
 *
 * If the deletion cannot be handed to the raft worker, end the session's
 * lease, which deletes the key as well.  A lease of the key alone expires.
 */
void
queue_withdraw_later(const QueuePlace *place)
{
	Withdrawal	withdrawal;

	if (!member_execute_detached(set_withdrawal(&withdrawal, place)) &&
		place->ttl == 0)
		member_lose_session_lease(place->lease);
}

bool
queue_set_value(const QueuePlace *place, ProtobufCBinaryData value)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__Compare *compares[1] = {&compare};
	Etcdserverpb__RequestOp *ops[1] = {&op};

	set_compare(&compare, place->key,
				ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL, place->token);
	put.key = place->key;
	put.value = value;
	put.lease = place->lease;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	txn.n_compare = txn.n_success = 1;
	txn.compare = compares;
	txn.success = ops;
	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = &txn;
	return sql_execute(&command)->txn->succeeded;
}

bool
queue_leave(ProtobufCBinaryData prefix)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	QueuePlace	place;
	bool		was_there;

	if (!queue_find_own_place(prefix, &place))
		return false;
	request.key = place.key;
	command.op_case = QUORUM__COMMAND__OP_DELETE_RANGE;
	command.delete_range = &request;
	was_there = sql_execute(&command)->delete_range->deleted > 0;
	held_remove(&place);
	return was_there;
}

/* ----------------------------------------------------------------
 *	Waiting
 * ----------------------------------------------------------------
 */

ClockTime
queue_arg_deadline(FunctionCallInfo fcinfo, int argno)
{
	int			timeout_ms = sql_arg_timeout(fcinfo, argno);

	return timeout_ms < 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout_ms);
}

static void
report_lost(const QueuePlace *place)
{
	if (member_session_lease_lost())
		member_lose_session_lease(place->lease);
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("place in the queue has been lost"),
			 errdetail("The lease of this session expired or was revoked, or its key was deleted."),
			 errhint("Call again to wait anew.")));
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
lease_lost(QueuePlace *place)
{
	if (place->ttl == 0)
		return member_session_lease_lost();
	place->renewed = clock_now();
	return member_lease_keepalive(place->lease) <= 0;
}

/*
 * Sleep until the given number of keys before the session's key has been
 * deleted, or until there is another reason to read the queue.
 *
 * *checked is the time of the last check of the client and the lease.  It lasts
 * from one sleep to the next, since every sleep may end early.
 */
static QueueOutcome
sleep_in_queue(QueuePlace *place, uint32 departures,
			   const QueueRule *rule, ClockTime deadline, ClockTime *checked)
{
	long		check_ms = CHECK_MS;
	long		since_look = 0;

	if (place->ttl != 0)
		check_ms = Min(check_ms, place->ttl * 1000 / 3);
	while (since_look < LOOK_ANYWAY_MS)
	{
		long		left = left_until(deadline);
		long		to_check = left_until(clock_plus_ms(*checked, check_ms));
		int			ms = (int) Min(left, to_check);

		if (left <= 0)
			return QUEUE_TIMED_OUT;
		if (ms > 0 && member_queue_wait(departures, ms))
			break;
		session_check_client();
		member_refuse_quarantined();
		if (lease_lost(place))
			return QUEUE_LOST;
		procedure_give_way(rule->what);
		*checked = clock_now();
		since_look += ms;
	}
	return QUEUE_ADMITTED;
}

/* ERROR 55P03; the detail names the key for which the session has waited */
static void
report_timeout(const QueuePlace *place, const QueueRule *rule)
{
	Relation	store = sql_begin_read(true);
	Mvccpb__KeyValue *first = queue_first(store, place->prefix);

	sql_end_read(store);
	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("%s was not obtained within the timeout", rule->what),
			 first == NULL ? 0 :
			 errdetail("The first key in the queue is \"%s\".",
					   queue_key_for_message(first->key)),
			 errhint("The view quorum.locks shows who has it.")));
}

/*
 * Wait until the session has what it waits for.  With commit, end the
 * transaction before each sleep, and with it the snapshot.  At the deadline,
 * give up the place if place->entered is set.
 *
 * The state of this member may be old.  After a sleep, the session's own key
 * may have been deleted without this member knowing.  So the queue is read
 * once more after a read barrier.
 */
static QueueOutcome
wait_for_turn(QueuePlace *place, const QueueRule *rule, ClockTime deadline,
			  bool commit)
{
	bool		slept = false;
	bool		confirmed = false;
	ClockTime	checked = place->ttl != 0 ? place->renewed : clock_now();

	for (;;)
	{
		QueueLook	look;
		uint32		departures;
		QueueOutcome outcome;

		member_queue_rearm();
		look_here(place, rule, &look);
		if (!look.present)
			return QUEUE_LOST;
		require_leases(&look, rule);
		departures = must_go(&look, rule);
		if (departures == 0)
		{
			if (!slept || confirmed)
				break;
			member_read_barrier(-1);
			confirmed = true;
			continue;
		}
		slept = true;
		if (place->witnesses != NULL)
			departures = Min(departures, (uint32) WITNESSES_SPARE);
		if (commit)
			procedure_commit();
		outcome = sleep_in_queue(place, departures, rule, deadline, &checked);
		if (outcome == QUEUE_TIMED_OUT && place->entered)
		{
			if (!withdraw(place))
			{
				member_read_barrier(-1);
				continue;
			}
			place->entered = false;
		}
		if (outcome != QUEUE_ADMITTED)
			return outcome;
	}
	if (commit)
		procedure_resume();
	return QUEUE_ADMITTED;
}

/* A wait has ended with an error, or with its session */
static void
abandon_wait(int code, Datum arg)
{
	const QueuePlace *place = (QueuePlace *) DatumGetPointer(arg);

	member_queue_leave();
	client_watch_wait(false);
	if (place->entered)
		queue_withdraw_later(place);
}

/*
 * queue_wait() -- see queue.h.
 */
void
queue_wait(FunctionCallInfo fcinfo, QueuePlace *place, const QueueRule *rule,
		   ClockTime deadline)
{
	member_queue_join((char *) place->key.data, place->key.len,
					  place->prefix.len, place->token);
	PG_TRY();
	{
		QueueOutcome outcome = wait_for_turn(place, rule, deadline,
											 procedure_is_called(fcinfo));

		if (outcome == QUEUE_TIMED_OUT)
			report_timeout(place, rule);
		if (outcome == QUEUE_LOST)
			report_lost(place);
	}
	PG_CATCH();
	{
		abandon_wait(0, PointerGetDatum(place));
		PG_RE_THROW();
	}
	PG_END_TRY();
	member_queue_leave();
	held_add(place);
}

QueueOutcome
queue_wait_leased(QueuePlace *place, const QueueRule *rule, ClockTime deadline)
{
	volatile QueueOutcome outcome = QUEUE_LOST;

	Assert(place->ttl > 0);
	/* the call that has put the key may be gone, so this one answers for it */
	place->entered = true;
	place->witnesses = witnesses_create(place->capacity, place->prefix.len);
	member_queue_join((char *) place->key.data, place->key.len,
					  place->prefix.len, place->token);
	/* unlike a session's lease, this one outlasts the session */
	PG_ENSURE_ERROR_CLEANUP(abandon_wait, PointerGetDatum(place));
	{
		client_watch_wait(true);
		outcome = wait_for_turn(place, rule, deadline, false);
		client_watch_wait(false);
	}
	PG_END_ENSURE_ERROR_CLEANUP(abandon_wait, PointerGetDatum(place));
	member_queue_leave();
	return outcome;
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

	procedure_require_nonatomic(fcinfo);
	SPI_connect_ext(SPI_OPT_NONATOMIC);
	copy_arguments(fcinfo);
	SPI_commit();
	/* the conversion of a value to text can need a snapshot */
	EnsurePortalSnapshotExists();
	token = function(fcinfo);
	SPI_finish();
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo), &token,
											 &isnull));
}
