/*-------------------------------------------------------------------------
 *
 * watch.c
 *	  The Watch service: streams, and the requests of their clients.
 *
 * A stream has any number of watches, which the client identifies by their
 * ids. Requests are executed and answered in the order in which they arrive.
 * The events come from the hub later in the turn of the event loop, so a
 * watch's "created" response always precedes its first event.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch/watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "gateway/services/services.h"
#include "gateway/services/watch/watch_int.h"
#include "util/secret_hash.h"
#include "settings/settings.h"
#include "util/share.h"
#include "store/mvcc/encoding.h"

/* The hash table of a stream's watches by id */
typedef struct WatchId
{
	int64		id;
	ClientWatch *watch;
	char		status;
} WatchId;

#define SH_PREFIX		watch_ids
#define SH_ELEMENT_TYPE WatchId
#define SH_KEY_TYPE		int64
#define SH_KEY			id
#define SH_HASH_KEY(tb, key)	secret_hash_id(key)
#define SH_EQUAL(tb, a, b)		((a) == (b))
#define SH_SCOPE		static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

static dlist_head watch_streams = DLIST_STATIC_INIT(watch_streams);

static ClientWatch *
watch_find(WatchStream *stream, int64 id)
{
	WatchId    *entry = watch_ids_lookup(stream->ids, id);

	return entry != NULL ? entry->watch : NULL;
}

/*
 * watch_forget() -- free a watch; the caller ends it in the hub.
 */
void
watch_forget(ClientWatch *watch)
{
	WatchStream *stream = watch->stream;

	call_hold(stream->call, -(ssize_t) GetMemoryChunkSpace(watch->hub));
	if (watch->notified)
		stream->nnotified--;
	stream->nwatches--;
	dlist_delete(&watch->link);
	(void) watch_ids_delete(stream->ids, watch->id);
	pfree(watch);
}

static WatchStream *
begin_stream(Call *call)
{
	WatchStream *stream = MemoryContextAllocZero(call->context,
												 sizeof(WatchStream));

	stream->call = call;
	stream->ids = watch_ids_create(call->context, 1, NULL);
	dlist_init(&stream->watches);
	dlist_push_tail(&watch_streams, &stream->link);
	call->state = stream;
	return stream;
}

/* ----------------------------------------------------------------
 *	Requests
 * ----------------------------------------------------------------
 */

/*
 * Sets what a request wants.  As in etcd, an empty key means the first
 * possible key.
 */
static void
set_cursor(const Etcdserverpb__WatchCreateRequest *request, WatchCursor *cursor)
{
	WatchRange *range = &cursor->range;

	range->key = (const char *) request->key.data;
	range->key_len = (uint32) request->key.len;
	if (range->key_len == 0)
	{
		/* one zero byte: the terminator of the string */
		range->key = "";
		range->key_len = 1;
	}
	range->end = (const char *) request->range_end.data;
	range->end_len = (uint32) request->range_end.len;
	cursor->kinds = WATCH_ALL;
	cursor->prev_kv = request->prev_kv;
	for (size_t i = 0; i < request->n_filters; i++)
	{
		if (request->filters[i] ==
			ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT)
			cursor->kinds &= ~WATCH_PUT;
		if (request->filters[i] ==
			ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE)
			cursor->kinds &= ~WATCH_DELETE;
	}
}

/* Callers without a name are told apart by their addresses */
static bool
have_same_owner(const Call *a, const Call *b)
{
	return a->application == b->application &&
		(a->application != APPLICATION_UNNAMED ||
		 call_client(a) == call_client(b));
}

static int
count_watches_of_owner(const Call *call)
{
	int			n = 0;
	dlist_iter	iter;

	dlist_foreach(iter, &watch_streams)
	{
		WatchStream *stream = dlist_container(WatchStream, link, iter.cur);

		if (have_same_owner(stream->call, call))
			n += stream->nwatches;
	}
	return n;
}

/*
 * Is there a place for one more watch?  Each owner has a share (share.h).  Its
 * watches are counted only when that could be exceeded.
 */
static bool
may_watch(const WatchStream *stream)
{
	int64		unused = (int64) setting_max_client_watches - watch_hub_count();

	return share_allows(watch_hub_count(), unused, SHARE_MULTIPLE) ||
		share_allows(count_watches_of_owner(stream->call), unused,
					 SHARE_MULTIPLE);
}

/* The cancel_reason for a lack of permission, with etcd's texts */
const char *
watch_refusal_reason(StoreError error)
{
	switch (error)
	{
		case STORE_INVALID_AUTH_TOKEN:
			return "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
		case STORE_AUTH_OLD_REVISION:
			return "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old";
		case STORE_USER_EMPTY:
			return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
		default:
			return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
	}
}

/*
 * Returns why a watch cannot be created, with etcd's texts and in etcd's
 * order of checks, or NULL if it can.
 */
static const char *
find_obstacle(WatchStream *stream,
			  const Etcdserverpb__WatchCreateRequest *request,
			  const WatchRange *range)
{
	StoreError	error = watch_check_access(stream->call, &stream->user, true,
										   range);

	if (error != STORE_OK)
		return watch_refusal_reason(error);
	if (request->start_revision < 0)
		return "etcdserver: mvcc: required revision has been compacted";
	if (watch_range_is_empty(range))
		return "mvcc: watcher range is empty";
	if (request->watch_id != 0 && watch_find(stream, request->watch_id) != NULL)
		return "mvcc: duplicate watch ID provided on the WatchStream";
	if (may_watch(stream))
		return NULL;
	usage_add(stream->call->application, USAGE_REFUSALS, 1);
	return "rpc error: code = ResourceExhausted desc = etcdserver: too many requests";
}

