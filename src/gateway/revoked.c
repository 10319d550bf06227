/*-------------------------------------------------------------------------
 *
 * revoked.c
 *	  Keeps clients with revoked or unrecorded certificates out of the gateway.
 *
 * The store is asked in each turn, before any call runs.  So a member that
 * catches up does not first show such a client what it has missed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/revoked.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "gateway/call/call.h"
#include "gateway/call/run.h"
#include "gateway/call/turn.h"
#include "gateway/revoked.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"
#include "member/logins/logins.h"
#include "member/logins/logins_file.h"
#include "member/registry/registry_file.h"
#include "store/read/meta.h"

/* Of the revocations in use */
static MemoryContext context;
static uint64 logins_index = PG_UINT64_MAX;
static uint32 generation;

/* transport_stats.accepted when the store was last asked */
static uint64 accepted;

/* Read them from the store, or with NULL from the file */
static void
load(Relation store)
{
	MemoryContext fresh = AllocSetContextCreate(CurrentMemoryContext,
												"pg_quorum revocations",
												ALLOCSET_SMALL_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(fresh);

	if (store != NULL)
		tls_set_revocations(policy_read_revocations(store),
							policy_read_registry(store));
	else
		tls_set_revocations(logins_file_read().revocations,
							registry_file_read());
	MemoryContextSwitchTo(old_context);
	MemoryContextSetParent(fresh, gateway_context);
	if (context != NULL)
		MemoryContextDelete(context);
	context = fresh;
}

void
revoked_init(void)
{
	load(NULL);
}

/*
 * If revocations may have changed, load them and close the revoked connections
 */
static void
follow(Relation store)
{
	uint32		present = store_generation(store);
	const Quorum__StoreMeta *meta = store_read_meta(store);
	dlist_mutable_iter iter;

	if ((meta->logins_index == logins_index && present == generation) ||
		!logins_are_known(meta))
		return;
	load(store);
	logins_index = meta->logins_index;
	generation = present;
	dlist_foreach_modify(iter, &conns_alive)
	{
		Conn	   *conn = dlist_container(Conn, node, iter.cur);

		if (conn->tls != NULL && tls_is_revoked(conn->tls))
			conn_abort(conn);
	}
	conns_reap();
	calls_reap();
}

bool
revoked_is_due(void)
{
	return accepted != transport_stats.accepted && tls_is_loaded();
}

bool
revoked_follow_store(void)
{
	accepted = transport_stats.accepted;
	if (!tls_is_loaded())
		return true;
	MemoryContextSwitchTo(handler_context);
	PG_TRY();
	{
		follow(call_store());
	}
	PG_CATCH();
	{
		/* the next turn tries again, and the logins worker reports damage */
		MemoryContextSwitchTo(handler_context);
		FlushErrorState();
		AbortCurrentTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
	return IsTransactionState();
}
