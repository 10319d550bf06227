/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Answers to watches: a page of events after the client's position.
 *
 * A position has one of these forms:
 *
 *   CLUSTER.REVISION        the client has all up to that revision
 *   CLUSTER.REVISION+N      and N changes of the next one
 *   CLUSTER.REVISION:KEY    it loads the keys, and has those before KEY
 *
 * A watch of the latest values leaves out each version that a newer one has
 * replaced, also during the load.  The newer one is still ahead of the
 * position.  So the client has the state of the store whenever it has reached
 * the end.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "json/base64.h"
#include "member/shmem/revision.h"
#include "queue/scan.h"
#include "settings/prefix.h"
#include "sql/poll/items.h"

/* For all events of a response, and for the JSON around one key */
#define PAGE_BYTES				((Size) 64 * 1024)
#define BULK_PAGE_BYTES			((Size) 512 * 1024)
#define KEY_OVERHEAD			100

/* snapshot_too_old, which newer versions of PostgreSQL do not define */
#define HISTORY_GONE			"72000"

typedef struct EventPage
{
	Poll	   *poll;
	const Quorum__PollWatch *watch;
	MemoryContext context;
	ProtobufCBinaryData key;
	ProtobufCBinaryData end;
	uint64		cluster;		/* of the position */
	StorePosition next;
	ProtobufCBinaryData load_from;	/* empty unless the keys are being loaded */
	List	   *events;
} EventPage;

static void
read_range(EventPage *page)
{
	const Quorum__PollWatch *watch = page->watch;

	if (watch->prefix && watch->range_end.len > 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("range_end and prefix cannot be given together")));
	page->key = watch->key;
	page->end = watch->range_end;
	if (watch->prefix && watch->key.len == 0)
		page->key = page->end = bytes_copy("", 1);
	else if (watch->prefix)
		page->end = queue_end(watch->key);
	if (page->key.len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	if (page->poll->prefix.len > 0)
		prefix_add_to_range(page->poll->prefix, &page->key, &page->end);
	if (Max(page->key.len, page->end.len) > STORE_MAX_KEY_BYTES)
		sql_raise(STORE_KEY_TOO_LARGE, 0, 0);
	poll_require_access(page->poll, false, page->key, page->end);
}

/* The key must not lead out of the range whose permission was checked */
static bool
parse_load_key(EventPage *page, const char *text)
{
	uint8	   *key = palloc(strlen(text) + 3);
	int64		len = base64_decode(text, strlen(text), key);
	int			order;

	if (len <= 0 || !page->watch->latest)
		return false;
	page->load_from = bytes_of(key, len);
	order = bytes_order(page->load_from, page->key);
	return order == 0 || (order > 0 && page->end.len > 0);
}

static bool
parse_position(EventPage *page, char *text)
{
	int64		revision;

	page->cluster = strtou64(text, &text, 16);
	if (*text != '.')
		return false;
	revision = strtoi64(text + 1, &text, 10);
	if (revision < 0 || revision == PG_INT64_MAX)
		return false;
	page->next.revision = revision + 1;
	if (*text == ':')
		return parse_load_key(page, text + 1);
	if (*text == '+')
		page->next.sub = strtoi64(text + 1, &text, 10);
	return *text == '\0' && page->next.sub >= 0;
}

static char *
format_position(const EventPage *page)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, WAKE_POSITION,
					 (unsigned long long) page->poll->awaited.cluster,
					 (long long) page->next.revision - 1);
	if (page->load_from.len > 0)
	{
		appendStringInfoChar(&text, ':');
		base64_append(&text, page->load_from.data, page->load_from.len);
	}
	else if (page->next.sub > 0)
		appendStringInfo(&text, "+" INT64_FORMAT, page->next.sub);
	return text.data;
}

/*
 * Pass the revisions that are known to have no events.  Returns why the watch
 * cannot go on from there, or NULL.
 */
static const char *
resume(EventPage *page, uint32 id)
{
	const Poll *poll = page->poll;
	int64		done = page->next.revision - 1;
	int64		quiet = done;

	/* a cluster gets its number just after it was founded */
	if ((page->cluster != 0 && page->cluster != poll->awaited.cluster) ||
		done + (page->next.sub > 0) > poll->source.revision)
		return "the cluster was replaced by one with another history";
	if (poll->direct && page->next.sub == 0)
		quiet = wake_quiet_until(id, watch_range_of(page->key, page->end),
								 quiet);
	quiet = member_skip_unchanged(quiet,
								  key_groups_of_range((char *) page->key.data,
													  page->key.len,
													  (char *) page->end.data,
													  page->end.len));
	quiet = Min(quiet, poll->source.revision);
	if (quiet > done)
		page->next = (StorePosition) {quiet + 1, 0};
	return page->next.revision < poll->source.compacted ?
		"requested revision has been compacted" : NULL;
}

/* Find where the page begins.  Returns false if the watch has ended. */
static bool
begin_page(EventPage *page, PollItem *item)
{
	const WatchSource *source = &page->poll->source;
	int64		since = page->watch->optional_since_case ? page->watch->since :
		source->revision;
	bool		is_new = item->asked->position[0] == '\0';
	const char *obstacle;

	if (is_new ? since < 0 : !parse_position(page, item->asked->position))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid position of a watch")));
	if (is_new && since > source->revision)
		sql_raise(STORE_FUTURE_REVISION, source->revision, source->compacted);
	if (is_new)
		page->next.revision = since + 1;
	obstacle = resume(page, item->asked->id);
	if (page->watch->latest && (is_new || obstacle != NULL))
	{
		item->answer.reset = true;
		page->next = (StorePosition) {source->revision + 1, 0};
		page->load_from = page->key;
	}
	else if (obstacle != NULL)
		poll_refuse(item, HISTORY_GONE, "compacted", obstacle);
	return !item->answered;
}

