/*-------------------------------------------------------------------------
 *
 * forks.c
 *	  An operator who copies the disks, and mixes the copies up.
 *
 * The operator stops the cluster, and copies its disks.  It lets the cluster
 * run from one set of disks, and then from another, so that its history forks.
 * At last a majority of the servers runs with one history, and the others,
 * the "outsiders", with the other one.  Then:
 *
 * - No member of the majority gives up its place.
 * - Copies give out no revision again.
 * - No member accepts a start of a peer that was made in another history.
 * - Each outsider stops, and keeps the writes that only its history has.
 * - When the outsiders are mended, all members have the acknowledged writes of
 *   the majority's history, and no write of another.
 *
 * Other runs have copies of only some members, or one copy that is older than
 * the others.  Those must not take part under their old ids.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/forks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "client.h"
#include "disk.h"
#include "faults.h"
#include "forks.h"
#include "ledger.h"
#include "member/links/peers.h"
#include "member/trust/history.h"
#include "member/trust/instances.h"
#include "network.h"
#include "operator.h"
#include "server.h"
#include "settings/settings.h"
#include "store/copy/copy.h"
#include "store/read/meta.h"

/* The faults last until the last step has begun, but at most for this time */
#define LONGEST_FAULTS		(90 * SECOND)

/*
 * Forks of snapshots are found only within MEMBER_EARLIER_STARTS starts, as the
 * manual says.  So their faults end when a member has had so many.
 */
#define STARTS_WITH_FAULTS	4

#define MAX_HISTORIES		4
#define MAX_WRITES			1000

/* A set of disks, and what the cluster has done on them */
typedef struct History
{
	struct History *parent;		/* from which it was copied; NULL: the first */
	SimDisk    *disks[SIM_MAX_SERVERS];
	int			number;
	ServerSet	has_run;		/* with a majority of this history */
	bool		is_noticed;		/* its members can tell that they are copies */
} History;

/* What the checks expect of a server with its present disk */
typedef enum Expectation
{
	EXPECT_MEMBER,				/* it keeps its place */
	EXPECT_OUTSIDER,			/* it has another history than the majority */
	EXPECT_BARRED				/* a copy that may not take part under its id */
} Expectation;

typedef struct Mount
{
	History    *history;
	Expectation expectation;
	bool		must_keep_data; /* it may not rejoin by itself */
	bool		has_rejoined;
} Mount;

/* A start of a member that has taken part */
typedef struct Start
{
	uint64		nonce;
	const History *history;
} Start;

typedef struct Write
{
	const History *history;
	bool		acknowledged;
	int64		revision;
} Write;

static History histories[MAX_HISTORIES];
static int	nhistories = 1;
static History *current = &histories[0];	/* the majority's */
static Mount mounts[SIM_MAX_SERVERS];
static List *starts;
static Write writes[MAX_WRITES];	/* the key of a put is its place here */
static int	nwrites;

static ClockTime faults_until = LONGEST_FAULTS;

/* The lower half of each founder's incarnation at the fork; 0 until then */
static uint32 forked_at[SIM_MAX_SERVERS];

/* The most starts that any founder has had since, in any history */
static uint32 most_starts;
static bool has_snapshots;

/* The server for a member that one history adds */
static SimServer *
spare_server(void)
{
	return &sim.servers[sim.nfounders];
}

static ServerSet
choose_minority(void)
{
	int			size = (int) sim_between(1, (sim.nfounders - 1) / 2);
	ServerSet	set = 0;

	for (int i = 0; i < size; i++)
		set |= set_of(&sim.servers[sim_between(0, sim.nfounders - 1)]);
	return set;
}

/* ---------- checks ---------- */

/* Is the second history the first one, or a part of its past? */
static bool
includes(const History *history, const History *part)
{
	return history == part || history->parent == part;
}

/* NULL if no member has taken part with this nonce */
static const Start *
find_start(uint64 nonce)
{
	ListCell   *lc;

	foreach(lc, starts)
	{
		const Start *start = lfirst(lc);

		if (start->nonce == nonce)
			return start;
	}
	return NULL;
}

static void
record_start(const History *history)
{
	MemoryContext old;
	Start	   *start;

	if (find_start(worker->nonce) != NULL)
		return;
	old = MemoryContextSwitchTo(sim.memory);
	start = palloc(sizeof(Start));
	start->nonce = worker->nonce;
	start->history = history;
	starts = lcons(start, starts);
	MemoryContextSwitchTo(old);
}

