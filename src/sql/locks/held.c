/*-------------------------------------------------------------------------
 *
 * held.c
 *	  The keys in queues that this session holds.
 *
 * The store decides who holds a lock.  This list is never used to answer that.
 * It tells member/leases/session_locks.c whose loss must end the session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/held.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/memutils.h"

#include "sql/locks/queue.h"
#include "member/leases/session_locks.h"
#include "member/member.h"

/* The key of a lock, an election or a semaphore that this session holds */
typedef struct HeldKey
{
	int64		token;
	size_t		len;
	char		key[FLEXIBLE_ARRAY_MEMBER];
} HeldKey;

static List *held = NIL;		/* of HeldKey, in TopMemoryContext; few */

static HeldKey *
held_find(const Contender *place)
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
held_add(const Contender *place)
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
	session_locks_add(place->token);
}

int64
held_token(const Contender *place)
{
	HeldKey    *own = held_find(place);

	return own != NULL ? own->token : 0;
}

void
held_remove(const Contender *place)
{
	HeldKey    *own = held_find(place);

	if (own == NULL)
		return;
	session_locks_remove(own->token);
	held = list_delete_ptr(held, own);
	pfree(own);
}

void
held_check_lease(void)
{
	session_locks_check();
	if (session_locks_count() > 0)
		return;
	/* the session may have ended its lease, for example by DISCARD ALL */
	list_free_deep(held);
	held = NIL;
}
