/*-------------------------------------------------------------------------
 *
 * hub.c
 *	  Puts each watch into its place, and serves the places in turns.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/hub.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "watch/group.h"

/*
 * Bounds are cut off at this length.  No key is longer than
 * STORE_MAX_KEY_BYTES, so the cut does not change which keys are in a range.
 */
#define MAX_BOUND_BYTES		(STORE_MAX_KEY_BYTES + 1)

/* A watch joins a group that is at most this many revisions behind it. */
#define NEAR_REVISIONS		1000

/* Only one group behind at a time reads on when its batch takes more */
#define MUCH_MEMORY			(4 * 1024 * 1024)

/* How many watches may move or end in a turn, and how many are checked */
#define MOVES_PER_TURN		2000
#define CHECKS_PER_TURN		500

Hub *
hub_create(const HubConfig *config)
{
	Hub		   *hub = palloc0(sizeof(Hub));

	hub->config = config;
	hub->context = CurrentMemoryContext;
	hub->synced = group_create(hub);
	dlist_init(&hub->watches);
	dlist_init(&hub->behind);
	dlist_init(&hub->parked);
	dlist_init(&hub->over);
	return hub;
}

/* ----------------------------------------------------------------
 *	The place of a watch
 * ----------------------------------------------------------------
 */

/* An empty synced group skips the changes, which concern no watch. */
static void
renew_synced(Hub *hub)
{
	HubGroup   *synced = hub->synced;

	if (dlist_is_empty(&synced->watches) && synced->batch.number == 0)
		synced->next = (StorePosition) {hub->config->source->revision + 1, 0};
}

/* The most advanced group behind that a watch can join here, or NULL */
static HubGroup *
nearest_behind(Hub *hub, const StorePosition *position, const HubGroup *except)
{
	HubGroup   *nearest = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &hub->behind)
	{
		HubGroup   *group = dlist_container(HubGroup, link, iter.cur);

		if ((except == NULL || group != except) &&
			position_compare(group_front(group), position) <= 0 &&
			(nearest == NULL ||
			 position_compare(group_front(group), group_front(nearest)) > 0))
			nearest = group;
	}
	return nearest;
}

/* Lets the waiting group begin, if there is room for it. */
static void
start_waiting(Hub *hub)
{
	if (hub->waiting == NULL || hub->nbehind >= hub->config->max_behind)
		return;
	dlist_push_tail(&hub->behind, &hub->waiting->link);
	hub->nbehind++;
	hub->waiting = NULL;
}

/*
 * The group for a watch at this position.  Only the waiting group ever moves
 * back, so new watches cannot keep older ones from catching up.
 */
static HubGroup *
choose_group(Hub *hub, const StorePosition *position)
{
	HubGroup   *group;

	renew_synced(hub);
	if (position_compare(position, group_front(hub->synced)) >= 0)
		return hub->synced;
	group = nearest_behind(hub, position, NULL);
	if (group != NULL &&
		(hub->nbehind >= hub->config->max_behind ||
		 position->revision - group_front(group)->revision <= NEAR_REVISIONS))
		return group;

	if (hub->waiting == NULL)
	{
		hub->waiting = group_create(hub);
		hub->waiting->next = *position;
	}
	group = hub->waiting;
	if (position_compare(position, &group->next) < 0)
		group->next = *position;
	start_waiting(hub);
	return group;
}

static void
put_in(HubWatch *watch)
{
	if (watch->status == CURSOR_OK)
		group_add(choose_group(watch->hub, &watch->next), watch);
	else
		dlist_push_tail(&watch->hub->over, &watch->link);
}

static void
take_out(HubWatch *watch)
{
	if (watch->group != NULL)
		group_remove(watch);
	else
		dlist_delete(&watch->link);
	watch->parked = false;
}

void
hub_move(HubWatch *watch, CursorStatus status)
{
	take_out(watch);
	watch->status = status;
	put_in(watch);
}

/* hub_check_ready() -- is the listener ready?  If not, park the watch. */
bool
hub_check_ready(HubWatch *watch, uint64 batch)
{
	if (watch->listener->ready == NULL ||
		watch->listener->ready(watch, batch, watch->arg))
		return true;
	take_out(watch);
	watch->parked = true;
	dlist_push_tail(&watch->hub->parked, &watch->link);
	return false;
}

