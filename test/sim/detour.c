/*-------------------------------------------------------------------------
 *
 * detour.c
 *	  The courier's process, and its way to the others (member/courier/detour.h).
 *
 * The courier's errands are the real ones.  A backend of another member gets
 * its renewals if both routes between the two are open.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/detour.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "backend.h"
#include "member/courier/courier.h"
#include "member/courier/detour.h"
#include "member/leases/lease_ask.h"
#include "member/leases/lease_wire.h"
#include "member/state/timeouts.h"
#include "network.h"
#include "server.h"

struct Detour
{
	uint64		cluster_uid;
	int			npeers;
	MemberPeer	peers[MEMBER_MAX_PEERS];
	int			current;
};

/* A message and its answer.  Either end may crash, so it lasts for the run. */
typedef struct Call
{
	SimProcess *courier;
	uint64		member_id;
	uint64		cluster_uid;
	bool		answered;
	bool		renewed;
	int			count;
	int64		words[FLEXIBLE_ARRAY_MEMBER];	/* ids, and then TTLs */
} Call;

/* ---------- the member that is asked, as in detour_serve.c ---------- */

static void
renew_all(void *arg)
{
	Call	   *call = arg;

	member_lease_renew_only(call->words, call->count,
							call->words + call->count);
	call->renewed = true;
}

static void
serve(void *arg)
{
	Call	   *call = arg;

	if (member_shared->status.leader_id != 0 && !courier_is_needed() &&
		member_takes_part(call->member_id, call->cluster_uid))
		(void) backend_call(renew_all, call);
	call->answered = true;
	sim_wake(call->courier);
}

/* ---------- the courier ---------- */

Detour *
detour_create(void)
{
	Detour	   *detour = palloc0(sizeof(Detour));

	detour->cluster_uid = member_shared->status.cluster_uid;
	detour->npeers = member_get_peers(detour->peers, MEMBER_MAX_PEERS);
	return detour;
}

void
detour_close(Detour *detour)
{
	pfree(detour);
}

/* Let the time of a message pass.  False if it is lost. */
static bool
travel(const SimServer *from, const SimServer *to)
{
	const Route *route = network_route(from, to);

	sim_sleep(route->latency + sim_spread(100, MS));
	return route->cut_until <= sim.now && route->refused_until <= sim.now;
}

/* Has the server renewed the leases of a call, and said so in time? */
static bool
ask(SimServer *server, Call *call)
{
	ClockTime	deadline = sim.now + COURIER_STEP_MS * MS;

	if (travel(sim.server, server) && server->up)
		(void) sim_spawn(server, "detour", serve, call);
	while (!call->answered && sim.now < deadline)
		(void) sim_wait(deadline - sim.now);
	return call->renewed && travel(server, sim.server);
}

char *
detour_renew(Detour *detour, const char *ids, int len)
{
	const MemberPeer *peer = &detour->peers[detour->current];
	Call	   *call;
	char	   *ttls;

	if (detour->npeers == 0)
		return NULL;
	call = MemoryContextAllocZero(sim.memory,
								  offsetof(Call, words) + 2 * (Size) len);
	call->courier = sim.process;
	call->member_id = peer->id;
	call->cluster_uid = detour->cluster_uid;
	call->count = len / (int) sizeof(int64);
	for (int i = 0; i < call->count; i++)
		call->words[i] = lease_get_word(ids, i);
	if (!ask(&sim.servers[peer->name[1] - '0'], call))
	{
		detour->current = (detour->current + 1) % detour->npeers;
		return NULL;
	}
	sim_count("errands of the courier");
	ttls = palloc(len);
	for (int i = 0; i < call->count; i++)
		lease_put_word(ttls, i, call->words[call->count + i]);
	return ttls;
}

/* As courier_main() */
static void
run_errands(void)
{
	Detour	   *detour = detour_create();
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "errand",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);

	sim_trace("the courier starts");
	while (courier_is_needed())
	{
		long		timeout = courier_run_errand(detour);

		MemoryContextReset(context);
		sim_sleep(timeout * MS);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	detour_close(detour);
}

/* As the watchdog, which launches it */
static void
watch_worker(void *arg)
{
	for (;;)
	{
		sim_sleep(COURIER_LOOK_MS * MS);
		if (courier_is_needed())
			run_errands();
	}
}

void
detour_start_courier(SimServer *server)
{
	(void) sim_spawn(server, "courier", watch_worker, NULL);
}
