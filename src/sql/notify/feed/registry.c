/*-------------------------------------------------------------------------
 *
 * registry.c
 *	  The registry: all watches of this server, in shared memory.
 *
 * Sessions add and remove watches.  The notifier checks each new one, and puts
 * it into an index of ranges, in which it looks up each change.  All processes
 * have the memory at one address, and it never grows.  So the lists and the
 * index use plain pointers, and a full /dev/shm causes no error.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/registry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/dsa.h"
#include "utils/memutils.h"

#include "fairness/share.h"
#include "lockfree/gauge.h"
#include "member/member.h"
#include "member/shmem/wakeup.h"
#include "settings/settings.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/registry.h"
#include "transaction/open_commits.h"
#include "util/bytes.h"
#include "util/progress.h"
#include "util/share.h"

#include "util/compat.h"
#include "util/reason.h"

/* Room for a watch with the longest keys, and for what DSA adds */
#define PLACE_BYTES				((Size) 5 * 1024)

/* For the watches of all polls: about 100,000 locks with short names */
#define POLL_BYTES				((Size) 28 * 1024 * 1024)

/* For the listeners of named watches, and for DSA's partly used blocks */
#define SPARE_BYTES				((Size) 8 * 1024 * 1024)

/*
 * The share of a role in the places, for the first watch of each of its
 * sessions: one role alone gets seven eighths
 */
#define FIRST_WATCH_MULTIPLE	7

/* The memory for watches that take no place, of which each role has a share */
typedef enum Pool
{
	POOL_POLLS,
	POOL_LISTENERS,				/* also the watches of calls that wait */
	POOLS
} Pool;

typedef struct Process
{
	int			pid;
	Oid			database;
	Oid			login;
	int			nplaces;
	int64		bytes[POOLS];
	bool		listens;
	dlist_head	alerted[FOLLOWER_KINDS];
} Process;

typedef struct Registry
{
	Gauge		definitions;
	LWLock		lock;			/* for the rest */
	int64		definitions_revision;
	int			notifier_procno;	/* -1: it does not run */
	RegistryCounts counts;
	int			nplaces;
	int64		bytes[POOLS];
	dlist_head	all;
	dlist_head	unchecked;		/* the fresh ones come last */
	RangeIndex	index;
	Process		processes[FLEXIBLE_ARRAY_MEMBER];	/* by their numbers */
} Registry;

static Registry *registry = NULL;
static void *area_memory = NULL;

/* NULL until this process has added a watch */
static dsa_area *area = NULL;

static Size
registry_size(void)
{
	return add_size(offsetof(Registry, processes),
					mul_size(MaxBackends, sizeof(Process)));
}

/* Its pages take memory only once they are used. */
static Size
area_size(void)
{
	return add_size(POLL_BYTES + SPARE_BYTES,
					mul_size(setting_max_watches + MaxBackends, PLACE_BYTES));
}

Size
registry_shmem_size(void)
{
	return add_size(registry_size(), area_size());
}

void
registry_shmem_init(void)
{
	bool		found;
	int			tranche;
	dsa_area   *created;

	registry = ShmemInitStruct("pg_quorum registry", registry_size(), &found);
	area_memory = ShmemInitStruct("pg_quorum watches", area_size(), &found);
	if (found)
		return;

	tranche = pgq_new_lock_tranche("pg_quorum watches");
	memset(registry, 0, registry_size());
	gauge_init(&registry->definitions, 1);
	LWLockInitialize(&registry->lock, tranche);
	registry->notifier_procno = -1;
	registry->counts.next_id = registry->counts.version = 1;
	dlist_init(&registry->all);
	dlist_init(&registry->unchecked);
	for (int i = 0; i < MaxBackends; i++)
		for (int kind = 0; kind < FOLLOWER_KINDS; kind++)
			dlist_init(&registry->processes[i].alerted[kind]);

	created = dsa_create_in_place(area_memory, area_size(), tranche, NULL);
	dsa_pin(created);
	dsa_set_size_limit(created, area_size());
	dsa_detach(created);
}

