/*-------------------------------------------------------------------------
 *
 * polls.c
 *	  Clients that take locks and semaphores by polls, as the libraries do.
 *
 * A client has no server.  It sends each poll to any member, where a process
 * drives queue/polled.h as sql/poll does.  Some polls arrive seconds late, when
 * the client has long gone on.  After a poll, the process may follow a waiter by
 * events, as the notifier does.  Leases are short, and do expire.
 *
 * Each answer is compared with the history:
 *
 * - It is of a revision that is not older than the poll.
 * - A key is admitted if the older keys leave room, and otherwise not.
 * - A key lasts for as long as an answer has promised.  So no more clients
 *   believe that they hold a lock than its capacity.
 * - A key that has left does not come back.
 * - After the faults, each waiter is admitted, and all keys go.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/polls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "backend.h"
#include "client.h"
#include "disk.h"
#include "member/leases/lease_ask.h"
#include "member/shmem/revision.h"
#include "queue/polled.h"
#include "store/guard.h"
#include "store/read/events.h"
#include "store/read/meta.h"
#include "workload.h"

#define MAX_CLIENTS			4
#define LOCKS_PER_CLIENT	3

/* So many polls run on a server at a time; each takes a backend's slot */
#define SESSIONS_PER_SERVER 2

/* The first lease; those of locks.c are closer to zero */
#define FIRST_LEASE			(-INT64CONST(0x10000000))

typedef struct PolledQueue
{
	const char *prefix;
	int64		capacity;
} PolledQueue;

/* One attempt of a client to get a lock.  It has a key of its own. */
typedef struct Acquisition
{
	const PolledQueue *queue;
	const char *key;
	int64		lease;
	int64		ttl;			/* s */
	bool		only_if_room;

	/* What the client knows and wants */
	int64		token;
	bool		admitted;
	ClockTime	promised;		/* the key must last until then */
	ClockTime	leave_at;		/* its timeout, or the end of its work */
	bool		leaving;
	bool		ended;			/* the client sends it no more */
} Acquisition;

typedef struct PollClient
{
	SimProcess *process;
	int64		seen_revision;
	Acquisition *acquisitions[LOCKS_PER_CLIENT];	/* NULL: a free slot */
} PollClient;

/* One poll, and its response */
typedef struct PollCall
{
	PollClient *client;
	int64		seen_revision;
	ClockTime	sent;
	ClockTime	delay;			/* until it arrives */
	int			nkeys;
	Acquisition *acquisitions[LOCKS_PER_CLIENT];
	PolledKey	keys[LOCKS_PER_CLIENT];

	bool		done;
	int64		revision;		/* of the answers; 0: the poll has failed */
} PollCall;

/* A backend, as far as it outlasts a poll */
typedef struct PollSession
{
	int			starts;			/* of its server; if outdated, it is gone */
	bool		busy;
	QueueCache *cache;
} PollSession;

static PolledQueue queues[2];
static List *acquisitions;		/* all that there were, by falling lease */
static PollSession sessions[SIM_MAX_SERVERS][SESSIONS_PER_SERVER];
static int	running_clients;
static ClockTime longest_hold;
static int	late_one_in;

/* ---------- checks ---------- */

static const Change *
key_at(const Acquisition *acquisition, int64 revision)
{
	/* a reader can see a revision before the worker has announced it */
	if (revision > history_revision())
		history_look();
	return history_get(acquisition->key, revision);
}

/* The keys of a queue that are older than a token, by the history */
static int64
count_ahead(const PolledQueue *queue, int64 token, int64 revision)
{
	int64		ahead = 0;
	ListCell   *cell;

	foreach(cell, acquisitions)
	{
		const Acquisition *other = lfirst(cell);
		const Change *key;

		if (other->queue != queue)
			continue;
		key = key_at(other, revision);
		if (key != NULL && key->create_revision < token)
			ahead++;
	}
	return ahead;
}

/* A member says that a key holds its lock at this revision, or that it waits */
static void
check_position(const Acquisition *acquisition, int64 token, bool admitted,
			   int64 revision)
{
	const PolledQueue *queue = acquisition->queue;
	const Change *key = key_at(acquisition, revision);
	int64		ahead = count_ahead(queue, token, revision);

	sim_check(key != NULL && key->create_revision == token,
			  "\"%s\" does not have the token of its answer", acquisition->key);
	sim_check(!admitted || ahead < queue->capacity,
			  "\"%s\" is admitted before its turn", acquisition->key);
	sim_check(admitted || ahead >= queue->capacity,
			  "\"%s\" waits although there is room", acquisition->key);
}

