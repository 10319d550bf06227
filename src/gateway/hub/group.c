/*-------------------------------------------------------------------------
 *
 * group.c
 *	  Groups of watches that are served together, from one position on.
 *
 * A group reads the changes after its position once for all of its watches,
 * and tells each watch those that concern it.  What was read forms a batch
 * (batch.c). Reading and telling stop when the time for this turn is used up,
 * and continue in the next turn.  So a batch can exist between turns, and a
 * watch that leaves the group has to be removed from it.
 *
 * A batch ends at the end of a revision, when it is large enough or the time
 * is used up.  A revision is never told in parts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/hub/group.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fault.h"
#include "member/member.h"

#include "gateway/hub/hub_int.h"

/*
 * A batch ends at the first end of a revision after one of these limits is
 * reached.
 */
#define BATCH_BYTES			(1024 * 1024)
#define BATCH_EVENTS		10000
#define BATCH_RUNS			(256 * 1024)
#define BATCH_TOLD_BYTES	(4 * 1024 * 1024)

/* A revision that exceeds one of these limits ends watches */
#define REVISION_BYTES		(64 * 1024 * 1024)
#define REVISION_RUNS		(4 * 1024 * 1024)

/* The clock is read once for this many watches told */
#define TOLD_PER_LOOK		16

/* With a batch of this size it is read for each, which may need it as JSON */
#define LARGE_BYTES			(64 * 1024)

typedef struct GroupRead
{
	HubGroup   *group;
	ClockTime	deadline;

	/* The current event */
	const Mvccpb__Event *event;
	StorePosition position;
	/* in the batch; -1 while it concerns no watch */
	int32		number;

	StoreWant	want;			/* for the current key */
	bool		too_large;		/* the current revision does not fit */
} GroupRead;

void
hub_group_init(HubGroup *group)
{
	memset(group, 0, sizeof(*group));
	dlist_init(&group->watches);
	hub_batch_init(&group->batch);
}

/* The position up to which the group has read */
static const StorePosition *
read_position(const HubGroup *group)
{
	return group->batch.begun ? &group->batch.cursor : &group->next;
}

/*
 * hub_group_join() -- the earliest position that a new watch of the group may
 * have.
 */
const StorePosition *
hub_group_join(const HubGroup *group)
{
	const StorePosition *read = read_position(group);

	return position_compare(read, &group->floor) < 0 ? &group->floor : read;
}

void
hub_group_add(HubGroup *group, HubWatch *watch)
{
	Assert(watch->group == NULL);
	Assert(position_compare(&watch->next, hub_group_join(group)) >= 0);
	watch->state = HUB_IN_GROUP;
	watch->group = group;
	watch->target = -1;
	range_index_insert(&group->index, &watch->node);
	dlist_push_tail(&group->watches, &watch->link);
	group->nwatches++;
	group->nprev += watch->prev_kv;
}

/*
 * hub_group_remove() -- remove a watch; its position is updated to what it
 * has been told.
 */
