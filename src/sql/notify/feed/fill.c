/*-------------------------------------------------------------------------
 *
 * fill.c
 *	  The notifier's work: it puts the events of the watches into the feed.
 *
 * The notifier has one position, and reads each change once.  It never goes
 * back for a watch: the history before that position is the business of the
 * readers.  A watch is checked before any later event is published, so the
 * readers need check neither permissions nor the identity of the history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/fill.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/rel.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/fill.h"
#include "sql/notify/feed/relay.h"
#include "sql/notify/named/named.h"
#include "sql/notify/permit.h"
#include "store/read/meta.h"
#include "util/fault.h"

/* A turn reads the store for at most about this long */
#define SLICE_MS				20

/* Whole revisions are published when they have this much, or the turn ends */
#define PUBLISH_BYTES			(FEED_BYTES / 16)

/* A larger revision is published in parts, before it overwrites itself */
#define WHOLE_BYTES				(FEED_BYTES / 2)

/*
 * Longest wait on the member.  Only a new revision ends it earlier, so a new
 * watch that starts in the past can wait that long.
 */
#define LONG_POLL_MS			200

typedef struct Filler
{
	WatchSource source;			/* revision 0: it must be looked at */
	WatchHistory history;		/* to which the position belongs */
	StorePosition position;		/* of the next change */
	int64		appended;		/* revision of the last event in the feed */
	uint64		rights;			/* with which the watches were checked */
	uint64		named_version;	/* see note_definitions() */
	uint64		role_changes;
	int			encoding;		/* of the store's text */
	ClockTime	deadline;		/* of the turn */
	uint64		sent_version;	/* of the ranges that the member has */
} Filler;

/* One event, and whether a watch has wanted it so far */
typedef struct Delivery
{
	const Mvccpb__Event *event;
	StorePosition position;
	bool		is_wanted;
} Delivery;

static Filler filler;

/* WatchVisit: an earlier notifier may have counted beyond the head */
static void
end_if_counted(SharedWatch *watch, void *arg)
{
	if (watch->is_counted)
		registry_visit_end(watch, CURSOR_OUTDATED);
}

void
fill_begin(void)
{
	FeedHead	head = feed_head();

	filler.history = head.history;
	filler.position = head.end.position;
	filler.encoding = proxy_is_on() ? head.encoding : GetDatabaseEncoding();

	/* they may have changed before this process hears of it */
	filler.role_changes = PG_UINT64_MAX;
	feed_begin();
	(void) registry_visit(end_if_counted, NULL);
}

static void
publish(void)
{
	FAULT_POINT("notifier_publish");
	feed_publish(filler.position, &filler.source, filler.encoding);
}

/* The events of a revision reach the clients together. */
static void
publish_if_whole(void)
{
	if (filler.appended < filler.position.revision)
		publish();
}

/* Go on at a revision, without the changes before it */
static void
skip_to(int64 revision)
{
	filler.position = (StorePosition) {revision, 0};
	filler.appended = 0;
}

/* ----------------------------------------------------------------
 *	Checks
 * ----------------------------------------------------------------
 */

/* WatchVisit */
static void
check_history(SharedWatch *watch, void *arg)
{
	StorePosition next = position_max(watch->start, filler.position);
	CursorStatus status = cursor_check_history(&watch->history, &next,
											   &filler.source);

	if (status != CURSOR_OK)
		registry_visit_end(watch, status);
}

/* Returns true if the source had another history than the position. */
static bool
follow_history(void)
{
	const WatchSource *source = &filler.source;

	if (history_is_same(filler.history, source->history))
		return false;
	feed_note_source(source);
	(void) registry_visit(check_history, NULL);
	if (cursor_check_history(&filler.history, &filler.position,
							 source) != CURSOR_OK)
	{
		filler.history = source->history;
		feed_discard();
		skip_to(source->revision + 1);

		/* now, or the reader of a new watch would skip to the old head */
		publish();
	}
	return true;
}

