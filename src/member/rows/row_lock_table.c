/*-------------------------------------------------------------------------
 *
 * row_lock_table.c
 *	  The leader's table of row locks.
 *
 * A claim asks for all keys of a change at once, so single changes cannot
 * deadlock.  Claims that conflict are granted in the order of their arrival.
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

static Size
claim_bytes(int nkeys)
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
	dlist_init(&table->all_holders);
	dlist_init(&table->brief);
	return table;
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
take_place(RowLockTable *table, RowClaim *claim, RowPlace *place, int64 hash)
{
	bool		found;

	place->claim = claim;
	place->row = hash_search(table->rows, &hash, HASH_ENTER, &found);
	if (!found)
		dlist_init(&place->row->places);
	dlist_push_tail(&place->row->places, &place->node);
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
	holder->ngranted -= claim->granted;
	holder->nlasting -= claim->lasting;
	table->bytes -= claim_bytes(claim->nkeys);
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
	claim->shared = request->shared;
	claim->lasting = request->lasting;
	claim->nkeys = request->nkeys;
	for (int i = 0; i < claim->nkeys; i++)
		take_place(table, claim, &claim->places[i],
				   lease_get_word(request->keys, i));
	dlist_insert_after(before != NULL ? &before->node : &holder->claims.head,
					   &claim->node);
	if (!claim->lasting)
		dlist_push_tail(&table->brief, &claim->brief_node);
	holder->nlasting += claim->lasting;
	holder->serial = Max(holder->serial, claim->serial);
	table->bytes += claim_bytes(claim->nkeys);

	if (before != NULL && before->number == claim->number)
	{
		claim->arrival = before->arrival;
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

/* The claim at this node of a row, if it conflicts with the given one */
static const RowClaim *
rival_at(dlist_node *node, const RowClaim *claim)
{
	const RowClaim *other = (dlist_container(RowPlace, node, node))->claim;

	if (other->holder == claim->holder || (other->shared && claim->shared))
		return NULL;
	return other;
}

/* A session that has locks passes those that wait, who may be waiting for it */
static bool
is_blocked(const RowClaim *claim)
{
	bool		passes = claim->holder->ngranted > 0;
	dlist_iter	iter;

	for (int i = 0; i < claim->nkeys; i++)
	{
		dlist_foreach(iter, &claim->places[i].row->places)
		{
			const RowClaim *rival = rival_at(iter.cur, claim);

			if (rival == NULL)
				continue;
			if (rival->granted || (!passes && rival->arrival < claim->arrival))
				return true;
		}
	}
	return false;
}

bool
row_table_try_grant(RowClaim *claim)
{
	if (!claim->granted && !is_blocked(claim))
	{
		claim->granted = true;
		claim->holder->ngranted++;
	}
	return claim->granted;
}

/* Append the holders that block the claim, unless this search has met them */
static List *
add_blockers(List *blockers, const RowClaim *claim, uint64 search)
{
	dlist_iter	iter;

	for (int i = 0; i < claim->nkeys; i++)
	{
		dlist_foreach(iter, &claim->places[i].row->places)
		{
			const RowClaim *rival = rival_at(iter.cur, claim);

			if (rival == NULL || !rival->granted || !rival->lasting ||
				rival->holder->search == search)
				continue;
			rival->holder->search = search;
			blockers = lappend(blockers, rival->holder);
		}
	}
	return blockers;
}

List *
row_table_blockers(RowLockTable *table, const RowClaim *claim)
{
	uint64		search = ++table->searches;
	List	   *blockers = add_blockers(NIL, claim, search);

	for (int i = 0; i < list_length(blockers); i++)
	{
		RowHolder  *holder = list_nth(blockers, i);
		RowClaim   *last = dlist_tail_element(RowClaim, node, &holder->claims);

		if (!last->granted)
			blockers = add_blockers(blockers, last, search);
	}
	return blockers;
}
