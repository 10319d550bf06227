/*-------------------------------------------------------------------------
 *
 * operator.c
 *	  The simulated operator, who changes the membership.
 *
 * The operator wants a set of servers as voters.  It looks at the members and at
 * the status of each server, and mends one difference at a time, as the manual
 * says.  When there is none, it soon wants something else.
 *
 * The last server never becomes a member.  It runs clones of the others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/operator.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "client.h"
#include "disk.h"
#include "forks.h"
#include "member/membership/change.h"
#include "operator.h"
#include "recovery.h"
#include "repairs.h"
#include "server.h"
#include "settings/settings.h"
#include "slow.h"
#include "store/read/meta.h"
#include "takeovers.h"

#define CANDIDATES		(SIM_MAX_SERVERS - 1)
#define CLONE			(&sim.servers[CANDIDATES])
#define MIN_VOTERS		3
#define MAX_VOTERS		5

/* What the cluster has recorded about a server; id 0: it is no member */
typedef struct Record
{
	uint64		id;
	bool		is_learner;
	bool		promote;
} Record;

typedef struct Listing
{
	bool		valid;
	uint64		index;			/* of the configuration */
	Record		records[CANDIDATES];
} Listing;

typedef struct Ids
{
	int			n;
	uint64		ids[1024];
} Ids;

static bool wanted[CANDIDATES];
static bool settled;			/* was all as it is wanted, at the last look? */
static bool complete;			/* was it so since the last wish or loss? */
static ClockTime idle_time;		/* between two wishes, at most; 0: no wishes */
static Ids	lost;				/* members whose data is gone */
static Ids	absent;				/* the leader has removed them, or refused to
								 * add them */
static uint64 added;			/* by the leader, since the last listing */
static const char *awaited = "the operator cannot complete the cluster";

static void
ids_add(Ids *ids, uint64 id)
{
	sim_check(ids->n < (int) lengthof(ids->ids), "too many members");
	ids->ids[ids->n++] = id;
}

static bool
ids_contain(const Ids *ids, uint64 id)
{
	for (int i = 0; i < ids->n; i++)
		if (ids->ids[i] == id)
			return true;
	return false;
}

static int
count_wanted(int servers)
{
	int			n = 0;

	for (int i = 0; i < servers; i++)
		n += wanted[i];
	return n;
}

/* ---------- checks ---------- */

/* Does it run under an id whose promises it does not know? */
static bool
is_impostor(const SimServer *server)
{
	return server->worker != NULL && server->worker->raft != NULL &&
		(server == CLONE || ids_contain(&lost, server->worker->meta.member_id));
}

void
operator_check_member(void)
{
	if (is_impostor(sim.server))
	{
		struct raft_status status;

		raft_status(worker->raft, &status);
		sim_check(status.leader == 0,
				  "a copy, or a member that has lost its data, follows a leader");
	}
	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
	{
		if (!is_impostor(s))
			continue;
		for (uint32 i = 0; i < worker->meta.npins; i++)
			sim_check(worker->meta.pins[i].nonce != s->worker->nonce,
					  "a copy, or a member that has lost its data, is accepted: server %d",
					  s->number);
	}
}

/* ---------- servers ---------- */

/* Give a server the settings with which it founds or joins the cluster */
static void
configure(SimServer *server, int state)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	char	   *list = "";

	for (int i = 0; i < CANDIDATES; i++)
		if (wanted[i])
			list = psprintf("%s%sn%d=host=n%d", list, list[0] ? "," : "", i, i);
	server->initial_cluster = list;
	server->initial_cluster_state = state;
	MemoryContextSwitchTo(old);
}

static void
start_new(SimServer *server)
{
	configure(server, CLUSTER_EXISTING);
	sim_server_start(server);
}

/* A clone of a machine notices nothing, and has another address */
static void
start_clone(const SimServer *original)
{
	sim_trace("operator starts a clone of %s", original->name);
	sim_count("clones started");
	strlcpy(CLONE->name, original->name, sizeof(CLONE->name));
	CLONE->initial_cluster = original->initial_cluster;
	CLONE->initial_cluster_state = original->initial_cluster_state;
	CLONE->disk = disk_copy(original->disk);
	CLONE->disk->is_copy = false;
	sim_server_start(CLONE);
}

bool
operator_allows_loss(SimServer *server)
{
	if (!complete || server == CLONE || server->worker == NULL ||
		server->worker->raft == NULL)
		return false;
	settled = complete = false;
	ids_add(&lost, server->worker->meta.member_id);

	/* a founder may keep its settings, if they still name another member */
	if (server->initial_cluster_state == CLUSTER_EXISTING ||
		count_wanted(sim.nfounders) < 2 || sim_one_in(3))
		configure(server, CLUSTER_EXISTING);
	return true;
}

/* ---------- waiting ---------- */

