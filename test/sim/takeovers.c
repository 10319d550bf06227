/*-------------------------------------------------------------------------
 *
 * takeovers.c
 *	  Runs that begin by taking etcd over.
 *
 * A minority of the members starts late, or has a directory of etcd that is of
 * no use.  The operator mends that only when the founding needs it, or when the
 * others serve.  The checks are:
 *
 * - A member admits clients only when its store has one whole directory, with
 *   all writes that etcd has acknowledged.  No write is applied before that.
 * - Each member keeps its id, and serves in no term below etcd's.
 * - A majority with usable directories comes to serve, and at last all do.
 *
 * Once a member admits clients, it gets the workloads of an ordinary run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/takeovers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "client.h"
#include "disk.h"
#include "etcd_dirs.h"
#include "faults.h"
#include "ledger.h"
#include "member/membership/takeover.h"
#include "member/shmem/open_store.h"
#include "operator.h"
#include "settings/settings.h"
#include "store/copy/copy.h"
#include "store/read/meta.h"
#include "takeovers.h"
#include "util/bytes.h"
#include "workload.h"

/* By server: has it admitted clients since its start? */
static bool admits[SIM_MAX_SERVERS];

/* ---------- checks ---------- */

/* What the gateway and the SQL functions ask before they serve a client */
static bool
would_admit_clients(void)
{
	return store_is_formatted(SIM_TREE) && !member_awaits_contents(SIM_TREE) &&
		!member_awaits_copy(SIM_TREE);
}

static bool
is_whole_directory(uint64 last_index, uint64 last_term)
{
	for (int i = 0; i < sim.nfounders; i++)
	{
		const SimEtcdDir *dir = &sim_etcd.dirs[i];

		if (dir->last_index == last_index &&
			etcd_dirs_entry_term(dir, last_index) == last_term)
			return true;
	}
	return false;
}

/* Compare the store of the present server with the logs of etcd */
static void
check_contents(void)
{
	uint64		nkeys = 0;
	uint64		acknowledged = 0;
	uint64		last_term = 0;
	ListCell   *lc;

	foreach(lc, ledger_export())
	{
		const Quorum__CopyChunk *chunk = lfirst(lc);

		for (size_t i = 0; i < chunk->n_keys; i++)
		{
			const Quorum__CopyKey *key = chunk->keys[i];
			uint64		index = key->mod_revision - 1;
			uint64		term;

			if (key->key.data[0] != ETCD_KEY_LETTER)
				continue;
			memcpy(&term, key->value.data, sizeof(term));
			nkeys++;
			last_term = Max(last_term, term);
			if (index <= sim_etcd.acknowledged &&
				term == etcd_dirs_leader_term(index))
				acknowledged++;
		}
	}
	sim_check(is_whole_directory(nkeys, last_term),
			  "clients are admitted before the contents are whole: there are %d keys of etcd",
			  (int) nkeys);
	sim_check(acknowledged == sim_etcd.acknowledged,
			  "acknowledged writes of etcd are lost: %d of %d are there",
			  (int) acknowledged, (int) sim_etcd.acknowledged);
}

void
takeovers_check_member(void)
{
	const MemberMeta *meta = &worker->meta;

	if (meta->member_id == 0)
		return;
	sim_check(meta->cluster_id == sim_etcd.cluster_id &&
			  meta->member_id == sim_etcd.member_ids[sim.server->number],
			  "a member does not have the ids of etcd");
	sim_check(worker->phase != PHASE_QUARANTINED,
			  "a member of etcd is quarantined: %s", worker->reason);
	if (worker->phase == PHASE_RUNNING &&
		!store_meta(worker->store)->awaits_contents)
		sim_check(meta->term >= sim_etcd.term,
				  "a member serves in a term below etcd's");
}

/* ---------- clients ---------- */

/* Looks at any moment, also in the middle of a turn, as a real client would */
static bool
await_admission(void *arg)
{
	bool		admitted;

	client_think(200 * MS);
	sim.checking = true;
	admitted = would_admit_clients();
	if (admitted)
		check_contents();
	sim.checking = false;
	if (!admitted)
		return true;
	admits[sim.server->number] = true;
	workloads_start(sim.server);
	return false;
}

/* The store itself must refuse a write that gets past the admission */
static bool
write_early(void *arg)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;

	client_think(4 * SECOND);
	if (admits[sim.server->number])
		return false;
	request.key = bytes_of_string("Premature");
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &request;
	if (client_execute(&command, &result) != OUTCOME_DONE)
		return true;
	if (result->error == STORE_NOT_LOADED)
		sim_count("takeovers: early writes refused");
	else
		sim_check(result->revision > (int64) sim_etcd.acknowledged + 1,
				  "a write is applied before the contents are whole");
	return true;
}

