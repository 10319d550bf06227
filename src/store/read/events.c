/*-------------------------------------------------------------------------
 *
 * events.c
 *	  Events after a revision: for watches, changes and history.
 *
 * There are two ways to find the events of a range of keys.  The revision
 * index contains every change in order; reading it costs as much as there are
 * changes in these revisions, whatever their keys.  For a single key it is
 * enough to read its own versions.  They come newest first, so all their
 * revisions are collected before the first event is reported.
 *
 * An event that has been reported cannot be taken back.  So events are
 * collected in portions.  A portion is reported only after a look at the meta
 * has shown that no compaction has removed any of it meanwhile.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/events.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "storage/damage.h"
#include "store/read/read.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/read/events.h"
#include "store/read/meta.h"

/*
 * A portion ends after this many events, bytes or changes.  The first ones
 * have fewer events, since a reader may want only a few.
 */
#define FIRST_PORTION		16
#define PORTION_EVENTS		256
#define PORTION_BYTES		(1024 * 1024)
#define PORTION_CHANGES		4096

/* enough() is called at least once for this many events. */
#define ENOUGH_EVENTS		16

/*
 * The versions of a single key are collected for this many revisions at a
 * time.  For a reader that never pauses, the number doubles each time.
 */
#define KEY_WINDOW			4096

/* A change, from the revision index or from the versions of a key */
typedef struct Change
{
	int64		revision;
	int64		sub;
} Change;

typedef struct PendingEvent
{
	KeyVersion	version;
	bool		missing;		/* its version was not found in the tree */
	bool		has_prev;
	KeyVersion	prev;
} PendingEvent;

typedef struct EventScan
{
	Relation	tree;
	KeySet		set;
	KeyRange	range;
	int64		until;
	const StoreChangeReader *reader;
	void	   *arg;

	uint32		generation;		/* of the store when the scan began */
	int64		compacted;		/* the compacted revision, as last read */
	StorePosition next;			/* all changes before this are finished */

	VersionScan *versions;		/* positioned near the last version read */
	MemoryContext portion_context;
	int			nevents;
	Size		bytes;
	int			nchanges;		/* examined for this portion */
	int			max_events;		/* of this portion */

	bool		stopped;		/* by visit() or enough() */
	StoreError	error;

	PendingEvent events[PORTION_EVENTS];	/* the first nevents are valid */
} EventScan;

static inline void
move_to(EventScan *scan, int64 revision, int64 sub)
{
	if (revision > scan->next.revision ||
		(revision == scan->next.revision && sub > scan->next.sub))
	{
		scan->next.revision = revision;
		scan->next.sub = sub;
	}
}

/* ----------------------------------------------------------------
 *	Portions
 * ----------------------------------------------------------------
 */

/*
 * Report the collected events, unless a compaction may have removed some of
 * them
 */
static void
tell_portion(EventScan *scan)
{
	int			i;

	scan->error = read_verify(scan->tree, scan->generation, scan->next.revision,
							  &scan->compacted);
	if (scan->error != STORE_OK)
		return;

	for (i = 0; i < scan->nevents && !scan->stopped; i++)
	{
		PendingEvent *pending = &scan->events[i];
		Mvccpb__Event event;
		Mvccpb__KeyValue kv;
		Mvccpb__KeyValue prev;

		if (pending->missing)
		{
			/*
			 * At the compacted revision itself, a put may be missing if the
			 * same transaction also deleted the key.
			 */
			if (pending->version.revision > scan->compacted)
				ereport(ERROR,
						(errdamage(NULL),
						 errmsg("a change of revision %lld is missing in the key-value store",
								(long long) pending->version.revision),
						 errhint("Run quorum.check() to look for damaged pages.")));
			continue;
		}

		mvccpb__event__init(&event);
		version_to_kv(&pending->version, &kv);
		event.type = pending->version.tombstone ?
			MVCCPB__EVENT__EVENT_TYPE__DELETE : MVCCPB__EVENT__EVENT_TYPE__PUT;
		event.kv = &kv;
		if (pending->has_prev &&
			pending->version.revision - 1 >= scan->compacted)
		{
			version_to_kv(&pending->prev, &prev);
			event.prev_kv = &prev;
		}
		move_to(scan, pending->version.revision, pending->version.sub);
		if (!scan->reader->visit(&event, pending->version.sub, scan->arg))
			scan->stopped = true;
		else
			move_to(scan, pending->version.revision, pending->version.sub + 1);
	}

	MemoryContextReset(scan->portion_context);
	scan->nevents = 0;
	scan->bytes = 0;
	scan->nchanges = 0;
	scan->max_events = Min(scan->max_events * 2, PORTION_EVENTS);
}

