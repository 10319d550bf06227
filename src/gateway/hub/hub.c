/*-------------------------------------------------------------------------
 *
 * hub.c
 *	  The hub: reads the store's changes once for all watches of the gateway.
 *
 * Each watch is in one of these places:
 *
 *	synced group	it has been told all that the hub has read
 *	group behind	it catches up (behind.c)
 *	future			its first revision does not exist yet
 *	parked			its listener is not ready; nothing is read for it
 *	over			it will be told that its next revision was compacted
 *
 * For a parked watch the hub keeps only its position in the history.  When
 * its listener is ready again, the watch catches up like any other that is
 * behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/hub/hub.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/rel.h"

#include "gateway/hub/hub_int.h"
#include "member/member.h"

/* Time for the synced group in each turn, in microseconds */
#define SYNCED_SLICE_US		3000

/*
 * Bounds are cut off at this length.  No key is longer than
 * STORE_MAX_KEY_BYTES, so the cut does not change which keys are in a range.
 */
#define MAX_BOUND_BYTES		(STORE_MAX_KEY_BYTES + 1)

Hub			hub;

/* pairingheap_comparator: the lowest revision is at the top */
static int
compare_future(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const HubWatch *x = pairingheap_const_container(HubWatch, future, a);
	const HubWatch *y = pairingheap_const_container(HubWatch, future, b);

	return position_compare(&y->next, &x->next);
}

static void
hub_init(void)
{
	MemoryContext old;

	hub.context = AllocSetContextCreate(TopMemoryContext,
										"pg_quorum watches of clients",
										ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(hub.context);
	hub_group_init(&hub.synced);
	dlist_init(&hub.behind);
	dlist_init(&hub.parked);
	dlist_init(&hub.over);
	dlist_init(&hub.moments);
	hub.future = pairingheap_allocate(compare_future, NULL);
	MemoryContextSwitchTo(old);
}

/* ----------------------------------------------------------------
 *	The place of a watch
 * ----------------------------------------------------------------
 */

/*
 * If the synced group is empty, moves it to the current revision, so that it
 * does not read changes that concern no watch.
 */
static void
renew_synced(void)
{
	if (hub.synced.nwatches == 0)
	{
		hub.synced.next.revision = hub.revision + 1;
		hub.synced.next.sub = 0;
	}
}

/*
 * hub_place() -- put a watch into the place that its position requires.
 *
 * The watch must not be in any place.
 */
void
hub_place(HubWatch *watch)
{
	renew_synced();
	if (watch->next.revision > hub.revision + 1)
	{
		watch->state = HUB_FUTURE;
		pairingheap_add(hub.future, &watch->future);
	}
	else if (position_compare(&watch->next, hub_group_join(&hub.synced)) >= 0)
		hub_group_add(&hub.synced, watch);
	else
		hub_behind_add(watch);
}

/*
 * hub_set_synced() -- tell the listener if the watch has become synced, or is
 * no longer synced.
 */
void
hub_set_synced(HubWatch *watch)
{
	bool		synced = watch->group == &hub.synced;

	if (watch->synced == synced)
		return;
	watch->synced = synced;
	if (watch->listener->synced != NULL)
		watch->listener->synced(watch, synced, watch->arg);
}

/*
 * hub_park() -- let a watch wait for hub_resume().
 *
 * The watch must have been removed from its group.
 */
void
hub_park(HubWatch *watch)
{
	watch->state = HUB_PARKED;
	dlist_push_tail(&hub.parked, &watch->link);
	hub_set_synced(watch);
}

/*
 * hub_end() -- mark a watch as over; its listener is told in a later step.
 *
 * The watch must not be in any place.
 */
void
hub_end(HubWatch *watch)
{
	watch->state = HUB_OVER;
	hub.more = true;
	dlist_push_tail(&hub.over, &watch->link);
	hub_set_synced(watch);
}

static void
take_out(HubWatch *watch)
{
	switch ((HubState) watch->state)
	{
		case HUB_IN_GROUP:
			hub_group_remove(watch);
			break;
		case HUB_FUTURE:
			pairingheap_remove(hub.future, &watch->future);
			break;
		case HUB_PARKED:
		case HUB_OVER:
			dlist_delete(&watch->link);
			break;
	}
}

static void
end_outdated_of(HubGroup *group, int64 kept)
{
	dlist_mutable_iter iter;

	hub_batch_reset(&group->batch);
	group->floor.revision = 0;
	dlist_foreach_modify(iter, &group->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		if (hub_watch_told(watch) > kept)
		{
			hub_group_remove(watch);
			hub_end(watch);
		}
	}
}

/*
 * Ends the watches that were told changes after this revision, because the
 * store does not have them any more.  Watches that were to begin later end
 * too.
 */
static void
end_outdated(int64 kept)
{
	dlist_mutable_iter iter;

	end_outdated_of(&hub.synced, kept);
	/* hub_behind_turn() frees the groups that are empty */
	dlist_foreach_modify(iter, &hub.behind)
		end_outdated_of(dlist_container(HubGroup, link, iter.cur), kept);
	while (!pairingheap_is_empty(hub.future))
		hub_end(pairingheap_container(HubWatch, future,
									  pairingheap_remove_first(hub.future)));
	dlist_foreach_modify(iter, &hub.parked)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		if (hub_watch_told(watch) > kept)
		{
			dlist_delete(&watch->link);
			hub_end(watch);
		}
	}
}

