/*-------------------------------------------------------------------------
 *
 * contend.c
 *	  Queues of keys for Lock and Campaign.
 *
 * This is the recipe of etcd's clients and of the SQL functions (src/locks/),
 * so all of them share the same queues.  The queue of a name consists of the
 * keys that begin with "name/", in the order of their create revisions.  A
 * key is the name, a slash and the lease id in hexadecimal.  The first key of
 * the queue holds the lock.
 *
 * The steps of a call are:
 *
 *	grant a lease	only if the client names none
 *	enter			a transaction creates the key, unless it exists
 *	look			if another key is ahead, wait until none is (lock_queue.c)
 *	confirm			after a wait: pass a barrier, and check that the call's
 *					own key still exists
 *	won
 *
 * A key must not stay in a queue after its client has gone, since it would
 * block the others.  So if a call ends before it has won, its key is deleted.
 * The Contender therefore outlives the call: it waits for the result of the
 * transaction that enters, and retries the deletion for a while if there is
 * no leader.  If that fails too, the key is deleted when its lease expires.
 *
 * But the client may repeat its call, on any member, and win with the same key.
 * So a deletion that may be late takes effect only while another key is ahead.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/contend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "bytes.h"
#include "clock.h"
#include "gateway/call/caller.h"
#include "gateway/call/request.h"
#include "gateway/services/watch_hub.h"
#include "gateway/services/contend.h"
#include "gateway/services/lock_queue.h"
#include "gateway/transport/timer.h"
#include "member/leases/lease_wire.h"
#include "member/links/staleness.h"
#include "settings/settings.h"
#include "store/store.h"

/*
 * The lease of a call that names none, as in etcd: TTL in seconds, and time
 * between renewals in milliseconds.
 */
#define OWN_LEASE_TTL			60
#define RENEW_MS				20000

/* Time between attempts to delete the key, and their number */
#define RETRY_MS				1000
#define MAX_RETRIES				60

/*
 * Time for the first look at a queue, in microseconds.  It is enough to find a
 * key ahead, or to read a short queue.
 */
#define LOOK_USEC				300

typedef struct Contender
{
	MemoryContext context;		/* for everything that belongs to it */
	Call	   *call;			/* NULL if the call has ended */
	const Contest *contest;
	Place		place;
	bool		own_lease;		/* the lease was granted for this call */
	/* The transaction that enters is under way, or its result is unknown. */
	bool		entering;
	bool		entered;		/* this call created the key */
	bool		first;			/* no other key is ahead, and none will be */
	bool		waited;
	bool		over;			/* won, or failed with no key left to delete */
	/* Create revision of the key if it existed before this call, else 0. */
	int64		known_token;
	char	   *user;			/* as whom the call enters */
	/* of the store, when the key was created or found */
	int64		revision;

	MemberCall *pending;
	QueueSeat	seat;			/* while another key is ahead */
	HubWatch   *own;			/* reports the end of the call's own key */
	Timer		timer;			/* renews the lease, or retries to leave */
	int			retries;
	bool		late;			/* its client may have repeated the call */
} Contender;

static void look(Call *call, void *arg);
static void leave(Contender *contender);

static void
stop_watching(Contender *contender)
{
	lock_queue_leave(&contender->seat);
	if (contender->own != NULL)
		hub_unwatch(contender->own);
	contender->own = NULL;
}

static void
free_contender(Contender *contender)
{
	Assert(contender->pending == NULL);
	timer_clear(&contender->timer);
	stop_watching(contender);
	if (contender->call != NULL)
		contender->call->state = NULL;
	MemoryContextDelete(contender->context);
}

/* ----------------------------------------------------------------
 *	Leaving
 * ----------------------------------------------------------------
 */

/* Timer: tries to leave again */
static void
leave_again(Timer *timer)
{
	leave((Contender *) ((char *) timer - offsetof(Contender, timer)));
}

