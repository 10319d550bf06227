/*-------------------------------------------------------------------------
 *
 * watch_items.c
 *	  The items of a poll that watch a range of keys.
 *
 * An answer is a page of the events after the client's position.  A position
 * has one of these forms:
 *
 *   CLUSTER.REVISION        the client has all up to that revision
 *   CLUSTER.REVISION+N      and N changes of the next one
 *   CLUSTER.REVISION:KEY    it loads the keys, and has those before KEY
 *
 * A watch with "latest" first loads all keys of its range.  It leaves out each
 * version that a newer one has replaced, also during the load.  The newer one is
 * still ahead of the position.  So the client has the state of the store
 * whenever it has reached the end.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/watch_items.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "json/base64.h"
#include "member/shmem/recent_changes.h"
#include "member/shmem/revision.h"
#include "settings/prefix.h"
#include "sql/poll/watch_items.h"

/* Limits for all events of a response, without and with "bulk" */
#define PAGE_BYTES				((Size) 64 * 1024)
#define BULK_PAGE_BYTES			((Size) 512 * 1024)

/* Estimated bytes of the JSON around one key and its value */
#define KEY_OVERHEAD			100

/* snapshot_too_old, which newer versions of PostgreSQL do not define */
#define SQLSTATE_HISTORY_GONE	"72000"

typedef struct EventPage
{
	Poll	   *poll;
	const Quorum__PollWatch *watch;
	MemoryContext context;		/* of the events */

	/* The range, with the session's prefix */
	ProtobufCBinaryData key;
	ProtobufCBinaryData end;

	/* The position */
	uint64		cluster;
	StorePosition next;
	ProtobufCBinaryData load_from;	/* empty unless the keys are being loaded */

	List	   *events;			/* of Mvccpb__Event */
} EventPage;

/* ---------- the range and the position ---------- */

/* Set page->key and page->end, and check that the role may read them. */
static void
parse_range(EventPage *page)
{
	const Quorum__PollWatch *watch = page->watch;

	if (watch->prefix && watch->range_end.len > 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("range_end and prefix cannot be given together")));
	page->key = watch->key;
	page->end = watch->range_end;
	if (watch->prefix && watch->key.len == 0)
	{
		/* etcd's notation for all keys */
		page->key = bytes_copy("\0", 1);
		page->end = page->key;
	}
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

/* Set page->load_from from its base64.  Returns false if that is invalid. */
static bool
parse_load_key(EventPage *page, const char *text)
{
	uint8	   *key = palloc(strlen(text) + 3);
	int64		len = base64_decode(text, strlen(text), key);
	bool		is_single_key = page->end.len == 0;
	int			order;

	if (len <= 0 || !page->watch->latest)
		return false;
	page->load_from = bytes_of(key, len);

	/* the key must not lead out of the range whose permission was checked */
	order = bytes_order(page->load_from, page->key);
	return is_single_key ? order == 0 : order >= 0;
}

/* Set the page's position from the client's.  Returns false if it is invalid. */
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

/* Move the position to the first change after a revision. */
static void
move_past(EventPage *page, int64 revision)
{
	page->next.revision = revision + 1;
	page->next.sub = 0;
}

static void
report_invalid_position(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("invalid position of a watch")));
}

/* Set the position of a watch that has none yet, from "since". */
static void
start_watch(EventPage *page)
{
	const WatchSource *source = &page->poll->source;
	int64		since = source->revision;

	if (page->watch->optional_since_case)
		since = page->watch->since;
	if (since < 0)
		report_invalid_position();
	if (since > source->revision)
		sql_raise(STORE_FUTURE_REVISION, source->revision, source->compacted);
	move_past(page, since);
}

/* Is the position one in the history of this cluster? */
static bool
is_in_history(const EventPage *page)
{
	int64		last_begun = page->next.revision - 1;

	if (page->next.sub > 0)
		last_begun++;

	/* a cluster gets its number just after it was founded */
	if (page->cluster != 0 && page->cluster != page->poll->awaited.cluster)
		return false;
	return last_begun <= page->poll->source.revision;
}

/*
 * Move the position past the revisions that are known to have no events for the
 * watch with this id.  It can then go on even if those were compacted.
 */
static void
skip_revisions_without_events(EventPage *page, uint32 id)
{
	const Poll *poll = page->poll;
	KeyGroups	groups = key_groups_of_range((char *) page->key.data,
											 page->key.len,
											 (char *) page->end.data,
											 page->end.len);
	int64		complete = page->next.revision - 1;
	int64		until = complete;

	if (poll->direct && page->next.sub == 0)
		until = wake_skip_unchanged(id, watch_range_of(page->key, page->end),
									until);
	until = member_skip_unchanged(until, groups);
	if (until + 1 < poll->source.compacted)
		until = recent_changes_skip(until, page->key, page->end);
	until = Min(until, poll->source.revision);
	if (until > complete)
		move_past(page, until);
}

/*
 * Find where the page begins.  If the history from there is gone, a watch with
 * "latest" starts over, and any other gets an error as its answer.
 */