void
hub_group_remove(HubWatch *watch)
{
	HubGroup   *group = watch->group;

	position_raise(&watch->next, &group->next);
	hub_batch_forget(&group->batch, watch);
	range_index_delete(&group->index, &watch->node);
	dlist_delete(&watch->link);
	group->nwatches--;
	group->nprev -= watch->prev_kv;
	watch->group = NULL;
	if (group->nwatches == 0)
	{
		hub_batch_reset(&group->batch);
		group->floor.revision = 0;
	}
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

static HubWatch *
watch_of_node(RangeNode *node)
{
	return (HubWatch *) ((char *) node - offsetof(HubWatch, node));
}

/*
 * RangeIndexHit: notes whether a watch of the key wants prev_kv.  The search
 * ends at the first watch if no watch of the group does.
 */
static bool
note_want(RangeNode *node, void *arg)
{
	GroupRead  *read = arg;

	read->want = Max(read->want,
					 watch_of_node(node)->prev_kv ? STORE_EVENT_WITH_PREV :
					 STORE_EVENT);
	return read->want != STORE_EVENT_WITH_PREV && read->group->nprev > 0;
}

/* StoreChangeReader.want */
static StoreWant
want_change(const char *key, uint32 key_len, void *arg)
{
	GroupRead  *read = arg;

	read->want = STORE_SKIP;
	range_index_search(&read->group->index, key, key_len, note_want, read);
	return read->want;
}

/* RangeIndexHit: adds the current event for a watch of its key */
static bool
note_hit(RangeNode *node, void *arg)
{
	GroupRead  *read = arg;
	HubBatch   *batch = &read->group->batch;
	HubWatch   *watch = watch_of_node(node);
	bool		is_put = read->event->type == MVCCPB__EVENT__EVENT_TYPE__PUT;

	if (!(is_put ? watch->puts : watch->deletes) ||
		position_compare(&read->position, &watch->next) < 0)
		return true;
	if (read->number < 0)
		read->number = hub_batch_add_event(batch, read->event);
	hub_batch_pack(batch, read->number, read->event, watch->prev_kv);
	hub_batch_add_hit(batch, watch, read->number);
	return true;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	GroupRead  *read = arg;
	HubBatch   *batch = &read->group->batch;
	int64		revision = event->kv->mod_revision;

	if (batch->nevents > 0 && revision != batch->current &&
		(batch->bytes >= BATCH_BYTES || batch->nevents >= BATCH_EVENTS ||
		 batch->nruns >= BATCH_RUNS || batch->told_bytes >= BATCH_TOLD_BYTES ||
		 clock_now() >= read->deadline))
	{
		batch->complete = true;
		return false;
	}
	if (batch->nevents > 0 && revision == batch->current &&
		(batch->bytes >= REVISION_BYTES || batch->nruns >= REVISION_RUNS))
	{
		read->too_large = true;
		return false;
	}

	read->event = event;
	read->position.revision = revision;
	read->position.sub = sub;
	read->number = -1;
	range_index_search(&read->group->index, (const char *) event->kv->key.data,
					   (uint32) event->kv->key.len, note_hit, read);
	return true;
}

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	return clock_now() >= ((GroupRead *) arg)->deadline;
}

/*
 * The group's next revision has been compacted.  Watches that have not been
 * told everything before the compacted revision are over.  The others
 * continue with the changes of the compacted revision itself, which the store
 * still has.
 */
static void
end_compacted(HubGroup *group)
{
	StorePosition first = {0, 0};
	dlist_mutable_iter iter;

	store_read_revisions(hub.store, &hub.revision, &hub.compacted);
	first.revision = hub.compacted;
	hub_batch_reset(&group->batch);
	dlist_foreach_modify(iter, &group->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		if (Max(watch->next.revision, group->next.revision) < hub.compacted)
		{
			hub_group_remove(watch);
			hub_end(watch);
		}
	}
	position_raise(&group->next, &first);
}

/*
 * The last revision of the batch does not fit into memory.  End the watches
 * that get most, as if it had been compacted, and read again for the others.
 *
 * It cannot be told in parts.  A client that reconnects between them would skip
 * the rest, and etcd's client drops the responses for other watches that arrive
 * between the fragments of one.
 */
static void
end_largest(HubGroup *group)
{
	HubBatch   *batch = &group->batch;
	int64		revision = batch->current;
	Size		most = 0;
	int32		i;

	/* new watches could make the group read this revision again and again */
	group->floor.revision = revision + 1;

	for (i = 0; i < batch->ntargets; i++)
		if (batch->targets[i].revision == revision)
			most = Max(most, batch->targets[i].bytes);
	/* the last watch that leaves the group empties the batch */
	for (i = 0; i < batch->ntargets; i++)
	{
		HubWatch   *watch = batch->targets[i].watch;

		if (watch == NULL || batch->targets[i].revision != revision ||
			batch->targets[i].bytes < most / 2)
			continue;
		hub_group_remove(watch);
		watch->next.revision = revision + 1;
		watch->skipped = true;
		hub_end(watch);
	}
	hub_batch_reset(batch);
}

/*
 * Can the batch be told as it is?  Not if it ends within a revision, which
 * may have more changes.
 */