/* MemberCallDone: the key was deleted, or could not be */
static void
left(MemberCallOutcome outcome, Quorum__Result *result,
	 const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;

	contender->pending = NULL;
	contender->late = true;
	if ((outcome == MEMBER_CALL_NO_LEADER || member_call_is_unknown(outcome) ||
		 outcome == MEMBER_CALL_OVERLOADED) &&
		contender->retries++ < MAX_RETRIES)
		timer_set(&contender->timer, clock_plus_ms(gateway_now, RETRY_MS),
				  leave_again);
	else
		free_contender(contender);
}

/* MemberCallDone: the result of find_token() */
static void
token_found(MemberCallOutcome outcome, Quorum__Result *result,
			const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;

	if (outcome == MEMBER_CALL_DONE && result->error == STORE_OK &&
		result->txn->succeeded)
	{
		const Etcdserverpb__RangeResponse *range =
			result->txn->responses[0]->response_range;

		if (range->n_kvs > 0)
		{
			contender->place.token = range->kvs[0]->create_revision;
			contender->late = true;
			leave(contender);
			return;
		}
	}
	left(outcome, result, answer, answer_len, arg);
}

/*
 * Reads the key, if it was created after this call began.  This is a command,
 * so that it comes after the transaction that enters.
 */
static void
find_token(Contender *contender)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	OwnedTxn	txn;

	owned_txn_delete(&txn, contender->place.key,
					 ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER,
					 contender->known_token);
	/* read in place of the deletion */
	range.key = contender->place.key;
	range.keys_only = true;
	txn.op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	txn.op.request_range = &range;
	txn.command.user = contender->user;
	contender->pending = member_call_execute(gateway_requests, NULL,
											 &txn.command, -1, token_found,
											 contender);
}

/* Executes the deletion unless no key of the queue is older than the call's */
static void
delete_if_waiting(Contender *contender, OwnedTxn *deletion)
{
	Quorum__Command command = deletion->command;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare none_ahead = deletion->compare;
	Etcdserverpb__Compare *compares[1] = {&none_ahead};
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[1] = {&op};

	none_ahead.key = contender->place.prefix;
	none_ahead.range_end = contend_prefix_end(contender->place.prefix);
	none_ahead.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	none_ahead.create_revision = contender->place.token - 1;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	op.request_txn = &deletion->txn;
	txn.n_compare = txn.n_failure = 1;
	txn.compare = compares;
	txn.failure = ops;
	command.txn = &txn;
	contender->pending = member_call_execute(gateway_requests, NULL, &command,
											 -1, left, contender);
}

/* Has a quorum just answered, so that a command will hardly have to wait? */
static bool
has_quorum(void)
{
	int64		moment = Max(4 * setting_heartbeat_interval,
							 setting_election_timeout / 2);

	return member_staleness() <= moment * 1000;
}

/*
 * Deletes the key, or revokes the lease if it was granted for this call.
 *
 * What this call has created is deleted by a command of the member's own, which
 * does not depend on the caller's permissions.  If the result of the
 * transaction that enters is unknown, another client may have created the key,
 * since the client chooses the lease in its name.  So the command is then
 * executed as the caller.
 *
 * These commands do not wait for the turn of the call's connection.  A repeated
 * call on another connection would overtake them, and then lose its key.
 */
static void
leave(Contender *contender)
{
	const Place *place = &contender->place;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseRevokeRequest revoke =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	OwnedTxn	txn;

	if (contender->own_lease)
	{
		/*
		 * This also deletes the key, and makes a transaction fail that would
		 * still create it.
		 */
		revoke.id = place->lease;
		command.op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
		command.lease_revoke = &revoke;
		command.internal = true;
		contender->pending = member_call_execute(gateway_requests, NULL,
												 &command, -1, left, contender);
		return;
	}
	if (place->token == 0)
	{
		find_token(contender);
		return;
	}
	owned_txn_delete(&txn, place->key,
					 ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL,
					 place->token);
	if (contender->entered)
		txn.command.internal = true;
	else
		txn.command.user = contender->user;
	if (contender->late || !has_quorum())
		delete_if_waiting(contender, &txn);
	else
		contender->pending = member_call_execute(gateway_requests, NULL,
												 &txn.command, -1, left,
												 contender);
}

