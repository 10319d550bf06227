/*-------------------------------------------------------------------------
 *
 * contend.c
 *	  The driver of a contender in the gateway, for Lock and Campaign.
 *
 * A call that must wait watches its own key and the one before it, as etcd's
 * clients do.
 *
 * A key must not stay in a queue after its client has gone, since it would
 * block the others.  So the driver outlives its call: it waits for the result
 * of the command that enters, and repeats the leave until it is answered.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/locks/contend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/request.h"
#include "gateway/services/locks/contend.h"
#include "gateway/services/watch/watch_hub.h"
#include "gateway/transport/timer.h"
#include "member/leases/lease_ask.h"
#include "member/leases/lease_wire.h"
#include "member/state/timeouts.h"
#include "store/auth/access.h"
#include "store/command.h"

/* TTL in s of the lease of a call that names none, as in etcd */
#define OWN_LEASE_TTL			60
#define RENEW_MS				(OWN_LEASE_TTL * 1000 / 3)

/* Time for a slice of a queue in microseconds; mostly enough to find a key */
#define LOOK_USEC				300

typedef struct Driver
{
	MemoryContext context;		/* for everything that belongs to it */
	Call	   *call;			/* NULL if the call has ended */
	const Contest *contest;
	Contender	place;
	char	   *user;			/* as whom it has entered; NULL: not yet */
	char	   *author;
	MemberCall *pending;
	HubWatch   *own;			/* these two report the deletion of a key */
	HubWatch   *ahead;
	Timer		timer;			/* renews the lease, or repeats the leave */
} Driver;

#define driver_of(t)	((Driver *) ((char *) (t) - offsetof(Driver, timer)))

static void drive(Call *call, void *arg);
static void leave(Timer *timer);

bool
contend_name_command(Call *call, Quorum__Command *command)
{
	StoreError	error = caller_name_command(call, command);

	if (error == STORE_OK)
		error = store_validate(command, setting_max_request_bytes,
							   setting_max_txn_ops);
	if (error == STORE_OK)
		return true;
	errors_finish(call, error);
	return false;
}

/* ----------------------------------------------------------------
 *	Leaving
 * ----------------------------------------------------------------
 */

/* MemberCallDone */
static void
left(MemberCallOutcome outcome, Quorum__Result *result,
	 const char *answer, uint32 answer_len, void *arg)
{
	Driver	   *driver = arg;

	if (outcome == MEMBER_CALL_NO_LEADER || member_call_is_unknown(outcome) ||
		outcome == MEMBER_CALL_OVERLOADED || outcome == MEMBER_CALL_BUSY)
		timer_set(&driver->timer, clock_plus_ms(gateway_now, RECHECK_MS),
				  leave);
	else
		MemoryContextDelete(driver->context);
}

/*
 * Timer: give up the place, and then free the driver.  The command does not
 * wait for the turn of the call's connection.  A repeated call on another
 * connection would overtake it, and then lose its key.
 */
static void
leave(Timer *timer)
{
	Driver	   *driver = driver_of(timer);
	ContenderCommand space;
	Quorum__Command *command;

	Assert(driver->call == NULL && driver->pending == NULL);
	if (!contender_give_up(&driver->place))
	{
		MemoryContextDelete(driver->context);
		return;
	}
	command = contender_command(&driver->place, &space);
	if (!command->internal)
		command->user = driver->user;
	if (driver->author != NULL)
		command->author = driver->author;
	(void) member_call_execute(gateway_requests, NULL, command, -1, left,
							   driver);
}

static void
stop_watching(Driver *driver)
{
	if (driver->own != NULL)
		hub_unwatch(driver->own);
	if (driver->ahead != NULL)
		hub_unwatch(driver->ahead);
	driver->own = driver->ahead = NULL;
}

/*
 * contend_ended() -- see contend.h.
 */
void
contend_ended(Call *call)
{
	Driver	   *driver = call->state;

	if (driver == NULL)
		return;
	call->state = NULL;
	driver->call = NULL;
	stop_watching(driver);
	timer_clear(&driver->timer);
	/* the rest may last as long as there is no leader, and needs no value */
	pfree(driver->place.value.data);
	driver->place.value = bytes_of(NULL, 0);
	if (driver->place.step == CONTENDER_ENTER)
	{
		if (driver->user == NULL ||
			(driver->pending != NULL && member_call_waits(driver->pending)))
			(void) contender_executed(&driver->place, NULL);
		else if (driver->pending != NULL)
			return;				/* answered() continues */
	}
	if (driver->pending != NULL)
		member_call_abandon(driver->pending);
	driver->pending = NULL;
	leave(&driver->timer);
}

/* ----------------------------------------------------------------
 *	Entering and waiting
 * ----------------------------------------------------------------
 */

/* MemberCallDone: a command or the barrier */
static void
answered(MemberCallOutcome outcome, Quorum__Result *result,
		 const char *answer, uint32 answer_len, void *arg)
{
	Driver	   *driver = arg;
	StoreError	error = STORE_OK;

	driver->pending = NULL;
	if (driver->place.step == CONTENDER_BARRIER)
		contender_resume(&driver->place);
	else if (!member_call_is_unknown(outcome))
		error = contender_executed(&driver->place,
								   outcome == MEMBER_CALL_DONE ? result : NULL);

	if (driver->call == NULL)
		leave(&driver->timer);
	else if (outcome != MEMBER_CALL_DONE)
		errors_finish_outcome(driver->call, outcome);
	else if (error != STORE_OK)
		errors_finish(driver->call, error);
	else
		call_run_later(driver->call, drive, NULL);
}