static bool
ends_well(const HubBatch *batch)
{
	return batch->nevents == 0 || batch->cursor.revision != batch->current;
}

/*
 * Continues reading, until the batch is complete or the time is used up.
 */
static void
read_slice(HubGroup *group, ClockTime deadline)
{
	static const StoreChangeReader reader = {want_change, take_event,
		time_is_up};
	HubBatch   *batch = &group->batch;
	GroupRead	read;
	RangeNode	hull;
	StoreError	error;

	if (batch->reading)
		/* an ERROR ended the last call of store_changes() */
		hub_batch_reset(batch);
	if (!batch->begun)
		hub_batch_begin(batch, &group->next, store_generation(hub.store));

	read.group = group;
	read.deadline = deadline;
	read.too_large = false;
	range_index_hull(&group->index, &hull);
	batch->reading = true;
	error = store_changes(hub.store, hull.key, hull.key_len, hull.end,
						  hull.end_len,
						  &batch->cursor, hub.revision, &reader, &read);
	batch->reading = false;

	if (batch->generation != store_generation(hub.store))
	{
		/*
		 * The store was replaced during the read.  The changes may come
		 * partly from the old store and partly from the new one, with a gap
		 * between them.
		 */
		hub_batch_reset(batch);
		store_read_revisions(hub.store, &hub.revision, &hub.compacted);
		return;
	}
	if (error == STORE_COMPACTED && (batch->nevents == 0 || !ends_well(batch)))
	{
		if (batch->nevents == 0)
			group->next = batch->cursor;
		end_compacted(group);
		return;
	}
	if (error == STORE_COMPACTED)
	{
		/*
		 * Tell what was read before the compaction.  The next read gets the
		 * same error and ends the watches.
		 */
		batch->complete = true;
	}
	else if (error != STORE_OK)
		elog(ERROR,
			 "could not read changes after revision " INT64_FORMAT ": error %d",
			 batch->cursor.revision - 1, (int) error);

	if (read.too_large)
		end_largest(group);
	else if (batch->nevents == 0)
	{
		/* no watch was concerned */
		group->next = batch->cursor;
		hub_batch_reset(batch);
	}
	else if (ends_well(batch))
		batch->complete = true;
}

/* ----------------------------------------------------------------
 *	Telling
 * ----------------------------------------------------------------
 */

/*
 * Tells the watches of a complete batch.  Returns false if the time was used
 * up first.
 */
static bool
tell_batch(HubGroup *group, ClockTime deadline)
{
	HubBatch   *batch = &group->batch;
	int			n = 0;

	while (batch->told < batch->ntargets)
	{
		HubTarget  *target = &batch->targets[batch->told++];
		HubWatch   *watch = target->watch;

		if (watch != NULL)
		{
			if (watch->listener->ready != NULL &&
				!watch->listener->ready(watch, batch->number, watch->arg))
			{
				hub_group_remove(watch);
				hub_park(watch);
			}
			else
				hub_batch_tell(batch, target);
			if (!batch->begun)
				return true;	/* the last watch has left the group */
		}
		if ((++n % TOLD_PER_LOOK == 0 || batch->bytes >= LARGE_BYTES) &&
			batch->told < batch->ntargets && clock_now() >= deadline)
			return false;
	}
	group->next = batch->cursor;
	hub_batch_reset(batch);
	return true;
}

/*
 * hub_group_serve() -- read and tell, until the group has been told
 * everything or the time is used up.
 *
 * Returns whether there is more to do.
 */
bool
hub_group_serve(HubGroup *group, ClockTime deadline)
{
	while (group->nwatches > 0)
	{
		if (group->batch.complete)
		{
			if (FAULT_WANTED("hub_untold") || !tell_batch(group, deadline))
				return true;
		}
		else if (read_position(group)->revision <= hub.revision)
			read_slice(group, deadline);
		else if (group->batch.begun)
			group->batch.complete = true;
		else
			return false;

		if (clock_now() >= deadline)
			return group->batch.begun || group->next.revision <= hub.revision;
	}
	return false;
}
