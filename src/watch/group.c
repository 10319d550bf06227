/*-------------------------------------------------------------------------
 *
 * group.c
 *	  Reads a batch of events for a group, and tells its watches.
 *
 * The events of each watch are kept as runs of consecutive events.  So a
 * thousand watches of all keys and a revision with a million changes need only
 * a thousand runs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/group.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/fault.h"
#include "watch/group.h"

/* A batch that takes this much memory is full */
#define BATCH_MEMORY		(1024 * 1024)

/*
 * The clock is read once for this many watches told.  With a large batch it is
 * read for each, which may need the events as JSON.
 */
#define TOLD_PER_LOOK		16
#define LARGE_BYTES			(64 * 1024)

/* Consecutive events in the batch's list for a form */
typedef struct HubRun
{
	int			first;
	int			n;
	struct HubRun *next;
} HubRun;

/* What one watch gets of a batch */
typedef struct HubTarget
{
	HubWatch   *watch;			/* NULL if it has left, or has been told */
	HubRun		runs;
	HubRun	   *last;
	int			n;				/* events */
	int64		revision;		/* of the last one */
	Size		bytes;			/* of those of that revision */
} HubTarget;

typedef struct GroupRead
{
	HubGroup   *group;
	ClockTime	deadline;
	StoreWant	want;			/* for the current key */
	const Mvccpb__Event *event;
	StorePosition position;
	HubEvent   *encoded[NUM_FORMS]; /* NULL until a watch needs it */
} GroupRead;

HubGroup *
group_create(Hub *hub)
{
	HubGroup   *group = MemoryContextAllocZero(hub->context, sizeof(HubGroup));

	group->hub = hub;
	group->context = AllocSetContextCreate(hub->context,
										   "pg_quorum events for watches",
										   ALLOCSET_DEFAULT_SIZES);
	dlist_init(&group->watches);
	return group;
}

void
group_add(HubGroup *group, HubWatch *watch)
{
	Assert(position_compare(&watch->next, group_front(group)) >= 0);
	watch->group = group;
	range_index_insert(&group->index, &watch->node);
	dlist_push_tail(&group->watches, &watch->link);
	group->nprev += watch->form == FORM_PREV_KV;
	group->nopen += watch->open;
}

/* The batch stays, since a listener may be using its events. */
void
group_remove(HubWatch *watch)
{
	HubGroup   *group = watch->group;

	watch->next = hub_cursor(watch).next;
	if (watch->target != NULL)
		watch->target->watch = NULL;
	watch->target = NULL;
	watch->group = NULL;
	range_index_delete(&group->index, &watch->node);
	dlist_delete(&watch->link);
	group->nprev -= watch->form == FORM_PREV_KV;
	group->nopen -= watch->open;
}

/* What has not been told of the batch will be read again. */
void
group_drop_batch(HubGroup *group)
{
	ListCell   *lc;

	for_each_from(lc, group->batch.targets, group->batch.ntold)
	{
		HubTarget  *target = lfirst(lc);

		if (target->watch != NULL)
			target->watch->target = NULL;
	}
	memset(&group->batch, 0, sizeof(HubBatch));
	MemoryContextReset(group->context);
}