static void
check_pins(const History *history)
{
	for (uint32 i = 0; i < worker->meta.npins; i++)
	{
		const Start *start = find_start(worker->meta.pins[i].nonce);

		sim_check(start == NULL || includes(history, start->history),
				  "two histories mix: %d has accepted a member of %d",
				  history->number, start->history->number);
	}
}

static void
count_starts(void)
{
	uint32		at_fork = forked_at[sim.server->number];

	if (at_fork != 0)
		most_starts = Max(most_starts, (uint32) worker->meta.incarnation - at_fork);
	if (has_snapshots && most_starts >= STARTS_WITH_FAULTS)
		faults_until = 0;
}

/* After many starts, copies cannot tell whether their originals have worked */
static bool
may_rejoin_by_itself(const Mount *mount)
{
	if (!mount->must_keep_data)
		return true;
	return history_generation(worker->meta.incarnation) == 0 &&
		most_starts > MEMBER_EARLIER_STARTS;
}

void
forks_check_member(void)
{
	Mount	   *mount = &mounts[sim.server->number];

	if (mount->history == NULL)
		mount->history = current;

	/* with a new id, it belongs to the history that takes it in */
	if (worker->meta.joining && worker->meta.replaces != 0 &&
		mount->expectation != EXPECT_MEMBER)
	{
		sim_check(may_rejoin_by_itself(mount),
				  "a member gives up writes that only its history has");
		sim_count("copies and outsiders that rejoin");
		*mount = (Mount) {.history = current, .expectation = EXPECT_MEMBER};
		mount->has_rejoined = true;
	}

	if (mount->expectation == EXPECT_MEMBER)
	{
		sim_check(worker->phase != PHASE_QUARANTINED ||
				  worker->stopped_copy != NULL,
				  "a member of the majority gives up its place: %s",
				  worker->reason);
		sim_check(worker->meta.replaces == 0 || mount->has_rejoined,
				  "a sound member gives up its id");
	}
	if (worker->raft == NULL)
		return;
	sim_check(mount->expectation != EXPECT_BARRED,
			  "a copy takes part under the id of its original");
	record_start(mount->history);
	check_pins(mount->history);
	count_starts();
}

/* Compare the keys of a server with the writes of a history */
static void
check_writes(SimServer *server, const History *history)
{
	bool		present[MAX_WRITES] = {0};
	ListCell   *lc;

	sim_enter(server);
	sim.checking = true;
	foreach(lc, ledger_export())
	{
		const Quorum__CopyChunk *chunk = lfirst(lc);

		for (size_t i = 0; i < chunk->n_keys; i++)
		{
			int			number;

			memcpy(&number, chunk->keys[i]->key.data, sizeof(number));
			present[number] = true;
		}
	}
	sim.checking = false;
	for (int i = 0; i < nwrites; i++)
	{
		bool		is_own = includes(history, writes[i].history);

		sim_check(is_own || !present[i],
				  "two histories mix: %d has a write of %d", history->number,
				  writes[i].history->number);
		sim_check(present[i] || !is_own || !writes[i].acknowledged,
				  "history %d has lost an acknowledged write", history->number);
	}
	sim_enter(NULL);
}

/* ---------- waiting ---------- */

void
forks_await_end_of_faults(void)
{
	while (sim.now < faults_until)
		sim_sleep(50 * MS);
}

static bool
is_down(SimServer *server)
{
	return !server->up;
}

static bool
has_core(SimServer *server)
{
	return server->worker != NULL && server->worker->raft != NULL;
}

/* Is it a voter that has accepted the present start of each other server in service? */
static bool
has_met_all(SimServer *server)
{
	bool		met = true;

	/* without the secret, a copy has no witnesses */
	if (!operator_sees_voter(server) || server->worker->store == NULL ||
		store_meta(server->worker->store)->secret.len == 0)
		return false;
	sim_enter(server);
	foreach_server(other, ~set_of(server))
	{
		const PeerPin *pin = NULL;

		if (other->worker != NULL)
			pin = instances_find_pin(other->worker->meta.member_id);
		if (other->in_service && (pin == NULL || pin->nonce != other->worker->nonce))
			met = false;
	}
	sim_enter(NULL);
	return met;
}

static bool
has_stopped_or_rejoined(SimServer *server)
{
	if (mounts[server->number].expectation == EXPECT_MEMBER)
		return true;
	return server->worker != NULL && server->worker->phase == PHASE_QUARANTINED;
}

