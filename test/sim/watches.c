/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Clients that watch keys, alone with a cursor or together in a hub.
 *
 * A watch must get the changes of its range as the history has them, each once
 * and in order.  When its server fails, it goes on at another one from where
 * it was.  It may end only if the next revision was compacted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "store/read/meta.h"
#include "watch/hub.h"
#include "workload.h"

#define MAX_WATCHES			6

typedef struct Watch
{
	char		key[2];			/* its range: the keys that begin with a
								 * letter */
	char		end[2];
	int			kinds;
	StorePosition next;			/* it has been told all before this */

	/* where it is served; with a crash it is free for another server */
	SimServer  *server;
	int			starts;
	bool		resting;
	HubWatch   *in_hub;			/* NULL: it reads by itself */
	WatchCursor cursor;
} Watch;

/* The process that serves the watches of a server */
typedef struct Watcher
{
	WatchSource source;
	HubConfig	config;
	Hub		   *hub;
} Watcher;

static Watch watches[MAX_WATCHES];
static int	nwatches;
static int	slow_one_in;

static bool
watches_begin(void)
{
	nwatches = (int) sim_between(1, MAX_WATCHES);
	slow_one_in = sim_swarm(2, 30);
	for (Watch *watch = watches; watch < watches + nwatches; watch++)
	{
		watch->key[0] = "kkklbq"[sim_between(0, 5)];
		watch->end[0] = sim_one_in(3) ? 'z' : (char) (watch->key[0] + 1);
		watch->kinds = sim_one_in(3) ? (int) sim_between(1, 2) : WATCH_ALL;
		watch->next.revision = 2;
	}
	return sim_trait("watches", !sim_one_in(3));
}

/* ---------- checks ---------- */

/* The first change that a watch has still to get; NULL if there is none */
static const Change *
next_change(const Watch *watch)
{
	const Change *change = history_from(watch->next.revision);

	for (; change != NULL; change = change->next)
	{
		StorePosition position = {change->revision, change->sub};

		if (position_compare(&position, &watch->next) >= 0 &&
			change->key[0] >= watch->key[0] && change->key[0] < watch->end[0] &&
			(watch->kinds & (change->deleted ? WATCH_DELETE : WATCH_PUT)) != 0)
			break;
	}
	return change;
}

/*
 * The same, but go past the changes that a compaction may have dropped.  Stops at
 * the one of this event, which may be NULL.
 */
static const Change *
next_kept_change(const Watch *watch, const Mvccpb__Event *event)
{
	Watch		ahead = *watch;
	const Change *change = next_change(&ahead);

	while (history_may_be_compacted(change) &&
		   (event == NULL || !history_is_event(event, change)))
	{
		ahead.next = (StorePosition) {change->revision, change->sub + 1};
		change = next_change(&ahead);
	}
	return change;
}

static void
check_event(Watch *watch, const Mvccpb__Event *event, int64 sub)
{
	const Change *change;

	if (event->kv->mod_revision > history_revision())
		history_look();
	change = next_kept_change(watch, event);
	history_check_event(event, change);
	sim_check(event->prev_kv == NULL ||
			  (change->before != NULL &&
			   event->prev_kv->mod_revision == change->before->revision),
			  "the event of revision " INT64_FORMAT " has a wrong previous value",
			  change->revision);
	watch->next = (StorePosition) {change->revision, sub + 1};
	sim_count("events of watches");
}

/* The watch is said to have everything before a position */
static void
check_progress(Watch *watch, StorePosition position)
{
	const Change *change;

	if (position.revision - 1 > history_revision())
		history_look();
	change = next_kept_change(watch, NULL);
	sim_check(change == NULL ||
			  position_compare(&(StorePosition) {change->revision, change->sub},
							   &position) >= 0,
			  "a watch has skipped \"%s\" in revision " INT64_FORMAT,
			  change->key, change->revision);
	if (position_compare(&position, &watch->next) > 0)
		watch->next = position;
}

/* Its client begins a new one */
static void
check_end(Watch *watch, CursorStatus why)
{
	int64		revision;
	int64		compacted;

	store_read_revisions(SIM_TREE, &revision, &compacted);
	if (why == CURSOR_COMPACTED)
	{
		sim_check(watch->next.revision < compacted,
				  "a watch at revision " INT64_FORMAT " is said to be compacted",
				  watch->next.revision);
		watch->next = (StorePosition) {compacted, 0};
		sim_count("watches compacted");
	}
	else
		sim_check(why == CURSOR_OUTDATED && watch->cursor.history.epoch !=
				  gauge_get(&member_shared->went_back),
				  "a watch has ended with status %d", why);
	watch->server = NULL;
}

/* ---------- in a hub ---------- */

