/*-------------------------------------------------------------------------
 *
 * recent_changes.c
 *	  The keys of the latest changes, which outlast a compaction.
 *
 * A watch that polls is always a little behind, so a compaction at the present
 * revision passes it.  The store then cannot tell whether the watch has missed
 * something, since a deletion leaves no trace.  But a ring of the latest changes
 * can, and a watch that none of them concerns goes on.
 *
 * Each revision has a change.  So the ring is complete for as long as its
 * revisions follow each other.  Anywhere else, as after a snapshot or an import,
 * it has a gap, which stands for changes of all keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/recent_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/shmem/recent_changes.h"
#include "member/shmem/shared.h"
#include "store/mvcc/encoding.h"

/* Enough for the two seconds between polls, at 8,000 changes a second */
#define RING_CHANGES			16384

/* So much of a key is kept, and a change takes 64 bytes */
#define HEAD_BYTES				55

/* Changes that a reader copies while it holds the lock */
#define COPY_CHANGES			16

typedef struct Change
{
	int64		revision;
	uint8		head_len;		/* 0: a gap, up to this revision */
	char		head[HEAD_BYTES];
} Change;

typedef struct ChangeRing
{
	slock_t		mutex;
	uint64		count;			/* of all changes that were ever added */
	Change		changes[RING_CHANGES];
} ChangeRing;

Size
recent_changes_shmem_size(void)
{
	return sizeof(ChangeRing);
}

void
recent_changes_shmem_init(void)
{
	ChangeRing *ring;
	bool		found;

	ring = ShmemInitStruct("pg_quorum recent changes", sizeof(ChangeRing),
						   &found);
	member_shared->changes = ring;
	if (found)
		return;
	SpinLockInit(&ring->mutex);
	ring->count = 0;
}

/* ---------- the raft worker ---------- */

static void
add_change(int64 revision, const char *key, uint32 key_len)
{
	ChangeRing *ring = member_shared->changes;
	Change		change = {.revision = revision};

	change.head_len = (uint8) Min(key_len, HEAD_BYTES);
	memcpy(change.head, key, change.head_len);
	SpinLockAcquire(&ring->mutex);
	ring->changes[ring->count % RING_CHANGES] = change;
	ring->count++;
	SpinLockRelease(&ring->mutex);
}

static void
add_gap(int64 revision)
{
	add_change(revision, "", 0);
}

/* StoreKeyChanged */
static void
note_change(const char *key, uint32 key_len, int64 revision)
{
	ChangeRing *ring = member_shared->changes;
	int64		last = ring->changes[(ring->count - 1) % RING_CHANGES].revision;

	if (revision != last && revision != last + 1)
		add_gap(revision - 1);
	add_change(revision, key, key_len);
}

void
recent_changes_start(Store *store)
{
	add_gap(store_meta(store)->revision);
	store_on_change(store, note_change);
}

/* ---------- sessions ---------- */

/* Can the change be one of a key in the range? */
static bool
may_concern(const Change *change, const KeyRange *range)
{
	if (key_range_contains(range, change->head, change->head_len))
		return true;

	/* the rest of a long key may put it behind a longer start of the range */
	return change->head_len == HEAD_BYTES && range->start_len > HEAD_BYTES &&
		memcmp(change->head, range->start, HEAD_BYTES) == 0;
}

/*
 * Copy the changes before the one with this number, the newest first.  Returns
 * how many the ring still has, up to COPY_CHANGES.
 */
static int
copy_changes(uint64 before, Change *copies)
{
	ChangeRing *ring = member_shared->changes;
	int			n = 0;

	SpinLockAcquire(&ring->mutex);
	while (n < COPY_CHANGES && before > 0 &&
		   ring->count - before < RING_CHANGES)
		copies[n++] = ring->changes[--before % RING_CHANGES];
	SpinLockRelease(&ring->mutex);
	return n;
}

int64
recent_changes_skip(int64 seen, ProtobufCBinaryData key,
					ProtobufCBinaryData end)
{
	ChangeRing *ring = member_shared->changes;
	Change		copies[COPY_CHANGES];
	int64		until = PG_INT64_MAX;
	KeyRange	range;
	uint64		before;
	int			n;

	key_range_set(&range, (char *) key.data, key.len, (char *) end.data,
				  end.len);
	SpinLockAcquire(&ring->mutex);
	before = ring->count;
	SpinLockRelease(&ring->mutex);

	for (; (n = copy_changes(before, copies)) > 0; before -= n)
	{
		/* the store may have gone on without a change, and so without a gap */
		if (until == PG_INT64_MAX)
			until = copies[0].revision;
		for (int i = 0; i < n; i++)
		{
			if (copies[i].revision <= seen)
				return Max(until, seen);
			if (copies[i].head_len == 0)
				return seen;
			if (may_concern(&copies[i], &range))
				until = copies[i].revision - 1;
		}
	}
	return seen;
}