static void
look_at_store(Relation store)
{
	int64		kept;

	store_read_revisions(store, &hub.revision, &hub.compacted);
	if (RelationGetRelid(store) != hub.store_id)
	{
		/*
		 * the extension was dropped and created again, so the revisions have no
		 * meaning
		 */
		if (hub.nwatches > 0)
			end_outdated(-1);
		hub.store_id = RelationGetRelid(store);
	}
	if (member_store_went_back(&hub.went_back, &kept))
		end_outdated(kept);
}

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 */

static HubWatch *
make_watch(const HubRange *range)
{
	uint32		key_len = Min(range->key_len, MAX_BOUND_BYTES);
	uint32		end_len = Min(range->end_len, MAX_BOUND_BYTES);
	HubWatch   *watch = MemoryContextAllocZero(hub.context,
											   offsetof(HubWatch, bytes) +
											   key_len + end_len);

	memcpy(watch->bytes, range->key, key_len);
	if (end_len > 0)
		memcpy(watch->bytes + key_len, range->end, end_len);
	range_node_set(&watch->node, watch->bytes, key_len, watch->bytes + key_len,
				   end_len);
	watch->puts = range->puts;
	watch->deletes = range->deletes;
	watch->prev_kv = range->prev_kv;
	watch->skipped = false;
	watch->target = -1;
	return watch;
}

/*
 * hub_watch() -- see hub.h.
 */
HubWatch *
hub_watch(Relation store, const HubRange *range, int64 start_revision,
		  const HubListener *listener, void *arg, int64 *next)
{
	HubWatch   *watch;

	if (hub.context == NULL)
		hub_init();
	look_at_store(store);

	watch = make_watch(range);
	watch->listener = listener;
	watch->arg = arg;
	watch->next.revision = start_revision > 0 ? start_revision :
		hub.revision + 1;
	hub_place(watch);
	watch->synced = watch->group == &hub.synced;
	hub.nwatches++;
	*next = watch->next.revision;
	return watch;
}

/*
 * hub_unwatch() -- see hub.h.
 */
void
hub_unwatch(HubWatch *watch)
{
	take_out(watch);
	pfree(watch);
	hub.nwatches--;
}

Size
hub_watch_space(const HubWatch *watch)
{
	return GetMemoryChunkSpace((void *) watch);
}

/*
 * hub_resume() -- see hub.h.
 */
void
hub_resume(HubWatch *watch)
{
	if (watch->state != HUB_PARKED)
		return;
	dlist_delete(&watch->link);
	hub_place(watch);
	hub_set_synced(watch);
}

bool
hub_is_synced(const HubWatch *watch)
{
	return watch->synced;
}

int64
hub_watch_told(const HubWatch *watch)
{
	const HubGroup *group = watch->group;

	return Max(watch->next.revision, group != NULL ? group->next.revision :
			   0) - 1;
}

int64
hub_revision(void)
{
	return hub.synced.next.revision - 1;
}

/*
 * hub_watch_range() -- see hub.h.
 */
void
hub_watch_range(const HubWatch *watch, HubRange *range)
{
	range->key = watch->node.key;
	range->key_len = watch->node.key_len;
	range->end = watch->node.end;
	range->end_len = watch->node.end_len;
	range->puts = watch->puts;
	range->deletes = watch->deletes;
	range->prev_kv = watch->prev_kv;
}