static bool
is_late(ClockTime deadline)
{
	return deadline != CLOCK_NEVER && clock_now() >= deadline;
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

/*
 * RangeIndexHit: notes whether a watch of the key wants prev_kv.  The search
 * ends at the first watch if no watch of the group does.
 */
static bool
note_want(RangeNode *node, void *arg)
{
	GroupRead  *read = arg;

	read->want = ((HubWatch *) node)->form == FORM_PREV_KV ?
		STORE_EVENT_WITH_PREV : STORE_EVENT;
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

/* The current event in a form.  It is the last one in the list for that. */
static HubEvent *
encoded_event(GroupRead *read, HubForm form)
{
	HubBatch   *batch = &read->group->batch;
	HubEvent   *event = read->encoded[form];

	if (event != NULL)
		return event;
	event = read->encoded[form] = palloc0(sizeof(HubEvent));
	event->position = read->position;
	read->group->hub->config->encode(event, read->event, form == FORM_PREV_KV);
	batch->events[form] = lappend(batch->events[form], event);
	batch->memory += sizeof(HubEvent) + event->len;
	return event;
}

static HubTarget *
target_of(HubWatch *watch)
{
	HubBatch   *batch = &watch->group->batch;

	if (watch->target == NULL)
	{
		watch->target = palloc0(sizeof(HubTarget));
		watch->target->watch = watch;
		watch->target->last = &watch->target->runs;
		batch->targets = lappend(batch->targets, watch->target);
	}
	return watch->target;
}

static bool
has_part_of(const HubWatch *watch, int64 revision)
{
	return watch->open && watch->next.revision == revision;
}

/* RangeIndexHit: adds the current event for a watch of its key */
static bool
note_hit(RangeNode *node, void *arg)
{
	GroupRead  *read = arg;
	HubBatch   *batch = &read->group->batch;
	HubWatch   *watch = (HubWatch *) node;
	HubTarget  *target;
	Size		len;
	int			number;

	if ((watch->kinds & watch_kind_of(read->event)) == 0 ||
		position_compare(&read->position, &watch->next) < 0)
		return true;
	len = encoded_event(read, watch->form)->len;
	number = list_length(batch->events[watch->form]) - 1;

	target = target_of(watch);
	if (target->n++ > 0 && target->last->first + target->last->n != number)
	{
		target->last->next = palloc0(sizeof(HubRun));
		target->last = target->last->next;
		batch->memory += sizeof(HubRun);
	}
	if (target->last->n++ == 0)
		target->last->first = number;

	if (target->revision != batch->revision)
		target->bytes = 0;
	target->revision = batch->revision;
	target->bytes += len;
	batch->told += len;
	batch->most = Max(batch->most, target->bytes);
	batch->whole |= !has_part_of(watch, batch->revision);
	return true;
}

/* May the batch end at a position in this revision? */
static bool
may_end_in(const HubBatch *batch, int64 revision)
{
	return revision != batch->revision || !batch->whole;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	GroupRead  *read = arg;
	HubBatch   *batch = &read->group->batch;
	const HubConfig *config = read->group->hub->config;
	int64		revision = event->kv->mod_revision;
	MemoryContext old;

	if (!may_end_in(batch, revision))
		batch->complete =
			batch->memory - batch->memory_before > config->whole_memory ||
			batch->told - batch->told_before > config->whole_told;
	else if (batch->targets != NIL)
		batch->complete = batch->memory >= BATCH_MEMORY ||
			batch->told >= config->batch_told || is_late(read->deadline);
	if (batch->complete)
		return false;

	if (revision != batch->revision)
	{
		batch->revision = revision;
		batch->whole = false;
		batch->memory_before = batch->memory;
		batch->told_before = batch->told;
		batch->most = 0;
	}
	read->event = event;
	read->position = (StorePosition) {revision, sub};
	memset(read->encoded, 0, sizeof(read->encoded));
	old = MemoryContextSwitchTo(read->group->context);
	range_index_search(&read->group->index, (const char *) event->kv->key.data,
					   (uint32) event->kv->key.len, note_hit, read);
	MemoryContextSwitchTo(old);
	return true;
}

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	return is_late(((GroupRead *) arg)->deadline);
}

/*
 * Watches that lack anything before the compacted revision are over.  The
 * others go on with that revision, whose changes the store still has.
 */
static void
end_compacted(HubGroup *group)
{
	int64		compacted = group->hub->config->source->compacted;
	dlist_mutable_iter iter;

	if (group->batch.targets == NIL)
		group->next = group->batch.end;
	group_drop_batch(group);
	dlist_foreach_modify(iter, &group->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		if (hub_cursor(watch).next.revision < compacted)
			hub_move(watch, CURSOR_COMPACTED);
	}
	if (group->next.revision < compacted)
		group->next = (StorePosition) {compacted, 0};
}

/* A watch that has a part of a revision must hear of its end in any case. */
static void
close_revisions(HubGroup *group)
{
	MemoryContext old = MemoryContextSwitchTo(group->context);
	dlist_iter	iter;

	dlist_foreach(iter, &group->watches)
	{
		HubWatch   *watch = dlist_container(HubWatch, link, iter.cur);

		if (watch->open && watch->next.revision < group->batch.end.revision)
			(void) target_of(watch);
	}
	MemoryContextSwitchTo(old);
}

/* Reads on, until the batch is complete or the time is used up. */
static void
read_batch(HubGroup *group, ClockTime deadline)
{
	static const StoreChangeReader reader = {want_change, take_event,
	time_is_up};
	WatchSource *source = group->hub->config->source;
	HubBatch   *batch = &group->batch;
	GroupRead	read = {.group = group, .deadline = deadline};
	StoreError	error;

	if (batch->number == 0)
	{
		batch->number = ++group->hub->batches;
		batch->end = group->next;
	}
	error = source->read(source, &group->index, &batch->end, &reader, &read);
	batch->complete |= may_end_in(batch, batch->end.revision);

	/* what was read before a compaction is told first, if that is possible */
	if (error == STORE_COMPACTED && (batch->targets == NIL || !batch->complete))
		end_compacted(group);
	else if (batch->complete && group->nopen > 0)
		close_revisions(group);
}

/* ----------------------------------------------------------------
 *	Telling
 * ----------------------------------------------------------------
 */

static void
tell_watch(HubGroup *group, HubTarget *target)
{
	HubBatch   *batch = &group->batch;
	HubWatch   *watch = target->watch;
	HubEvents	events = {
		.revision = batch->end.revision - 1,
		.open = target->revision == batch->end.revision,
		.batch = batch->number,
		.context = group->context
	};

	if (!hub_check_rights(watch) || !hub_check_ready(watch, batch->number))
		return;

	/*
	 * Only those that get most of a large revision get it in parts.  The
	 * others fall behind, and read it again without them.
	 */
	if (events.open && !has_part_of(watch, target->revision) &&
		target->bytes < batch->most / 2)
	{
		hub_move(watch, CURSOR_OK);
		return;
	}

	events.items = palloc(target->n * sizeof(HubEvent *));
	for (const HubRun *run = &target->runs; run != NULL; run = run->next)
	{
		for (int i = run->first; i < run->first + run->n; i++)
			events.items[events.n++] = list_nth(batch->events[watch->form], i);
	}

	/* the listener may end the watch, so it is called last */
	group->nopen += events.open - watch->open;
	watch->open = events.open;
	watch->next = batch->end;
	watch->target = NULL;
	target->watch = NULL;
	watch->listener->events(watch, &events, watch->arg);
	pfree(events.items);
}

/* Tells the watches of a complete batch, until the time is used up. */
static void
tell_batch(HubGroup *group, ClockTime deadline)
{
	HubBatch   *batch = &group->batch;

	while (batch->ntold < list_length(batch->targets))
	{
		HubTarget  *target = list_nth(batch->targets, batch->ntold++);

		if (target->watch != NULL)
			tell_watch(group, target);
		if ((batch->ntold % TOLD_PER_LOOK == 0 ||
			 batch->memory >= LARGE_BYTES) &&
			batch->ntold < list_length(batch->targets) && is_late(deadline))
			return;
	}
	group->next = batch->end;
	group_drop_batch(group);
}

/*
 * group_serve() -- read and tell, until the group has been told everything or
 * the time is used up.  For slice_us see HubConfig.
 */
void
group_serve(HubGroup *group, int slice_us)
{
	const WatchSource *source = group->hub->config->source;
	ClockTime	deadline = slice_us > 0 ? clock_now() + slice_us : CLOCK_NEVER;
	HubBatch   *batch = &group->batch;

	while (!dlist_is_empty(&group->watches) &&
		   (batch->number != 0 || group->next.revision <= source->revision))
	{
		if (!batch->complete)
			read_batch(group, deadline);
		if (batch->complete && FAULT_WANTED("hub_untold"))
			break;
		if (batch->complete)
			tell_batch(group, deadline);
		if (slice_us == 0 || is_late(deadline))
			break;
	}
	if (dlist_is_empty(&group->watches))
		group_drop_batch(group);
}