/*
 * contend_ended() -- see contend.h.
 *
 * If the transaction that enters is under way, its result decides what to do.
 */
void
contend_ended(Call *call)
{
	Contender  *contender = call->state;

	if (contender == NULL)
		return;
	stop_watching(contender);
	call->state = NULL;
	contender->call = NULL;
	/* the rest may last for a minute, and needs no value */
	pfree(contender->place.value.data);
	contender->place.value.data = NULL;
	contender->place.value.len = 0;
	timer_clear(&contender->timer);
	if (contender->pending != NULL)
	{
		/* a repeated call on another connection could overtake it there */
		if (member_call_waits(contender->pending))
			contender->entering = false;
		if (contender->entering)
			return;				/* entered() continues */
		member_call_abandon(contender->pending);
		contender->pending = NULL;
	}
	if (!contender->over &&
		(contender->entered || contender->entering || contender->own_lease))
		leave(contender);
	else
		free_contender(contender);
}

/* ----------------------------------------------------------------
 *	Waiting
 * ----------------------------------------------------------------
 */

static void
look_later(Contender *contender)
{
	call_run_later(contender->call, look, NULL);
}

/*
 * HubListener.compacted: the call's own key may have been deleted, so look
 * again.
 */
static void
key_is_unknown(HubWatch *watch, CursorStatus why, void *arg)
{
	Contender  *contender = arg;

	contender->own = NULL;
	look_later(contender);
}

/* HubListener.events: the call's own key was deleted */
static void
key_is_gone(HubWatch *watch, const HubEvents *events, void *arg)
{
	key_is_unknown(watch, CURSOR_OK, arg);
	hub_unwatch(watch);
}

static void
watch_own_key(Contender *contender, int64 after)
{
	static const HubListener listener = {.events = key_is_gone,
		.ended = key_is_unknown};
	ProtobufCBinaryData key = contender->place.key;
	WatchCursor cursor = {.kinds = WATCH_DELETE};

	cursor.range = watch_range_of(key, bytes_of(NULL, 0));
	contender->own = watch_hub_add(&cursor, after + 1, &listener, contender);
}

/* QueueSeat.first */
static void
is_first(Call *call, StoreError error)
{
	Contender  *contender = call->state;

	if (error != STORE_OK)
	{
		contend_fail_store(call, error);
		return;
	}
	contender->first = true;
	look_later(contender);
}

/* StoreKvVisit: stops at a key that was created before *arg */
static bool
look_at_key(const Mvccpb__KeyValue *kv, void *arg)
{
	int64	   *token = arg;

	if (kv->create_revision >= *token)
		return true;
	*token = 0;
	return false;
}

/*
 * Is the call's key the first one, as far as a short look can tell?  Usually
 * the queue is empty otherwise, or one of the next keys is ahead.
 */
static StoreError
look_shortly(Contender *contender)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	int64		token = contender->place.token;
	StoreRangeRead *read;
	StoreRangeState state;
	StoreError	error;

	request.key = contender->place.prefix;
	request.range_end = contend_prefix_end(contender->place.prefix);
	request.keys_only = true;
	read = store_range_begin(NULL, &request, false, false);
	error = store_range_slice(read, call_store(), LOOK_USEC, look_at_key,
							  &token, &state);
	store_range_end(read);
	if (error == STORE_COMPACTED)
		return STORE_OK;
	contender->first = error == STORE_OK && state == STORE_RANGE_DONE &&
		token != 0;
	return error;
}

/*
 * The key of this call was deleted: ends the call.
 */