static void
encode(HubEvent *to, const Mvccpb__Event *event, bool prev_kv)
{
	Mvccpb__Event copy = *event;

	if (!prev_kv)
		copy.prev_kv = NULL;
	to->data = palloc(mvccpb__event__get_packed_size(&copy));
	to->len = mvccpb__event__pack(&copy, (uint8 *) to->data);
}

static void
take_events(HubWatch *in_hub, const HubEvents *events, void *arg)
{
	for (int i = 0; i < events->n; i++)
	{
		const HubEvent *item = events->items[i];
		Mvccpb__Event *event = mvccpb__event__unpack(NULL, item->len,
													 (uint8 *) item->data);

		check_event(arg, event, item->position.sub);
		mvccpb__event__free_unpacked(event, NULL);
	}
	check_progress(arg, (StorePosition) {events->revision + 1, 0});
}

static void
take_end(HubWatch *in_hub, CursorStatus why, void *arg)
{
	check_end(arg, why);
}

static bool
is_ready(HubWatch *in_hub, uint64 batch, void *arg)
{
	Watch	   *watch = arg;

	watch->resting = !sim.healed && sim_one_in(slow_one_in);
	return !watch->resting;
}

/* ---------- alone ---------- */

static bool
visit_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	check_event(arg, event, sub);
	return true;
}

/* Returns whether there is more to read */
static bool
read_alone(Watch *watch, WatchSource *source)
{
	CursorStatus status = cursor_read(&watch->cursor, source, NULL,
									  sim_spread(1, 100000), visit_event, watch);

	if (status != CURSOR_OK)
	{
		check_end(watch, status);
		return false;
	}
	check_progress(watch, watch->cursor.next);
	return !cursor_at_end(&watch->cursor, source);
}

/* ---------- the process ---------- */

static bool
is_served(const Watch *watch)
{
	return watch->server != NULL && watch->server->up &&
		watch->server->starts == watch->starts;
}

static void
begin_watch(Watch *watch, Watcher *watcher)
{
	static const HubListener listener = {
		.events = take_events, .ended = take_end, .ready = is_ready
	};
	WatchCursor *cursor = &watch->cursor;

	watch->server = sim.server;
	watch->starts = sim.server->starts;
	watch->resting = false;
	cursor->range = (WatchRange) {watch->key, 1, watch->end, 1};
	cursor->kinds = watch->kinds;
	cursor->prev_kv = sim_one_in(2);
	cursor_start(cursor, &watcher->source, watch->next.revision);
	cursor->next = watch->next;
	watch->in_hub = sim_one_in(3) ? NULL :
		hub_watch(watcher->hub, cursor, &listener, watch);
}

static void
leave_server(Watch *watch)
{
	if (watch->in_hub != NULL)
		hub_unwatch(watch->in_hub);
	watch->server = NULL;
}

/* Returns whether there is more to do */
static bool
serve_watches(Watcher *watcher)
{
	bool		more = false;

	watch_source_look(&watcher->source, SIM_TREE);
	for (Watch *watch = watches; watch < watches + nwatches; watch++)
	{
		if (!is_served(watch) && sim_one_in(2))
			begin_watch(watch, watcher);
		if (!is_served(watch) || watch->server != sim.server)
			continue;
		if (sim_one_in(100))
			leave_server(watch);
		else if (watch->in_hub == NULL)
			more |= read_alone(watch, &watcher->source);
		else if (watch->resting && sim_one_in(4))
		{
			watch->resting = false;
			hub_resume(watch->in_hub);
		}
	}
	hub_turn(watcher->hub);
	return more || hub_has_work(watcher->hub);
}

static bool
watcher_step(void *arg)
{
	Watcher    *watcher = arg;

	if (member_published_revision() > 0 && serve_watches(watcher))
		sim_sleep(sim_spread(20, 10 * MS));
	else
		sim_sleep(sim_spread(MS, 2 * SECOND));
	return true;
}

static void
watches_start(SimServer *server)
{
	MemoryContext old = MemoryContextSwitchTo(server->memory);
	Watcher    *watcher = palloc0(sizeof(Watcher));

	watcher->config.source = &watcher->source;
	watcher->config.encode = encode;
	watcher->config.max_behind = (int) sim_between(1, 3);
	watcher->config.batch_told = sim_spread(100, 1000000);
	watcher->config.whole_memory = sim_spread(1000, 1000000);
	watcher->config.whole_told = sim_spread(1000, 1000000);
	watcher->hub = hub_create(&watcher->config);
	MemoryContextSwitchTo(old);
	client_spawn(server, "watcher", watcher_step, watcher);
}

static const char *
watches_missing(void)
{
	for (Watch *watch = watches; watch < watches + nwatches; watch++)
		if (next_change(watch) != NULL)
			return psprintf("a watch does not get revision " INT64_FORMAT,
							next_change(watch)->revision);
	return NULL;
}

const Workload watch_workload = {
	.begin = watches_begin,
	.start = watches_start,
	.missing = watches_missing
};