static void
find_page_start(EventPage *page, PollItem *item)
{
	const WatchSource *source = &page->poll->source;
	bool		is_new = item->request->position[0] == '\0';
	const char *why_gone = NULL;

	if (is_new)
		start_watch(page);
	else if (!parse_position(page, item->request->position))
		report_invalid_position();

	if (!is_in_history(page))
		why_gone = "the cluster was replaced by one with another history";
	else
	{
		skip_revisions_without_events(page, item->request->id);
		if (page->next.revision < source->compacted)
			why_gone = "requested revision has been compacted";
	}

	if (page->watch->latest && (is_new || why_gone != NULL))
	{
		item->answer.reset = true;
		move_past(page, source->revision);
		page->load_from = page->key;
	}
	else if (why_gone != NULL)
		poll_fail_item(item, SQLSTATE_HISTORY_GONE, "compacted", why_gone);
}

/* ---------- the events ---------- */

/* About the bytes that a version takes in the response, with base64 */
static Size
json_size(const Mvccpb__KeyValue *kv)
{
	if (kv == NULL)
		return 0;
	return (kv->key.len + kv->value.len) * 4 / 3 + KEY_OVERHEAD;
}

/* A copy for the client, without the session's prefix; NULL for NULL */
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

static bool
response_has_room(const Poll *poll, Size bytes)
{
	if (!poll->request->bulk)
		return poll->event_bytes + bytes <= PAGE_BYTES;

	/* with "bulk", the first event may have any size */
	return poll->event_bytes == 0 ||
		poll->event_bytes + bytes <= BULK_PAGE_BYTES;
}

/* Copy an event to the page.  Returns false if the response has no room. */
static bool
add_event(EventPage *page, const Mvccpb__Event *event)
{
	Size		bytes = json_size(event->kv) + json_size(event->prev_kv);
	MemoryContext old;
	Mvccpb__Event *copy;

	if (!response_has_room(page->poll, bytes))
		return false;
	page->poll->event_bytes += bytes;
	old = MemoryContextSwitchTo(page->context);
	copy = palloc(sizeof(*copy));
	*copy = *event;
	copy->kv = copy_kv(page, event->kv);
	copy->prev_kv = copy_kv(page, event->prev_kv);
	page->events = lappend(page->events, copy);
	MemoryContextSwitchTo(old);
	return true;
}

/* StoreKvVisit: add a key as a put, or stop and note where the load goes on */
static bool
load_key(const Mvccpb__KeyValue *kv, void *arg)
{
	EventPage  *page = arg;
	Mvccpb__Event event = MVCCPB__EVENT__INIT;

	/* a version that is newer than the position comes later, as an event */
	if (kv->mod_revision >= page->next.revision)
		return true;
	event.kv = unconstify(Mvccpb__KeyValue *, kv);
	if (add_event(page, &event))
		return true;
	page->load_from = bytes_copy_in(page->context, kv->key);
	return false;
}

/* Add the keys from page->load_from on, which is empty if all of them fit. */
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
get_mod_revision(const Mvccpb__KeyValue *kv, void *revision)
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
	int64		latest = 0;		/* stays so if the key is missing */
	StoreError	error;

	range.key = event->kv->key;
	range.revision = source->revision;
	range.keys_only = true;
	error = store_range(source->tree, NULL, &range, false, get_mod_revision,
						&latest, &info);
	if (error != STORE_OK)
		return false;
	if (watch_kind_of(event) == WATCH_DELETE)
		return latest != 0;
	return latest != event->kv->mod_revision;
}

/* StoreChangeReader.want */
static StoreWant
want_event(const char *key, uint32 key_len, void *arg)
{
	const EventPage *page = arg;

	return page->watch->prev_kv ? STORE_EVENT_WITH_PREV : STORE_EVENT;
}

/* StoreChangeReader.visit */
static bool
visit_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	EventPage  *page = arg;

	if (page->watch->latest && is_replaced(&page->poll->source, event))
		return true;
	return add_event(page, event);
}

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	const EventPage *page = arg;

	return clock_now() > page->poll->deadline;
}

/* Fill the page, first with keys and then with events, and move its position. */
static StoreError
read_page(EventPage *page)
{
	static const StoreChangeReader reader = {
		.want = want_event, .visit = visit_event, .enough = time_is_up
	};
	const WatchSource *source = &page->poll->source;

	if (page->load_from.len > 0)
	{
		StoreError	error = load_keys(page);

		if (error != STORE_OK || page->load_from.len > 0)
			return error;
	}
	if (page->next.revision > source->revision)
		return STORE_OK;
	return store_changes(source->tree, (char *) page->key.data, page->key.len,
						 (char *) page->end.data, page->end.len, &page->next,
						 source->revision, &reader, page);
}

/* Have the client notified of the events after the page. */
static void
await_events(const EventPage *page, uint32 id)
{
	WakeRequest *awaited = &page->poll->awaited;
	WakeWatch  *watch = &awaited->watches[awaited->nwatches++];

	watch->id = id;
	watch->cursor.range = watch_range_of(page->key, page->end);
	watch->cursor.kinds = WATCH_ALL;
	watch->cursor.prev_kv = page->watch->prev_kv;
	watch->cursor.next = page->next;
	watch->cursor.history = page->poll->source.history;
}

void
watch_item_answer(Poll *poll, PollItem *item)
{
	Quorum__PollAnswer *answer = &item->answer;
	EventPage	page = {0};
	ListCell   *lc;

	page.poll = poll;
	page.watch = item->request->watch;
	page.context = CurrentMemoryContext;
	parse_range(&page);
	find_page_start(&page, item);
	if (item->answered)
		return;
	if (!poll_check_read(read_page(&page)))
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
		await_events(&page, item->request->id);
}
