/*-------------------------------------------------------------------------
 *
 * watch_tell.c
 *	  The Watch service: messages to the clients.
 *
 * The hub provides packed events, and the same bytes are sent to all watches
 * that they concern.  Only the beginning of each response is made separately:
 * header, watch_id and fragment.
 *
 * As in etcd, a live watch gets one response for each revision, also if this
 * member has applied several at a time.  Clients may depend on that.  A watch
 * that catches up gets many revisions in a response.  A revision that the hub
 * tells in parts is sent as fragments, whether the watch asked for them or not.
 *
 * A watch whose client does not read gets no more events.  When the client
 * has read, the watch continues from the history of revisions.  A progress
 * notification that is due in the meantime is sent once, when there is room.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch/watch_tell.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"

#include "util/clock.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/services/watch/watch_int.h"
#include "settings/settings.h"

/* Tags of the fields of a WatchResponse that are packed here */
#define WATCH_ID_TAG			(2 << 3)
#define FRAGMENT_TAG			(7 << 3)

/* Largest size of header, watch_id and fragment */
#define HEAD_MAX				(HEADER_FIELD_MAX + 11 + 2)

/*
 * Once a stream has accepted a batch, it takes more of that batch until this
 * many bytes are queued.
 */
#define ADMITTED_MAX			(5 * HIGH_WATER_BYTES)

/*
 * etcd allows requests, and responses to be fragmented, to exceed the limit
 * by this much.
 */
#define FRAGMENT_OVERHEAD		(512 * 1024)

/* The streams whose request for progress has not been answered */
static dlist_head asking_streams = DLIST_STATIC_INIT(asking_streams);

/* ----------------------------------------------------------------
 *	Responses
 * ----------------------------------------------------------------
 */

static void
init_response(Etcdserverpb__WatchResponse *response,
			  Etcdserverpb__ResponseHeader *header, int64 revision, int64 id)
{
	etcdserverpb__watch_response__init(response);
	header_fill(header, revision);
	response->header = header;
	response->watch_id = id;
}

/*
 * watch_send_created() -- answer a request to create a watch.
 *
 * If it was not created, cancel_reason says why; otherwise it is NULL.
 */
void
watch_send_created(WatchStream *stream, int64 id, int64 revision,
				   const char *cancel_reason)
{
	Etcdserverpb__WatchResponse response;
	Etcdserverpb__ResponseHeader header;

	init_response(&response, &header, revision, id);
	response.created = true;
	if (cancel_reason != NULL)
	{
		response.canceled = true;
		response.cancel_reason = (char *) cancel_reason;
	}
	call_send(stream->call, &response.base);
}

/*
 * watch_send_canceled() -- tell the client that a watch is over; reason may
 * be NULL.
 */
void
watch_send_canceled(WatchStream *stream, int64 id, const char *reason)
{
	Etcdserverpb__WatchResponse response;
	Etcdserverpb__ResponseHeader header;

	init_response(&response, &header, header_revision(), id);
	response.canceled = true;
	if (reason != NULL)
		response.cancel_reason = (char *) reason;
	call_send(stream->call, &response.base);
}

static void
send_progress(WatchStream *stream, int64 id, int64 revision)
{
	Etcdserverpb__WatchResponse response;
	Etcdserverpb__ResponseHeader header;

	init_response(&response, &header, revision, id);
	call_send(stream->call, &response.base);
}

/* ----------------------------------------------------------------
 *	Events
 * ----------------------------------------------------------------
 */

/*
 * Packs the part of a response before its events.  Headers differ only by
 * their revision, which is mostly the same for successive watches, so the
 * last packed header is kept.
 */
static size_t
pack_head(uint8 *head, int64 revision, uint64 batch, int64 id, bool fragment)
{
	static uint8 header[HEADER_FIELD_MAX];
	static size_t header_len = 0;
	static int64 header_revision;
	static uint64 header_batch;
	uint64		rest = (uint64) id;
	size_t		len;

	if (header_len == 0 || header_revision != revision || header_batch != batch)
	{
		header_len = header_pack_field(revision, header);
		header_revision = revision;
		header_batch = batch;
	}
	memcpy(head, header, header_len);
	len = header_len;
	if (id != 0)
	{
		head[len++] = WATCH_ID_TAG;
		for (; rest > 127; rest >>= 7)
			head[len++] = (uint8) (rest & 127) | 128;
		head[len++] = (uint8) rest;
	}
	if (fragment)
	{
		head[len++] = FRAGMENT_TAG;
		head[len++] = 1;
	}
	Assert(len <= HEAD_MAX);
	return len;
}

