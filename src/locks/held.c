/*-------------------------------------------------------------------------
 *
 * held.c
 *	  What this session holds, to detect that it was lost.
 *
 * The store decides who holds a lock.  This list is never used to answer that.
 * But a session whose lease expires loses all its locks at once, possibly
 * while it is busy with something else.  With this list, the session's next
 * call gets an error that says so, and does not silently continue with a new
 * lease.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/locks/held.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/memutils.h"

#include "locks/queue.h"
#include "member/member.h"

/* The key of a lock, an election or a semaphore that this session holds */
typedef struct HeldKey
{
	int64		token;
	int64		lease;
	size_t		len;
	char		key[FLEXIBLE_ARRAY_MEMBER];
} HeldKey;

static List *held = NIL;		/* of HeldKey, in TopMemoryContext; few */
static uint64 lease_ends;		/* member_session_lease_ends() of these keys */

static HeldKey *
held_find(const QueuePlace *place)
{
	ListCell   *lc;

	foreach(lc, held)
	{
		HeldKey    *own = lfirst(lc);

		if (own->len == place->key.len &&
			memcmp(own->key, place->key.data, own->len) == 0)
			return own;
	}
	return NULL;
}

void
held_add(const QueuePlace *place)
{
	HeldKey    *own = held_find(place);
	MemoryContext old;

	if (own == NULL)
	{
		old = MemoryContextSwitchTo(TopMemoryContext);
		own = palloc(offsetof(HeldKey, key) + place->key.len);
		own->len = place->key.len;
		memcpy(own->key, place->key.data, own->len);
		held = lappend(held, own);
		MemoryContextSwitchTo(old);
	}
	own->token = place->token;
	own->lease = place->lease;
	lease_ends = member_session_lease_ends();
}

void
held_remove(const QueuePlace *place)
{
	HeldKey    *own = held_find(place);

	if (own == NULL)
		return;
	held = list_delete_ptr(held, own);
	pfree(own);
}

/*
 * held_check_lease() -- see queue.h.
 *
 * No error is raised if the session itself has ended its lease, for example by
 * DISCARD ALL.
 */
void
held_check_lease(void)
{
	int			n = list_length(held);
	int64		lease;

	if (n == 0)
		return;
	lease = ((HeldKey *) linitial(held))->lease;
	if (lease == member_session_lease_id())
		return;
	member_lose_session_lease(lease);
	list_free_deep(held);
	held = NIL;
	if (lease_ends == member_session_lease_ends())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("lease of this session has been lost"),
				 errdetail_plural("It expired or was revoked.  %d lock of the session is not held any more.",
								  "It expired or was revoked.  %d locks of the session are not held any more.",
								  n, n),
				 errhint("Call again to go on with a new lease.")));
}
