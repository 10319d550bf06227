/*-------------------------------------------------------------------------
 *
 * relay.c
 *	  The relay: the source of events on a proxy.
 *
 * A proxy has no store.  Its notifier gets pages of events from a member
 * instead, which pull.c serves there.  Each request names the position, and all
 * members number their changes alike.  So a failure only delays the events.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/relay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "util/clock.h"
#include "sql/notify/payload.h"
#include "sql/notify/registry.h"
#include "sql/notify/relay.h"
#include "proxy/connection.h"
#include "sql/sql.h"
#include "watch/hub.h"

/*
 * Longest wait on the member.  Only a new revision ends it earlier, so a new
 * watch that starts in the past can wait that long.
 */
#define LONG_POLL_MS			200

/* Pause after an error */
#define ASK_AGAIN_MS			1000

/* Pages that are kept; each group can have one */
#define MAX_PAGES				8

/* A response whose events a group has not all taken yet */
typedef struct RelayPage
{
	MemoryContext context;
	uint64		version;		/* of the group's ranges */
	StorePosition position;		/* of the group */
	const Quorum__PullResponse *response;
	size_t		taken;			/* events */
} RelayPage;

typedef struct Relay
{
	WatchSource heard;			/* last from a member; revision 0: nothing */
	uint64		rights;			/* as the member has numbered them */
	uint64		recheck;		/* as the hub sees them: any change makes it
								 * ask relay_permitted() again */
	uint64		sent_version;	/* the newest ranges that a member has got */
	List	   *pages;			/* in TopMemoryContext */
	ClockTime	retry_at;
	int			reported;		/* SQLSTATE of the last error in the log */
} Relay;

static Relay relay;

/* ---------- asking a member ---------- */

static void
drop_page(RelayPage *page)
{
	relay.pages = list_delete_ptr(relay.pages, page);
	MemoryContextDelete(page->context);
}

/*
 * Can the member's cluster be the one that was seen before its read barrier?
 * The id is not sufficient: a cluster that is founded again with the same
 * settings has the same one.
 */
static bool
is_same_cluster(const ClusterMark *seen, const Quorum__PullResponse *now)
{
	return (seen->id == 0 || seen->id == now->cluster_id) &&
		seen->applied_index <= now->applied_index &&
		seen->revision <= now->revision;
}

/*
 * Compare a response with the mark from before the request, and update the mark
 * in the registry.  Another cluster, or a store that went back, begins another
 * epoch.  Returns false if another process has begun one meanwhile.
 */
static bool
note_cluster(ClusterMark *seen, const Quorum__PullResponse *now)
{
	ClusterMark *mark = &watch_registry->cluster;
	bool		current;

	registry_lock(LW_EXCLUSIVE);
	current = mark->epoch == seen->epoch;
	if (current)
	{
		/* each session hears of it, but it must count once */
		if (now->went_back && MyBackendType == B_BG_WORKER &&
			relay.heard.history.epoch == seen->epoch)
			*mark = (ClusterMark) {.epoch = seen->epoch + 1,.kept = now->kept};
		else if (now->barrier && !is_same_cluster(seen, now))
			*mark = (ClusterMark) {.epoch = seen->epoch + 1};
		mark->id = now->cluster_id;
		mark->applied_index = Max(mark->applied_index, now->applied_index);
		mark->revision = Max(mark->revision, now->revision);
		*seen = *mark;
	}
	registry_unlock();
	return current;
}

static ClusterMark
read_mark(void)
{
	ClusterMark mark;

	registry_lock(LW_SHARED);
	mark = watch_registry->cluster;
	registry_unlock();
	return mark;
}

/* Call quorum.pull(), and note what it says about the store.  Raises errors. */
static Quorum__PullResponse *
ask(Quorum__PullRequest *request)
{
	Quorum__PullResponse *response;
	ClusterMark mark;

	do
	{
		mark = read_mark();
		request->barrier |= mark.epoch != relay.heard.history.epoch;
		response = proxy_pull(request);
	} while (!note_cluster(&mark, response));

	relay.heard.history.epoch = mark.epoch;
	relay.heard.kept = mark.kept;
	relay.heard.revision = response->revision;
	relay.heard.compacted = response->compacted_revision;
	relay.recheck += response->rights != relay.rights;
	relay.rights = response->rights;
	return response;
}