void
registry_attach(void)
{
	if (registry == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_preloaded"),
				 errmsg("pg_quorum must be loaded via shared_preload_libraries"),
				 errhint("Add pg_quorum to shared_preload_libraries in postgresql.conf and restart the server.")));
}

static void
lock_registry(LWLockMode mode)
{
	LWLockAcquire(&registry->lock, mode);
}

static void
unlock_registry(void)
{
	LWLockRelease(&registry->lock);
}

static void
unlock_and_call_notifier(void)
{
	int			procno = registry->notifier_procno;

	unlock_registry();
	wake_procno(procno);
}

bool
watch_node_wants(RangeNode *node, void *want)
{
	bool		prev_value = ((WatchNode *) node)->prev_value;

	*(StoreWant *) want = prev_value ? STORE_EVENT_WITH_PREV : STORE_EVENT;
	return !prev_value;
}

static Process *
process_of(int follower)
{
	return &registry->processes[follower / FOLLOWER_KINDS];
}

static dlist_head *
alerts_of(int follower)
{
	return &process_of(follower)->alerted[follower % FOLLOWER_KINDS];
}

/* ----------------------------------------------------------------
 *	Changes of one watch, with the lock held exclusively
 * ----------------------------------------------------------------
 */

static void
mark_checked(SharedWatch *watch)
{
	if (watch->is_unchecked)
		dlist_delete(&watch->unchecked);
	registry->counts.unchecked -= watch->is_unchecked;
	watch->is_unchecked = false;
}

static void
follow(SharedWatch *watch, StorePosition position)
{
	watch->stage = WATCH_FOLLOWED;
	watch->since = watch->quiet_from = position;
	range_index_insert(&registry->index, &watch->node.range);
	registry->counts.followed++;
	registry->counts.version++;
	follower_take_up(watch->follower, position);
	feed_wake_later(watch->follower);
}

static void
stop_following(SharedWatch *watch)
{
	mark_checked(watch);
	if (watch->stage == WATCH_FRESH)
		follower_add_fresh(watch->follower, -1);
	else if (watch->stage == WATCH_FOLLOWED)
	{
		range_index_delete(&registry->index, &watch->node.range);
		registry->counts.followed--;
		registry->counts.version++;
	}
	watch->stage = WATCH_ENDED;
}

static void
alert(SharedWatch *watch, CursorStatus why)
{
	if (!watch->is_alerted)
		dlist_push_tail(alerts_of(watch->follower), &watch->alerted);
	if (!watch->is_alerted || why != CURSOR_OK)
		watch->alert = why;
	watch->is_alerted = true;
	follower_set_alerted(watch->follower, true);
}

/* Returns true if the key's reader must look at the watch. */
static bool
count_event(SharedWatch *watch, const Mvccpb__Event *event)
{
	/* an election without a leader gets one by any event */
	if (watch->is_miscounted || watch->queue.token == 0 ||
		!queue_position_advance(&watch->queue, event))
	{
		watch->is_miscounted = true;
		return true;
	}
	return watch->queue.limit > 0 && queue_position_excess(&watch->queue) == 0;
}

/* ----------------------------------------------------------------
 *	For sessions
 * ----------------------------------------------------------------
 */

static Size
size_of_watch(const WatchRange *range, const char *channel)
{
	return offsetof(SharedWatch, bytes) + range->key_len + range->end_len +
		(channel != NULL ? NAMEDATALEN : 0);
}

