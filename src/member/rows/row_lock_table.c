/*-------------------------------------------------------------------------
 *
 * row_lock_table.c
 *	  The leader's table of row locks.
 *
 * A claim has all keys of a change.  As a statement on a table does, it takes
 * their rows one after the other, and has no effect on those that it has not
 * reached.  It is granted when it has all.  Until then nothing depends on its
 * rows, so it gives them up to a session that it waits for.  Therefore single
 * changes cannot deadlock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_table.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/rows/row_lock_table.h"
#include "member/rows/row_lock_wire.h"

/* A key that is claimed */
typedef struct Row
{
	int64		hash;			/* the key of the hash table */
	dlist_head	places;
} Row;

/* An application that has claims */
typedef struct RowShare
{
	int64		application;	/* the key of the hash table */
	Size		bytes;
} RowShare;

Size
row_table_claim_bytes(int nkeys)
{
	return sizeof(RowClaim) + nkeys * (sizeof(RowPlace) + sizeof(Row));
}

static HTAB *
create_hash(const char *name, Size entry_size, MemoryContext context)
{
	HASHCTL		control = {
		.keysize = sizeof(int64),
		.entrysize = entry_size,
		.hcxt = context
	};

	return hash_create(name, 64, &control,
					   HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

RowLockTable *
row_table_create(MemoryContext parent)
{
	MemoryContext context = AllocSetContextCreate(parent, "pg_quorum row locks",
												  ALLOCSET_DEFAULT_SIZES);
	RowLockTable *table = MemoryContextAllocZero(context, sizeof(RowLockTable));

	table->context = context;
	table->holders = create_hash("pg_quorum holders of rows", sizeof(RowHolder),
								 context);
	table->rows = create_hash("pg_quorum locked rows", sizeof(Row), context);
	table->shares = create_hash("pg_quorum shares of rows", sizeof(RowShare),
								context);
	dlist_init(&table->all_holders);
	dlist_init(&table->brief);
	return table;
}

Size
row_table_bytes_of(RowLockTable *table, int64 application)
{
	RowShare   *share = hash_search(table->shares, &application, HASH_FIND,
									NULL);

	return share != NULL ? share->bytes : 0;
}

RowHolder *
row_table_find_holder(RowLockTable *table, int64 session)
{
	return hash_search(table->holders, &session, HASH_FIND, NULL);
}

/* The holder's last claim whose number is at most this one, or NULL */
static RowClaim *
last_up_to(RowHolder *holder, int64 number)
{
	dlist_iter	iter;

	dlist_reverse_foreach(iter, &holder->claims)
	{
		RowClaim   *claim = dlist_container(RowClaim, node, iter.cur);

		if (claim->number <= number)
			return claim;
	}
	return NULL;
}

RowClaim *
row_table_find_claim(RowLockTable *table, int64 session, int64 number)
{
	RowHolder  *holder = row_table_find_holder(table, session);
	RowClaim   *claim = holder != NULL ? last_up_to(holder, number) : NULL;

	return claim != NULL && claim->number == number ? claim : NULL;
}

/* ---------- adding and dropping ---------- */

static RowHolder *
enter_holder(RowLockTable *table, int64 session)
{
	bool		found;
	RowHolder  *holder = hash_search(table->holders, &session, HASH_ENTER,
									 &found);

	if (found)
		return holder;
	*holder = (RowHolder) {.session = session};
	dlist_init(&holder->claims);
	dlist_push_tail(&table->all_holders, &holder->node);
	return holder;
}

static void
take_memory(RowLockTable *table, RowClaim *claim, int64 application)
{
	bool		found;

	claim->share = hash_search(table->shares, &application, HASH_ENTER, &found);
	if (!found)
		claim->share->bytes = 0;
	claim->share->bytes += row_table_claim_bytes(claim->nkeys);
	table->bytes += row_table_claim_bytes(claim->nkeys);
}

static void
return_memory(RowLockTable *table, const RowClaim *claim)
{
	table->bytes -= row_table_claim_bytes(claim->nkeys);
	claim->share->bytes -= row_table_claim_bytes(claim->nkeys);
	if (claim->share->bytes == 0)
		(void) hash_search(table->shares, &claim->share->application,
						   HASH_REMOVE, NULL);
}

static RowPlace *
place_at(dlist_node *node)
{
	return dlist_container(RowPlace, node, node);
}

static void
enter_place(RowLockTable *table, RowClaim *claim,
			const RowClaimRequest *request, int i)
{
	RowPlace   *place = &claim->places[i];
	int64		hash = lease_get_word(request->keys, i);
	bool		found;

	place->claim = claim;
	place->mode = get_mode(request->modes, request->session, i);
	place->row = hash_search(table->rows, &hash, HASH_ENTER, &found);
	if (!found)
		dlist_init(&place->row->places);
	dlist_push_tail(&place->row->places, &place->node);
}

static void
skip_taken(RowClaim *claim)
{
	while (claim->next < claim->nkeys && claim->places[claim->next].taken)
		claim->next++;
}

/* The claim keeps the rows and the turn of the one that it replaces */
static void
inherit(RowClaim *claim, const RowClaim *replaced)
{
	dlist_iter	iter;

	for (int i = 0; i < claim->nkeys; i++)
	{
		RowPlace   *place = &claim->places[i];

		dlist_foreach(iter, &place->row->places)
		{
			const RowPlace *old = place_at(iter.cur);

			if (old->claim == replaced && old->taken && old->mode >= place->mode)
				place->taken = true;
		}
	}
	skip_taken(claim);
	claim->arrival = replaced->arrival;
}

static void
leave_place(RowLockTable *table, RowPlace *place)
{
	dlist_delete(&place->node);
	if (dlist_is_empty(&place->row->places))
		(void) hash_search(table->rows, &place->row->hash, HASH_REMOVE, NULL);
}

static void
remove_claim(RowLockTable *table, RowClaim *claim)
{
	RowHolder  *holder = claim->holder;

	for (int i = 0; i < claim->nkeys; i++)
		leave_place(table, &claim->places[i]);
	dlist_delete(&claim->node);
	if (!claim->lasting)
		dlist_delete(&claim->brief_node);
	holder->nlasting -= claim->lasting;
	return_memory(table, claim);
	pfree(claim);
	if (!dlist_is_empty(&holder->claims))
		return;
	dlist_delete(&holder->node);
	(void) hash_search(table->holders, &holder->session, HASH_REMOVE, NULL);
}

RowClaim *
row_table_add(RowLockTable *table, const RowClaimRequest *request)
{
	RowHolder  *holder = enter_holder(table, request->session);
	RowClaim   *before = last_up_to(holder, request->number);
	RowClaim   *claim = MemoryContextAllocZero(table->context,
											   sizeof(RowClaim) +
											   request->nkeys *
											   sizeof(RowPlace));

	claim->holder = holder;
	claim->number = request->number;
	claim->serial = request->serial;
	claim->arrival = ++table->arrivals;
	claim->lasting = request->lasting;
	claim->nkeys = request->nkeys;
	claim->reached = -1;
	for (int i = 0; i < claim->nkeys; i++)
		enter_place(table, claim, request, i);
	dlist_insert_after(before != NULL ? &before->node : &holder->claims.head,
					   &claim->node);
	if (!claim->lasting)
		dlist_push_tail(&table->brief, &claim->brief_node);
	holder->nlasting += claim->lasting;
	holder->serial = Max(holder->serial, claim->serial);
	take_memory(table, claim, request->application);

	if (before != NULL && before->number == claim->number)
	{
		inherit(claim, before);
		table->departures += before->granted;
		remove_claim(table, before);
	}
	return claim;
}

void
row_table_drop(RowLockTable *table, RowClaim *claim)
{
	remove_claim(table, claim);
	table->departures++;
}

/* The last claims are collected first, since their holder may end with them */
static List *
claims_from(RowLockTable *table, int64 session, int64 number)
{
	RowHolder  *holder = row_table_find_holder(table, session);
	List	   *claims = NIL;
	dlist_iter	iter;

	if (holder == NULL)
		return NIL;
	dlist_reverse_foreach(iter, &holder->claims)
	{
		RowClaim   *claim = dlist_container(RowClaim, node, iter.cur);

		if (claim->number < number)
			break;
		claims = lappend(claims, claim);
	}
	return claims;
}

void
row_table_drop_from(RowLockTable *table, int64 session, int64 number)
{
	List	   *claims = claims_from(table, session, number);

	for (int i = 0; i < list_length(claims); i++)
		row_table_drop(table, list_nth(claims, i));
	list_free(claims);
}

void
row_table_drop_lasting(RowLockTable *table, int64 session, int64 number,
					   int64 serial)
{
	List	   *claims = claims_from(table, session, number);

	for (int i = 0; i < list_length(claims); i++)
	{
		RowClaim   *claim = list_nth(claims, i);

		if (claim->lasting && claim->serial <= serial)
			row_table_drop(table, claim);
	}
	list_free(claims);
}

/* ---------- conflicts ---------- */

/* Would the other place keep this one waiting, once it is taken? */
static bool
conflicts(const RowPlace *place, const RowPlace *other)
{
	if (other->claim->holder == place->claim->holder)
		return false;
	if (place->mode == ROW_AWAIT)
		return other->mode == ROW_WRITE;
	if (place->mode == ROW_SHARE)
		return other->mode > ROW_SHARE;
	return other->mode != ROW_AWAIT;
}

static bool
is_kept_out_by(const RowPlace *place, const RowPlace *other)
{
	return other->taken && conflicts(place, other);
}

static bool
is_free(const RowPlace *place)
{
	dlist_iter	iter;

	dlist_foreach(iter, &place->row->places)
	{
		if (is_kept_out_by(place, place_at(iter.cur)))
			return false;
	}
	return true;
}

/* The place at which the claim waits, or NULL */
static const RowPlace *
next_place(const RowClaim *claim)
{
	return claim->next < claim->nkeys ? &claim->places[claim->next] : NULL;
}

/* As on a table, an earlier claim that must go on waiting holds nobody up */
static bool
has_its_turn(const RowPlace *place)
{
	dlist_iter	iter;

	dlist_foreach(iter, &place->row->places)
	{
		const RowPlace *other = place_at(iter.cur);

		if (other == next_place(other->claim) &&
			other->claim->arrival < place->claim->arrival &&
			conflicts(place, other) && is_free(other))
			return false;
	}
	return true;
}

/* Append the holders that block this place, unless this search has met them */
static List *
add_blockers_at(List *blockers, const RowPlace *place, bool only_granted,
				uint64 search)
{
	dlist_iter	iter;

	dlist_foreach(iter, &place->row->places)
	{
		const RowPlace *other = place_at(iter.cur);
		const RowClaim *rival = other->claim;

		if (!is_kept_out_by(place, other) || rival->holder->search == search ||
			(only_granted && !(rival->granted && rival->lasting)))
			continue;
		rival->holder->search = search;
		blockers = lappend(blockers, rival->holder);
	}
	return blockers;
}

/*
 * A claim that has given a row up still waits for the one that it had reached.
 * Otherwise two in a deadlock would take that row from each other for ever.
 */
static List *
add_blockers(List *blockers, const RowClaim *claim, bool only_granted,
			 uint64 search)
{
	for (int i = claim->next; i <= claim->reached; i++)
	{
		if (!claim->places[i].taken)
			blockers = add_blockers_at(blockers, &claim->places[i],
									   only_granted, search);
	}
	return blockers;
}

static List *
find_blockers(RowLockTable *table, const RowClaim *claim, bool only_granted)
{
	uint64		search = ++table->searches;
	List	   *blockers = add_blockers(NIL, claim, only_granted, search);

	for (int i = 0; i < list_length(blockers); i++)
	{
		RowHolder  *holder = list_nth(blockers, i);
		RowClaim   *last = dlist_tail_element(RowClaim, node, &holder->claims);

		blockers = add_blockers(blockers, last, only_granted, search);
	}
	return blockers;
}

static bool
waits_for(RowLockTable *table, const RowClaim *claim, const RowHolder *holder,
		  bool only_granted)
{
	List	   *blockers = find_blockers(table, claim, only_granted);
	bool		waits = list_member_ptr(blockers, holder);

	list_free(blockers);
	return waits;
}

List *
row_table_blockers(RowLockTable *table, const RowClaim *claim)
{
	return find_blockers(table, claim, false);
}

bool
row_table_is_deadlocked(RowLockTable *table, const RowClaim *claim)
{
	return waits_for(table, claim, claim->holder, true);
}

/*
 * Free the row if all claims that have it wait for the holder of this place.  A
 * granted claim waits for nobody, so it never loses a row.
 */
static bool
make_waiters_give_way(RowLockTable *table, const RowPlace *place)
{
	dlist_iter	iter;

	dlist_foreach(iter, &place->row->places)
	{
		const RowPlace *other = place_at(iter.cur);

		if (is_kept_out_by(place, other) &&
			!waits_for(table, other->claim, place->claim->holder, false))
			return false;
	}
	dlist_foreach(iter, &place->row->places)
	{
		RowPlace   *other = place_at(iter.cur);
		RowClaim   *waiter = other->claim;

		if (!is_kept_out_by(place, other))
			continue;
		other->taken = false;
		waiter->next = Min(waiter->next, (int) (other - waiter->places));
	}
	return true;
}

static bool
may_take(RowLockTable *table, const RowPlace *place, bool would_wait)
{
	if (is_free(place))
		return has_its_turn(place);
	return would_wait && make_waiters_give_way(table, place);
}

bool
row_table_try_grant(RowLockTable *table, RowClaim *claim, bool would_wait)
{
	while (claim->next < claim->nkeys)
	{
		RowPlace   *place = &claim->places[claim->next];

		claim->reached = Max(claim->reached, claim->next);
		if (!may_take(table, place, would_wait))
			return false;
		place->taken = true;
		skip_taken(claim);
		claim->arrival = ++table->arrivals;
	}
	claim->granted = true;
	return true;
}