void
takeovers_start_server(SimServer *server)
{
	admits[server->number] = false;
	client_spawn(server, "admit", await_admission, NULL);
	client_spawn(server, "early", write_early, NULL);
}

/* ---------- the operator ---------- */

static bool
needs_all_founders(void)
{
	return setting_founding_quorum != FOUNDING_MAJORITY;
}

static void
configure_founders(void)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	char	   *list = "";

	for (int i = 0; i < sim.nfounders; i++)
		list = psprintf("%s%s%s=%s", list, i > 0 ? "," : "", sim.servers[i].name,
						etcd_dirs_peer_url(&sim.servers[i]));
	for (int i = 0; i < sim.nfounders; i++)
	{
		sim.servers[i].initial_cluster = list;
		sim.servers[i].initial_cluster_state = CLUSTER_NEW;
	}
	setting_etcd_data_dir = "etcd";
	if (!sim_one_in(3))
		setting_founding_quorum = FOUNDING_MAJORITY;
	MemoryContextSwitchTo(old);
}

static DirFlaw
draw_flaw(const SimEtcdDir *dir)
{
	bool		lags = dir->has_stale_tail ||
		dir->last_index < sim_etcd.acknowledged;

	/* if all founders are needed, such a directory means to run etcd again */
	if (lags && !needs_all_founders() && sim_one_in(2))
		return DIR_OLD_MEMBERS;
	return (DirFlaw) sim_between(DIR_UNREADABLE, DIR_BREAKS_IN_LOAD);
}

static void
name_traits(const bool *is_late)
{
	bool		unreadable = false;
	bool		long_tail = false;

	for (int i = 0; i < sim.nfounders; i++)
	{
		const SimEtcdDir *dir = &sim_etcd.dirs[i];

		if (is_late[i])
			continue;
		unreadable |= dir->flaw == DIR_UNREADABLE;
		long_tail |= dir->flaw == DIR_USABLE && dir->has_stale_tail &&
			dir->last_index > sim_etcd.acknowledged;
	}
	sim_trait("unreadable_directory", unreadable);
	sim_trait("long_stale_tail", long_tail);
}

/* Start the founders, but let a minority be late or have flawed directories */
static void
start_founders(void)
{
	bool		is_late[SIM_MAX_SERVERS] = {0};

	for (int i = 0; i < (sim.nfounders - 1) / 2; i++)
	{
		int			number = (int) sim_between(0, sim.nfounders - 1);
		SimEtcdDir *dir = &sim_etcd.dirs[number];

		is_late[number] = sim_one_in(3);
		if (!sim_one_in(3))
			dir->flaw = draw_flaw(dir);
	}
	name_traits(is_late);
	for (int i = 0; i < sim.nfounders; i++)
	{
		const SimEtcdDir *dir = &sim_etcd.dirs[i];

		sim_trace("the log of %s ends at %d of term %d; flaw %d, late %d",
				  sim.servers[i].name, (int) dir->last_index,
				  (int) etcd_dirs_entry_term(dir, dir->last_index), dir->flaw,
				  is_late[i]);
		if (!is_late[i])
			sim_server_start(&sim.servers[i]);
		if (sim_one_in(3))
			sim_sleep(sim_spread(MS, 5 * SECOND));
	}
}

/* Start the late members, and let all read their directories */
static void
bring_in_absent(void)
{
	for (int i = 0; i < sim.nfounders; i++)
	{
		if (sim_etcd.dirs[i].flaw == DIR_UNREADABLE)
			sim_etcd.dirs[i].flaw = DIR_USABLE;
		if (!sim.servers[i].in_service)
			sim_server_start(&sim.servers[i]);
	}
}

static bool
has_refused(const SimServer *server)
{
	return server->up && server->shared->takeover_refusal[0] != '\0';
}

static bool
serves(SimServer *server)
{
	return operator_sees_voter(server) && admits[server->number];
}

static bool
serves_if_usable(SimServer *server)
{
	if (!server->in_service || sim_etcd.dirs[server->number].flaw != DIR_USABLE)
		return true;
	if (has_refused(server))
		faults_shut_down(server);	/* its directory was mended since */
	return serves(server);
}

static bool
serves_after_restart(SimServer *server)
{
	if (has_refused(server))
	{
		sim_count("takeovers: restarts after a refusal");
		faults_shut_down(server);
	}
	return serves(server);
}

void
takeovers_main(void *done)
{
	etcd_dirs_draw();
	configure_founders();
	start_founders();
	if (needs_all_founders() || sim_one_in(3))
	{
		sim_sleep(sim_spread(100 * MS, 10 * SECOND));
		bring_in_absent();
	}
	operator_await(founders(), serves_if_usable,
				   "a majority with usable directories does not serve");
	bring_in_absent();
	operator_await(founders(), serves_after_restart,
				   "a member does not serve after the takeover");
	sim_count("takeovers: done");
	*(bool *) done = true;
}