/* ---------- writes ---------- */

static void
put(void *arg)
{
	Write	   *write = arg;
	int			number = (int) (write - writes);
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;

	request.key.data = (uint8 *) &number;
	request.key.len = sizeof(number);
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &request;
	if (client_execute(&command, &result) != OUTCOME_DONE ||
		result->error != STORE_OK)
		return;
	write->acknowledged = true;
	write->revision = result->revision;
	for (int i = 0; i < number && write->history->is_noticed; i++)
		sim_check(writes[i].revision < write->revision,
				  "copies give out revision " INT64_FORMAT " again",
				  write->revision);
}

/* Try writes through any servers, until a few are acknowledged */
static void
write_some(void)
{
	int			wanted = (int) sim_between(1, 5);

	operator_expect("the majority takes no write");
	while (wanted > 0)
	{
		SimServer  *server = sim_any_server();

		if (server != NULL && nwrites < MAX_WRITES)
		{
			Write	   *write = &writes[nwrites];

			nwrites++;
			write->history = current;
			(void) client_visit(server, put, write);
			if (write->acknowledged)
				wanted--;
		}
		sim_sleep(sim_between(MS, 500 * MS));
	}
}

/* ---------- servers and their disks ---------- */

static void
stop(ServerSet set)
{
	foreach_server(server, set)
	{
		server->in_service = false;
		if (server->up)
			faults_shut_down(server);
	}
	operator_await(set, is_down, "a server does not stop");
}

/* The same, but a server that crashes on the way is started and stopped again */
static void
stop_cleanly(ServerSet set)
{
	stop(set);
	foreach_server(server, set)
	{
		while (!server->disk->closed)
		{
			sim_server_start(server);
			sim_sleep(sim_between(MS, SECOND));
			stop(set_of(server));
		}
	}
}

/* Start these servers with their disks of a history, some a little later */
static void
start(ServerSet set, History *history, Expectation expectation)
{
	foreach_server(server, set)
	{
		Assert(!server->up && history->disks[server->number] != NULL);
		server->disk = history->disks[server->number];
		server->disk->flush_time = Min(server->disk->flush_time, 10 * MS);
		mounts[server->number].history = history;
		mounts[server->number].expectation = expectation;
		sim_trace("operator starts %s in history %d", server->name,
				  history->number);
		sim_server_start(server);
		if (sim_one_in(3))
			sim_sleep(sim_spread(MS, 2 * SECOND));
	}
}

typedef enum Duplication
{
	SAME_DISKS,
	FILE_COPIES,				/* as by cp, which the members notice */
	SNAPSHOTS					/* of the volumes, which they do not */
} Duplication;

/* A history that goes on from the first one, whose servers must be down */
static History *
fork_history(Duplication how)
{
	History    *history = &histories[nhistories];

	Assert(nhistories < MAX_HISTORIES);
	history->number = nhistories;
	history->parent = &histories[0];
	history->is_noticed = how == FILE_COPIES;
	nhistories++;
	foreach_server(server, founders())
	{
		SimDisk    *disk = server->disk;

		if (how != SAME_DISKS)
		{
			disk = disk_copy(server->disk);
			disk->is_copy = how == FILE_COPIES;
		}
		history->disks[server->number] = disk;
	}
	return history;
}

/* Let these servers work with their disks of a history */
static void
work(History *history, ServerSet set)
{
	current = history;
	start(set, history, EXPECT_MEMBER);

	/* a write that waits for the first leader must not get ahead of the jump */
	operator_await(set, has_core, "a history does not come to work");
	write_some();
	operator_await(set, has_met_all, "a history does not come to work");
	history->has_run |= set;
	write_some();
}

/* Add the spare server to the history that works now */
static void
add_member(void)
{
	SimServer  *spare = spare_server();
	SimServer  *via;
	MemoryContext old;

	/* also while the outsiders are down, so that it never meets them */
	setting_strict_reconfig_check = false;
	operator_expect("no member can be added");
	do
	{
		sim_sleep(200 * MS);
		via = sim_any_server();
	} while (via == NULL || !operator_add(via, spare));

	old = MemoryContextSwitchTo(sim.memory);
	spare->initial_cluster = psprintf("%s,%s=host=%s", via->initial_cluster,
									  spare->name, spare->name);
	MemoryContextSwitchTo(old);
	spare->initial_cluster_state = CLUSTER_EXISTING;
	current->disks[spare->number] = spare->disk;
	start(set_of(spare), current, EXPECT_MEMBER);
	current->has_run |= set_of(spare);
	operator_await(current->has_run, has_met_all, "a new member does not join");
	sim_count("members added to one history");
	write_some();
}