/* hub_check_rights() -- is the watch still permitted?  If not, end it. */
bool
hub_check_rights(HubWatch *watch)
{
	uint64		rights = watch->hub->config->source->rights;
	WatchCursor cursor;

	if (rights == 0 || rights == watch->permitted ||
		watch->listener->permitted == NULL || watch->status != CURSOR_OK)
		return true;
	watch->permitted = rights;
	cursor = hub_cursor(watch);
	if (watch->listener->permitted(watch, &cursor.range, watch->arg))
		return true;
	hub_move(watch, CURSOR_DENIED);
	return false;
}

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 */

HubWatch *
hub_watch(Hub *hub, const WatchCursor *cursor, const HubListener *listener,
		  void *arg)
{
	uint32		key_len = Min(cursor->range.key_len, MAX_BOUND_BYTES);
	uint32		end_len = Min(cursor->range.end_len, MAX_BOUND_BYTES);
	HubWatch   *watch = MemoryContextAllocZero(hub->context,
											   offsetof(HubWatch, bytes) +
											   key_len + end_len);

	memcpy(watch->bytes, cursor->range.key, key_len);
	if (end_len > 0)
		memcpy(watch->bytes + key_len, cursor->range.end, end_len);
	range_node_set(&watch->node, watch->bytes, key_len, watch->bytes + key_len,
				   end_len);
	watch->hub = hub;
	watch->listener = listener;
	watch->arg = arg;
	watch->kinds = cursor->kinds;
	watch->form = cursor->prev_kv ? FORM_PREV_KV : FORM_PLAIN;
	watch->next = cursor->next;
	watch->history = cursor->history;
	watch->status = cursor_check_history(&watch->history, &watch->next,
										 hub->config->source);
	dlist_push_head(&hub->watches, &watch->all);
	hub->nwatches++;
	hub->unchecked += hub->config->source->rights != 0;
	put_in(watch);
	return watch;
}

void
hub_unwatch(HubWatch *watch)
{
	take_out(watch);
	dlist_delete(&watch->all);
	watch->hub->nwatches--;
	pfree(watch);
}

void
hub_resume(HubWatch *watch)
{
	if (watch->parked)
		hub_move(watch, watch->status);
}

WatchCursor
hub_cursor(const HubWatch *watch)
{
	const RangeNode *node = &watch->node;
	WatchCursor cursor = {
		.range = {node->key, node->key_len, node->end, node->end_len},
		.kinds = watch->kinds,
		.prev_kv = watch->form == FORM_PREV_KV,
		.next = watch->next,
		.history = watch->history
	};

	if (watch->group != NULL &&
		position_compare(&cursor.next, &watch->group->next) < 0)
		cursor.next = watch->group->next;
	return cursor;
}

bool
hub_is_synced(const HubWatch *watch)
{
	return watch->group == watch->hub->synced;
}

int64
hub_revision(const Hub *hub)
{
	return hub->synced->next.revision - 1;
}

int
hub_watch_count(const Hub *hub)
{
	return hub->nwatches;
}

static int
count_nodes(dlist_head *list)
{
	dlist_iter	iter;
	int			n = 0;

	dlist_foreach(iter, list)
		n++;
	return n;
}

int
hub_slow_count(Hub *hub)
{
	dlist_iter	iter;
	int			n = count_nodes(&hub->parked);

	dlist_foreach(iter, &hub->behind)
		n += count_nodes(&dlist_container(HubGroup, link, iter.cur)->watches);
	return n;
}

/* ----------------------------------------------------------------
 *	Turns
 * ----------------------------------------------------------------
 */

static bool
has_other_history(const Hub *hub)
{
	const WatchHistory *history = &hub->config->source->history;

	return history->id != hub->history.id ||
		history->epoch != hub->history.epoch;
}

/*
 * The source has another history.  No batch and no position of a group holds
 * any more, so all watches begin again, or end.
 */