/*
 * hub_await(), hub_await_no_more() -- see hub.h.
 */
void
hub_await(HubMoment *moment, int64 revision,
		  void (*reached) (HubMoment *moment))
{
	Assert(hub.nwatches > 0 && revision > 0);
	hub_await_no_more(moment);
	moment->revision = revision;
	moment->reached = reached;
	dlist_push_tail(&hub.moments, &moment->link);
}

void
hub_await_no_more(HubMoment *moment)
{
	if (moment->revision == 0)
		return;
	dlist_delete(&moment->link);
	moment->revision = 0;
}

int
hub_watch_count(void)
{
	return hub.nwatches;
}

Relation
hub_store(void)
{
	return hub.store;
}

/* ----------------------------------------------------------------
 *	Turns
 * ----------------------------------------------------------------
 */

/*
 * Tells watches that are over that their next revision was compacted.
 */
static void
tell_over(void)
{
	int64		compacted = Max(hub.compacted, 1);
	int			n = 0;

	while (!dlist_is_empty(&hub.over) && n++ < HUB_MOVES_PER_TURN)
	{
		HubWatch   *watch = dlist_container(HubWatch, link,
											dlist_pop_head_node(&hub.over));

		watch->listener->compacted(watch, watch->skipped ?
								   Max(watch->next.revision, compacted) :
								   compacted, watch->arg);
		pfree(watch);
		hub.nwatches--;
	}
}

/*
 * Calls those that wait for a revision which all synced watches have now been
 * told.
 */
static void
tell_moments(void)
{
	dlist_head	reached;
	dlist_mutable_iter iter;

	dlist_init(&reached);
	dlist_foreach_modify(iter, &hub.moments)
	{
		HubMoment  *moment = dlist_container(HubMoment, link, iter.cur);

		if (moment->revision <= hub_revision())
		{
			dlist_delete(&moment->link);
			dlist_push_tail(&reached, &moment->link);
		}
	}
	while (!dlist_is_empty(&reached))
	{
		HubMoment  *moment = dlist_container(HubMoment, link,
											 dlist_head_node(&reached));

		hub_await_no_more(moment);
		moment->reached(moment);
	}
}

/*
 * Places the watches whose first revision now exists or is the next one.
 * Returns whether more of them are left for the next turn.
 */
static bool
release_future(void)
{
	int			n = 0;

	while (!pairingheap_is_empty(hub.future))
	{
		HubWatch   *watch =
			pairingheap_container(HubWatch, future,
								  pairingheap_first(hub.future));

		if (watch->next.revision > hub.revision + 1)
			break;
		if (n++ == HUB_MOVES_PER_TURN)
			return true;
		pairingheap_remove_first(hub.future);
		hub_place(watch);
		hub_set_synced(watch);
	}
	return false;
}

/*
 * hub_turn() -- see hub.h.
 */
bool
hub_turn(Relation store)
{
	hub.more = false;
	if (hub.nwatches == 0)
		return false;

	hub.store = store;
	hub.published = member_published_revision();
	look_at_store(store);
	renew_synced();
	hub.more |= release_future();
	hub.more |= hub_group_serve(&hub.synced, clock_now() + SYNCED_SLICE_US);
	hub.more |= hub_behind_turn();
	tell_over();
	tell_moments();
	hub.more |= !dlist_is_empty(&hub.over);
	/* the synced group may have lost all its watches, and then got others */
	hub.more |= hub.synced.nwatches > 0 &&
		hub.synced.next.revision <= hub.revision;
	hub.store = NULL;
	return hub.more;
}

/*
 * hub_has_work() -- see hub.h.
 *
 * The comparison is for inequality because the revision can also go back,
 * when the store is replaced by another one.
 */
bool
hub_has_work(void)
{
	if (hub.nwatches == 0)
		return false;
	return hub.more || hub.nbehind > 0 ||
		hub.published != member_published_revision();
}

/*
 * hub_prepare_wait() -- see hub.h.
 */
bool
hub_prepare_wait(long *timeout_ms)
{
	if (hub.nwatches == 0)
		return true;
	member_listen(LISTENER_GATEWAY);
	return !hub_has_work();
}