/*
 * Sends some of the events, in a response of this revision.  Returns false if
 * there was not enough memory, which ends the stream.
 */
static bool
send_events(ClientWatch *watch, const HubEvents *events, int first, int n,
			int64 revision, bool fragment)
{
	uint8		head[HEAD_MAX];
	size_t		head_len = pack_head(head, revision, events->batch,
									 watch->id, fragment);
	SharedBytes *body = watch_events_joined(events, first, n);

	if (body == NULL)
	{
		errors_finish_with(watch->stream->call, &error_too_many_requests);
		return false;
	}
	call_send_packed(watch->stream->call, head, head_len, body);
	return true;
}

/*
 * Returns how many events, from number "first" to before "end", fit into a
 * response of this size; at least one.
 */
static int
count_fitting(const HubEvents *events, int first, int end, size_t size)
{
	size_t		len = HEAD_MAX;
	int			n = 0;

	while (first + n < end)
	{
		len += events->items[first + n]->len;
		if (n > 0 && len >= size)
			break;
		n++;
	}
	return n;
}

/*
 * Sends the events from number "first" to before "end" as one response, or as
 * its fragments.  None of these is larger than the limit for requests, unless
 * a single event is.  Returns false if the stream has ended.
 */
static bool
send_response(ClientWatch *watch, const HubEvents *events, int first, int end,
			  int64 revision)
{
	size_t		size = (size_t) setting_max_request_bytes + FRAGMENT_OVERHEAD;
	bool		open = events->open && end == events->n;

	if (!watch->fragment && !open)
		return send_events(watch, events, first, end - first, revision, false);
	while (first < end)
	{
		int			n = count_fitting(events, first, end, size);

		if (!send_events(watch, events, first, n, revision,
						 open || first + n < end))
			return false;
		first += n;
	}
	return true;
}

/* Notes whether the stream belongs to one watch, for the rest of a revision */
static void
set_open(WatchStream *stream, ClientWatch *watch)
{
	if (stream->open == watch)
		return;
	stream->open = watch;
	if (watch == NULL)
		watch_continue(stream);
	else
	{
		stream->paused = true;
		call_pause(stream->call);
	}
}

/* HubListener.events */
static void
tell_events(HubWatch *hub, const HubEvents *events, void *arg)
{
	ClientWatch *watch = arg;
	HubEvent  **items = events->items;
	bool		parts = events->open || watch->stream->open == watch;
	int			end;

	watch->told = true;
	set_open(watch->stream, events->open ? watch : NULL);
	if (events->n == 0)
		send_progress(watch->stream, watch->id, events->revision);
	else if (!parts && !(hub_is_synced(hub) &&
						 items[0]->position.revision > watch->created))
		(void) send_response(watch, events, 0, events->n, events->revision);
	else
	{
		for (int first = 0; first < events->n; first = end)
		{
			int64		revision = items[first]->position.revision;

			for (end = first + 1; end < events->n; end++)
			{
				if (items[end]->position.revision != revision)
					break;
			}
			if (!send_response(watch, events, first, end, revision))
				return;
		}
	}
}

/* HubListener.ended */
static void
tell_end(HubWatch *hub, CursorStatus why, void *arg)
{
	ClientWatch *watch = arg;
	WatchStream *stream = watch->stream;
	Etcdserverpb__WatchResponse response;
	Etcdserverpb__ResponseHeader header;

	if (why == CURSOR_DENIED)
		watch_send_canceled(stream, watch->id,
							watch_refusal_reason(watch->refusal));
	else
	{
		/* as in etcd, the header has no revision */
		init_response(&response, &header, 0, watch->id);
		response.canceled = true;
		response.compact_revision = watch_hub_compacted();
		call_send(stream->call, &response.base);
	}
	set_open(stream, NULL);
	watch_forget(watch);
	watch_end_if_empty(stream);
}

