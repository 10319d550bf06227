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
 * that catches up gets many revisions in a response.
 *
 * A watch whose client does not read gets no more events.  When the client
 * has read, the watch continues from the history of revisions.  A progress
 * notification that is due in the meantime is sent once, when there is room.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch_tell.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"

#include "clock.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/services/watch_int.h"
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
#define ADMITTED_MAX			(5 * CALL_HIGH_WATER)

/*
 * etcd allows requests, and responses to be fragmented, to exceed the limit
 * by this much.
 */
#define FRAGMENT_OVERHEAD		(512 * 1024)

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
	SharedBytes *body = hub_events_packed(events, first, n);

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
		len += hub_event_size(events, first + n);
		if (n > 0 && len >= size)
			break;
		n++;
	}
	return n;
}

/*
 * Sends the events from number "first" to before "end".  If the watch asked for
 * fragments, no response is larger than the limit for requests, unless a single
 * event is.  Returns false if the stream has ended.
 */
static bool
send_whole(ClientWatch *watch, const HubEvents *events, int first, int end,
		   int64 revision)
{
	size_t		size = (size_t) setting_max_request_bytes + FRAGMENT_OVERHEAD;

	if (!watch->fragment)
		return send_events(watch, events, first, end - first, revision, false);
	while (first < end)
	{
		int			n = count_fitting(events, first, end, size);

		if (!send_events(watch, events, first, n, revision, first + n < end))
			return false;
		first += n;
	}
	return true;
}

/*
 * Sends each revision in a response of its own.
 */
static void
send_revisions(ClientWatch *watch, const HubEvents *events)
{
	int			first = 0;

	while (first < events->n)
	{
		int64		revision = hub_event_revision(events, first);
		int			end = first + 1;

		while (end < events->n && hub_event_revision(events, end) == revision)
			end++;
		if (!send_whole(watch, events, first, end, revision))
			return;
		first = end;
	}
}

/* HubListener.events */
static void
tell_events(HubWatch *hub, const HubEvents *events, void *arg)
{
	static uint64 seen_batch = 0;
	static uint64 rights;
	ClientWatch *watch = arg;

	/* use permissions that are not older than the events */
	if (events->batch != seen_batch)
	{
		rights = watch_rights(hub_store());
		seen_batch = events->batch;
	}
	if (rights != watch->permitted)
	{
		const char *denied = watch_check_rights(watch, hub_store(), rights);

		if (denied != NULL)
		{
			WatchStream *stream = watch->stream;
			int64		id = watch->id;

			watch_forget(watch);
			hub_unwatch(hub);
			watch_send_canceled(stream, id, denied);
			return;
		}
	}

	watch->told = true;
	watch->stream->told = Max(watch->stream->told, events->revision);
	if (watch->live)
		send_revisions(watch, events);
	else
		(void) send_whole(watch, events, 0, events->n, events->revision);
}

/* HubListener.compacted */
static void
tell_compacted(HubWatch *hub, int64 compact_revision, void *arg)
{
	ClientWatch *watch = arg;
	WatchStream *stream = watch->stream;
	Etcdserverpb__WatchResponse response;
	Etcdserverpb__ResponseHeader header;

	/* as in etcd, the header has no revision */
	init_response(&response, &header, 0, watch->id);
	response.canceled = true;
	response.compact_revision = compact_revision;
	watch_forget(watch);
	call_send(stream->call, &response.base);
	watch_try_progress(stream);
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

	if (stream->admitted == batch &&
		call_queued_bytes(stream->call) < ADMITTED_MAX)
		return true;
	if (call_is_congested(stream->call))
		return false;
	stream->admitted = batch;
	return true;
}

/* HubListener.synced */
static void
note_synced(HubWatch *hub, bool synced, void *arg)
{
	ClientWatch *watch = arg;
	WatchStream *stream = watch->stream;

	watch->live = synced;
	stream->nunsynced += synced ? -1 : 1;
	if (synced)
		stream->told = Max(stream->told, hub_watch_told(hub));
	Assert(stream->nunsynced >= 0 && stream->nunsynced <= stream->nwatches);
	if (stream->nunsynced == 0)
		watch_try_progress(stream);
}

const HubListener watch_listener = {
	.events = tell_events,
	.compacted = tell_compacted,
	.ready = is_ready,
	.synced = note_synced
};

/* ----------------------------------------------------------------
 *	Progress
 * ----------------------------------------------------------------
 */

static void
progress_reached(HubMoment *moment)
{
	watch_try_progress((WatchStream *) ((char *) moment -
										offsetof(WatchStream,
												 progress_moment)));
}

/*
 * watch_try_progress() -- answer a request for progress, if that is possible
 * now.
 *
 * The response says that all events up to its revision have been sent.  So it
 * has to wait until all watches of the stream have been told everything up to
 * the revision at which the client asked.  It is sent after their events.
 */
void
watch_try_progress(WatchStream *stream)
{
	int64		revision = stream->progress_asked;

	if (revision == 0 || stream->nunsynced > 0 ||
		call_is_congested(stream->call))
		return;
	if (stream->nwatches > 0)
	{
		/*
		 * A watch that has just caught up may have been told more than the
		 * others. Progress must not go back.
		 */
		revision = Max(revision, stream->told);
		if (hub_revision() < revision)
		{
			hub_await(&stream->progress_moment, revision, progress_reached);
			return;
		}
		revision = hub_revision();
	}
	stream->progress_asked = 0;
	hub_await_no_more(&stream->progress_moment);
	send_progress(stream, NO_WATCH_ID, revision);
}

/*
 * watch_ask_progress() -- handle a client's request for progress.
 */
void
watch_ask_progress(WatchStream *stream)
{
	int64		revision;
	int64		compacted;

	store_read_revisions(call_store(), &revision, &compacted);
	stream->progress_asked = Max(stream->progress_asked, revision);
	watch_try_progress(stream);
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

		if (watch->notified && !watch->told && hub_is_synced(watch->hub) &&
			!call_is_congested(stream->call))
			send_progress(stream, watch->id, hub_watch_told(watch->hub));
		watch->told = false;
	}
	watch_start_notifying(stream);
}
