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
 *	  src/gateway/services/locks/observe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/kv.h"
#include "gateway/services/locks/observe.h"
#include "gateway/services/watch/watch_hub.h"
#include "queue/scan.h"

#include "v3electionpb.pb-c.h"

typedef struct Observer
{
	Request		request;
	Call	   *call;
	QueueScan	scan;			/* of the election's keys */
	/*
	 * The watch of the leader's key, or of the prefix if there is no leader.
	 * NULL if the leader has to be read from the store.
	 */
	HubWatch   *watch;
	bool		has_leader;
	WatchUser	user;
} Observer;

static void look(Call *call, void *arg);

static WatchRange
queue_range(const Observer *observer)
{
	return watch_range_of(observer->scan.request.key,
						  observer->scan.request.range_end);
}

/* Checks whether the caller may read the keys of the election. */
static StoreError
check_access(Observer *observer)
{
	WatchRange	range = queue_range(observer);

	return watch_check_access(observer->call, &observer->user, false, &range);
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
	if (observer->call->method->server_streams)
		call_send(observer->call, &response.base);
	else
		call_reply(observer->call, &response.base);
}

static void
look_later(Call *call)
{
	call_run_later(call, look, NULL);
}

/* HubListener.permitted */
static bool
observe_permitted(HubWatch *watch, const WatchRange *range, void *arg)
{
	return check_access(arg) == STORE_OK;
}

/* HubListener.ended: check the permission, and read the leader again */
static void
observe_lost(HubWatch *watch, CursorStatus why, void *arg)
{
	Observer   *observer = arg;

	observer->watch = NULL;
	look_later(observer->call);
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
		cursor.range = queue_range(observer);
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
			look_later(observer->call);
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

/* call_run_later(): reads a slice of the queue, to find the current leader */
static void
look(Call *call, void *arg)
{
	Observer   *observer = call->state;
	const QueueSummary *seen = &observer->scan.seen;
	Mvccpb__KeyValue *kv = NULL;
	StoreError	error = check_access(observer);

	Assert(observer->watch == NULL);
	if (error == STORE_OK)
		error = queue_scan_first(&observer->scan, call_store(), NULL,
								 KV_SLICE_USEC, &kv);
	if (error != STORE_OK)
		errors_finish(call, error);
	else if (!seen->done)
		look_later(call);
	else
	{
		if (kv != NULL)
			send_leader(observer, kv, seen->revision);
		if (call->method->server_streams)
			watch_from(observer, kv != NULL ? &kv->key : NULL,
					   seen->revision + 1);
		else if (kv == NULL)
			call_finish(call, GRPC_UNKNOWN, "election: no leader");
	}
}

void
observe_message(Call *call, const ProtobufCMessage *message)
{
	const V3electionpb__LeaderRequest *request =
		(const V3electionpb__LeaderRequest *) message;
	Observer   *observer = request_new(call, sizeof(Observer));
	MemoryContext old = MemoryContextSwitchTo(call->context);

	observer->call = call;
	queue_scan_init(&observer->scan, bytes_concat(request->name, "/", 1),
					QUEUE_END, 1);
	MemoryContextSwitchTo(old);
	request_barrier(call, look_later);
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

	request_ended(call);
	if (observer != NULL && observer->watch != NULL)
		hub_unwatch(observer->watch);
	call->state = NULL;
}