static bool
has_enough(EventScan *scan)
{
	return scan->reader->enough != NULL && scan->reader->enough(scan->arg);
}

/*
 * Copy the version at which scan->versions stands into the current memory
 * context.  Returns false if it has vanished.
 */
static bool
keep_version(EventScan *scan, TreeItem *item, KeyVersion *version)
{
	uint32		value_len = item->value != NULL ? item->value_len : 0;
	char	   *copy;

	if (item->value == NULL && !versions_value(scan->versions, item))
		return false;
	copy = palloc(item->key.len + value_len + 1);
	memcpy(copy, item->key.data, item->key.len);
	item->key.data = copy;
	if (value_len > 0)
	{
		memcpy(copy + item->key.len, item->value, value_len);
		item->value = copy + item->key.len;
	}
	decode_version(item, version);
	return value_read(scan->tree, version, PG_UINT32_MAX);
}

/*
 * Find what the key was before the revision of the version at which
 * scan->versions stands.  The versions of a key follow each other, newest
 * first.  Returns false if the key did not exist.
 */
static bool
read_previous(EventScan *scan, const KeyVersion *version, KeyVersion *previous)
{
	TreeItem	item;

	while (versions_next(scan->versions, &item) &&
		   decode_version_key(&item.key, scan->set, previous) &&
		   bytes_equal(previous->key, previous->key_len, version->key,
					   version->key_len))
	{
		if (previous->revision < version->revision)
			return keep_version(scan, &item, previous) && !previous->tombstone;
	}
	return false;
}

/*
 * Read the version of a change, and the previous one if wanted, and add the
 * event to the portion
 */
static void
gather_event(EventScan *scan, const char *key, uint32 key_len,
			 const Change *change, bool want_prev)
{
	MemoryContext old_context = MemoryContextSwitchTo(scan->portion_context);
	PendingEvent *pending = &scan->events[scan->nevents++];
	KeyVersion *version = &pending->version;
	TreeKey		tree_key;
	TreeItem	item;

	version_tree_key(&tree_key, scan->set, key, key_len, change->revision,
					 change->sub);
	pending->missing = !versions_find(scan->versions, &tree_key, &item) ||
		!keep_version(scan, &item, version);
	pending->has_prev = false;
	if (pending->missing)
	{
		memset(version, 0, sizeof(*version));
		version->revision = change->revision;
		version->sub = change->sub;
	}
	else
	{
		scan->bytes += version->value_len;
		if (want_prev && change->revision - 1 >= scan->compacted)
			pending->has_prev = read_previous(scan, version, &pending->prev);
		if (pending->has_prev)
			scan->bytes += pending->prev.value_len;
	}

	MemoryContextSwitchTo(old_context);
}

/*
 * All changes before this position have been examined.  Report the events
 * collected so far, and stop the scan here if the caller has enough for now.
 */
static void
pass(EventScan *scan, int64 revision, int64 sub)
{
	tell_portion(scan);
	if (scan->error != STORE_OK || scan->stopped)
		return;
	move_to(scan, revision, sub);
	if (has_enough(scan))
		scan->stopped = true;
}

/*
 * Process one change of a key in the range.  Returns false if the scan must
 * stop.
 */
