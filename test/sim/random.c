/*-------------------------------------------------------------------------
 *
 * random.c
 *	  The one generator of random numbers of a run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/random.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "port/pg_bitutils.h"

#include "sim.h"

static pg_prng_state state;

void
sim_seed_random(uint64 seed)
{
	pg_prng_seed(&state, seed);
	pg_prng_seed(&pg_global_prng_state, sim_random());
}

uint64
sim_random(void)
{
	return pg_prng_uint64(&state);
}

int64
sim_between(int64 low, int64 high)
{
	Assert(low <= high);
	return low + (int64) (sim_random() % (uint64) (high - low + 1));
}

int64
sim_spread(int64 low, int64 high)
{
	int64		from = INT64CONST(1) << sim_between(pg_leftmost_one_pos64(low),
													pg_leftmost_one_pos64(high));

	return sim_between(Max(from, low), Min(2 * from - 1, high));
}

bool
sim_one_in(int n)
{
	return n != 0 && sim_random() % n == 0;
}

int
sim_swarm(int low, int high)
{
	return sim_one_in(2) ? 0 : (int) sim_spread(low, high);
}
