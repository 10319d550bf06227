/*-------------------------------------------------------------------------
 *
 * row_lock_table.h
 *	  The leader's table of row locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_table.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_TABLE_H
#define PGQ_MEMBER_ROW_LOCK_TABLE_H

#include "lib/ilist.h"
#include "nodes/pg_list.h"
#include "utils/hsearch.h"

#include "member/rows/row_mode.h"
#include "util/clock.h"

/* A session that has claims.  It ends with the last of them. */
typedef struct RowHolder
{
	int64		session;		/* the key of the hash table */
	dlist_node	node;			/* in RowLockTable.all_holders */
	dlist_head	claims;			/* by their numbers */
	int			nlasting;
	int64		serial;			/* the highest HOLD_SERIAL of its claims */
	int			ttl_ms;			/* of its lasting claims, */
	ClockTime	expires;		/* and when they end */
	ClockTime	awaited_until;	/* see RENEW_AWAITED */
	uint64		search;			/* the last one that has visited it */
} RowHolder;

/* What a session asks for */
typedef struct RowClaimRequest
{
	int64		session;
	int64		application;	/* 0: unknown */
	int64		number;
	int64		serial;
	bool		lasting;
	int			nkeys;
	const char *keys;			/* as in the question */
	const char *modes;			/* the same */
} RowClaimRequest;

/* The place of a claim among those for one key */
typedef struct RowPlace
{
	dlist_node	node;
	struct Row *row;
	struct RowClaim *claim;
	RowMode		mode;
	bool		taken;
} RowPlace;

typedef struct RowClaim
{
	dlist_node	node;			/* in RowHolder.claims */
	dlist_node	brief_node;		/* in RowLockTable.brief, unless it lasts */
	RowHolder  *holder;
	struct RowShare *share;
	int64		number;
	int64		serial;
	uint64		arrival;		/* at its next row; the lower one is served
								 * first */
	ClockTime	expires;		/* unless it lasts */
	bool		lasting;
	bool		granted;
	int			next;			/* the first place that is not taken */
	int			reached;		/* the last one that it has tried, or -1 */
	int			nkeys;
	RowPlace	places[FLEXIBLE_ARRAY_MEMBER];
} RowClaim;

typedef struct RowLockTable
{
	MemoryContext context;		/* has all of it */
	HTAB	   *holders;
	HTAB	   *rows;
	HTAB	   *shares;
	dlist_head	all_holders;
	dlist_head	brief;			/* the claims that do not last */
	Size		bytes;
	uint64		arrivals;
	uint64		departures;		/* that may have let a claim through */
	uint64		searches;
} RowLockTable;

extern RowLockTable *row_table_create(MemoryContext parent);

/* What a claim, and all those of an application, take of RowLockTable.bytes */
extern Size row_table_claim_bytes(int nkeys);
extern Size row_table_bytes_of(RowLockTable *table, int64 application);

/* These return NULL if there is none */
extern RowHolder *row_table_find_holder(RowLockTable *table, int64 session);
extern RowClaim *row_table_find_claim(RowLockTable *table, int64 session,
									  int64 number);

/* The claim is not granted.  It replaces one with its number, and keeps its rows. */
extern RowClaim *row_table_add(RowLockTable *table,
							   const RowClaimRequest *request);
extern void row_table_drop(RowLockTable *table, RowClaim *claim);

/* Drop the session's claims from this number on */
extern void row_table_drop_from(RowLockTable *table, int64 session,
								int64 number);

/* The same for lasting ones only, and only up to this serial */
extern void row_table_drop_lasting(RowLockTable *table, int64 session,
								   int64 number, int64 serial);

/*
 * Let the claim take rows until it must wait.  Returns whether it is granted.
 * "would_wait" is false for NOWAIT and SKIP LOCKED.
 */
extern bool row_table_try_grant(RowLockTable *table, RowClaim *claim,
								bool would_wait);

/* The holders that a claim waits for, directly or through their waits */
extern List *row_table_blockers(RowLockTable *table, const RowClaim *claim);

/* Does the claim wait for its own holder, through granted claims alone? */
extern bool row_table_is_deadlocked(RowLockTable *table, const RowClaim *claim);

#endif							/* PGQ_MEMBER_ROW_LOCK_TABLE_H */