bool
operator_sees_voter(SimServer *server)
{
	const MemberStatus *status;

	if (server->worker == NULL || server->worker->phase != PHASE_RUNNING)
		return false;
	status = &server->shared->status;
	return status->leader_id != 0 &&
		(status->role == MEMBER_FOLLOWER || status->role == MEMBER_LEADER);
}

void
operator_expect(const char *complaint)
{
	awaited = complaint;
}

void
operator_await(ServerSet set, bool (*condition) (SimServer *server),
			   const char *complaint)
{
	bool		holds = false;

	operator_expect(complaint);
	while (!holds)
	{
		sim_sleep(sim_between(20 * MS, 200 * MS));
		holds = true;
		foreach_server(server, set)
		{
			if (!condition(server))
				holds = false;
		}
	}
}

const char *
operator_awaited(void)
{
	return awaited;
}

/* ---------- requests ---------- */

static bool
visit_any(void (*function) (void *arg), void *arg)
{
	SimServer  *server = sim_any_server();

	return server != NULL && server != CLONE &&
		client_visit(server, function, arg);
}

static void
list_members(void *arg)
{
	Listing    *listing = arg;
	ListCell   *lc;

	if (!client_read_barrier())
		return;
	sim.checking = true;
	listing->index = store_read_meta(SIM_TREE)->configuration_index;
	foreach(lc, store_read_members(SIM_TREE))
	{
		const Quorum__Member *member = lfirst(lc);
		Record	   *record = &listing->records[atoi(member->name + 1)];

		sim_check(record->id == 0, "two members are called %s", member->name);
		sim_check(!ids_contain(&absent, member->id),
				  "member %s was removed or refused", member->name);
		*record = (Record) {member->id, member->is_learner, member->promote};
		if (member->id == added)
			added = 0;
	}
	sim.checking = false;
	sim_check(added == 0, "a member that was added is missing");
	listing->valid = true;
}

static void
ask_leader(void *arg)
{
	static const char *const done[] = {
		[QUORUM__MEMBER_REQUEST__KIND__ADD] = "members added",
		[QUORUM__MEMBER_REQUEST__KIND__REMOVE] = "members removed",
		[QUORUM__MEMBER_REQUEST__KIND__PROMOTE] = "learners promoted",
		[QUORUM__MEMBER_REQUEST__KIND__UPDATE] = "addresses changed",
		[QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER] = "leaders moved"
	};
	Quorum__MemberRequest *request = arg;
	uint32		len;
	char	   *question = member_change_pack(request, &len);
	char	   *answer;
	Quorum__Result *result;

	sim_trace("operator asks for: %s, %s", done[request->kind], request->name);
	answer = client_ask(request->kind ==
						QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER ?
						QUESTION_MOVE_LEADER : QUESTION_MEMBER_CHANGE,
						question, len, &len);
	if (answer == NULL)
		return;
	result = member_change_unpack(answer, len);
	sim_trace("operator gets error %d", result->error);
	if (result->error != STORE_OK)
	{
		if (request->kind == QUORUM__MEMBER_REQUEST__KIND__ADD)
			ids_add(&absent, request->number);
		return;
	}
	sim_count(done[request->kind]);
	if (request->kind == QUORUM__MEMBER_REQUEST__KIND__REMOVE)
		ids_add(&absent, request->id);
	else if (request->kind == QUORUM__MEMBER_REQUEST__KIND__ADD)
		added = result->number;
}

/*
 * Members are named by id, since a request can be carried out long after it has
 * failed.  The port means nothing here.
 */
static void
ask(Quorum__MemberRequest__Kind kind, SimServer *server, uint64 id)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;

	request.kind = kind;
	request.user = "root";
	request.id = id;
	request.name = server->name;
	request.conninfo = psprintf("host=%s port=%d", server->name,
								(int) sim_between(5432, 5440));
	request.learner = sim_one_in(3);
	(void) visit_any(ask_leader, &request);
}

bool
operator_add(SimServer *via, SimServer *server)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	Listing		listing = {0};

	request.user = "root";
	request.name = server->name;
	request.conninfo = psprintf("host=%s", server->name);
	(void) client_visit(via, ask_leader, &request);
	added = 0;					/* it may be in another cluster by now */
	return client_visit(via, list_members, &listing) &&
		listing.records[server->number].id != 0;
}

void
operator_move_leader(SimServer *server)
{
	if (server->worker != NULL)
		ask(QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER, server,
			server->worker->meta.member_id);
}

static void
rejoin(void *arg)
{
	sim_trace("operator calls rejoin()");
	sim_count("calls of rejoin()");
	client_rejoin();
}

/* ---------- mending ---------- */