static void
check_answer(const Acquisition *acquisition, const PolledKey *key,
			 int64 revision)
{
	const Change *stored = key_at(acquisition, revision);

	if (key->answer == POLLED_WAITING || key->answer == POLLED_ADMITTED)
		check_position(acquisition, key->token, key->answer == POLLED_ADMITTED,
					   revision);
	else if (key->answer == POLLED_LOST && key->known_token != 0)
		sim_check(stored == NULL || stored->create_revision != key->known_token,
				  "\"%s\" is lost although it exists", acquisition->key);
	else
		sim_check(key->answer != POLLED_BLOCKED &&
				  key->answer != POLLED_OVERWRITTEN,
				  "\"%s\" has failed", acquisition->key);
}

static bool
believes_to_hold(const Acquisition *acquisition)
{
	return acquisition->admitted && !acquisition->leaving &&
		acquisition->promised > sim.now;
}

static void
check_exclusion(const PolledQueue *queue)
{
	int64		holders = 0;
	ListCell   *cell;

	foreach(cell, acquisitions)
	{
		const Acquisition *acquisition = lfirst(cell);

		if (acquisition->queue == queue && believes_to_hold(acquisition))
			holders++;
	}
	sim_check(holders <= queue->capacity, "\"%s\" has too many holders",
			  queue->prefix);
}

/* The key with the client's token must exist while the promise lasts. */
static void
check_promise(const Acquisition *acquisition)
{
	const Change *key = history_get(acquisition->key, history_revision());

	if (acquisition->leaving || acquisition->promised <= sim.now)
		return;
	sim_check(key != NULL && key->create_revision == acquisition->token,
			  "\"%s\" has ended before its promised time", acquisition->key);
}

/*
 * A poll has just created a key.  If the client had left, that is allowed only
 * in the two cases that src/queue/README.md names.
 */
static void
check_not_revived(const PolledSet *set, const Acquisition *acquisition,
				  int64 token)
{
	const Change *key;
	int64		revision;
	int64		compacted;

	store_read_revisions(SIM_TREE, &revision, &compacted);
	if (compacted > set->seen_revision)
		return;
	key = key_at(acquisition, token);
	sim_check(key != NULL && key->create_revision == token,
			  "\"%s\" was not created with its token", acquisition->key);

	/* each leave that is answered has made a change, or has found one */
	sim_check(key->before == NULL || key->before->revision <= set->seen_revision,
			  "a late poll has brought \"%s\" back", acquisition->key);
}

/* A leave is answered, so late polls must find a change that stops them. */
static void
check_left(const PollCall *call, const Acquisition *acquisition)
{
	int64		revision;
	int64		compacted;

	store_read_revisions(SIM_TREE, &revision, &compacted);
	if (compacted > call->seen_revision)
		return;
	if (revision > history_revision())
		history_look();
	for (const Change *change = history_from(call->seen_revision + 1);
		 change != NULL; change = change->next)
	{
		if (change->deleted && strcmp(change->key, acquisition->key) == 0)
			return;
	}
	sim_fail("\"%s\" has left without a deletion", acquisition->key);
}

static void
polls_changed(const Change *change)
{
	ListCell   *cell;

	if (change->key[0] != 'p' || !change->deleted)
		return;
	foreach(cell, acquisitions)
	{
		const Acquisition *acquisition = lfirst(cell);

		if (strcmp(acquisition->key, change->key) == 0)
			check_promise(acquisition);
	}
}

/* ---------- the driver, in a process of a server ---------- */

/* Each of these returns false if the poll fails. */

static bool
pass_barrier(PolledSet *set)
{
	if (!client_read_barrier())
		return false;
	polled_barrier_passed(set);
	return true;
}

static void
renew_in_backend(void *arg)
{
	PolledSet  *set = arg;
	List	   *keys = polled_due_keys(set);
	int			nkeys = list_length(keys);
	int64		leases[LOCKS_PER_CLIENT];
	int64		ttls[LOCKS_PER_CLIENT];
	bool		was_barrier;

	for (int i = 0; i < nkeys; i++)
		leases[i] = ((PolledKey *) list_nth(keys, i))->lease;
	was_barrier = member_lease_keepalive_many(leases, nkeys, ttls);
	polled_renewed(set, keys, ttls, was_barrier);
}