/* WatchCheck.  A proxy asks only after the member has refused some range. */
static CursorStatus
check_watch(SharedWatch *watch, void *arg)
{
	WatchRange	range = watch_node_range(&watch->node);
	WatchSource unused;
	bool		permitted;

	if (proxy_is_on())
		permitted = watch->stage == WATCH_FRESH ||
			relay_check(&unused, &range) == STORE_OK;
	else
		permitted = filler.source.rights == 0 || !OidIsValid(watch->role) ||
			permit_role(filler.source.tree, watch->role, &range);
	if (!permitted)
		return CURSOR_DENIED;
	if (watch->history.id == 0)
		watch->history = filler.source.history;
	return cursor_check_history(&watch->history, &watch->start, &filler.source);
}

/* Watches from new_id on may know more than the source; they wait a turn. */
static void
check_watches(uint64 new_id)
{
	RegistryCounts counts;

	(void) follow_history();
	if (filler.rights != filler.source.rights)
		(void) registry_visit(registry_visit_uncheck, NULL);
	filler.rights = filler.source.rights;

	counts = registry_counts();
	if (counts.followed == 0)
		skip_to(filler.source.revision + 1);
	if (counts.unchecked > 0)
		registry_check(new_id, filler.position, check_watch, NULL);
}

/*
 * Listeners must learn of other named watches, and of other privileges, before
 * they get later events.  Needs a transaction.  On a proxy, tree is NULL.
 *
 * A change of named watches wakes nobody, so the next write may have been
 * applied by now.  The listeners of a dropped watch must not hear that write.
 */
static void
note_definitions(Relation tree)
{
	uint64		named = tree != NULL ? named_version(tree) : 0;
	uint64		roles = permit_role_changes();

	if (tree != NULL && named != filler.named_version)
		registry_note_definitions_at(named_changed_at(tree));
	else if (roles != filler.role_changes)
		registry_note_definitions();
	filler.named_version = named;
	filler.role_changes = roles;
}

/*
 * WatchVisit; arg, if any, says for each watch in turn that it missed nothing
 */
static void
end_if_compacted(SharedWatch *watch, void *arg)
{
	const protobuf_c_boolean **is_intact = arg;

	if (is_intact != NULL && *(*is_intact)++)
		return;
	if (watch->start.revision < filler.source.compacted)
		registry_visit_end(watch, CURSOR_COMPACTED);
}

/* ----------------------------------------------------------------
 *	Events
 * ----------------------------------------------------------------
 */

/* StoreChangeReader.want */
static StoreWant
want_change(const char *key, uint32 key_len, void *arg)
{
	StoreWant	want = STORE_SKIP;

	registry_search(key, key_len, watch_node_wants, &want);
	return want;
}

/* RangeIndexHit */
static bool
note_event(RangeNode *node, void *arg)
{
	SharedWatch *watch = (SharedWatch *) node;
	Delivery   *delivery = arg;

	if ((watch->node.kinds & watch_kind_of(delivery->event)) == 0 ||
		position_precedes(delivery->position, watch->start))
		return true;
	watch->quiet_from = position_after(delivery->position);
	if (watch->is_counted)
		registry_visit_count(watch, delivery->event);
	else
	{
		feed_address(watch->follower, delivery->position);
		delivery->is_wanted = true;
	}
	return true;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	Delivery	delivery = {event, {event->kv->mod_revision, sub}, false};
	bool		begins_revision = delivery.position.revision > filler.appended;

	filler.position = delivery.position;
	if (feed_unpublished_bytes() >=
		(begins_revision ? PUBLISH_BYTES : WHOLE_BYTES))
		publish();
	registry_search(event->kv->key.data, event->kv->key.len, note_event,
					&delivery);
	if (delivery.is_wanted)
	{
		feed_append(event, sub);
		filler.appended = delivery.position.revision;
	}
	return true;
}