static int64
choose_id(WatchStream *stream, int64 wanted)
{
	if (wanted != 0)
		return wanted;
	while (watch_find(stream, stream->next_id) != NULL)
		stream->next_id++;
	return stream->next_id++;
}

static void
create_watch(WatchStream *stream,
			 const Etcdserverpb__WatchCreateRequest *request)
{
	int64		revision = watch_hub_look();
	ClientWatch *watch;
	WatchCursor cursor;
	const char *obstacle;
	bool		found;

	set_cursor(request, &cursor);
	obstacle = find_obstacle(stream, request, &cursor.range);
	if (obstacle != NULL)
	{
		watch_send_created(stream, NO_WATCH_ID, revision, obstacle);
		return;
	}

	watch = MemoryContextAllocZero(stream->call->context, sizeof(ClientWatch));
	watch->stream = stream;
	watch->id = choose_id(stream, request->watch_id);
	watch->created = revision;
	watch->fragment = request->fragment;
	watch->notified = request->progress_notify;
	watch_ids_insert(stream->ids, watch->id, &found)->watch = watch;
	Assert(!found);

	/* the first event comes after the revision in the response */
	watch->hub = watch_hub_add(&cursor, request->start_revision > 0 ?
							   request->start_revision : revision + 1,
							   &watch_listener, watch);
	call_hold(stream->call, (ssize_t) GetMemoryChunkSpace(watch->hub));
	dlist_push_tail(&stream->watches, &watch->link);
	stream->nwatches++;
	if (watch->notified && stream->nnotified++ == 0)
		watch_start_notifying(stream);
	watch_send_created(stream, watch->id, revision, NULL);
}

static void
cancel_watch(WatchStream *stream, int64 id)
{
	ClientWatch *watch = watch_find(stream, id);
	HubWatch   *hub;

	if (watch == NULL)
		return;					/* as in etcd, no response */
	hub = watch->hub;
	watch_forget(watch);
	hub_unwatch(hub);
	watch_send_canceled(stream, id, NULL);
}

/* ----------------------------------------------------------------
 *	The method
 * ----------------------------------------------------------------
 */

static void
watch_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__WatchRequest *request =
		(const Etcdserverpb__WatchRequest *) message;
	WatchStream *stream = call->state;

	if (stream == NULL)
		stream = begin_stream(call);

	switch (request->request_union_case)
	{
		case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
			create_watch(stream, request->create_request);
			break;
		case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
			cancel_watch(stream, request->cancel_request->watch_id);
			break;
		case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
			watch_ask_progress(stream);
			break;
		default:
			/* as in etcd, unknown requests are ignored */
			break;
	}

	/*
	 * Stop reading requests from a client that does not read its responses,
	 * so that these cannot fill the memory.
	 */
	if (!stream->paused && call_is_congested(call))
	{
		stream->paused = true;
		call_pause(call);
	}
}

/*
 * watch_continue() -- go on with what had to wait for the client to read, or
 * for the last fragment of a revision.
 */
void
watch_continue(WatchStream *stream)
{
	dlist_iter	iter;

	if (stream->open != NULL)
	{
		hub_resume(stream->open->hub);
		return;
	}
	dlist_foreach(iter, &stream->watches)
		hub_resume(dlist_container(ClientWatch, link, iter.cur)->hub);
	if (stream->paused)
	{
		stream->paused = false;
		call_resume(stream->call);
	}
}

/*
 * watch_end_if_empty() -- end a stream of JSON that has no watch left, and can
 * get none.  Patroni 3.0 ignores a cancellation, and would wait on it forever.
 */
void
watch_end_if_empty(WatchStream *stream)
{
	if (stream->call->json && stream->half_closed && stream->nwatches == 0 &&
		stream->progress_asked == 0)
		call_finish(stream->call, GRPC_OK, NULL);
}

static void
watch_half_closed(Call *call)
{
	WatchStream *stream = call->state;

	if (stream == NULL)
		return;
	stream->half_closed = true;
	watch_end_if_empty(stream);
}

static void
watch_drained(Call *call)
{
	if (call->state != NULL)
		watch_continue(call->state);
}

static void
watch_ended(Call *call)
{
	WatchStream *stream = call->state;
	dlist_iter	iter;

	if (stream == NULL)
		return;
	dlist_foreach(iter, &stream->watches)
		hub_unwatch(dlist_container(ClientWatch, link, iter.cur)->hub);
	if (stream->progress_asked != 0)
		dlist_delete(&stream->progress_link);
	timer_clear(&stream->notify_timer);
	dlist_delete(&stream->link);
	call->state = NULL;
}

const Method watch_methods[] = {
	{
		.path = "/etcdserverpb.Watch/Watch",
		.json_paths = {"/watch"},
		.request = &etcdserverpb__watch_request__descriptor,
		.response = &etcdserverpb__watch_response__descriptor,
		.client_streams = true,
		.server_streams = true,
		.message = watch_message,
		.half_closed = watch_half_closed,
		.drained = watch_drained,
		.ended = watch_ended,
		.follows_store = true
	},
	{.path = NULL}
};
