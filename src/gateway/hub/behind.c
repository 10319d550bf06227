/*-------------------------------------------------------------------------
 *
 * behind.c
 *	  Groups of watches that catch up with the synced group.
 *
 * A watch that begins in the past, or whose listener was not ready, has to be
 * told changes that other watches already know.  Watches about equally far
 * behind form a group, which reads the changes once for all of them.
 *
 * The groups share a slice of time in each turn of the event loop.  A group
 * that has to read the whole history therefore delays other groups and other
 * clients only by its share.  When a group reaches the position of another
 * group, it is merged into that one, and finally into the synced group.
 *
 * The number of groups is limited.  When the limit is reached, a watch joins
 * the nearest group behind it.  If all groups are ahead of it, it joins one
 * extra group, which moves back for it; the other watches there are not told
 * anything twice.  No other group ever moves back, and the extra group becomes
 * an ordinary one as soon as one of those ends.  So new watches cannot keep an
 * older one from catching up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/hub/behind.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "gateway/hub/hub_int.h"

#define MAX_GROUPS			16

/*
 * A watch joins an existing group that is at most this many revisions behind
 * it, instead of getting a group of its own.
 */
#define NEAR_REVISIONS		1000

/* Time for all groups together in each turn, in microseconds */
#define BEHIND_SLICE_US		1500

/* The group in hub.behind that exceeds MAX_GROUPS, or NULL */
static HubGroup *extra;

static HubGroup *
new_group(const StorePosition *next)
{
	HubGroup   *group = MemoryContextAlloc(hub.context, sizeof(HubGroup));

	hub_group_init(group);
	group->next = *next;
	dlist_push_tail(&hub.behind, &group->link);
	hub.nbehind++;
	return group;
}

static void
free_group(HubGroup *group)
{
	Assert(group->nwatches == 0);
	hub_batch_reset(&group->batch);
	MemoryContextDelete(group->batch.context);
	dlist_delete(&group->link);
	hub.nbehind--;
	extra = NULL;
	pfree(group);
}

/*
 * Moves a group back, to read again from an earlier position.
 *
 * The position may lie within the group's batch.  That has not been told to all
 * watches yet, so it is then read again from its beginning.
 */
static void
move_back(HubGroup *group, const StorePosition *to)
{
	dlist_iter	iter;

	dlist_foreach(iter, &group->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		position_raise(&watch->next, &group->next);
	}
	hub_batch_reset(&group->batch);
	group->floor.revision = 0;
	if (position_compare(to, &group->next) < 0)
		group->next = *to;
}

/*
 * hub_behind_add() -- put a watch into a group that catches up.
 */
void
hub_behind_add(HubWatch *watch)
{
	HubGroup   *nearest = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &hub.behind)
	{
		HubGroup   *group = dlist_container(HubGroup, link, iter.cur);
		const StorePosition *join = hub_group_join(group);

		if (position_compare(join, &watch->next) <= 0 &&
			(nearest == NULL ||
			 position_compare(join, hub_group_join(nearest)) > 0))
			nearest = group;
	}

	if (nearest == NULL ||
		watch->next.revision -
		hub_group_join(nearest)->revision > NEAR_REVISIONS)
	{
		if (hub.nbehind < MAX_GROUPS)
			nearest = new_group(&watch->next);
		else if (nearest == NULL)
		{
			if (extra == NULL)
				extra = new_group(&watch->next);
			else
				move_back(extra, &watch->next);
			nearest = extra;
		}
	}
	hub_group_add(nearest, watch);
}

/*
 * Moves watches to a group whose position they have reached, up to
 * HUB_MOVES_PER_TURN of them.
 */
static void
move_watches(HubGroup *from, HubGroup *to)
{
	int			n = 0;

	while (from->nwatches > 0 && n++ < HUB_MOVES_PER_TURN)
	{
		HubWatch   *watch = dlist_container(HubWatch, link,
											dlist_head_node(&from->watches));

		hub_group_remove(watch);
		hub_group_add(to, watch);
		hub_set_synced(watch);
	}
}

/*
 * Returns the group that this one has reached since it was at position
 * "before", or NULL.
 */
static HubGroup *
find_reached(HubGroup *group, const StorePosition *before)
{
	dlist_iter	iter;

	if (position_compare(&group->next, hub_group_join(&hub.synced)) >= 0)
		return &hub.synced;
	dlist_foreach(iter, &hub.behind)
	{
		HubGroup   *other = dlist_container(HubGroup, link, iter.cur);
		const StorePosition *join = hub_group_join(other);

		if (other != group && position_compare(join, before) > 0 &&
			position_compare(join, &group->next) <= 0)
			return other;
	}
	return NULL;
}

/*
 * Groups read large revisions one after the other.
 */
static bool
waits_for_memory(HubGroup *group)
{
	static uint64 tickets = 0;
	dlist_iter	iter;

	if (group->batch.complete || group->batch.bytes <= HUB_MUCH_MEMORY)
		return false;
	if (group->batch.ticket == 0)
		group->batch.ticket = ++tickets;
	dlist_foreach(iter, &hub.behind)
	{
		HubBatch   *other = &dlist_container(HubGroup, link, iter.cur)->batch;

		if (other->ticket != 0 && other->ticket < group->batch.ticket)
			return true;
	}
	return false;
}

/*
 * hub_behind_turn() -- serve the groups for a slice of time.
 *
 * Returns whether any group is left.
 */
bool
hub_behind_turn(void)
{
	ClockTime	now = clock_now();
	int			left = hub.nbehind;

	while (left > 0 && hub.nbehind > 0)
	{
		HubGroup   *group = dlist_container(HubGroup, link,
											dlist_head_node(&hub.behind));
		StorePosition before = group->next;
		HubGroup   *reached;

		/* a group may use its share and what the groups before it left over */
		if (!waits_for_memory(group))
			(void) hub_group_serve(group, now + BEHIND_SLICE_US / left);
		if (group->nwatches > 0 && !group->batch.begun)
		{
			reached = find_reached(group, &before);
			if (reached != NULL)
				move_watches(group, reached);
		}
		dlist_move_tail(&hub.behind, &group->link);
		if (group->nwatches == 0)
			free_group(group);
		left--;
		now = clock_now();
	}
	return hub.nbehind > 0;
}