/* NULL if the memory is used up */
static SharedWatch *
make_watch(int follower, const WatchSpec *spec, const WatchOrder *order)
{
	const WatchRange *range = &spec->range;
	dsa_pointer pointer;
	SharedWatch *watch;
	char	   *end;

	if (area == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		area = dsa_attach_in_place(area_memory, NULL);
		dsa_pin_mapping(area);
		MemoryContextSwitchTo(old);
	}
	pointer = dsa_allocate_extended(area, size_of_watch(range, order->channel),
									DSA_ALLOC_NO_OOM | DSA_ALLOC_ZERO);
	if (!DsaPointerIsValid(pointer))
		return NULL;
	watch = dsa_get_address(area, pointer);
	end = watch->bytes + range->key_len;
	memcpy(watch->bytes, range->key, range->key_len);
	if (range->end_len > 0)
		memcpy(end, range->end, range->end_len);
	range_node_set(&watch->node.range, watch->bytes, range->key_len, end,
				   range->end_len);
	watch->node.kinds = spec->kinds;
	watch->node.value = spec->payload == WATCH_PAYLOAD_EVENT;
	watch->node.prev_value = spec->prev_value;
	watch->pointer = pointer;
	watch->follower = follower;
	watch->role = order->role;
	watch->prefix_len = spec->prefix_len;
	watch->history = spec->history;
	watch->start.revision = Min(spec->told_revision, PG_INT64_MAX - 1) + 1;
	watch->began_at = clock_now();
	watch->is_counted = order->queue != NULL;
	if (watch->is_counted)
		watch->queue = *order->queue;
	watch->is_pending = order->channel != NULL;
	if (order->channel != NULL)
	{
		watch->channel = end + range->end_len;
		strlcpy(end + range->end_len, order->channel, NAMEDATALEN);
	}
	return watch;
}

static Pool
pool_of(const SharedWatch *watch)
{
	return watch->follower % FOLLOWER_KINDS == FOLLOWER_POLL ? POOL_POLLS :
		POOL_LISTENERS;
}

/* What the watch takes of its pool */
static int64
bytes_of_watch(const SharedWatch *watch)
{
	WatchRange	range = watch_node_range(&watch->node);

	return watch->channel == NULL ? size_of_watch(&range, NULL) : 0;
}

/*
 * Listeners may use what polls and short keys leave of the memory.  DSA rounds
 * sizes up by less than a quarter.
 */
static int64
size_of_pool(Pool pool)
{
	if (pool == POOL_POLLS)
		return POLL_BYTES;
	return area_size() * 4 / 5 - registry->bytes[POOL_POLLS];
}

/* A session's first call that waits is never refused */
static bool
may_take_bytes(const Process *me, const SharedWatch *watch)
{
	Pool		pool = pool_of(watch);
	int64		wanted = bytes_of_watch(watch);
	int64		used = registry->bytes[pool];
	int64		held = 0;

	if (share_has_room(used, used, wanted, size_of_pool(pool)) ||
		(pool == POOL_LISTENERS && me->bytes[pool] == 0))
		return true;
	for (int i = 0; i < MaxBackends; i++)
	{
		if (registry->processes[i].login == me->login)
			held += registry->processes[i].bytes[pool];
	}
	return share_has_room(held, used, wanted, size_of_pool(pool));
}

static void
refuse_bytes(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			 errreason("too_many_watches"),
			 errmsg("too many watches"),
			 errdetail("The sessions of role \"%s\" listen to too many named watches. The remaining memory is reserved for others.",
					   GetUserNameFromId(GetSessionUserId(), false)),
			 errhint("End some sessions, or raise \"pg_quorum.max_watches\".")));
}

/*
 * May this session have one more place?  Sets *held to those of its role.
 *
 * Each role has a share (share.h), so that no role can take all places from the
 * others, however many sessions it has.  The share is larger for the first
 * watch of a session.  So a session cannot take the whole share of its role
 * either.  Roles are those that have logged in, because SET ROLE would give a
 * session the shares of several roles.
 */
static bool
may_take_place(const Process *me, int *held)
{
	*held = 0;
	for (int i = 0; i < MaxBackends; i++)
	{
		if (registry->processes[i].login == me->login)
			*held += registry->processes[i].nplaces;
	}
	return share_allows(*held, setting_max_watches - registry->nplaces,
						me->nplaces == 0 ? FIRST_WATCH_MULTIPLE :
						SHARE_MULTIPLE);
}

static void
refuse_place(bool is_full, int held)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			 errreason("too_many_watches"),
			 errmsg("too many watches"),
			 is_full ?
			 errdetail("All %d are in use on this server.",
					   setting_max_watches) :
			 errdetail("Role \"%s\" has %d of the %d on this server. The free ones are reserved for others.",
					   GetUserNameFromId(GetSessionUserId(), false), held,
					   setting_max_watches),
			 errhint("End some, see the view quorum.watches, or raise \"pg_quorum.max_watches\".")));
}