/* ----------------------------------------------------------------
 *	On a member
 * ----------------------------------------------------------------
 */

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	return clock_now() >= filler.deadline;
}

bool
fill_from_store(Relation tree, uint64 new_id)
{
	static const StoreChangeReader reader = {want_change, take_event,
	time_is_up};
	WatchSource *source = &filler.source;
	StorePosition position;
	StoreError	error = STORE_OK;
	int64		revision;

	permit_look(source, tree);
	note_definitions(tree);
	check_watches(new_id);

	position = filler.position;
	filler.deadline = clock_plus_ms(clock_now(), SLICE_MS);
	if (position.revision <= source->revision)
		error = store_changes(tree, "", 0, "", 1, &position, source->revision,
							  &reader, NULL);
	filler.position = position;
	if (error == STORE_COMPACTED)
	{
		store_read_revisions(tree, &revision, &source->compacted);
		feed_note_source(source);
		(void) registry_visit(end_if_compacted, NULL);
		skip_to(source->compacted);
	}
	publish_if_whole();
	return filler.position.revision <= source->revision;
}

/* ----------------------------------------------------------------
 *	On a proxy
 * ----------------------------------------------------------------
 */

/* WatchVisit */
static void
list_range(SharedWatch *watch, void *ranges)
{
	*(List **) ranges = lappend(*(List **) ranges, relay_range(&watch->node));
}

/* NULL if there is nothing to ask for */
static const Quorum__PullResponse *
pull_page(void)
{
	List	   *ranges = NIL;

	if (registry_counts().version != filler.sent_version)
	{
		uint64		version = registry_visit(list_range, &ranges);

		if (ranges == NIL)
			return NULL;
		filler.sent_version = version;
	}
	return relay_read(&filler.source, filler.sent_version, ranges,
					  filler.position, LONG_POLL_MS);
}

static void
take_page(const Quorum__PullResponse *page)
{
	for (size_t i = 0; i < page->n_events; i++)
	{
		const Quorum__PulledEvent *pulled = page->events[i];

		/* whole revisions must not wait for the rest of the last one */
		filler.position = (StorePosition) {pulled->event->kv->mod_revision,
		pulled->sub};
		if (filler.position.revision == page->next_revision)
			publish_if_whole();
		(void) take_event(pulled->event, pulled->sub, NULL);
	}
	filler.position = (StorePosition) {page->next_revision, page->next_sub};
}

static void
skip_compacted(const protobuf_c_boolean *is_intact)
{
	feed_note_source(&filler.source);
	if (registry_visit_version(filler.sent_version, end_if_compacted,
							   is_intact != NULL ? &is_intact : NULL))
		skip_to(filler.source.compacted);
}

void
fill_from_member(uint64 new_id)
{
	MemoryContext context = CurrentMemoryContext;
	const Quorum__PullResponse *page;

	if (filler.source.revision == 0 || relay_is_outdated(&filler.source) ||
		registry_counts().followed == 0)
		relay_look(&filler.source);
	filler.encoding = relay_encoding();
	check_watches(new_id);
	publish_if_whole();

	page = pull_page();
	filler.encoding = relay_encoding();
	StartTransactionCommand();
	note_definitions(NULL);
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
	if (page == NULL)
		return;

	if (follow_history() || page->unknown_ranges)
		filler.sent_version = 0;
	else if (page->error == STORE_OK)
		take_page(page);
	else if (page->error != STORE_COMPACTED)
	{
		/* the login may have another prefix by now, as for the new watches */
		proxy_disconnect();
		filler.sent_version = 0;
		(void) registry_visit(registry_visit_uncheck, NULL);
	}
	else
		skip_compacted(page->intact_ranges);
	publish_if_whole();
}

void
fill_forget_member(void)
{
	filler.source.revision = 0;
	filler.sent_version = 0;
}