/*
 * ask() for the notifier, whose hub must not be left by an ERROR.  Returns NULL
 * after one, and for ASK_AGAIN_MS.  It is logged unless the last one was the
 * same: a member that is down causes one each second.
 */
static Quorum__PullResponse *
try_ask(Quorum__PullRequest *request)
{
	MemoryContext context = CurrentMemoryContext;
	Quorum__PullResponse *volatile response = NULL;

	if (clock_now() < relay.retry_at)
		return NULL;
	PG_TRY();
	{
		response = ask(request);
		payload_set_encoding(pg_char_to_encoding(response->encoding));
		relay.reported = 0;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		if (geterrcode() != relay.reported)
			EmitErrorReport();
		relay.reported = geterrcode();
		FlushErrorState();
		proxy_leave_member();
		relay.heard.revision = 0;
		relay.retry_at = clock_plus_ms(clock_now(), ASK_AGAIN_MS);
	}
	PG_END_TRY();
	SetLatch(MyLatch);			/* the wait may have taken a call */
	return response;
}

static Quorum__PullRange *
pull_range(const WatchRange *from)
{
	Quorum__PullRange *range = palloc(sizeof(Quorum__PullRange));

	quorum__pull_range__init(range);
	range->key = bytes_of(from->key, from->key_len);
	range->range_end = bytes_of(from->end, from->end_len);
	return range;
}

/* ---------- pages ---------- */

/* Append the watches of a tree of ranges, always in the same order */
static List *
list_watches(List *watches, RangeNode *node)
{
	if (node == NULL)
		return watches;
	watches = lappend(list_watches(watches, node->left), node);
	return list_watches(watches, node->right);
}

static void
add_ranges(Quorum__PullRequest *request, const RangeIndex *ranges)
{
	List	   *watches = list_watches(NIL, ranges->root);
	ListCell   *lc;

	request->ranges = palloc(list_length(watches) * sizeof(void *));
	foreach(lc, watches)
	{
		WatchCursor cursor = hub_cursor(lfirst(lc));
		Quorum__PullRange *range = pull_range(&cursor.range);

		range->puts = (cursor.kinds & WATCH_PUT) != 0;
		range->deletes = (cursor.kinds & WATCH_DELETE) != 0;
		range->values = !hub_is_bare(lfirst(lc));
		range->prev_values = cursor.prev_kv;
		request->ranges[request->n_ranges++] = range;
	}
	relay.sent_version = Max(relay.sent_version, ranges->version);
}

/* NULL if no member has answered */
static const Quorum__PullResponse *
ask_for_events(const RangeIndex *ranges, const StorePosition *position)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	const Quorum__PullResponse *response;

	request.version = ranges->version;
	request.revision = position->revision;
	request.sub = position->sub;
	if (ranges->version <= relay.sent_version)
	{
		response = try_ask(&request);
		if (response == NULL || !response->unknown_ranges)
			return response;
	}
	add_ranges(&request, ranges);
	return try_ask(&request);
}

static RelayPage *
find_page(const RangeIndex *ranges, const StorePosition *position)
{
	ListCell   *lc;

	foreach(lc, relay.pages)
	{
		RelayPage  *page = lfirst(lc);

		if (page->version == ranges->version &&
			position_compare(&page->position, position) == 0)
			return page;
	}
	return NULL;
}

/* Returns a page without a response if no member has answered */
static RelayPage *
fetch_page(const RangeIndex *ranges, const StorePosition *position)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum pulled events",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RelayPage  *page = palloc(sizeof(RelayPage));

	*page = (RelayPage) {context, ranges->version, *position,
	ask_for_events(ranges, position), 0};
	if (list_length(relay.pages) == MAX_PAGES)
		drop_page(linitial(relay.pages));
	MemoryContextSwitchTo(TopMemoryContext);
	relay.pages = lappend(relay.pages, page);
	MemoryContextSwitchTo(old);
	return page;
}

/*
 * Pass the events of a page to the reader; false if some are left.  Whole
 * revisions must not wait for the rest of the one in which the page ends, so
 * that is left for the next batch.
 */
