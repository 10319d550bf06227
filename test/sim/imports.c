/*-------------------------------------------------------------------------
 *
 * imports.c
 *	  Clients that export the store, and import the last export.
 *
 * They give up halfway, and overtake each other.  The oracle is ledger.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/imports.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "ledger.h"
#include "store/copy/copy.h"
#include "store/read/meta.h"
#include "workload.h"

static List *backup;
static int	give_up_one_in;

static bool
imports_begin(void)
{
	store_export_bytes = (int) sim_spread(50, 2000);
	give_up_one_in = sim_swarm(5, 30);
	return sim_trait("imports", !sim_one_in(4));
}

static bool
send_request(Quorum__ImportRequest *request)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Result *result;

	command.user = "root";
	command.op_case = QUORUM__COMMAND__OP_IMPORT;
	command.import = request;
	if (client_execute(&command, &result) != OUTCOME_DONE)
		return false;
	sim_check(result->error != STORE_IMPORT_DAMAGED,
			  "an export is said to be damaged");
	return result->error == STORE_OK;
}

/* Without a planned revision, it goes as with cluster version 1 */
static void
import(List *chunks, int64 planned)
{
	Quorum__ImportRequest discard = QUORUM__IMPORT_REQUEST__INIT;
	bool		keys_only = planned != 0 && sim_one_in(2);
	ListCell   *cell;

	discard.copy = sim_random() | 1;
	discard.discard = true;
	foreach(cell, chunks)
	{
		const Quorum__CopyChunk *chunk = lfirst(cell);
		Quorum__ImportRequest request = QUORUM__IMPORT_REQUEST__INIT;
		uint32		len;

		request.copy = discard.copy;
		request.number = chunk->number;
		request.items.data = (uint8 *) copy_pack(chunk, &len);
		request.items.len = len;
		request.planned_revision = chunk->header != NULL ? planned : 0;
		request.keys_only = chunk->header != NULL && keys_only;
		request.last = request.replace = chunk->trailer != NULL;
		request.revision = request.last ? IMPORT_BUMP : 0;
		if (sim_one_in(give_up_one_in) || !send_request(&request))
			break;
		if (request.last)
			sim_count("imports done");
		client_think(SECOND);
	}
	if (sim_one_in(2))
		(void) send_request(&discard);
}

static bool
imports_step(void *arg)
{
	MemoryContext old;

	sim_sleep(sim_between(MS, 20 * SECOND));
	if (sim.healed || !client_read_barrier() ||
		member_published_revision() == 0)
		return !sim.healed;
	if (backup != NIL && !sim_one_in(3))
	{
		const Quorum__CopyChunk *first = linitial(backup);

		import(backup, sim_one_in(4) ? 0 : first->header->revision +
			   member_published_revision() + sim_spread(1, 100000));
		return true;
	}
	old = MemoryContextSwitchTo(sim.memory);
	sim.checking = true;
	backup = ledger_export();
	sim.checking = false;
	MemoryContextSwitchTo(old);
	return true;
}

static void
imports_start(SimServer *server)
{
	client_spawn(server, "imports", imports_step, NULL);
}

const Workload import_workload = {
	.administers = true,
	.begin = imports_begin,
	.start = imports_start
};