/* HubListener.permitted */
static bool
is_permitted(HubWatch *hub, const WatchRange *range, void *arg)
{
	ClientWatch *watch = arg;

	watch->refusal = watch_check_access(watch->stream->call,
										&watch->stream->user, false, range);
	return watch->refusal == STORE_OK;
}

/*
 * HubListener.ready.
 *
 * A stream that is ready for a batch takes the batch for all of its watches,
 * up to a limit.  Otherwise its watches would stop at many different
 * positions, and the hub would have to read the history for each of them
 * separately.
 */
static bool
is_ready(HubWatch *hub, uint64 batch, void *arg)
{
	WatchStream *stream = ((ClientWatch *) arg)->stream;

	if (stream->open != NULL && stream->open != arg)
		return false;
	if (batch == 0)
		return true;
	if (stream->admitted == batch &&
		call_queued_bytes(stream->call) < ADMITTED_MAX)
		return true;
	if (call_is_congested(stream->call))
		return false;
	stream->admitted = batch;
	return true;
}

const HubListener watch_listener = {
	.events = tell_events,
	.ended = tell_end,
	.ready = is_ready,
	.permitted = is_permitted
};

/* ----------------------------------------------------------------
 *	Progress
 * ----------------------------------------------------------------
 */

/*
 * Has the watch been told everything that the hub has read, and no more?  One
 * that begins in the future, or has just caught up, can be ahead.
 */
static bool
is_level(const ClientWatch *watch)
{
	return hub_is_synced(watch->hub) &&
		hub_cursor(watch->hub).next.revision - 1 == watch_hub_revision();
}

/*
 * Answers a request for progress, if that is possible now.
 *
 * The response says that all events up to its revision have been sent.  So it
 * has to wait until all watches of the stream have been told everything up to
 * the revision at which the client asked.  It is sent after their events.
 */
static void
try_progress(WatchStream *stream)
{
	int64		revision = stream->nwatches > 0 ? watch_hub_revision() :
		stream->progress_asked;
	dlist_iter	iter;

	if (revision < stream->progress_asked || stream->open != NULL ||
		call_is_congested(stream->call))
		return;
	dlist_foreach(iter, &stream->watches)
	{
		if (!is_level(dlist_container(ClientWatch, link, iter.cur)))
		{
			/* the next try need not look at the others */
			dlist_move_head(&stream->watches, iter.cur);
			return;
		}
	}
	stream->progress_asked = 0;
	dlist_delete(&stream->progress_link);
	send_progress(stream, NO_WATCH_ID, revision);
}

/*
 * watch_ask_progress() -- handle a client's request for progress.
 */
void
watch_ask_progress(WatchStream *stream)
{
	if (stream->progress_asked == 0)
		dlist_push_tail(&asking_streams, &stream->progress_link);
	stream->progress_asked = Max(watch_hub_look(), 1);
	try_progress(stream);
}

/*
 * watch_answer_progress() -- see watch_hub.h.
 */
void
watch_answer_progress(void)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &asking_streams)
		try_progress(dlist_container(WatchStream, progress_link, iter.cur));
}

static void notify_progress(Timer *timer);

/*
 * watch_start_notifying() -- set the timer for progress notifications.
 *
 * The interval is varied at random, so that streams that began together do
 * not all send at the same time.
 */
void
watch_start_notifying(WatchStream *stream)
{
	int			ms = setting_watch_progress_notify_interval;

	ms += (int) pg_prng_uint64_range(&pg_global_prng_state, 0, ms / 10);
	timer_set(&stream->notify_timer, clock_plus_ms(gateway_now, ms),
			  notify_progress);
}

/* Timer: notifies watches that were sent nothing since the last time */
static void
notify_progress(Timer *timer)
{
	WatchStream *stream = (WatchStream *) ((char *) timer -
										   offsetof(WatchStream, notify_timer));
	dlist_iter	iter;

	if (stream->nnotified == 0)
		return;
	dlist_foreach(iter, &stream->watches)
	{
		ClientWatch *watch = dlist_container(ClientWatch, link, iter.cur);

		if (watch->notified && !watch->told && is_level(watch) &&
			stream->open == NULL && !call_is_congested(stream->call))
			send_progress(stream, watch->id, watch_hub_revision());
		watch->told = false;
	}
	watch_start_notifying(stream);
}
