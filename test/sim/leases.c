/*-------------------------------------------------------------------------
 *
 * leases.c
 *	  Clients that grant, renew, extend and revoke leases.
 *
 * Each answer promises that the lease lasts for its TTL from when the request
 * was sent.  A key of each lease shows in the history when it has ended.
 *
 * A lease ends early only after several faults at the right moments.  So it is
 * also checked that it could not: the leader must expect it to last as
 * promised, and so must a new leader who goes by the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/leases.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "client.h"
#include "disk.h"
#include "faults.h"
#include "leases.h"
#include "member/leases/lease_wire.h"
#include "member/leases/renewals.h"
#include "provenance.h"
#include "store/leases/lease_read.h"
#include "workload.h"

/* Without faults, a renewal is in time if it is sent so long before the end */
#define CALM_MARGIN			SECOND

typedef SimLease Lease;

static List *leases;
static List *held;				/* those that are still renewed */
static int	nwanted;
static int	max_ttl;
static int	extend_one_in;

static bool
leases_begin(void)
{
	nwanted = (int) sim_spread(1, 8);
	max_ttl = (int) sim_between(3, 15);
	extend_one_in = sim_swarm(1, 4);
	sim_trait("many_leases", nwanted >= 4);
	sim_trait("short_leases", max_ttl <= 6);
	sim_trait("extensions", extend_one_in == 1 || extend_one_in == 2);
	sim_trait("renewals", extend_one_in != 1);
	return sim_trait("leases", sim.calm || sim.slow || !sim_one_in(4));
}

/* ---------- checks ---------- */

static void
check_lasts(const Lease *lease, ClockTime promised, ClockTime until,
			const char *what)
{
	sim_check(lease->revoked || until >= promised,
			  "lease " INT64_FORMAT " %s " INT64_FORMAT " ms too early",
			  lease->id, what, (promised - until + MS - 1) / MS);
}

static void
promise(Lease *lease, ClockTime sent, int64 ttl)
{
	lease->promised = Max(lease->promised, sent + ttl * SECOND);
	sim_trace("lease " INT64_FORMAT " lasts until " INT64_FORMAT " ms",
			  lease->id, lease->promised / MS);
	if (lease->ended != 0)
		check_lasts(lease, lease->promised, lease->ended, "has ended");
	faults_after_promise();
}

static void
leases_changed(const Change *change)
{
	Lease	   *lease;

	if (change->key[0] != 'l')
		return;
	lease = list_nth(leases, (int) strtol(change->key + 1, NULL, 10) - 1);
	lease->has_key = true;
	if (!change->deleted)
		return;
	lease->ended = sim.now;
	check_lasts(lease, lease->promised, sim.now, "has ended");
	if (!lease->revoked)
		provenance_expect(change->revision, "(expiry)");
	sim_count("leases ended");
}

static void
leases_applied(void)
{
	ListCell   *cell;

	foreach(cell, held)
	{
		Lease	   *lease = lfirst(cell);
		StoreLease	stored;

		if (lease->promised > sim.now &&
			store_get_lease(SIM_TREE, lease->id, &stored))
			check_lasts(lease, lease->promised, sim.now + SECOND *
						(stored.remaining > 0 ? stored.remaining : stored.ttl),
						"would, by its checkpoint, end");
	}
}

/* ---------- requests ---------- */

/* Returns the first number of the answer, or if_none */
static int64
ask(QuestionKind kind, const Lease *lease, int64 if_none)
{
	char		question[sizeof(int64)];
	char	   *answer;
	uint32		len;

	lease_put_word(question, 0, lease->id);
	answer = client_ask(kind, question, sizeof(question), &len);
	return answer == NULL ? if_none : lease_get_word(answer, 0);
}

void
leases_ask_time_left(const Lease *lease)
{
	ClockTime	promised = lease->promised;
	int64		left = ask(QUESTION_LEASE_TTL, lease, PG_INT32_MAX);

	/* the answer is in whole milliseconds */
	check_lasts(lease, promised, sim.now + (left + 1) * MS,
				"would, says the leader, end");
}

int64
leases_renew(Lease *lease)
{
	ClockTime	sent = sim.now;
	ClockTime	promised = lease->promised;
	int64		ttl = sim_one_in(2) ? 0 :
		member_lease_renew_at_once(SIM_TREE, lease->id);

	if (ttl > 0)
		sim_count("leases renewed at once");
	else
		ttl = ask(QUESTION_LEASE_KEEPALIVE, lease, -1);
	if (ttl > 0)
	{
		promise(lease, sent, ttl);
		faults_after_renewal();
		sim_count("leases renewed");
	}
	else if (ttl == 0)
		check_lasts(lease, promised, sim.now, "is not found");
	sim_check(ttl > 0 || !sim.calm || lease->revoked ||
			  sent + CALM_MARGIN > promised,
			  "lease " INT64_FORMAT " was not renewed, without any fault",
			  lease->id);
	return ttl;
}

