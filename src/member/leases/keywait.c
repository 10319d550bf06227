/*-------------------------------------------------------------------------
 *
 * keywait.c
 *	  Waiting for one's turn in a queue of keys.
 *
 * The keys under a prefix form a queue, ordered by create revision.  Locks,
 * elections and semaphores use it.  A waiting backend states how many keys
 * ahead of its own must be deleted before it needs to read the store again.
 * After each batch of applied commands, the raft worker counts the deletions
 * for each waiter and sets the latch of those whose number is reached.  A
 * waiter is therefore woken once, regardless of other writes and of the number
 * of other waiters.  The worker does one look-up in a hash table for each
 * deleted key and prefix, and only while somebody waits.
 *
 * No deletion is missed.  A backend joins the queue, reads the store, and then
 * sets the number that it waits for and sleeps.  The worker makes a batch
 * visible before it looks for waiters.  If it does not find the backend yet,
 * the backend will see the batch when it reads the store.  A deletion that the
 * backend both sees and has counted wakes it too early, which is harmless.  So
 * is a deletion whose create revision is not known: it counts as one ahead of
 * every waiter.
 *
 * Keys and prefixes are compared by 64-bit hashes.  A collision can also wake
 * a waiter too early.  A waiter must therefore always decide by what is in the
 * store, never by having been woken.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/keywait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "member/leases/keywait.h"
#include "member/leases/session_keeper.h"
#include "member/process/session.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/state/worker_state.h"
#include "member/usage/timed_call.h"
#include "util/compat.h"

#define KEYWAIT_BUCKETS			1024

/*
 * Number of deletions recorded for one batch.  If there are more, all waiters
 * are woken.
 */
#define KEYWAIT_MAX_GONE		4096

/* One for each backend; protected by the lock while it has joined */
typedef struct KeyWaiter
{
	bool		joined;
	int			next;			/* next waiter in the bucket; -1 if none */
	int			previous;
	uint64		prefix;			/* hash of the prefix */
	uint64		key;			/* hash of the backend's own key */
	int64		create_revision;	/* create revision of its own key */
	/* deleted keys ahead of it since it has joined */
	uint32		departures;
	/* wake it when departures reaches this number */
	uint32		wanted;
	/* its own key was deleted, or any key may have been */
	bool		look;
} KeyWaiter;

typedef struct KeyWaitShared
{
	LWLock		lock;
	Gauge		count;			/* number of waiters that have joined */
	int			buckets[KEYWAIT_BUCKETS];
	KeyWaiter	waiters[FLEXIBLE_ARRAY_MEMBER];
} KeyWaitShared;

/* A deleted key, once for each prefix that it is under */
typedef struct GoneKey
{
	uint64		prefix;
	uint64		key;
	int64		create_revision;	/* 0 if not known */
} GoneKey;

/* The deletions of the batch that the worker is applying */
typedef struct GoneKeys
{
	int			count;
	bool		overflow;
	GoneKey		keys[KEYWAIT_MAX_GONE];
} GoneKeys;

GoneKeys *
keywait_create(void)
{
	return palloc0(sizeof(GoneKeys));
}

