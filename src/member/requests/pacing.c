/*-------------------------------------------------------------------------
 *
 * pacing.c
 *	  Proposing long commands one after the other.
 *
 * A read waits for all commands that were committed when it arrived, and a
 * write waits for those before it in the log.  So expensive commands must wait
 * outside of the log, where others can pass them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/pacing.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/requests/pacing.h"
#include "member/requests/queue.h"
#include "member/shared/worker_state.h"
#include "settings/settings.h"
#include "store/pbmem.h"

/* A command that costs less never waits */
#define SHORT_COST		(STORE_LONG_COST / 64)

/* The other commands that were taken, and are not carried out yet */
static struct
{
	uint64		number;
	int			cost;
	ClockTime	since;
}			under_way[STORE_LONG_COST / SHORT_COST];
static int	nunder_way;
static int	total_cost;

/*
 * A command can get lost on its way to the leader, and its client may wait for
 * minutes.  The others must not.
 */
static bool
seems_lost(ClockTime since)
{
	return worker->applied >= worker->apply_to &&
		clock_exceeds(since, clock_now(), setting_election_timeout);
}

void
pacing_begin(void)
{
	int			i;

	for (i = nunder_way - 1; i >= 0; i--)
	{
		RequestSlot *slot = &member_slots[SLOT_INDEX(under_way[i].number)];

		if (slot->number == under_way[i].number &&
			pg_atomic_read_u32(&slot->state) == SLOT_PROPOSED &&
			!seems_lost(under_way[i].since))
			continue;
		total_cost -= under_way[i].cost;
		under_way[i] = under_way[--nunder_way];
	}
}

static int
estimate_cost(const RequestSlot *slot)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum estimate",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, slot_request(slot), slot->len);
	int			cost = command == NULL ? 0 :
		store_command_cost(worker->store, worker->tree_rel, command);

	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return cost;
}

bool
pacing_admits(RequestSlot *slot)
{
	if (slot->kind != SLOT_COMMAND || !slot->may_be_long)
		return true;
	if (slot->cost < 0)
		slot->cost = estimate_cost(slot);
	if (slot->cost < SHORT_COST)
		return true;
	if (total_cost >= STORE_LONG_COST)
		return false;
	Assert(nunder_way < (int) lengthof(under_way));
	under_way[nunder_way].number = slot->number;
	under_way[nunder_way].since = clock_now();
	under_way[nunder_way++].cost = slot->cost;
	total_cost += slot->cost;
	return true;
}