static bool
execute(Quorum__Command *command)
{
	Quorum__Result *result;

	return client_execute(command, &result) == OUTCOME_DONE &&
		result->error == STORE_OK;
}

/* Put its key, and grant it or give it its whole time again, as acquire() does */
static bool
put_leased(Lease *lease, int64 expected)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__LeasedPutRequest request = QUORUM__LEASED_PUT_REQUEST__INIT;
	ClockTime	sent = sim.now;

	request.key = bytes_of_string(psprintf("l" INT64_FORMAT, lease->id));
	request.lease = lease->id;
	request.ttl = lease->ttl;
	request.expected = expected;
	command.op_case = QUORUM__COMMAND__OP_LEASED_PUT;
	command.leased_put = &request;
	if (!execute(&command))
		return false;
	promise(lease, sent, lease->ttl);
	return true;
}

static bool
extend(Lease *lease)
{
	const Change *key = history_get(psprintf("l" INT64_FORMAT, lease->id),
									history_revision());

	if (key != NULL && put_leased(lease, key->create_revision))
		sim_count("leases extended");
	return key != NULL;
}

static bool
grant_and_put(Lease *lease)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseGrantRequest grant =
		ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	ClockTime	sent = sim.now;

	grant.id = lease->id;
	grant.ttl = lease->ttl;
	command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
	command.lease_grant = &grant;
	if (!execute(&command))
		return false;
	promise(lease, sent, lease->ttl);
	put.key = bytes_of_string(psprintf("l" INT64_FORMAT, lease->id));
	put.lease = lease->id;
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &put;
	return execute(&command);
}

static void
revoke_lease(Lease *lease)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseRevokeRequest request =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	lease->revoked = true;
	request.id = lease->id;
	command.op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
	command.lease_revoke = &request;
	if (execute(&command))
		sim_check(lease->ended != 0, "a lease that was revoked has its key");
}

/* ---------- the clients ---------- */

/* Also at the last moment, and too late */
static void
plan_renewal(Lease *lease)
{
	if (sim_one_in(4))
		lease->renew_at = sim.now + lease->ttl * SECOND + sim_spread(MS, 300 * MS);
	else
		lease->renew_at = sim.now + lease->ttl * sim_between(100, 1000) * MS;
}

Lease *
leases_grant(int64 ttl)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Lease	   *lease = palloc0(sizeof(Lease));

	leases = lappend(leases, lease);
	MemoryContextSwitchTo(old);
	lease->id = list_length(leases);
	lease->ttl = ttl;
	plan_renewal(lease);
	if (!(sim_one_in(2) ? put_leased(lease, 0) : grant_and_put(lease)))
		return NULL;
	MemoryContextSwitchTo(sim.memory);
	held = lappend(held, lease);
	MemoryContextSwitchTo(old);
	return lease;
}

static void
tend_lease(Lease *lease)
{
	ClockTime	at = lease->renew_at;
	bool		kept = false;

	lease->renew_at += SECOND;	/* in case this server crashes */
	sim_sleep(Max(at - sim.now, 0));
	plan_renewal(lease);
	if (sim_one_in(20))
		revoke_lease(lease);
	else if (!sim_one_in(20))
		kept = sim_one_in(extend_one_in) ? extend(lease) :
			leases_renew(lease) != 0;
	if (!kept)
		held = list_delete_ptr(held, lease);
}

static bool
leases_step(void *arg)
{
	ListCell   *cell;

	sim_sleep(sim_between(MS, 400 * MS));
	if (sim.healed)
		return false;
	foreach(cell, held)
	{
		if (((Lease *) lfirst(cell))->renew_at > sim.now + 400 * MS)
			continue;
		tend_lease(lfirst(cell));
		return true;
	}
	if (list_length(held) < nwanted)
		(void) leases_grant(sim_between(2, max_ttl));
	else if (sim_one_in(3))
		leases_ask_time_left(list_nth(held, (int) sim_between(0, nwanted - 1)));
	return true;
}

static void
leases_start(SimServer *server)
{
	client_spawn(server, "leases", leases_step, NULL);
}

static const char *
leases_missing(void)
{
	ListCell   *cell;

	foreach(cell, leases)
	{
		Lease	   *lease = lfirst(cell);

		if (lease->has_key && lease->ended == 0)
			return psprintf("lease " INT64_FORMAT " does not expire", lease->id);
	}
	return NULL;
}

const Workload lease_workload = {
	.begin = leases_begin,
	.start = leases_start,
	.changed = leases_changed,
	.applied = leases_applied,
	.missing = leases_missing
};
