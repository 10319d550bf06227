/*-------------------------------------------------------------------------
 *
 * recovery.c
 *	  An operator who recovers clusters, rightly and wrongly.
 *
 * While the faults last, it founds new clusters on members that are alone, and
 * moves members between clusters.  Then it keeps still, and the clusters must
 * notice each other, and all but one must stop.  At last it joins all members
 * to one of them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/recovery.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "backend.h"
#include "client.h"
#include "ledger.h"
#include "member/links/peers.h"
#include "network.h"
#include "operator.h"
#include "recovery.h"
#include "server.h"
#include "workload.h"

#define NOTICE_WITHIN		(45 * SECOND)

/* Without a fault, so long without a leader means that none will be elected */
#define ELECT_WITHIN		(10 * SECOND)

#define SKIP_REVISIONS		INT64CONST(1000000000)

static const MemberStatus *
status_of(const SimServer *server)
{
	static const MemberStatus down;

	return server->worker != NULL ? &server->shared->status : &down;
}

static bool
are_together(const SimServer *a, const SimServer *b)
{
	return status_of(a)->cluster_id == status_of(b)->cluster_id;
}

static SimServer *
any_founder(void)
{
	return &sim.servers[sim_between(0, sim.nfounders - 1)];
}

/* ---------- steps ---------- */

static void
found_in_backend(void *arg)
{
	ledger_expect_recovery(SKIP_REVISIONS);
	member_new_cluster(SKIP_REVISIONS);
}

static void
found(void *arg)
{
	sim_trace("operator calls new_cluster()");
	(void) backend_call(found_in_backend, NULL);
}

static void
join_in_backend(void *other)
{
	member_join_cluster(psprintf("host=%s", ((SimServer *) other)->name));
}

static void
join(void *other)
{
	sim_trace("operator calls join_cluster(%s)", ((SimServer *) other)->name);
	if (backend_call(join_in_backend, other) == 0)
		sim_count("members that have changed their cluster");
}

/* It stays where it is unless the other cluster has a place for it */
static void
move(SimServer *server, SimServer *other)
{
	if (operator_add(other, server))
		(void) client_visit(server, join, other);
}

static void
restart(void *server)
{
	if (!((SimServer *) server)->up)
		sim_server_start(server);
}

/* The others are down, or only seem to be */
static void
leave_alone(SimServer *survivor)
{
	ClockTime	duration = sim_between(4 * SECOND, 15 * SECOND);
	bool		cut = sim_one_in(2);

	/* the others may carry it out without its knowledge */
	commands_put_once(survivor);
	if (cut && sim_one_in(2))
		network_deafen(survivor, duration);
	else if (cut)
		network_isolate(survivor, duration);
	foreach_server(s, founders())
	{
		if (cut || s == survivor || !s->up)
			continue;
		sim_server_crash(s);
		sim_after(duration + sim_spread(1, 5 * SECOND), restart, s);
	}
	sim_sleep(3 * SECOND);
}

static void
act(void)
{
	SimServer  *server = any_founder();
	SimServer  *other = any_founder();

	if (!are_together(server, other) && !sim_one_in(3))
		move(server, other);
	/* a cluster has no secret yet when it has just elected its first leader */
	else if (server->worker != NULL && server->worker->cluster_uid != 0)
	{
		if (!sim_one_in(3))
			leave_alone(server);
		(void) client_visit(server, found, NULL);
	}
}

/* ---------- checks ---------- */

/* A cluster that has worked beside its successor may work again */
static bool
must_stop_for(const SimServer *server, const SimServer *other)
{
	const Worker *own = server->worker;

	if (own == NULL || own->raft == NULL || own->meta.joining ||
		own->cluster_uid == 0 || own->meta.outlived[0] != 0 ||
		!ledger_descends(status_of(other)->cluster_id, own->meta.cluster_id))
		return false;
	for (int i = 0; i < own->npeers; i++)
		if (strcmp(own->peers[i].name, other->name) == 0)
			return true;
	return false;
}

/* Has the cluster of stopped yielded with higher revisions than leader's has? */
static bool
must_pass(const SimServer *leader, const SimServer *stopped)
{
	return status_of(leader)->role == MEMBER_LEADER &&
		strstr(status_of(stopped)->reason, "two clusters") != NULL &&
		status_of(stopped)->revision > status_of(leader)->revision;
}

/* NULL if each member has drawn its conclusions */
static const char *
unnoticed(void)
{
	foreach_server(s, founders())
	{
		const MemberStatus *status = status_of(s);

		if (s->worker == NULL)
			return psprintf("%s does not start", s->name);
		sim_check(status->cause != CAUSE_SUPERSEDED ||
				  ledger_descends(0, status->cluster_id) ||
				  ledger_descends(status->cluster_id, 0),
				  "%s has stopped, but its cluster has no relative", s->name);
		foreach_server(other, founders())
		{
			if (must_pass(other, s))
				return psprintf("%s gives out the revisions of %s again",
								other->name, s->name);
			if (status_of(other)->leader_id == 0 || are_together(s, other) ||
				status_of(other)->role == MEMBER_JOINING)
				continue;
			if (status->role == MEMBER_LEADER)
				return psprintf("%s and %s go on serving two clusters",
								s->name, other->name);
			if (status->leader_id == 0 && must_stop_for(s, other))
				return psprintf("%s is left behind by %s, and still votes",
								s->name, other->name);
		}
	}
	return NULL;
}

static void
await_notice(void)
{
	ClockTime	deadline = sim.now + NOTICE_WITHIN;
	const char *problem;

	sim_sleep(ELECT_WITHIN);
	while ((problem = unnoticed()) != NULL)
	{
		sim_check(sim.now < deadline, "%s", problem);
		sim_sleep(SECOND);
	}
	foreach_server(s, founders())
	{
		if (status_of(s)->cause != CAUSE_SUPERSEDED)
			continue;
		if (strstr(status_of(s)->reason, "two clusters") != NULL)
			sim_count("members whose working cluster yields");
		else
			sim_count("members that stop for a successor");
	}
}

/* ---------- the end ---------- */

/* Returns whether all are voters in the cluster of this server */
static bool
gather_at(SimServer *kept)
{
	bool		whole = true;

	foreach_server(s, founders())
	{
		const MemberStatus *status = status_of(s);

		whole &= are_together(s, kept) && status->leader_id != 0 &&
			(status->role == MEMBER_FOLLOWER || status->role == MEMBER_LEADER);
		if (!are_together(s, kept) || status->role == MEMBER_QUARANTINED)
			move(s, kept);
	}
	return whole;
}

void
recovery_main(void *done)
{
	ClockTime	pause = sim_between(3 * SECOND, 20 * SECOND);
	ClockTime	led_at = 0;
	SimServer  *kept = NULL;

	for (sim_sleep(SECOND); !sim.healed; sim_sleep(sim_between(MS, pause)))
		act();
	await_notice();
	while (!*(bool *) done)
	{
		sim_sleep(500 * MS);
		if (kept == NULL || status_of(kept)->role != MEMBER_LEADER)
			kept = server_leader();
		if (kept != NULL)
		{
			*(bool *) done = gather_at(kept);
			led_at = sim.now;
		}
		else if (sim.now > led_at + ELECT_WITHIN)
			(void) client_visit(any_founder(), found, NULL);
	}
}