/* Take a step that makes a wanted server a voter.  False: it is one. */
static bool
bring_in(SimServer *server, const Record *record, uint64 index)
{
	const MemberStatus *status = server->up ? &server->shared->status : NULL;
	bool		is_lost = ids_contain(&lost, record->id);

	if (!server->in_service && (record->id != 0 || sim_one_in(3)))
		start_new(server);
	else if (record->id == 0)
		ask(QUORUM__MEMBER_REQUEST__KIND__ADD, server, 0);
	else if (status == NULL || server->worker == NULL)
		return true;
	else if (status->role == MEMBER_QUARANTINED)
	{
		sim_check(is_lost || status->member_id != record->id,
				  "%s is quarantined without a cause: %s", server->name,
				  status->reason);
		if (is_lost && sim_one_in(3))
			ask(QUORUM__MEMBER_REQUEST__KIND__REMOVE, server, record->id);
		else
			(void) client_visit(server, rejoin, NULL);
	}
	/* it asks for a place that its earlier instance has */
	else if (is_lost && status->role == MEMBER_JOINING &&
			 server->worker->meta.joining && server->worker->meta.replaces == 0)
		ask(QUORUM__MEMBER_REQUEST__KIND__REMOVE, server, record->id);
	else if (record->is_learner && !record->promote)
		ask(QUORUM__MEMBER_REQUEST__KIND__PROMOTE, server, record->id);
	else
		return is_lost || record->is_learner ||
			status->member_id != record->id || status->applied_index < index ||
			(status->role != MEMBER_FOLLOWER && status->role != MEMBER_LEADER);
	return true;
}

/* Returns false if nothing is amiss */
static bool
mend(const Listing *listing)
{
	bool		amiss = false;

	for (int i = 0; i < CANDIDATES; i++)
	{
		const Record *record = &listing->records[i];

		if (wanted[i])
			amiss |= bring_in(&sim.servers[i], record, listing->index);
		else if (record->id != 0)
		{
			ask(QUORUM__MEMBER_REQUEST__KIND__REMOVE, &sim.servers[i],
				record->id);
			amiss = true;
		}
	}

	/* a removed member is needed until the others know of its removal */
	for (int i = 0; i < CANDIDATES && !amiss; i++)
		if (!wanted[i] && sim.servers[i].in_service)
			sim_server_retire(&sim.servers[i]);
	return amiss;
}

static void
wish(const Listing *listing)
{
	int			i = (int) sim_between(0, CANDIDATES - 1);
	SimServer  *server = &sim.servers[i];
	int			voters = count_wanted(CANDIDATES);

	if (!wanted[i] || sim_one_in(3))
	{
		if (wanted[i] ? voters == MIN_VOTERS : voters == MAX_VOTERS)
			return;
		wanted[i] = !wanted[i];
		settled = complete = false;
		sim_trace("operator %s %s", wanted[i] ? "wants" : "gives up",
				  server->name);
	}
	else if (sim_one_in(2))
		ask(QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER, server,
			listing->records[i].id);
	else if (sim_one_in(3))
		ask(QUORUM__MEMBER_REQUEST__KIND__UPDATE, server,
			listing->records[i].id);
	else if (CLONE->in_service)
		sim_server_retire(CLONE);
	else
		start_clone(server);
}

static void
operator_main(void *arg)
{
	for (;;)
	{
		Listing		listing = {0};
		int			losses = lost.n;

		MemoryContextReset(CurrentMemoryContext);
		sim_sleep(sim_between(50 * MS, 400 * MS));
		if (sim.healed && CLONE->in_service)
			sim_server_retire(CLONE);
		if (!visit_any(list_members, &listing) || !listing.valid)
			continue;
		settled = !mend(&listing) && lost.n == losses;
		complete |= settled;
		if (!settled || idle_time == 0)
			continue;
		sim_sleep(sim_between(0, idle_time));
		if (settled && !sim.healed)
			wish(&listing);
	}
}

void
operator_begin(void)
{
	sim.nfounders = sim_one_in(2) ? MIN_VOTERS :
		(int) sim_between(MIN_VOTERS, MAX_VOTERS);
	idle_time = sim.calm || sim_one_in(3) ? 0 : sim_spread(100 * MS, 8 * SECOND);
	for (int i = 0; i < sim.nfounders; i++)
		wanted[i] = true;
	if (sim.takeover)
	{
		(void) sim_spawn(NULL, "operator", takeovers_main, &settled);
		return;
	}
	for (int i = 0; i < sim.nfounders; i++)
	{
		configure(&sim.servers[i], CLUSTER_NEW);
		sim_server_start(&sim.servers[i]);
	}
	if (sim.forks)
		(void) sim_spawn(NULL, "operator", forks_main, &settled);
	else if (sim.damage)
		(void) sim_spawn(NULL, "operator", repairs_main, &settled);
	else if (sim.slow)
		(void) sim_spawn(NULL, "operator", slow_main, &settled);
	else if (sim.recovers)
		(void) sim_spawn(NULL, "operator", recovery_main, &settled);
	else
		(void) sim_spawn(NULL, "operator", operator_main, NULL);
}

bool
operator_is_done(void)
{
	return settled && !CLONE->in_service;
}