static void
fail_lost(Contender *contender)
{
	contender->over = !contender->own_lease;
	contend_fail(contender->call, contender->contest->lost);
}

/*
 * Calls the service's won().  The revision in the response is that of the
 * last look if a lock was waited for.  In all other cases, and always for a
 * campaign, it is that of the transaction that entered, as in etcd.
 */
static void
win(Contender *contender, int64 revision)
{
	contender->over = true;
	contender->contest->won(contender->call, &contender->place, revision);
}

/*
 * MemberCallDone.  The barrier has been passed, so the next look sees
 * everything that was committed before it.
 */
static void
confirmed(MemberCallOutcome outcome, Quorum__Result *result,
		  const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;

	contender->pending = NULL;
	if (outcome != MEMBER_CALL_DONE)
	{
		contend_fail_outcome(contender->call, outcome);
		return;
	}
	contender->waited = false;
	look_later(contender);
}

/*
 * call_run_later(): looks at the queue, and decides how to continue.
 *
 * New keys join at the end of the queue.  So a key that was first stays first
 * until it is deleted.
 */
static void
look(Call *call, void *arg)
{
	Contender  *contender = call->state;
	const Place *place;
	Mvccpb__KeyValue *own = NULL;
	StoreRangeInfo info = {0};
	StoreError	error = STORE_OK;

	if (contender == NULL || contender->over || contender->pending != NULL)
		return;
	place = &contender->place;
	if (!contender->first && contender->seat.queue == NULL)
		error = look_shortly(contender);
	/* afterwards: the key may have been deleted while it still waited */
	if (error == STORE_OK)
		error = store_get(call_store(), NULL, (const char *) place->key.data,
						  (uint32) place->key.len, 0, &own, &info);
	if (error == STORE_OK &&
		(own == NULL || own->create_revision != place->token))
	{
		fail_lost(contender);
		return;
	}
	if (error != STORE_OK)
	{
		contend_fail_store(call, error);
		return;
	}
	if (!contender->first)
	{
		contender->waited = true;
		if (contender->own == NULL)
			watch_own_key(contender, info.revision);
		if (contender->seat.queue == NULL)
		{
			contender->seat.call = call;
			contender->seat.token = place->token;
			contender->seat.first = is_first;
			lock_queue_join(&contender->seat, place->prefix);
		}
		return;
	}
	if (contender->waited)
		contender->pending = member_call_read(gateway_requests, -1, confirmed,
											  contender);
	else
		win(contender, contender->own != NULL &&
			!contender->contest->sets_value ?
			info.revision : contender->revision);
}

/* ----------------------------------------------------------------
 *	Entering
 * ----------------------------------------------------------------
 */

static void set_value(Call *call, void *arg);

/*
 * Evaluates the result of the transaction: returns true if it created the
 * key.  If the key existed, continues with that one.
 */
static bool
take_place(Contender *contender, Quorum__Result *result)
{
	const Etcdserverpb__RangeResponse *range;

	contender->entering = false;
	contender->revision = result->revision;
	contender->entered = result->txn->succeeded;
	if (contender->entered)
	{
		contender->place.token = result->revision;
		return true;
	}
	range = result->txn->responses[0]->response_range;
	if (range->n_kvs == 0)
		/* cannot happen: the key was created or it exists */
		return false;
	contender->place.token = range->kvs[0]->create_revision;
	if (contender->contest->sets_value)
		call_run_later(contender->call, set_value, NULL);
	else
		look_later(contender);
	return false;
}