static bool
take_change(EventScan *scan, const char *key, uint32 key_len,
			const Change *change)
{
	StoreWant	want = scan->reader->want(key, key_len, scan->arg);

	if (want == STORE_SKIP)
		return true;
	gather_event(scan, key, key_len, change, want == STORE_EVENT_WITH_PREV);
	if (scan->nevents == scan->max_events || scan->bytes >= PORTION_BYTES ||
		(scan->nevents % ENOUGH_EVENTS == 0 && has_enough(scan)))
		pass(scan, change->revision, change->sub + 1);
	return scan->error == STORE_OK && !scan->stopped;
}

/* ----------------------------------------------------------------
 *	The two sources
 * ----------------------------------------------------------------
 */

static void
scan_index(EventScan *scan)
{
	TreeScan   *tree_scan = tree_scan_begin(scan->tree, TREE_MAIN);
	TreeKey		seek_key;
	TreeItem	item;

	number_tree_key(&seek_key, space_in_set(SPACE_REVISION, scan->set),
					scan->next.revision, scan->next.sub);
	tree_seek(tree_scan, &seek_key);
	while (tree_next(tree_scan, &item) && item.key.space == seek_key.space &&
		   item.key.major <= (uint64) scan->until)
	{
		KeyVersion	version;
		Change		change;

		CHECK_FOR_INTERRUPTS();
		if (item.value == NULL && !tree_scan_value(tree_scan, &item))
			continue;			/* compacted: tell_portion() will notice */
		decode_index(&item, &version);
		change.revision = version.revision;
		change.sub = version.sub;

		if (key_range_contains(&scan->range, version.key, version.key_len))
		{
			if (!take_change(scan, version.key, version.key_len, &change))
				break;
		}
		if (++scan->nchanges >= PORTION_CHANGES)
		{
			pass(scan, change.revision, change.sub + 1);
			if (scan->error != STORE_OK || scan->stopped)
				break;
		}
	}
	tree_scan_end(tree_scan);
}

/*
 * Collect the versions of the key from the next revision to `until`, newest
 * first.
 */
static Change *
gather_versions(EventScan *scan, int64 until, int64 *n)
{
	const KeyRange *range = &scan->range;
	int64		max = 64;
	Change	   *changes = palloc(max * sizeof(Change));
	TreeKey		seek_key;
	TreeItem	item;
	KeyVersion	version;

	*n = 0;
	version_tree_key(&seek_key, scan->set, range->start, range->start_len,
					 until, PG_INT64_MAX);
	versions_seek(scan->versions, &seek_key);
	while (versions_next(scan->versions, &item) &&
		   decode_version_key(&item.key, scan->set, &version) &&
		   bytes_equal(version.key, version.key_len, range->start,
					   range->start_len) &&
		   version.revision >= scan->next.revision)
	{
		CHECK_FOR_INTERRUPTS();
		if (*n == max)
		{
			max *= 2;
			changes = repalloc_huge(changes, max * sizeof(Change));
		}
		changes[*n].revision = version.revision;
		changes[*n].sub = version.sub;
		(*n)++;
	}
	return changes;
}

static void
scan_versions(EventScan *scan, int64 until)
{
	int64		n;
	Change	   *changes = gather_versions(scan, until, &n);
	StorePosition from = scan->next;
	int64		i;

	for (i = n - 1; i >= 0; i--)
	{
		CHECK_FOR_INTERRUPTS();
		if (changes[i].revision == from.revision && changes[i].sub < from.sub)
			continue;
		if (!take_change(scan, scan->range.start, scan->range.start_len,
						 &changes[i]))
			break;
	}
	pfree(changes);
}

static void
scan_key(EventScan *scan)
{
	int64		window = KEY_WINDOW;

	while (scan->error == STORE_OK && !scan->stopped &&
		   scan->next.revision <= scan->until)
	{
		int64		until = Min(scan->until, scan->next.revision + window - 1);

		scan_versions(scan, until);
		if (scan->error == STORE_OK && !scan->stopped)
			pass(scan, until + 1, 0);
		if (scan->reader->enough == NULL)
			window *= 2;
	}
}

