/*-------------------------------------------------------------------------
 *
 * turn.c
 *	  The transaction of an event loop iteration, with the store open.
 *
 * Iterations that follow each other at once share a transaction; see
 * member/process/linger.c.
 *
 * The lock on the store is taken only if it is free: the worker never waits
 * for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/turn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "utils/memutils.h"

#include "gateway/call/call.h"
#include "gateway/call/turn.h"
#include "member/member.h"
#include "member/process/linger.h"
#include "storage/open.h"
#include "storage/storage.h"

/*
 * Pause in ms before the next attempt to open the store: if it exists, and if
 * it may not have been created yet.
 */
#define STORE_RETRY_MS		10
#define STORE_ABSENT_MS		100

Relation	gateway_store;
MemoryContext gateway_context;
MemoryContext handler_context;

/* The store while the transaction is open, also between turns; or NULL */
static Relation open_store;
static Linger linger;
static long store_retry_ms;

void
turn_init(void)
{
	gateway_context = AllocSetContextCreate(TopMemoryContext,
											"pg_quorum gateway",
											ALLOCSET_DEFAULT_SIZES);
	handler_context = AllocSetContextCreate(TopMemoryContext,
											"pg_quorum gateway handler",
											ALLOCSET_DEFAULT_SIZES);
}

Relation
call_store(void)
{
	return gateway_store;
}

/* Open the store in a new transaction, if that is possible now */
static void
open_in_transaction(void)
{
	open_store = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (open_store != NULL && (!member_store_is_readable(open_store) ||
							   !member_store_is_formatted(open_store)))
	{
		relation_close(open_store, AccessShareLock);
		open_store = NULL;
	}
	store_retry_ms = open_store != NULL ? 0 :
		member_published_revision() > 0 ? STORE_RETRY_MS : STORE_ABSENT_MS;
}

bool
turn_open(void)
{
	if (!linger_begin_turn(&linger))
		turn_end_transaction();
	if (!IsTransactionState())
	{
		/* the first turn in this transaction, or an ERROR has ended it */
		StartTransactionCommand();
		linger_note_open(&linger);
		open_in_transaction();
	}
	gateway_store = open_store;
	MemoryContextSwitchTo(gateway_context);
	return gateway_store != NULL;
}

void
turn_close(void)
{
	gateway_store = NULL;
	if (open_store == NULL)
		turn_end_transaction();
	MemoryContextSwitchTo(gateway_context);
}

void
turn_end_transaction(void)
{
	if (!IsTransactionState())
		return;
	if (open_store != NULL)
		relation_close(open_store, AccessShareLock);
	open_store = NULL;
	CommitTransactionCommand();
	MemoryContextSwitchTo(gateway_context);
}

void
turn_prepare_wait(long *timeout)
{
	if (*timeout != 0 && !(IsTransactionState() &&
						   linger_may_wait(&linger, timeout)))
		turn_end_transaction();
}

long
turn_store_retry(void)
{
	return store_retry_ms;
}