/* MemberCallDone: the result of the transaction that enters */
static void
entered(MemberCallOutcome outcome, Quorum__Result *result,
		const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;
	bool		done = outcome == MEMBER_CALL_DONE;

	contender->pending = NULL;
	if (contender->call == NULL)
	{
		contender->late = true;
		if (done && result->error == STORE_OK && result->txn->succeeded)
		{
			contender->entered = true;
			contender->place.token = result->revision;
		}
		if (contender->entered || member_call_is_unknown(outcome) ||
			contender->own_lease)
			leave(contender);
		else
			free_contender(contender);
		return;
	}

	if (!done || result->error != STORE_OK)
	{
		/* if the outcome is unknown, the key may have been created */
		contender->entering = member_call_is_unknown(outcome);
		if (!done)
			contend_fail_outcome(contender->call, outcome);
		else
			contend_fail_store(contender->call, result->error);
	}
	else if (take_place(contender, result))
		look_later(contender);
}

/*
 * call_run_later(): executes the transaction that enters.
 *
 * The caller must also have permission to read the queue.  The permission to
 * write the key is checked here too, and not only when the transaction is
 * applied, so that a call without it never has an unknown result.
 */
static void
enter(Call *call, void *arg)
{
	Contender  *contender = call->state;
	const Place *place = &contender->place;
	ProtobufCBinaryData end = contend_prefix_end(place->prefix);
	Etcdserverpb__RequestOp get = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *gets[1] = {&get};
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Mvccpb__KeyValue *known = NULL;
	StoreRangeInfo info = {0};
	StoreCaller caller;
	StoreError	error;
	OwnedTxn	txn;

	error = caller_of_call(call, &caller);
	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_READ,
								   (const char *) place->prefix.data,
								   (uint32) place->prefix.len,
								   (const char *) end.data, (uint32) end.len);
	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_WRITE,
								   (const char *) place->key.data,
								   (uint32) place->key.len, NULL, 0);
	if (error == STORE_OK && place->key.len <= STORE_MAX_KEY_BYTES)
		error = store_get(call_store(), NULL, (const char *) place->key.data,
						  (uint32) place->key.len, 0, &known, &info);
	if (error != STORE_OK)
	{
		contend_fail_store(call, error);
		return;
	}
	contender->known_token = known != NULL ? known->create_revision : 0;
	contender->user = MemoryContextStrdup(contender->context, caller.user);

	owned_txn_put(&txn, place->key, 0, place->value, place->lease);
	range.key = place->key;
	range.keys_only = true;		/* a long value would defer the range */
	get.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	get.request_range = &range;
	txn.txn.n_failure = 1;
	txn.txn.failure = gets;
	if (!contend_name_command(call, &txn.command))
		return;
	contender->entering = true;
	contender->pending =
		member_call_execute(gateway_requests, call_connection(call),
							&txn.command, -1, entered, contender);
}

/* MemberCallDone: the result of set_value() */
static void
value_set(MemberCallOutcome outcome, Quorum__Result *result,
		  const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;

	contender->pending = NULL;
	if (outcome != MEMBER_CALL_DONE)
		contend_fail_outcome(contender->call, outcome);
	else if (result->error != STORE_OK)
		contend_fail_store(contender->call, result->error);
	else if (!result->txn->succeeded)
		contend_fail(contender->call, contender->contest->lost);
	else
		look_later(contender);
}

/* call_run_later(): sets the value of a key that existed with another one */
static void
set_value(Call *call, void *arg)
{
	Contender  *contender = call->state;
	const Place *place = &contender->place;
	Mvccpb__KeyValue *own;
	StoreRangeInfo info;
	OwnedTxn	txn;

	if (store_get(call_store(), NULL, (const char *) place->key.data,
				  (uint32) place->key.len, 0, &own, &info) == STORE_OK &&
		own != NULL && bytes_same(own->value, place->value))
	{
		look_later(contender);
		return;
	}
	owned_txn_put(&txn, place->key, place->token, place->value, place->lease);
	if (contend_name_command(call, &txn.command))
		contender->pending =
			member_call_execute(gateway_requests, call_connection(call),
								&txn.command, -1, value_set, contender);
}

/* ----------------------------------------------------------------
 *	A lease of the call's own
 * ----------------------------------------------------------------
 */

static void renew(Timer *timer);

