/*-------------------------------------------------------------------------
 *
 * route.c
 *	  The notifier's choice between a session's inbox and PostgreSQL's queue.
 *
 * All that a batch has for one session takes the same route.  Inboxes are filled
 * only after the commit, because a batch that fails is repeated as a whole.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/route.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "utils/memutils.h"

#include "bypass/inbox.h"
#include "bypass/route.h"

/* The notifications of the present batch for one session */
typedef struct Delivery
{
	int			procno;
	StringInfoData bytes;		/* cut off once they exceed an inbox */
	bool		is_admitted;	/* by the inbox */
} Delivery;

/* All of a batch is in this context, which outlasts its transaction */
static MemoryContext batch_context = NULL;
static List *deliveries = NIL;
static Delivery **by_procno = NULL;

static Delivery *
delivery_for(int procno)
{
	MemoryContext old;

	if (batch_context == NULL)
		batch_context = AllocSetContextCreate(TopMemoryContext,
											  "pg_quorum deliveries",
											  ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(batch_context);
	if (by_procno == NULL)
		by_procno = palloc0(MaxBackends * sizeof(Delivery *));
	if (by_procno[procno] == NULL)
	{
		Delivery   *delivery = palloc0(sizeof(Delivery));

		delivery->procno = procno;
		initStringInfo(&delivery->bytes);
		deliveries = lappend(deliveries, delivery);
		by_procno[procno] = delivery;
	}
	MemoryContextSwitchTo(old);
	return by_procno[procno];
}

void
route_add(int procno, const char *channel, const char *payload)
{
	StringInfo	bytes;

	if (procno < 0)
		return;
	bytes = &delivery_for(procno)->bytes;
	if (bytes->len > INBOX_BYTES)
		return;
	appendBinaryStringInfo(bytes, channel, (int) strlen(channel) + 1);
	appendBinaryStringInfo(bytes, payload, (int) strlen(payload) + 1);
}

void
route_choose(void)
{
	ListCell   *lc;

	foreach(lc, deliveries)
	{
		Delivery   *delivery = lfirst(lc);

		delivery->is_admitted = inbox_admits(delivery->procno,
											 delivery->bytes.len);
	}
}

bool
route_is_queue(int procno)
{
	return procno < 0 || !by_procno[procno]->is_admitted;
}

void
route_end_batch(bool committed)
{
	ListCell   *lc;

	if (deliveries == NIL)
		return;
	inbox_note_batch_end();
	foreach(lc, deliveries)
	{
		const Delivery *delivery = lfirst(lc);

		if (!delivery->is_admitted)
			inbox_ask_to_reopen(delivery->procno);
		else if (committed)
			inbox_put(delivery->procno, delivery->bytes.data,
					  delivery->bytes.len);
	}
	MemoryContextReset(batch_context);
	deliveries = NIL;
	by_procno = NULL;
}
