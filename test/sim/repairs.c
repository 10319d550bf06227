/*-------------------------------------------------------------------------
 *
 * repairs.c
 *	  Runs in which members are damaged, and repair themselves.
 *
 * Once or twice in a run, some members get bad pages at the same moment, under
 * the workloads and the faults of an ordinary run.  Nobody calls rejoin().
 *
 * - A damaged minority is repaired by itself.
 * - If more are damaged, all of them keep their ids, even if only one knows of
 *   its damage.  Later enough disks recover, and the rest is repaired.
 * - No member begins anew under its old id, and no sound one gives its id up.
 * - A member that has joined again has no bad page left.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/repairs.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "bad_pages.h"
#include "operator.h"
#include "repairs.h"

/* What a member was after its last turn */
typedef struct Seen
{
	uint64		member_id;		/* 0: it has had no turn */
	uint64		instance;
	bool		is_rejoining;
	bool		was_damaged;	/* at any time of the run */
} Seen;

static Seen seen[SIM_MAX_SERVERS];

static int
majority(void)
{
	return sim.nfounders / 2 + 1;
}

/* ---------- checks ---------- */

static int
count_sound_others(void)
{
	int			sound = 0;

	for (int i = 0; i < sim.nfounders; i++)
	{
		if (i != sim.server->number && !bad_pages_exist(&sim.servers[i]))
			sound++;
	}
	return sound;
}

static void
check_new_id(const Seen *before)
{
	sim_check(before->was_damaged, "a sound member gives up its id");
	sim_check(count_sound_others() >= majority(),
			  "a member gives up its id, although the majority needs its vote");
	sim_count("damage: repairs begun");
}

void
repairs_check_member(void)
{
	Seen	   *before = &seen[sim.server->number];
	const MemberMeta *meta = &worker->meta;

	if (worker->handicap == HANDICAP_NO_APPLY)
		sim_count("damage: turns without applies");

	/* without its log, it does not know who it is */
	if (meta->member_id == 0)
		return;
	if (meta->joining && !before->is_rejoining)
		check_new_id(before);
	if (!meta->joining && before->is_rejoining)
		sim_check(!bad_pages_exist(sim.server), "a repair has left a bad page");
	sim_check(meta->member_id != before->member_id ||
			  meta->instance == before->instance || !before->was_damaged,
			  "a damaged member begins anew under its old id");
	before->member_id = meta->member_id;
	before->instance = meta->instance;
	before->is_rejoining = meta->joining;
}

/* ---------- the operator ---------- */

static bool
is_sound_voter(SimServer *server)
{
	/* until it has applied an entry, a member without its log is a new one */
	return operator_sees_voter(server) && server->worker->applied > 1 &&
		!bad_pages_exist(server) &&
		server->shared->damage.found_at == 0 &&
		server->worker->handicap == HANDICAP_NONE;
}

/* The founders in a random rotation, so that the first n are any n */
static SimServer *
nth_founder(int first, int n)
{
	return &sim.servers[(first + n) % sim.nfounders];
}

static void
damage_minority(int first)
{
	int			count = (int) sim_between(1, sim.nfounders - majority());

	sim_count("damage: of a minority");
	for (int i = 0; i < count; i++)
	{
		SimServer  *server = nth_founder(first, i);
		bool		unreadable = sim_one_in(2);

		seen[server->number].was_damaged = true;
		sim_trait("unreadable_page", unreadable);
		sim_trait("lost_page", !unreadable);
		if (unreadable)
			bad_pages_spoil_one(server);
		else
			bad_pages_lose_first(server,
								 sim_one_in(2) ? STORAGE_LOG : STORAGE_TREE);
	}
}

/* No repair is possible until enough of these disks have recovered */
static void
damage_too_many(int first)
{
	int			tolerated = sim.nfounders - majority();
	int			count = sim_one_in(3) ? sim.nfounders : tolerated + 1;
	int			lasting = (int) sim_between(0, tolerated);

	if (count == sim.nfounders)
		sim_count("damage: of all members");
	else
		sim_count("damage: of one member too many");
	for (int i = 0; i < count; i++)
	{
		seen[nth_founder(first, i)->number].was_damaged = true;
		bad_pages_spoil_one(nth_founder(first, i));
	}
	sim_sleep(sim_between(5 * SECOND, 30 * SECOND));
	for (int i = lasting; i < count; i++)
		bad_pages_recover(nth_founder(first, i));
}

void
repairs_main(void *done)
{
	/* a third time could meet the limit of REPAIRS_MAX */
	for (int i = 0; i < 2; i++)
	{
		int			first = (int) sim_between(0, sim.nfounders - 1);
		bool		few;

		sim_sleep(sim_between(SECOND, 10 * SECOND));
		if (i > 0 && sim.healed)
			break;
		operator_await(founders(), is_sound_voter, "the cluster is not whole");
		few = sim_trait("few_damaged", sim_one_in(2));
		sim_trait("many_damaged", !few);
		if (few)
			damage_minority(first);
		else
			damage_too_many(first);
		operator_await(founders(), is_sound_voter, "a member is not repaired");
	}
	*(bool *) done = true;
}