/* ---------- the end of a run ---------- */

static void
call_rejoin(void *arg)
{
	client_rejoin();
}

/* Give an outsider the majority's disk if that is still a member's, or rejoin */
static void
mend_outsider(SimServer *server)
{
	Mount	   *mount = &mounts[server->number];

	if (current->disks[server->number] == NULL)
	{
		sim_server_retire(server);
		return;
	}
	if (mount->expectation == EXPECT_OUTSIDER && server->worker != NULL &&
		server->worker->cause == CAUSE_DIVERGED && sim_one_in(2))
	{
		stop(set_of(server));
		mount->must_keep_data = false;
		start(set_of(server), current, EXPECT_MEMBER);
		return;
	}
	mount->must_keep_data = false;
	operator_expect("an outsider cannot rejoin");
	while (mount->expectation != EXPECT_MEMBER)
	{
		(void) client_visit(server, call_rejoin, NULL);
		sim_sleep(200 * MS);
	}
}

static void
read_barrier(void *succeeded)
{
	*(bool *) succeeded = client_read_barrier();
}

static bool
is_current(SimServer *server)
{
	bool		succeeded = false;

	if (!server->in_service)
		return true;
	if (!sim.healed || server->terminated || !operator_sees_voter(server))
		return false;
	return client_visit(server, read_barrier, &succeeded) && succeeded;
}

static void
end_faults_soon(void)
{
	faults_until = Min(faults_until, sim.now + sim_between(SECOND, 15 * SECOND));
}

static void
check_whole_cluster(void)
{
	write_some();
	operator_await(ALL_SERVERS, is_current, "the cluster does not become whole");
	foreach_server(server, ALL_SERVERS)
	{
		if (server->in_service)
			check_writes(server, current);
	}
}

/* ---------- the stories ---------- */

/*
 * Outsiders start with their disks of the other history: beside a majority that
 * works, or before it does.
 */
static void
meet(History *other, ServerSet outsiders, bool majority_restarts)
{
	ServerSet	majority = current->has_run & ~outsiders;

	stop(majority_restarts ? ALL_SERVERS : outsiders);
	foreach_server(server, outsiders)
	{
		mounts[server->number].must_keep_data = other->has_run != 0;

		/* so the majority hears its refusals, before it hears theirs */
		if (!sim_one_in(3))
			network_mute(server, sim_between(SECOND, 8 * SECOND));
	}
	start(outsiders, other, EXPECT_OUTSIDER);
	if (majority_restarts)
		start(majority, current, EXPECT_MEMBER);
	end_faults_soon();
	write_some();
	operator_await(outsiders, has_stopped_or_rejoined, "an outsider does not stop");
	foreach_server(server, outsiders)
		mend_outsider(server);
}

/* Two histories work one after the other.  Then they meet. */
static void
play_fork(Duplication of_first, Duplication of_second)
{
	ServerSet	outsiders = choose_minority();
	History    *first = fork_history(of_first);
	History    *second = fork_history(of_second);
	bool		grows = of_first != SNAPSHOTS && of_second != SNAPSHOTS &&
		sim_one_in(2);

	sim_trait("new_member", grows);

	/* a set of originals that has not worked has nothing to keep */
	if (of_first != SAME_DISKS || sim_one_in(2))
	{
		work(first, founders());
		if (grows && sim_one_in(3))
		{
			add_member();
			outsiders |= set_of(spare_server());
			grows = false;
		}
		stop(ALL_SERVERS);
	}

	/* copies need each other; originals can work without the outsiders */
	if (of_second == SAME_DISKS && of_first == FILE_COPIES && sim_one_in(2))
		work(second, founders() & ~outsiders);
	else
		work(second, founders());
	if (grows)
	{
		stop(outsiders);
		second->has_run &= ~outsiders;
		add_member();
	}
	meet(first, outsiders, sim_one_in(2));
}

/*
 * A majority is rolled back to snapshots, and works.  The others return, and
 * know starts that it has forgotten.  They would stop a member that has no
 * leader, so the faults end first.
 */