/* With n = 1 for a watch that is added, and -1 for one that is removed */
static void
account(const SharedWatch *watch, int n)
{
	int			places = watch->channel != NULL ? n : 0;
	int64		bytes = n * bytes_of_watch(watch);

	registry->counts.watches += n;
	registry->nplaces += places;
	process_of(watch->follower)->nplaces += places;
	registry->bytes[pool_of(watch)] += bytes;
	process_of(watch->follower)->bytes[pool_of(watch)] += bytes;
}

SharedWatch *
registry_add(FollowerKind kind, const WatchSpec *spec, const WatchOrder *order,
			 void *own)
{
	Process    *me = process_of(follower_of(kind));
	SharedWatch *watch = make_watch(follower_of(kind), spec, order);
	bool		takes_place = order->channel != NULL;
	int			held = 0;

	if (watch == NULL)
	{
		if (kind != FOLLOWER_POLL)
			refuse_place(true, held);
		return NULL;
	}
	watch->own = own;

	lock_registry(LW_EXCLUSIVE);
	me->pid = MyProcPid;
	me->database = MyDatabaseId;
	me->login = GetSessionUserId();
	if (takes_place ? !may_take_place(me, &held) : !may_take_bytes(me, watch))
	{
		bool		is_full = registry->nplaces >= setting_max_watches;

		unlock_registry();
		dsa_free(area, watch->pointer);
		if (takes_place)
			refuse_place(is_full, held);
		if (kind != FOLLOWER_POLL)
			refuse_bytes();
		return NULL;
	}
	watch->id = registry->counts.next_id++;
	account(watch, 1);
	dlist_push_tail(&registry->all, &watch->all);
	dlist_push_tail(&registry->unchecked, &watch->unchecked);
	watch->is_unchecked = true;
	registry->counts.unchecked++;
	follower_add_fresh(watch->follower, 1);
	unlock_and_call_notifier();
	return watch;
}

void
registry_remove(SharedWatch *watch)
{
	lock_registry(LW_EXCLUSIVE);
	stop_following(watch);
	if (watch->is_alerted)
		dlist_delete(&watch->alerted);
	dlist_delete(&watch->all);
	account(watch, -1);
	unlock_registry();
	if (watch->is_shared)
		registry_note_definitions();
	dsa_free(area, watch->pointer);
}

void
registry_commit(SharedWatch *watch)
{
	lock_registry(LW_EXCLUSIVE);
	watch->is_pending = false;
	unlock_registry();
}

SharedWatch
registry_copy(const SharedWatch *watch)
{
	SharedWatch copy;

	lock_registry(LW_SHARED);
	memcpy(&copy, watch, offsetof(SharedWatch, bytes));
	unlock_registry();
	return copy;
}

void
registry_count(SharedWatch *watch, const Change *change)
{
	lock_registry(LW_EXCLUSIVE);
	if (position_precedes(change->position, watch->since))
	{
		watch->is_miscounted |= change_lacks_value(change, true);
		if (count_event(watch, &change->event))
			alert(watch, CURSOR_OK);
	}
	unlock_registry();
}

void *
registry_take_alert(int follower, CursorStatus *why)
{
	dlist_head *alerts = alerts_of(follower);
	void	   *own = NULL;

	lock_registry(LW_EXCLUSIVE);
	if (dlist_is_empty(alerts))
		follower_set_alerted(follower, false);
	else
	{
		SharedWatch *watch = dlist_container(SharedWatch, alerted,
											 dlist_pop_head_node(alerts));

		watch->is_alerted = false;
		*why = (CursorStatus) watch->alert;
		own = watch->own;
	}
	unlock_registry();
	return own;
}