static void
renew_later(Contender *contender)
{
	timer_set(&contender->timer, clock_plus_ms(gateway_now, RENEW_MS), renew);
}

/*
 * MemberCallDone.  If the lease has expired, its key is deleted, and the
 * watch of the key reports that.
 */
static void
renewed(MemberCallOutcome outcome, Quorum__Result *result,
		const char *answer, uint32 answer_len, void *arg)
{
}

/* Timer: renews the lease */
static void
renew(Timer *timer)
{
	Contender  *contender = (Contender *) ((char *) timer - offsetof(Contender,
																	 timer));
	char		question[sizeof(int64)];

	if (contender->over)
		return;
	lease_put_word(question, 0, contender->place.lease);
	(void) member_call_ask_leader(gateway_requests, NULL,
								  QUESTION_LEASE_KEEPALIVE, question,
								  sizeof(question), -1, renewed, NULL);
	renew_later(contender);
}

static void
set_key(Contender *contender)
{
	Place	   *place = &contender->place;
	char		digits[32];
	/* the same format as etcd's clients */
	int			n = snprintf(digits, sizeof(digits), "%llx",
							 (unsigned long long) place->lease);

	place->key.len = place->prefix.len + n;
	place->key.data = MemoryContextAlloc(contender->context, place->key.len);
	memcpy(place->key.data, place->prefix.data, place->prefix.len);
	memcpy(place->key.data + place->prefix.len, digits, n);
}

/* MemberCallDone */
static void
lease_granted(MemberCallOutcome outcome, Quorum__Result *result,
			  const char *answer, uint32 answer_len, void *arg)
{
	Contender  *contender = arg;

	contender->pending = NULL;
	if (outcome != MEMBER_CALL_DONE)
		contend_fail_outcome(contender->call, outcome);
	else if (result->error != STORE_OK)
		contend_fail_store(contender->call, result->error);
	else
	{
		contender->own_lease = true;
		contender->place.lease = result->lease_grant->id;
		set_key(contender);
		renew_later(contender);
		call_run_later(contender->call, enter, NULL);
	}
}

/*
 * Grants a lease for the call.  The id is a random positive number, as in
 * etcd, so that a lease with this id is unlikely to exist.  If the call ends
 * before the lease is granted, the lease expires by itself.
 */
static void
grant_lease(Contender *contender)
{
	Call	   *call = contender->call;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseGrantRequest grant =
		ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	uint64		id;

	if (!pg_strong_random(&id, sizeof(id)))
		elog(ERROR, "could not generate a random lease id");
	grant.id = (int64) (id & PG_INT64_MAX) | 1;
	grant.ttl = OWN_LEASE_TTL;
	command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
	command.lease_grant = &grant;
	if (contend_name_command(call, &command))
		contender->pending =
			member_call_execute(gateway_requests, call_connection(call),
								&command, -1, lease_granted, contender);
}

/*
 * contend() -- see contend.h.
 */
void
contend(Call *call, const Contest *contest, ProtobufCBinaryData name,
		int64 lease, ProtobufCBinaryData value)
{
	MemoryContext context;
	MemoryContext old;
	Contender  *contender;

	context = AllocSetContextCreate(TopMemoryContext,
									"pg_quorum place in a queue",
									ALLOCSET_SMALL_SIZES);
	contender = MemoryContextAllocZero(context, sizeof(Contender));
	contender->context = context;
	contender->call = call;
	contender->contest = contest;
	call->state = contender;

	old = MemoryContextSwitchTo(context);
	contender->place.name = bytes_copy_in(context, name);
	contender->place.prefix = contend_prefix(name);
	contender->place.value = bytes_copy_in(context, value);
	contender->place.lease = lease;
	MemoryContextSwitchTo(old);
	call_hold(call, (ssize_t) MemoryContextMemAllocated(context, true));

	if (lease == 0)
	{
		grant_lease(contender);
		return;
	}
	set_key(contender);
	enter(call, NULL);
}