static bool
renew_keys(PolledSet *set)
{
	return backend_call(renew_in_backend, set) == 0;
}

static bool
execute_write(PollCall *call, PolledSet *set, const PolledWrite *write)
{
	Quorum__Result *result;
	ListCell   *cell;

	if (write->command == NULL)
		return true;
	if (client_execute(write->command, &result) != OUTCOME_DONE)
		return false;
	if (polled_applied(set, write, result) != STORE_OK)
		return false;
	if (set->phase != POLLED_PUT)
		return true;
	foreach(cell, write->keys)
	{
		const PolledKey *key = lfirst(cell);

		if (key->token != 0)
			check_not_revived(set, call->acquisitions[key - call->keys],
							  key->token);
	}
	return true;
}

static bool
write_keys(PollCall *call, PolledSet *set)
{
	bool		leaves = set->phase == POLLED_LEAVE;
	PolledWrite write;
	StoreError	error;

	if (polled_can_batch(set))
	{
		error = leaves ? polled_batch_leave(set, SIM_TREE, &write) :
			polled_batch_put(set, SIM_TREE, &write);
		if (error != STORE_OK || !execute_write(call, set, &write))
			return false;
		if (write.command != NULL)
			sim_count("batches of polled keys");
	}
	for (int i = 0; i < call->nkeys; i++)
	{
		PolledKey  *key = &call->keys[i];

		/* a backend skips keys when the time of its step is up */
		if (!polled_is_due(set, key) || sim_one_in(20))
			continue;
		if (polled_needs_barrier(set, key) && !pass_barrier(set))
			return false;
		error = leaves ? polled_leave(set, key, SIM_TREE, &write) :
			polled_put(set, key, SIM_TREE, &write);
		if (error != STORE_OK || !execute_write(call, set, &write))
			return false;
	}
	return true;
}

/* Returns the revision of the answers, or 0 if the poll fails. */
static int64
serve_keys(PollCall *call, QueueCache *cache)
{
	PolledSet	set = {.seen_revision = call->seen_revision, .cache = cache};
	int64		committed = history_revision();
	int64		revision;
	int64		compacted;

	if (!store_is_formatted(SIM_TREE))
		return 0;
	for (int i = 0; i < call->nkeys; i++)
	{
		if (polled_find(&call->keys[i], SIM_TREE) != STORE_OK)
			return 0;
		polled_add(&set, &call->keys[i]);
	}

	while (polled_next_phase(&set) != POLLED_ANSWER)
	{
		bool		succeeded;

		if (set.phase == POLLED_RENEW)
		{
			committed = history_revision();
			succeeded = renew_keys(&set);
		}
		else if (set.phase == POLLED_BARRIER)
			succeeded = pass_barrier(&set);
		else
			succeeded = write_keys(call, &set);
		if (!succeeded)
			return 0;
	}

	store_read_revisions(SIM_TREE, &revision, &compacted);
	sim_check(revision >= committed,
			  "a poll that began after revision " INT64_FORMAT
			  " has answers of " INT64_FORMAT, committed, revision);
	for (int i = 0; i < call->nkeys; i++)
	{
		PolledKey  *key = &call->keys[i];

		if (polled_answer(&set, key, SIM_TREE, revision) != STORE_OK)
			continue;
		check_answer(call->acquisitions[i], key, revision);
		if (key->answer == POLLED_LEFT)
			check_left(call, call->acquisitions[i]);
	}
	return revision;
}

/* ---------- notifications ---------- */

typedef struct Follower
{
	QueuePosition position;
	bool		valid;
} Follower;

/* StoreEventVisit */
static bool
follow_event(const Mvccpb__Event *event, void *arg)
{
	Follower   *follower = arg;

	if (!queue_position_advance(&follower->position, event))
		follower->valid = false;
	return follower->valid;
}

static void
admit(Acquisition *acquisition)
{
	if (!acquisition->admitted)
	{
		acquisition->admitted = true;
		acquisition->leave_at = sim.now + sim_spread(MS, longest_hold);
		sim_count("polled locks won");
	}
	check_exclusion(acquisition->queue);
}