static PlacedWatch *
describe(const SharedWatch *watch, const FeedHead *head)
{
	const RangeNode *range = &watch->node.range;
	const Process *process = process_of(watch->follower);
	FollowerState state = follower_state(watch->follower);
	StorePosition next = position_max(watch->start, state.next);
	PlacedWatch *placed = palloc0(sizeof(PlacedWatch));

	if (watch->stage != WATCH_FOLLOWED)
		placed->is_behind = true;
	else if (!position_precedes(next, watch->quiet_from))
		next = position_max(next, head->end.position);
	else
		placed->is_behind = position_precedes(next, watch->since) ||
			(state.unread_end != 0 && !feed_has(state.unread.offset));

	placed->id = watch->id;
	placed->channel = pstrdup(watch->channel);
	placed->spec.range = watch_range_of(bytes_copy(range->key, range->key_len),
										bytes_copy(range->end, range->end_len));
	placed->spec.prefix_len = watch->prefix_len;
	placed->spec.kinds = watch->node.kinds;
	placed->spec.prev_value = watch->node.prev_value;
	placed->spec.told_revision = next.revision - 1;
	placed->role = watch->role;
	placed->database = process->database;
	placed->pid = process->pid;
	placed->is_pending = watch->is_pending;
	return placed;
}

List *
registry_placed(void)
{
	FeedHead	head = feed_head();
	List	   *placed = NIL;
	dlist_iter	iter;

	lock_registry(LW_SHARED);
	dlist_foreach(iter, &registry->all)
	{
		const SharedWatch *watch = dlist_container(SharedWatch, all, iter.cur);

		if (watch->channel != NULL && watch->stage != WATCH_ENDED)
			placed = lappend(placed, describe(watch, &head));
	}
	unlock_registry();
	return placed;
}

PlacedWatch *
registry_share(const char *channel)
{
	FeedHead	head = feed_head();
	PlacedWatch *placed = NULL;
	dlist_iter	iter;

	lock_registry(LW_EXCLUSIVE);
	dlist_foreach(iter, &registry->all)
	{
		SharedWatch *watch = dlist_container(SharedWatch, all, iter.cur);

		if (watch->channel != NULL && strcmp(watch->channel, channel) == 0)
		{
			watch->is_shared = true;
			placed = describe(watch, &head);
			break;
		}
	}
	unlock_registry();
	return placed;
}

void
registry_set_listening(bool listens)
{
	Process    *me = process_of(follower_of(FOLLOWER_SESSION));

	if (me->listens == listens)
		return;
	lock_registry(LW_EXCLUSIVE);
	me->listens = listens;
	registry->counts.listeners += listens ? 1 : -1;
	unlock_and_call_notifier();
}

void
registry_note_definitions(void)
{
	int64		revision = member_published_revision();

	/* a proxy has no store */
	if (revision == 0)
		revision = Max(feed_head().revision, open_commits_last_revision());
	registry_note_definitions_at(revision);
}

void
registry_note_definitions_at(int64 revision)
{
	lock_registry(LW_EXCLUSIVE);
	registry->definitions_revision = revision;
	gauge_add(&registry->definitions, 1);
	for (int i = 0; i < MaxBackends; i++)
	{
		if (registry->processes[i].listens)
			follower_wake(i * FOLLOWER_KINDS + FOLLOWER_SESSION);
	}
	unlock_and_call_notifier();
}

uint64
registry_definitions(int64 *revision)
{
	uint64		definitions;

	if (revision == NULL)
		return gauge_get(&registry->definitions);
	lock_registry(LW_SHARED);
	definitions = gauge_get(&registry->definitions);
	*revision = registry->definitions_revision;
	unlock_registry();
	return definitions;
}

bool
registry_has_notifier(void)
{
	return *(volatile int *) &registry->notifier_procno >= 0;
}

/* ----------------------------------------------------------------
 *	For the notifier
 * ----------------------------------------------------------------
 */

void
registry_set_notifier(bool runs)
{
	lock_registry(LW_EXCLUSIVE);
	registry->notifier_procno = runs ? pgq_my_procno() : -1;
	unlock_registry();
}

RegistryCounts
registry_counts(void)
{
	RegistryCounts counts;

	lock_registry(LW_SHARED);
	counts = registry->counts;
	unlock_registry();
	return counts;
}