static bool
read_page(RelayPage *page, StorePosition *position,
		  const StoreChangeReader *reader, void *arg)
{
	const Quorum__PullResponse *response = page->response;

	for (size_t first = page->taken; page->taken < response->n_events;
		 page->taken++)
	{
		const Quorum__PulledEvent *pulled = response->events[page->taken];
		int64		revision = pulled->event->kv->mod_revision;
		bool		begins_last = revision == response->next_revision &&
			page->taken > first && position->revision < revision;

		*position = page->position = (StorePosition) {revision, pulled->sub};
		if (begins_last || !reader->visit(pulled->event, pulled->sub, arg))
			return false;
	}
	*position = (StorePosition) {response->next_revision, response->next_sub};
	drop_page(page);
	return true;
}

/* Spare the watches of which the member knows that they have missed nothing */
static void
skip_unchanged(const RangeIndex *ranges, const Quorum__PullResponse *response)
{
	List	   *watches = list_watches(NIL, ranges->root);
	int			n = Min(list_length(watches), (int) response->n_intact_ranges);

	for (int i = 0; i < n; i++)
	{
		if (response->intact_ranges[i])
			hub_skip(list_nth(watches, i), response->compacted_revision);
	}
	list_free(watches);
}

static void
show_heard(WatchSource *source)
{
	source->history.epoch = relay.heard.history.epoch;
	source->kept = relay.heard.kept;
	source->revision = relay.heard.revision;
	source->compacted = relay.heard.compacted;
	source->rights = relay.rights != 0 ? relay.recheck : 0;
}

/*
 * WatchSource.read.  It fetches at most one page, so that the groups take
 * turns.  That reaches the member's newest revision, so the source moves too.
 */
static StoreError
read_member(WatchSource *source, const RangeIndex *ranges,
			StorePosition *position, const StoreChangeReader *reader, void *arg)
{
	RelayPage  *page = find_page(ranges, position);
	StoreError	error = STORE_OK;

	if (page != NULL &&
		(!read_page(page, position, reader, arg) || position->sub == 0))
		return STORE_OK;

	page = fetch_page(ranges, position);
	if (page->response != NULL && !page->response->unknown_ranges &&
		relay.heard.history.epoch == source->history.epoch)
	{
		if (page->response->error == STORE_COMPACTED)
			error = STORE_COMPACTED;
		else if (page->response->error != STORE_OK)
			relay.recheck++;	/* some range may not be read */
		show_heard(source);
		if (page->response->error == STORE_OK)
		{
			(void) read_page(page, position, reader, arg);
			return STORE_OK;
		}
		skip_unchanged(ranges, page->response);
	}
	drop_page(page);
	return error;
}

/* ---------- interface; see relay.h ---------- */

void
relay_look_now(WatchSource *source, Oid store, const WatchRange *range)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	StoreError	error;

	request.barrier = true;
	request.check = pull_range(range);
	error = (StoreError) ask(&request)->error;
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
	source->history.id = store;
	show_heard(source);
}

bool
relay_look(WatchSource *source, Oid store)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	ClusterMark mark = read_mark();

	/* the session of a new watch may have heard more, from another member */
	request.barrier = true;
	if ((relay.heard.revision < Max(mark.revision, 1) ||
		 relay.heard.history.epoch != mark.epoch) && try_ask(&request) == NULL)
		return false;
	source->history.id = store;
	source->read = read_member;
	show_heard(source);
	return true;
}

int64
relay_revision(void)
{
	return relay.heard.revision;
}

bool
relay_permitted(const WatchRange *range)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	const Quorum__PullResponse *response;

	request.check = pull_range(range);
	response = try_ask(&request);
	/* to ask again later is safe, since the member checks each page too */
	relay.recheck += response == NULL;
	return response == NULL || response->error == STORE_OK;
}

long
relay_wait(void)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum relay",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);

	request.wait_after = relay.heard.revision;
	request.wait_ms = LONG_POLL_MS;
	(void) try_ask(&request);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return clock_ms_between(clock_now(), relay.retry_at);
}

void
relay_rest(void)
{
	proxy_disconnect();
	relay.heard.revision = 0;
	while (relay.pages != NIL)
		drop_page(linitial(relay.pages));
}