static void
execute(Driver *driver)
{
	ContenderCommand space;
	Quorum__Command *command = contender_command(&driver->place, &space);

	if (!contend_name_command(driver->call, command))
		return;
	caller_sign_command(driver->call, command);
	driver->user = MemoryContextStrdup(driver->context, command->user);
	driver->author = command->author[0] == '\0' ? driver->user :
		MemoryContextStrdup(driver->context, command->author);
	driver->pending = member_call_execute(gateway_requests,
										  REQUEST_CLIENT(driver->call),
										  command, -1, answered, driver);
}

/* HubListener.ended: a key may have been deleted.  The watch is over. */
static void
key_is_unknown(HubWatch *watch, CursorStatus why, void *arg)
{
	Driver	   *driver = arg;

	if (watch == driver->own)
		driver->own = NULL;
	else
		driver->ahead = NULL;
	if (driver->place.step == CONTENDER_WAIT)
		contender_resume(&driver->place);
	call_run_later(driver->call, drive, NULL);
}

/* HubListener.events: a key was deleted */
static void
key_is_gone(HubWatch *watch, const HubEvents *events, void *arg)
{
	key_is_unknown(watch, CURSOR_OK, arg);
	hub_unwatch(watch);
}

static HubWatch *
watch_key(Driver *driver, ProtobufCBinaryData key)
{
	static const HubListener listener = {.events = key_is_gone,
	.ended = key_is_unknown};
	WatchCursor cursor = {.kinds = WATCH_DELETE};

	cursor.range = watch_range_of(key, bytes_of(NULL, 0));
	return watch_hub_add(&cursor, driver->place.scan.seen.revision + 1,
						 &listener, driver);
}

/* call_run_later(): takes the next step */
static void
drive(Call *call, void *arg)
{
	Driver	   *driver = call->state;
	Contender  *place = &driver->place;
	StoreError	error = STORE_OK;

	Assert(driver->pending == NULL);
	stop_watching(driver);
	if (place->step == CONTENDER_READ)
		error = contender_read(place, call_store(), NULL, LOOK_USEC);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	switch (place->step)
	{
		case CONTENDER_ENTER:
		case CONTENDER_SET_VALUE:
			execute(driver);
			break;
		case CONTENDER_READ:
			call_run_later(call, drive, NULL);
			break;
		case CONTENDER_WAIT:
			driver->own = watch_key(driver, place->key);
			driver->ahead = watch_key(driver, place->scan.seen.last);
			break;
		case CONTENDER_BARRIER:
			driver->pending = member_call_read(gateway_requests, -1, answered,
											   driver);
			break;
		case CONTENDER_WON:
			/* as in etcd: only a lock that has waited has a later revision */
			driver->contest->won(call, place,
								 place->waited && !place->sets_value ?
								 place->revision : place->entered_at);
			contender_acknowledge(place);
			break;
		default:
			call_finish(call, GRPC_UNKNOWN, driver->contest->lost);
			break;
	}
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

/* Timer: renews a lease of the call's own */
static void
renew(Timer *timer)
{
	char		question[sizeof(int64)];

	lease_put_word(question, 0, driver_of(timer)->place.lease);
	(void) member_call_ask_leader(gateway_requests, NULL,
								  QUESTION_LEASE_KEEPALIVE, question,
								  sizeof(question), -1, renewed, NULL);
	timer_set(timer, clock_plus_ms(gateway_now, RENEW_MS), renew);
}

/*
 * The caller must have permission to read the queue.  The permission to write
 * the key is checked here too, and not only when the command is applied, so
 * that a call without it never has an unknown result.
 */
static StoreError
check_access(Call *call, const Contender *place)
{
	ProtobufCBinaryData end = queue_end(place->prefix);
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);

	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_READ,
								   (const char *) place->prefix.data,
								   (uint32) place->prefix.len,
								   (const char *) end.data, (uint32) end.len);
	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_WRITE,
								   (const char *) place->key.data,
								   (uint32) place->key.len, NULL, 0);
	return error;
}

/*
 * contend() -- see contend.h.
 */
void
contend(Call *call, const Contest *contest, ProtobufCBinaryData name,
		int64 lease, ProtobufCBinaryData value)
{
	/* until the call owns it, an error frees it */
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum place in a queue",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Driver	   *driver = palloc0(sizeof(Driver));
	Contender  *place = &driver->place;
	StoreError	error;

	driver->context = context;
	driver->call = call;
	driver->contest = contest;
	contender_init(place, bytes_concat(name, "/", 1),
				   lease != 0 ? lease : member_new_lease_id());
	place->value = bytes_copy(value.data, value.len);
	place->sets_value = contest->sets_value;
	/* a client can name its lease in many calls */
	place->shared = lease != 0;
	place->ttl = lease != 0 ? 0 : OWN_LEASE_TTL;
	contender_begin(place, call_store());
	MemoryContextSwitchTo(old);

	error = check_access(call, place);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	MemoryContextSetParent(context, TopMemoryContext);
	call->state = driver;
	call_hold(call, (ssize_t) MemoryContextMemAllocated(context, true));
	if (lease == 0)
		timer_set(&driver->timer, clock_plus_ms(gateway_now, RENEW_MS), renew);
	drive(call, NULL);
}
