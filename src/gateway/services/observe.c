/*-------------------------------------------------------------------------
 *
 * observe.c
 *	  Election.Observe: streams each value that a leader proclaims.
 *
 * While there is a leader, its key is watched.  Each put is sent to the
 * client. When the key is deleted, the next leader is read from the store.
 * While there is no leader, the prefix is watched for the first key that is
 * created.
 *
 * Each watch begins at the revision after the read that led to it, so no
 * change is missed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/observe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/contend.h"
#include "gateway/services/observe.h"
#include "gateway/services/watch_hub.h"

#include "v3electionpb.pb-c.h"

typedef struct Observer
{
	Call	   *call;
	MemberCall *pending;
	ProtobufCBinaryData prefix;
	/*
	 * The watch of the leader's key, or of the prefix if there is no leader.
	 * NULL if the leader has to be read from the store.
	 */
	HubWatch   *watch;
	bool		looking;		/* the leader is being read */
	bool		has_leader;
	const char *user;			/* NULL if not known yet */
} Observer;

static void look(Call *call, void *arg);

/* Checks whether the caller may read the keys with this prefix. */
static StoreError
check_access(Call *call, const char **user, ProtobufCBinaryData prefix)
{
	WatchRange	range = watch_range_of(prefix, queue_end(prefix));

	return watch_check_access(call, user, false, &range);
}

bool
observe_is_permitted(Call *call, ProtobufCBinaryData prefix)
{
	const char *user = NULL;
	StoreError	error = check_access(call, &user, prefix);

	if (error == STORE_OK)
		return true;
	contend_fail_store(call, error);
	return false;
}

/* ----------------------------------------------------------------
 *	Watching
 * ----------------------------------------------------------------
 */

static void
send_leader(Observer *observer, Mvccpb__KeyValue *kv, int64 revision)
{
	V3electionpb__LeaderResponse response = V3ELECTIONPB__LEADER_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, revision);
	response.header = &header;
	response.kv = kv;
	call_send(observer->call, &response.base);
}

static void
look_later(Observer *observer)
{
	call_run_later(observer->call, look, NULL);
}

/* HubListener.permitted */
static bool
observe_permitted(HubWatch *watch, const WatchRange *range, void *arg)
{
	Observer   *observer = arg;

	return check_access(observer->call, &observer->user,
						observer->prefix) == STORE_OK;
}

/* HubListener.ended: check the permission, and read the leader again */
static void
observe_lost(HubWatch *watch, CursorStatus why, void *arg)
{
	Observer   *observer = arg;

	observer->watch = NULL;
	look_later(observer);
}

/* HubListener.ready */
static bool
observe_ready(HubWatch *watch, uint64 batch, void *arg)
{
	return !call_is_congested(((Observer *) arg)->call);
}

static void observe_events(HubWatch *watch, const HubEvents *events, void *arg);

static const HubListener observe_listener = {
	.events = observe_events,
	.ended = observe_lost,
	.permitted = observe_permitted,
	.ready = observe_ready
};

/*
 * Watches the leader's key, or the prefix if there is no leader.
 */
static void
watch_from(Observer *observer, ProtobufCBinaryData *leader, int64 revision)
{
	WatchCursor cursor = {.kinds = leader != NULL ? WATCH_ALL : WATCH_PUT};

	observer->has_leader = leader != NULL;
	if (leader != NULL)
		cursor.range = watch_range_of(*leader, bytes_of(NULL, 0));
	else
		cursor.range = watch_range_of(observer->prefix,
									  queue_end(observer->prefix));
	observer->watch = watch_hub_add(&cursor, revision, &observe_listener,
									observer);
}

/* HubListener.events */
static void
observe_events(HubWatch *watch, const HubEvents *events, void *arg)
{
	Observer   *observer = arg;
	int			i;

	for (i = 0; i < events->n; i++)
	{
		Mvccpb__Event *event = watch_event_unpack(events->items[i]);

		if (event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE)
		{
			hub_unwatch(watch);
			observer->watch = NULL;
			look_later(observer);
			return;
		}
		send_leader(observer, event->kv,
					observer->has_leader ? events->revision :
					event->kv->mod_revision);
		if (!observer->has_leader)
		{
			/* the first key to be created is the leader's */
			hub_unwatch(watch);
			watch_from(observer, &event->kv->key, event->kv->mod_revision + 1);
			return;
		}
	}
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

/* contend_read_first() */
static void
found_leader(Call *call, Mvccpb__KeyValue *kv, int64 revision)
{
	Observer   *observer = call->state;

	observer->looking = false;
	if (kv != NULL)
		send_leader(observer, kv, revision);
	watch_from(observer, kv != NULL ? &kv->key : NULL, revision + 1);
}

/* call_run_later(): reads the current leader from the store */
static void
look(Call *call, void *arg)
{
	Observer   *observer = call->state;
	StoreError	error;

	if (observer->watch != NULL || observer->looking)
		return;
	error = check_access(call, &observer->user, observer->prefix);
	if (error != STORE_OK)
	{
		contend_fail_store(call, error);
		return;
	}
	observer->looking = true;
	contend_read_first(call, observer->prefix, found_leader);
}

/* MemberCallDone */
static void
barrier_passed(MemberCallOutcome outcome, Quorum__Result *result,
			   const char *answer, uint32 answer_len, void *arg)
{
	Observer   *observer = arg;

	observer->pending = NULL;
	if (outcome != MEMBER_CALL_DONE)
		contend_fail_outcome(observer->call, outcome);
	else
		look_later(observer);
}

void
observe_message(Call *call, const ProtobufCMessage *message)
{
	const V3electionpb__LeaderRequest *request =
		(const V3electionpb__LeaderRequest *) message;
	MemoryContext old;
	Observer   *observer;

	old = MemoryContextSwitchTo(call->context);
	observer = palloc0(sizeof(Observer));
	observer->call = call;
	observer->prefix = contend_prefix(request->name);
	MemoryContextSwitchTo(old);
	call->state = observer;
	observer->pending = member_call_read(gateway_requests, -1, barrier_passed,
										 observer);
}

void
observe_drained(Call *call)
{
	Observer   *observer = call->state;

	if (observer != NULL && observer->watch != NULL)
		hub_resume(observer->watch);
}

void
observe_ended(Call *call)
{
	Observer   *observer = call->state;

	if (observer == NULL)
		return;
	if (observer->pending != NULL)
		member_call_abandon(observer->pending);
	if (observer->watch != NULL)
		hub_unwatch(observer->watch);
	call->state = NULL;
}