/* For a second, tell the client if the events after a poll admit its waiter. */
static void
follow_waiter(Acquisition *acquisition, const PolledKey *key, int64 revision)
{
	Follower	follower = {.position = key->position, .valid = true};
	ProtobufCBinaryData end = queue_end(key->queue);
	ClockTime	deadline = sim.now + SECOND;

	while (queue_position_excess(&follower.position) > 0)
	{
		StoreError	error;

		client_think(200 * MS);
		if (sim.now > deadline || !store_is_formatted(SIM_TREE) ||
			member_published_revision() < revision)
			return;
		error = store_events(SIM_TREE, NULL, (char *) key->queue.data,
							 key->queue.len, (char *) end.data, end.len,
							 revision, 0, true, 0, follow_event, &follower,
							 &revision);
		if (error != STORE_OK || !follower.valid)
			return;
		check_position(acquisition, key->token,
					   queue_position_excess(&follower.position) == 0, revision);
	}
	if (acquisition->token == key->token && !acquisition->ended)
	{
		sim_count("polled locks won by a notification");
		admit(acquisition);
	}
}

/* ---------- a poll's process ---------- */

static bool
session_is_busy(const SimServer *server, const PollSession *session)
{
	return server->up && session->starts == server->starts && session->busy;
}

/* A session of the present server, which is busy then; NULL if all are */
static PollSession *
take_session(void)
{
	for (int i = 0; i < SESSIONS_PER_SERVER; i++)
	{
		PollSession *session = &sessions[sim.server->number][i];

		if (session_is_busy(sim.server, session))
			continue;
		if (session->cache == NULL || session->starts != sim.server->starts)
			session->cache = queue_cache_create(sim.server->memory,
												member_skip_unchanged);
		session->starts = sim.server->starts;
		session->busy = true;
		return session;
	}
	return NULL;
}

static void
poll_main(void *arg)
{
	PollCall   *call = arg;
	PollSession *session;

	sim_sleep(call->delay);
	if (running_clients == 0)
		return;
	session = take_session();
	if (session != NULL)
	{
		call->revision = serve_keys(call, session->cache);
		session->busy = false;
	}
	call->done = true;
	if (call->client->process != NULL)
		sim_wake(call->client->process);

	if (call->revision != 0 && call->keys[0].answer == POLLED_WAITING)
		follow_waiter(call->acquisitions[0], &call->keys[0], call->revision);
}

/* ---------- the clients ---------- */

static Acquisition *
begin_acquisition(void)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Acquisition *acquisition = palloc0(sizeof(Acquisition));
	ProtobufCBinaryData key;

	acquisition->queue = &queues[sim_one_in(3)];
	acquisition->lease = FIRST_LEASE - list_length(acquisitions);
	key = queue_key(bytes_of_string(acquisition->queue->prefix),
					acquisition->lease);
	acquisition->key = pnstrdup((char *) key.data, key.len);
	acquisition->ttl = sim_between(2, 6);
	acquisition->only_if_room = sim_one_in(8);
	acquisition->leave_at = sim.now + sim_spread(10 * MS, 30 * SECOND);
	acquisitions = lappend(acquisitions, acquisition);
	MemoryContextSwitchTo(old);
	return acquisition;
}

static bool
wants_to_leave(const Acquisition *acquisition)
{
	/* after the faults no waiter gives up, so each must get its turn */
	if (sim.healed && !acquisition->admitted)
		return false;
	return sim.now >= acquisition->leave_at;
}

static void
add_key(PollCall *call, Acquisition *acquisition)
{
	PolledKey  *key = &call->keys[call->nkeys];

	call->acquisitions[call->nkeys] = acquisition;
	call->nkeys++;
	key->key = bytes_of_string(acquisition->key);
	key->value = bytes_of_string(psprintf("{\"holder\": \"h\", \"capacity\": %d}",
										  (int) acquisition->queue->capacity));
	key->lease = acquisition->lease;
	key->ttl = acquisition->ttl;
	key->leave = acquisition->leaving;
	key->queue = bytes_of_string(acquisition->queue->prefix);
	key->capacity = acquisition->queue->capacity;
	key->known_token = acquisition->token;
	key->known_admitted = acquisition->admitted;
	key->peek = sim_one_in(4);
	key->only_if_room = acquisition->only_if_room;
}