static void
play_rollback(void)
{
	ServerSet	outsiders = choose_minority();
	History    *first = fork_history(SAME_DISKS);
	History    *second = fork_history(SNAPSHOTS);

	work(first, founders());
	stop(ALL_SERVERS);
	work(second, founders() & ~outsiders);
	faults_until = 0;
	sim_sleep(20 * SECOND);
	meet(first, outsiders, false);
}

/* Copies of a minority start among originals, and must rejoin by themselves */
static void
play_some_copies(void)
{
	ServerSet	copied = choose_minority();
	History    *copies = fork_history(FILE_COPIES);
	History    *originals = fork_history(SAME_DISKS);

	if (sim_one_in(2))
	{
		work(originals, founders());
		stop(copied);
	}
	else
		work(originals, founders() & ~copied);
	start(copied, copies, EXPECT_BARRED);
	end_faults_soon();
	operator_await(copied, operator_sees_voter, "a copy does not rejoin");
}

/* All members are copied, but one earlier than the others.  None may serve. */
static void
play_stale_copy(void)
{
	SimServer  *stale = &sim.servers[sim_between(0, sim.nfounders - 1)];
	SimDisk    *stale_disk = disk_copy(stale->disk);
	History    *originals = fork_history(SAME_DISKS);
	History    *copies;

	work(originals, founders());
	stop_cleanly(founders());
	copies = fork_history(FILE_COPIES);
	copies->disks[stale->number] = stale_disk;
	start(founders(), copies, EXPECT_BARRED);
	end_faults_soon();
	sim_sleep(15 * SECOND);
	stop(founders());
	work(originals, founders());
}

static void
note_fork_incarnations(void)
{
	foreach_server(server, founders())
		forked_at[server->number] = (uint32) server->worker->meta.incarnation;
}

typedef enum Story
{
	STORY_COPY_RETURNS,
	STORY_ORIGINAL_RETURNS,
	STORY_TWO_SETS_OF_COPIES,
	STORY_SOME_COPIES,
	STORY_STALE_COPY,
	STORY_SNAPSHOTS,
	STORY_ROLLBACK,
	STORIES
} Story;

static const char *const story_names[STORIES] = {
	[STORY_COPY_RETURNS] = "forks: a copy returns among originals",
	[STORY_ORIGINAL_RETURNS] = "forks: an original returns among copies",
	[STORY_TWO_SETS_OF_COPIES] = "forks: two sets of copies meet",
	[STORY_SOME_COPIES] = "forks: only some members are copied",
	[STORY_STALE_COPY] = "forks: one copy is older than the others",
	[STORY_SNAPSHOTS] = "forks: two runs from snapshots meet",
	[STORY_ROLLBACK] = "forks: a majority is rolled back"
};

void
forks_main(void *done)
{
	/* in turns, so that a few seeds have all stories */
	Story		story = (Story) (sim.seed / 8 % STORIES);

	sim_trace("%s", story_names[story]);
	sim_count(story_names[story]);
	sim_trait("returning_copy", story == STORY_COPY_RETURNS);
	sim_trait("returning_original", story == STORY_ORIGINAL_RETURNS);
	sim_trait("some_copies", story == STORY_SOME_COPIES);
	sim_trait("stale_copy", story == STORY_STALE_COPY);
	sim_trait("rollback", story == STORY_ROLLBACK);
	write_some();
	operator_await(founders(), has_met_all, "the cluster is not founded");
	note_fork_incarnations();
	has_snapshots = story == STORY_SNAPSHOTS || story == STORY_ROLLBACK;
	stop_cleanly(founders());

	switch (story)
	{
		case STORY_COPY_RETURNS:
			play_fork(FILE_COPIES, SAME_DISKS);
			break;
		case STORY_ORIGINAL_RETURNS:
			play_fork(SAME_DISKS, FILE_COPIES);
			break;
		case STORY_TWO_SETS_OF_COPIES:
			play_fork(FILE_COPIES, FILE_COPIES);
			break;
		case STORY_SOME_COPIES:
			play_some_copies();
			break;
		case STORY_STALE_COPY:
			play_stale_copy();
			break;
		case STORY_SNAPSHOTS:
			play_fork(SAME_DISKS, SNAPSHOTS);
			break;
		case STORY_ROLLBACK:
			play_rollback();
			break;
		case STORIES:
			pg_unreachable();
	}
	check_whole_cluster();
	*(bool *) done = true;
}