static Size
json_size(const Mvccpb__KeyValue *kv)
{
	if (kv == NULL)
		return 0;
	return (kv->key.len + kv->value.len) * 4 / 3 + KEY_OVERHEAD;
}

static Mvccpb__KeyValue *
copy_kv(const EventPage *page, const Mvccpb__KeyValue *kv)
{
	Mvccpb__KeyValue *copy;

	if (kv == NULL)
		return NULL;
	copy = palloc(sizeof(*copy));
	*copy = *kv;
	copy->key = prefix_remove(page->poll->prefix,
							  bytes_copy(kv->key.data, kv->key.len));
	copy->value = bytes_copy(kv->value.data, kv->value.len);
	return copy;
}

/* Returns false if the response has no room for the event */
static bool
add_event(EventPage *page, const Mvccpb__Event *event)
{
	Poll	   *poll = page->poll;
	Size		bytes = poll->event_bytes + json_size(event->kv) +
		json_size(event->prev_kv);
	MemoryContext old;
	Mvccpb__Event *copy;

	if (poll->request->bulk ?
		bytes > BULK_PAGE_BYTES && poll->event_bytes > 0 : bytes > PAGE_BYTES)
		return false;
	poll->event_bytes = bytes;
	old = MemoryContextSwitchTo(page->context);
	copy = palloc(sizeof(*copy));
	*copy = *event;
	copy->kv = copy_kv(page, event->kv);
	copy->prev_kv = copy_kv(page, event->prev_kv);
	page->events = lappend(page->events, copy);
	MemoryContextSwitchTo(old);
	return true;
}

/* StoreKvVisit */
static bool
load_key(const Mvccpb__KeyValue *kv, void *arg)
{
	EventPage  *page = arg;
	Mvccpb__Event event = MVCCPB__EVENT__INIT;

	event.kv = unconstify(Mvccpb__KeyValue *, kv);
	if (kv->mod_revision >= page->next.revision || add_event(page, &event))
		return true;
	page->load_from = bytes_copy_in(page->context, kv->key);
	return false;
}

static StoreError
load_keys(EventPage *page)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};

	range.key = page->load_from;
	range.range_end = page->end;
	range.revision = page->poll->source.revision;
	page->load_from.len = 0;
	return store_range(page->poll->source.tree, NULL, &range, false, load_key,
					   page, &info);
}

/* StoreKvVisit */
static bool
take_revision(const Mvccpb__KeyValue *kv, void *revision)
{
	*(int64 *) revision = kv->mod_revision;
	return true;
}

/* Is it known that a later event of the source replaces this one? */
static bool
is_replaced(const WatchSource *source, const Mvccpb__Event *event)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	int64		latest = 0;

	range.key = event->kv->key;
	range.revision = source->revision;
	range.keys_only = true;
	if (store_range(source->tree, NULL, &range, false, take_revision, &latest,
					&info) != STORE_OK)
		return false;
	return latest !=
		(watch_kind_of(event) == WATCH_PUT ? event->kv->mod_revision : 0);
}

/* StoreChangeReader.want */
static StoreWant
want_event(const char *key, uint32 key_len, void *arg)
{
	return ((EventPage *) arg)->watch->prev_kv ? STORE_EVENT_WITH_PREV :
		STORE_EVENT;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	EventPage  *page = arg;

	return (page->watch->latest && is_replaced(&page->poll->source, event)) ||
		add_event(page, event);
}

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	return clock_now() > ((EventPage *) arg)->poll->deadline;
}

static StoreError
read_page(EventPage *page)
{
	static const StoreChangeReader reader = {want_event, take_event,
		time_is_up};
	const WatchSource *source = &page->poll->source;
	StoreError	error = page->load_from.len > 0 ? load_keys(page) : STORE_OK;

	if (error != STORE_OK || page->load_from.len > 0 ||
		page->next.revision > source->revision)
		return error;
	return store_changes(source->tree, (char *) page->key.data, page->key.len,
						 (char *) page->end.data, page->end.len, &page->next,
						 source->revision, &reader, page);
}

void
watches_answer(Poll *poll, PollItem *item)
{
	Quorum__PollAnswer *answer = &item->answer;
	EventPage	page = {.poll = poll, .watch = item->asked->watch,
		.context = CurrentMemoryContext};
	ListCell   *lc;

	read_range(&page);
	if (!begin_page(&page, item) || !poll_read_holds(read_page(&page)))
		return;
	item->answered = true;
	answer->events = palloc(list_length(page.events) * sizeof(void *));
	foreach(lc, page.events)
		answer->events[answer->n_events++] = lfirst(lc);
	answer->position = format_position(&page);
	answer->revision = page.next.revision - 1;
	answer->more = page.load_from.len > 0 ||
		answer->revision < poll->source.revision;
	if (!answer->more)
		poll->awaited.watches[poll->awaited.nwatches++] = (WakeWatch) {
			.id = item->asked->id,
			.cursor = {watch_range_of(page.key, page.end), WATCH_ALL,
				page.watch->prev_kv, page.next, poll->source.history}};
}