/* Begin and end acquisitions, and make a poll of those that go on. */
static PollCall *
make_call(PollClient *client)
{
	PollCall   *call = MemoryContextAllocZero(sim.memory, sizeof(PollCall));

	call->client = client;
	call->seen_revision = client->seen_revision;
	call->sent = sim.now;
	call->delay = sim_spread(100, 2 * MS);
	if (!sim.healed && sim_one_in(late_one_in))
		call->delay = sim_spread(100 * MS, 8 * SECOND);

	for (int i = 0; i < LOCKS_PER_CLIENT; i++)
	{
		Acquisition *acquisition = client->acquisitions[i];

		/* now and then it forgets one, as if it had crashed */
		if (acquisition != NULL && !sim.healed && sim_one_in(100))
			acquisition->ended = true;
		if (acquisition != NULL && acquisition->ended)
			acquisition = NULL;
		if (acquisition == NULL && !sim.healed && sim_one_in(2))
			acquisition = begin_acquisition();
		else if (acquisition != NULL && wants_to_leave(acquisition))
			acquisition->leaving = true;
		client->acquisitions[i] = acquisition;
		if (acquisition != NULL)
			add_key(call, acquisition);
	}
	return call;
}

static void
take_answer(Acquisition *acquisition, const PolledKey *key, ClockTime sent)
{
	if (key->answer == POLLED_NO_ANSWER)
		return;
	if (key->answer == POLLED_LEFT || key->answer == POLLED_LOST)
	{
		acquisition->ended = true;
		sim_count(key->answer == POLLED_LEFT ? "polled keys that left" :
				  "polled keys lost or refused");
		return;
	}
	acquisition->token = key->token;
	if (key->granted_ttl > 0)
		acquisition->promised = Max(acquisition->promised,
									sent + key->granted_ttl * SECOND);
	check_promise(acquisition);
	if (key->answer == POLLED_ADMITTED)
		admit(acquisition);
}

/* Send a poll to any server, and take its answers if they come in time. */
static void
send_poll(PollClient *client, PollCall *call)
{
	SimServer  *server = sim_any_server();
	ClockTime	deadline = sim.now + 2 * SECOND;

	if (server == NULL)
		return;
	if (!sim.healed && sim_one_in(8))
		deadline = sim.now + sim_spread(MS, SECOND);
	(void) sim_spawn(server, "poll", poll_main, call);
	while (!call->done && sim.now < deadline)
		(void) sim_wait(deadline - sim.now);
	if (!call->done || call->revision == 0)
		return;

	client->seen_revision = call->revision;
	for (int i = 0; i < call->nkeys; i++)
		take_answer(call->acquisitions[i], &call->keys[i], call->sent);
}

static void
poll_client_main(void *arg)
{
	PollClient *client = arg;

	for (;;)
	{
		PollCall   *call;

		sim_sleep(sim_spread(50 * MS, 1500 * MS));
		call = make_call(client);
		if (call->nkeys > 0)
			send_poll(client, call);
		else if (sim.healed)
			break;
	}
	client->process = NULL;
	running_clients--;
}

static bool
polls_begin(void)
{
	if (!sim.calm && sim_one_in(3))
		return false;
	queues[0] = (PolledQueue) {"pa/", 1};
	queues[1] = (PolledQueue) {"pb/", sim_between(2, 3)};
	longest_hold = sim_spread(20, 2000) * MS;
	late_one_in = sim_swarm(4, 30);
	sim_trait("late_polls", late_one_in != 0);
	running_clients = (int) sim_between(2, MAX_CLIENTS);
	for (int i = 0; i < running_clients; i++)
	{
		PollClient *client = MemoryContextAllocZero(sim.memory,
													sizeof(PollClient));

		client->process = sim_spawn(NULL, "poll client", poll_client_main,
									client);
	}
	return true;
}

static const char *
polls_missing(void)
{
	ListCell   *cell;

	if (running_clients > 0)
		return "a client of poll does not get its locks";
	for (int i = 0; i < sim.nservers; i++)
		for (int k = 0; k < SESSIONS_PER_SERVER; k++)
			if (session_is_busy(&sim.servers[i], &sessions[i][k]))
				return "a poll does not end";
	foreach(cell, acquisitions)
	{
		const Acquisition *acquisition = lfirst(cell);

		if (history_get(acquisition->key, history_revision()) != NULL)
			return psprintf("\"%s\" does not expire", acquisition->key);
	}
	return NULL;
}

const Workload poll_workload = {
	.begin = polls_begin,
	.changed = polls_changed,
	.missing = polls_missing
};