static void
run_scan(EventScan *scan)
{
	scan->portion_context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum events",
												  ALLOCSET_DEFAULT_SIZES);
	scan->versions = versions_begin(scan->tree, scan->set,
									scan->next.revision - 1, NULL);
	if (scan->range.kind == KEY_RANGE_POINT)
		scan_key(scan);
	else
		scan_index(scan);

	if (scan->error == STORE_OK && !scan->stopped)
		pass(scan, scan->until + 1, 0);
	versions_end(scan->versions);
	MemoryContextDelete(scan->portion_context);
}

/*
 * store_changes
 *		Report the events of a range of keys from a position on; see events.h.
 */
StoreError
store_changes(Relation tree, const char *key, uint32 key_len,
			  const char *range_end, uint32 range_end_len,
			  StorePosition *position, int64 until,
			  const StoreChangeReader *reader, void *arg)
{
	EventScan  *scan = palloc(sizeof(EventScan));
	StoreError	error;
	MetaHead	head;

	/* the events array is large and mostly unused */
	memset(scan, 0, offsetof(EventScan, events));
	read_head(tree, &head);
	key_range_set(&scan->range, key, key_len, range_end, range_end_len);
	scan->tree = tree;
	scan->set = head.set;
	scan->next = *position;
	scan->reader = reader;
	scan->arg = arg;
	scan->max_events = FIRST_PORTION;
	scan->generation = head.generation;
	scan->compacted = head.compacted_revision;
	scan->until = until <= 0 || until > head.revision ? head.revision : until;
	if (scan->next.revision < scan->compacted)
		scan->error = STORE_COMPACTED;
	else if (scan->next.revision <= scan->until)
		run_scan(scan);

	error = scan->error;
	*position = scan->next;
	pfree(scan);
	return error;
}

/* The arguments of store_events(), for its StoreChangeReader */
typedef struct WholeRevisions
{
	StoreWant	want;
	int64		room;			/* events that may still begin a revision */
	StoreEventVisit visit;
	void	   *arg;
	int64		revision;		/* of the last event */
} WholeRevisions;

static StoreWant
want_all(const char *key, uint32 key_len, void *arg)
{
	return ((WholeRevisions *) arg)->want;
}

static bool
visit_whole(const Mvccpb__Event *event, int64 sub, void *arg)
{
	WholeRevisions *whole = arg;

	if (whole->room-- <= 0 && event->kv->mod_revision != whole->revision)
		return false;
	whole->revision = event->kv->mod_revision;
	return whole->visit(event, whole->arg);
}

/*
 * store_events
 *		Report the events of a range of keys in (after, until]; see events.h.
 *
 * If the result is STORE_COMPACTED, *next_after still says how far events were
 * reported.
 */
StoreError
store_events(Relation tree, const StoreCaller *caller, const char *key,
			 uint32 key_len, const char *range_end, uint32 range_end_len,
			 int64 after, int64 until, bool want_prev, int64 max_events,
			 StoreEventVisit visit, void *arg, int64 *next_after)
{
	static const StoreChangeReader reader = {want_all, visit_whole, NULL};
	WholeRevisions whole = {want_prev ? STORE_EVENT_WITH_PREV : STORE_EVENT,
	max_events > 0 ? max_events : PG_INT64_MAX, visit, arg, 0};
	StorePosition position = {Max(after, 0) + 1, 0};
	StoreError	error;
	MetaHead	head;

	/* no event may be newer than the state in which the permission holds */
	read_head(tree, &head);
	if (until <= 0 || until > head.revision)
		until = head.revision;
	error = access_check(tree, caller, &head, STORE_READ, key, key_len,
						 range_end, range_end_len);
	if (error == STORE_OK)
		error = store_changes(tree, key, key_len, range_end, range_end_len,
							  &position, until, &reader, &whole);
	*next_after = position.revision - 1;
	return error;
}

uint32
store_generation(Relation tree)
{
	return tree_generation(tree);
}

/*
 * store_read_revisions
 *		The published revision and the compacted revision.
 */
void
store_read_revisions(Relation tree, int64 *revision, int64 *compacted)
{
	read_revisions(tree, revision, compacted);
}
