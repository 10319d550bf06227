/*-------------------------------------------------------------------------
 *
 * held.c
 *	  What this session holds, to detect that it was lost.
 *
 * The store decides who holds a lock.  This list is never used to answer that.
 * But a session whose lease expires loses all its locks at once, possibly
 * while it is busy with something else.  With this list, the session's next
 * call about locks gets an error that says so, and does not silently continue
 * with a new lease.  Any other call gets a warning.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/held.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "nodes/pg_list.h"
#include "utils/memutils.h"

#include "sql/locks/queue.h"
#include "storage/open.h"
#include "member/member.h"
#include "storage/storage.h"
#include "store/store.h"
#include "util/reason.h"

/* The most keys that are looked up after one call */
#define LOOKUPS_PER_CALL		8

/* The key of a lock, an election or a semaphore that this session holds */
typedef struct HeldKey
{
	int64		token;
	int64		lease;
	bool		reported;		/* as lost */
	size_t		name_len;		/* of the lock, with which the key begins */
	size_t		len;
	char		key[FLEXIBLE_ARRAY_MEMBER];
} HeldKey;

static List *held = NIL;		/* of HeldKey, in TopMemoryContext; few */
static uint64 lease_ends;		/* member_session_lease_ends() of these keys */

static void warn_of_loss(void);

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
		own->name_len = place->prefix.len - 1;
		own->len = place->key.len;
		memcpy(own->key, place->key.data, own->len);
		held = lappend(held, own);
		MemoryContextSwitchTo(old);
	}
	own->token = place->token;
	own->lease = place->lease;
	own->reported = false;
	session_at_end_of_call(warn_of_loss);
	lease_ends = member_session_lease_ends();
}

void
held_remove(const Contender *place)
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
				 errreason("lease_lost"),
				 errmsg("lease of this session has been lost"),
				 errdetail_plural("It expired or was revoked.  %d lock of the session is not held any more.",
								  "It expired or was revoked.  %d locks of the session are not held any more.",
								  n, n),
				 errhint("Call again to go on with a new lease.")));
}

/* Is the key gone in this member's state, and the client not told yet? */
static bool
is_newly_lost(Relation store, const HeldKey *own)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	return !own->reported &&
		store_get(store, NULL, own->key, own->len, 0, &kv, &info) == STORE_OK &&
		(kv == NULL || kv->create_revision != own->token);
}

/*
 * Look up some keys, and other ones at the next call.  The end of the lease
 * deletes all of them, so any one shows it.
 */
static bool
finds_loss(Relation store)
{
	static int	next = 0;
	int			i;

	for (i = 0; i < Min(list_length(held), LOOKUPS_PER_CALL); i++)
	{
		next = (next + 1) % list_length(held);
		if (is_newly_lost(store, list_nth(held, next)))
			return true;
	}
	return false;
}

/* Mark the keys that are newly lost.  Returns one of them, or NULL. */
static const HeldKey *
mark_lost(int *count)
{
	const HeldKey *lost = NULL;
	Relation	store;
	ListCell   *lc;

	/* the call has succeeded, so neither wait for the store nor fail */
	if (member_published_revision() == 0 ||
		(store = storage_open(STORAGE_TREE, AccessShareLock, true)) == NULL)
		return NULL;
	if (member_store_is_formatted(store) && finds_loss(store))
	{
		foreach(lc, held)
		{
			HeldKey    *own = lfirst(lc);

			if (!is_newly_lost(store, own))
				continue;
			own->reported = true;
			lost = own;
			(*count)++;
		}
	}
	relation_close(store, AccessShareLock);
	return lost;
}

/*
 * Runs after each call.  A write or a linearizable read has just brought this
 * member's state up to date, so a loss that came before the call is in it.
 */
static void
warn_of_loss(void)
{
	static bool warned = false; /* of the present doubt about the lease */
	const HeldKey *lost;
	int			count = 0;
	bool		doubt;

	if (held == NIL || lease_ends != member_session_lease_ends())
		return;
	doubt = ((HeldKey *) linitial(held))->lease != member_session_lease_id();
	lost = mark_lost(&count);
	if (lost != NULL)
	{
		ProtobufCBinaryData name = {lost->name_len, (uint8_t *) lost->key};

		ereport(WARNING,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg_plural("this session has lost %d lock",
							   "this session has lost %d locks", count, count),
				 errdetail("Its key for \"%s\" was deleted, or its lease has ended.",
						   queue_key_for_message(name)),
				 errhint("Stop the work that the locks protect.")));
	}
	else if (doubt && !warned && !((HeldKey *) linitial(held))->reported)
		ereport(WARNING,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this session may have lost its locks"),
				 errdetail("Its lease could not be renewed within its time to live."),
				 errhint("Stop the work that the locks protect.")));
	warned = doubt;
}