static void
visit_followed(WatchVisit visit, void *arg)
{
	dlist_iter	iter;

	dlist_foreach(iter, &registry->all)
	{
		SharedWatch *watch = dlist_container(SharedWatch, all, iter.cur);

		if (watch->stage == WATCH_FOLLOWED)
			visit(watch, arg);
	}
}

uint64
registry_visit(WatchVisit visit, void *arg)
{
	uint64		version;

	lock_registry(LW_EXCLUSIVE);
	version = registry->counts.version;
	visit_followed(visit, arg);
	unlock_registry();
	return version;
}

bool
registry_visit_version(uint64 version, WatchVisit visit, void *arg)
{
	bool		is_current;

	lock_registry(LW_EXCLUSIVE);
	is_current = version == registry->counts.version;
	if (is_current)
		visit_followed(visit, arg);
	unlock_registry();
	return is_current;
}

void
registry_search(const void *key, Size key_len, RangeIndexHit hit, void *arg)
{
	lock_registry(LW_EXCLUSIVE);
	range_index_search(&registry->index, key, (uint32) key_len, hit, arg);
	unlock_registry();
}

void
registry_visit_uncheck(SharedWatch *watch, void *arg)
{
	if (!watch->is_unchecked)
		dlist_push_head(&registry->unchecked, &watch->unchecked);
	registry->counts.unchecked += !watch->is_unchecked;
	watch->is_unchecked = true;
}

void
registry_visit_end(SharedWatch *watch, CursorStatus why)
{
	/* first, or the reader of a fresh watch that is denied could read on */
	alert(watch, why);
	stop_following(watch);
	feed_wake_later(watch->follower);
}

void
registry_visit_count(SharedWatch *watch, const Mvccpb__Event *event)
{
	if (!count_event(watch, event))
		return;
	alert(watch, CURSOR_OK);
	feed_wake_later(watch->follower);
}

static SharedWatch *
first_unchecked(void)
{
	return dlist_is_empty(&registry->unchecked) ? NULL :
		dlist_head_element(SharedWatch, unchecked, &registry->unchecked);
}

/* Returns false if there is nothing to check. */
static bool
copy_unchecked(uint64 new_id, SharedWatch *copy)
{
	SharedWatch *watch;
	bool		found;

	lock_registry(LW_SHARED);
	watch = first_unchecked();
	found = watch != NULL && watch->id < new_id;
	if (found)
	{
		WatchRange	range = watch_node_range(&watch->node);

		memcpy(copy, watch, size_of_watch(&range, NULL));
		copy->node.range.key = copy->bytes;
		copy->node.range.end = copy->bytes + range.key_len;
	}
	unlock_registry();
	return found;
}

void
registry_check(uint64 new_id, StorePosition position, WatchCheck check,
			   void *arg)
{
	SharedWatch *copy = palloc(sizeof(SharedWatch) + 2 * WATCH_MAX_KEY_BYTES);

	while (copy_unchecked(new_id, copy))
	{
		CursorStatus status = check(copy, arg);
		SharedWatch *watch;

		progress_note();
		lock_registry(LW_EXCLUSIVE);
		watch = first_unchecked();

		/* its session may have removed it meanwhile */
		if (watch != NULL && watch->id == copy->id)
		{
			mark_checked(watch);
			watch->history = copy->history;
			if (status != CURSOR_OK)
				registry_visit_end(watch, status);
			else if (watch->stage == WATCH_FRESH)
				follow(watch, position);
		}
		unlock_registry();
	}
	pfree(copy);
}

void
registry_halt(CursorStatus why, ClockTime since, int patience_ms)
{
	ClockTime	now = clock_now();
	dlist_iter	iter;

	lock_registry(LW_EXCLUSIVE);
	dlist_foreach(iter, &registry->all)
	{
		SharedWatch *watch = dlist_container(SharedWatch, all, iter.cur);

		if (watch->stage == WATCH_ENDED || watch->halted_at >= since ||
			now < clock_plus_ms(Max(since, watch->began_at), patience_ms))
			continue;
		watch->halted_at = now;
		alert(watch, why);
		follower_wake(watch->follower);
	}
	unlock_registry();
}