Size
keywait_shmem_size(void)
{
	return add_size(offsetof(KeyWaitShared, waiters),
					mul_size(MaxBackends, sizeof(KeyWaiter)));
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
keywait_shmem_init(void)
{
	KeyWaitShared *queues;
	bool		found;
	int			i;

	queues = ShmemInitStruct("pg_quorum queues", keywait_shmem_size(), &found);
	member_shared->queues = queues;
	if (!found)
	{
		memset(queues, 0, keywait_shmem_size());
		LWLockInitialize(&queues->lock,
						 pgq_new_lock_tranche("pg_quorum queues"));
		gauge_init(&queues->count, 0);
		for (i = 0; i < KEYWAIT_BUCKETS; i++)
			queues->buckets[i] = -1;
	}
}

/* FNV-1a.  Hashing a key also yields the hashes of all its prefixes. */
#define HASH_START				UINT64CONST(0xcbf29ce484222325)

static inline uint64
hash_byte(uint64 hash, char byte)
{
	return (hash ^ (uint8) byte) * UINT64CONST(0x100000001b3);
}

static uint64
hash_bytes_on(uint64 hash, const char *bytes, uint32 len)
{
	uint32		i;

	for (i = 0; i < len; i++)
		hash = hash_byte(hash, bytes[i]);
	return hash;
}

static inline int *
bucket_of(uint64 prefix)
{
	prefix ^= prefix >> 32;
	return &member_shared->queues->buckets[prefix % KEYWAIT_BUCKETS];
}

/* ---------- the backend's side ---------- */

static KeyWaiter *
my_waiter(void)
{
	return &member_shared->queues->waiters[pgq_my_procno()];
}

/*
 * member_queue_leave() -- see keywait.h.  No error if not joined.
 */
void
member_queue_leave(void)
{
	KeyWaitShared *queues = member_shared->queues;
	KeyWaiter  *w = my_waiter();

	if (!w->joined)
		return;
	LWLockAcquire(&queues->lock, LW_EXCLUSIVE);
	if (w->previous >= 0)
		queues->waiters[w->previous].next = w->next;
	else
		*bucket_of(w->prefix) = w->next;
	if (w->next >= 0)
		queues->waiters[w->next].previous = w->previous;
	w->joined = false;
	gauge_add(&queues->count, -1);
	LWLockRelease(&queues->lock);
}

/*
 * member_queue_join() -- see keywait.h.
 */
void
member_queue_join(const char *key, uint32 key_len, uint32 prefix_len,
				  int64 create_revision)
{
	KeyWaitShared *queues = member_shared->queues;
	KeyWaiter  *w;
	int		   *bucket;

	Assert(prefix_len > 0 && prefix_len <= key_len &&
		   key[prefix_len - 1] == '/');
	member_queue_leave();

	w = my_waiter();
	w->prefix = hash_bytes_on(HASH_START, key, prefix_len);
	w->key = hash_bytes_on(w->prefix, key + prefix_len, key_len - prefix_len);
	w->create_revision = create_revision;
	bucket = bucket_of(w->prefix);
	w->wanted = PG_UINT32_MAX;
	w->look = false;
	w->departures = 0;

	LWLockAcquire(&queues->lock, LW_EXCLUSIVE);
	w->previous = -1;
	w->next = *bucket;
	if (w->next >= 0)
		queues->waiters[w->next].previous = pgq_my_procno();
	*bucket = pgq_my_procno();
	w->joined = true;
	gauge_add(&queues->count, 1);
	LWLockRelease(&queues->lock);
}

/*
 * member_queue_wait() -- see keywait.h.
 */
bool
member_queue_wait(uint32 departures, int timeout_ms)
{
	static uint32 wait_event = 0;
	KeyWaiter  *w = my_waiter();
	ClockTime	deadline = clock_plus_ms(clock_now(), timeout_ms);
	long		left = timeout_ms;
	int			events = WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH;
	pgsocket	client = PGINVALID_SOCKET;

	Assert(w->joined);
	/* a client that has gone must leave before its place is admitted */
	if (MyProcPort != NULL && WaitEventSetCanReportClosed())
	{
		events |= WL_SOCKET_CLOSED;
		client = MyProcPort->sock;
	}
	for (;;)
	{
		bool		reached;

		LWLockAcquire(&member_shared->queues->lock, LW_EXCLUSIVE);
		w->wanted = departures;
		reached = w->look || w->departures >= departures;
		LWLockRelease(&member_shared->queues->lock);
		if (reached)
			return true;
		if (left <= 0)
			return false;
		if (WaitLatchOrSocket(MyLatch, events, client, left,
							  pgq_wait_event(&wait_event, "QuorumQueue")) &
			WL_SOCKET_CLOSED)
			session_check_client();
		timed_call_note_wait();
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		left = clock_ms_between(clock_now(), deadline);
	}
}

/* ---------- the worker's side ---------- */

/*
 * Callback of the store (StoreKeyGone): record a deletion until its batch is
 * visible.  A key is under as many prefixes as it contains slashes.
 */
static void
key_gone(const char *key, uint32 key_len, int64 create_revision, void *arg)
{
	GoneKeys   *gone = worker->gone_keys;
	uint64		hash = HASH_START;
	int			first = gone->count;
	uint32		i;

	sessions_note_deletion(key, key_len, create_revision);
	if (key == NULL)
		gone->overflow = true;
	for (i = 0; i < key_len && !gone->overflow; i++)
	{
		hash = hash_byte(hash, key[i]);
		if (key[i] != '/')
			continue;
		if (gone->count == KEYWAIT_MAX_GONE)
			gone->overflow = true;
		else
		{
			gone->keys[gone->count].prefix = hash;
			gone->keys[gone->count].create_revision = create_revision;
			gone->count++;
		}
	}
	for (; first < gone->count; first++)
		gone->keys[first].key = hash;
}

static List *
tell_to_look(int procno, List *due)
{
	member_shared->queues->waiters[procno].look = true;
	return lappend_int(due, procno);
}

/* In this order, because a waiter takes the lock as soon as it wakes */
static void
unlock_and_wake(List *due)
{
	LWLockRelease(&member_shared->queues->lock);
	for (int i = 0; i < list_length(due); i++)
		wake_procno(list_nth_int(due, i));
	list_free(due);
}

/*
 * The store was replaced, or too many keys were deleted: wake all waiters.
 */
static void
signal_all(void)
{
	KeyWaitShared *queues = member_shared->queues;
	GoneKeys   *gone = worker->gone_keys;
	List	   *due = NIL;
	int			i;

	gone->count = 0;
	gone->overflow = false;
	LWLockAcquire(&queues->lock, LW_EXCLUSIVE);
	for (i = 0; i < MaxBackends; i++)
		if (queues->waiters[i].joined)
			due = tell_to_look(i, due);
	unlock_and_wake(due);
}

/*
 * Count a deletion for all waiters behind the deleted key.  Adds those to wake
 * to the list.
 */
static List *
count_departure(const GoneKey *key, List *due)
{
	int			procno = *bucket_of(key->prefix);

	while (procno >= 0)
	{
		KeyWaiter  *w = &member_shared->queues->waiters[procno];

		if (w->prefix == key->prefix)
		{
			if (key->key == w->key)
				due = tell_to_look(procno, due);
			else if (key->create_revision < w->create_revision &&
					 ++w->departures == w->wanted)
				due = lappend_int(due, procno);
		}
		procno = w->next;
	}
	return due;
}

/*
 * keywait_signal() -- wake the waiters that a batch concerns.  Called after
 * the batch has become visible to readers.
 */
void
keywait_signal(void)
{
	KeyWaitShared *queues = member_shared->queues;
	GoneKeys   *gone = worker->gone_keys;
	List	   *due = NIL;
	int			i;

	if (gone->overflow)
	{
		signal_all();
		return;
	}
	if (gone->count == 0)
		return;
	LWLockAcquire(&queues->lock, LW_EXCLUSIVE);
	for (i = 0; i < gone->count && keywait_anybody(); i++)
		due = count_departure(&gone->keys[i], due);
	unlock_and_wake(due);
	gone->count = 0;
}

/*
 * keywait_anybody() -- does any backend wait in a queue?
 */
bool
keywait_anybody(void)
{
	return gauge_get(&member_shared->queues->count) > 0;
}

/*
 * keywait_start() -- the worker has opened the store: register for its
 * deletions, and wake all waiters, since deletions may have been missed.
 */
void
keywait_start(void)
{
	store_on_delete(worker->store, key_gone, NULL);
	signal_all();
}