static void
follow_history(Hub *hub)
{
	dlist_iter	iter;

	hub->history = hub->config->source->history;
	dlist_foreach(iter, &hub->watches)
		take_out(dlist_container(HubWatch, all, iter.cur));
	group_drop_batch(hub->synced);
	dlist_foreach(iter, &hub->behind)
		group_drop_batch(dlist_container(HubGroup, link, iter.cur));

	dlist_reverse_foreach(iter, &hub->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, all, iter.cur);

		if (watch->status == CURSOR_OK)
			watch->status = cursor_check_history(&watch->history, &watch->next,
												 hub->config->source);
		watch->permitted = 0;
		put_in(watch);
	}
	hub->rights = 0;
}

/* Watches without events must notice a change of permissions too. */
static void
check_some(Hub *hub)
{
	if (hub->rights != hub->config->source->rights)
		hub->unchecked = hub->nwatches;
	hub->rights = hub->config->source->rights;
	hub->unchecked = Min(hub->unchecked, hub->nwatches);
	for (int n = 0; n < CHECKS_PER_TURN && hub->unchecked > 0; n++)
	{
		HubWatch   *watch = dlist_head_element(HubWatch, all, &hub->watches);

		hub->unchecked--;
		dlist_move_tail(&hub->watches, &watch->all);
		(void) hub_check_rights(watch);
	}
}

/* Merges a group into one that it has reached since it was at "before". */
static void
merge_group(Hub *hub, HubGroup *group, const StorePosition *before)
{
	HubGroup   *into = hub->synced;

	if (position_compare(&group->next, group_front(into)) < 0)
	{
		into = nearest_behind(hub, &group->next, group);
		if (into == NULL || position_compare(group_front(into), before) <= 0)
			return;
	}
	for (int n = 0; n < MOVES_PER_TURN && !dlist_is_empty(&group->watches); n++)
	{
		HubWatch   *watch = dlist_head_element(HubWatch, link, &group->watches);

		group_remove(watch);
		group_add(into, watch);
	}
}

static void
serve_behind(Hub *hub, HubGroup *group, int slice_us)
{
	StorePosition before = group->next;
	bool		large = group->batch.memory > MUCH_MEMORY;

	if (large && hub->large == NULL)
		hub->large = group;
	if (!large || hub->large == group || group->batch.complete)
		group_serve(group, slice_us);
	if (group->batch.number == 0)
		merge_group(hub, group, &before);
	if (hub->large == group && group->batch.memory <= MUCH_MEMORY)
		hub->large = NULL;

	if (dlist_is_empty(&group->watches))
	{
		MemoryContextDelete(group->context);
		dlist_delete(&group->link);
		hub->nbehind--;
		pfree(group);
		start_waiting(hub);
	}
}

void
hub_turn(Hub *hub)
{
	int			slice_us = hub->config->slice_us;
	dlist_mutable_iter iter;
	int			left;

	if (has_other_history(hub))
		follow_history(hub);
	check_some(hub);
	group_serve(hub->synced, slice_us);
	renew_synced(hub);

	/* those that a listener starts meanwhile wait for the next turn */
	left = hub->nbehind;
	dlist_foreach_modify(iter, &hub->behind)
	{
		if (left == 0)
			break;
		serve_behind(hub, dlist_container(HubGroup, link, iter.cur),
					 slice_us / 2 / left--);
	}

	for (int n = 0; n < MOVES_PER_TURN && !dlist_is_empty(&hub->over); n++)
	{
		HubWatch   *watch = dlist_head_element(HubWatch, link, &hub->over);

		if (!hub_check_ready(watch, 0))
			continue;
		watch->listener->ended(watch, watch->status, watch->arg);
		hub_unwatch(watch);
	}
}

bool
hub_has_work(Hub *hub)
{
	const WatchSource *source = hub->config->source;

	if (hub->synced->batch.number != 0 || hub->nbehind > 0)
		return true;
	return hub->nwatches > 0 &&
		(hub_revision(hub) < source->revision || hub->unchecked > 0 ||
		 hub->rights != source->rights || has_other_history(hub) ||
		 !dlist_is_empty(&hub->over));
}
