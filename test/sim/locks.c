/*-------------------------------------------------------------------------
 *
 * locks.c
 *	  Clients that contend for a lock and for a semaphore.
 *
 * They drive the real contender, with all kinds of keys, and give up at any
 * step.  Calls on different members share keys, so leaves come late.
 *
 * No lease ends by itself, and a place that is admitted stays until some client
 * releases it.  So any other deletion of a place that a client was told of has
 * taken a lock from its holder.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "faults.h"
#include "queue/contender.h"
#include "store/leases/lease_read.h"
#include "workload.h"

#define LONG_TTL			1000000

/* The ids of leases; those of leases.c are lower */
#define FIRST_SHARED_LEASE	0x100000
#define FIRST_OWN_LEASE		0x200000

typedef enum Kind
{
	KIND_SESSION,				/* lock() */
	KIND_HOLDER,				/* acquire() */
	KIND_CLIENTS_LEASE,			/* Lock or Campaign with a lease */
	KIND_NO_LEASE				/* Lock without one */
} Kind;

typedef struct Place
{
	const char *key;
	int64		token;
	int64		deleted;		/* the revision; 0: it exists */
	ClockTime	admitted_at;	/* 0: not yet */
	bool		told;			/* a call has won it */
	bool		released;		/* a client has asked for that */
} Place;

typedef struct Queue
{
	const char *prefix;
	int64		capacity;
	List	   *places;			/* all that there were, by token */
} Queue;

static Queue queues[2];
static int64 next_lease;
static int	nshared;			/* holders, and leases of clients */
static ClockTime longest_hold;

static bool
locks_begin(void)
{
	queues[0] = (Queue) {"qa/", 1, NIL};
	queues[1] = (Queue) {"qb/", sim_between(2, 3), NIL};
	next_lease = FIRST_OWN_LEASE;
	nshared = (int) sim_between(1, 4);
	longest_hold = sim_spread(20, 2000) * MS;
	return sim.calm || !sim_one_in(3);
}

/* ---------- checks ---------- */

static Place *
find_place(const Queue *queue, int64 token)
{
	/* a reader can see a revision before the worker has announced it */
	if (token > history_revision())
		history_look();
	for (int i = list_length(queue->places) - 1; i >= 0; i--)
		if (((Place *) list_nth(queue->places, i))->token == token)
			return list_nth(queue->places, i);
	sim_fail("no key of \"%s\" has the token " INT64_FORMAT, queue->prefix,
			 token);
	pg_unreachable();
}

static bool
exists_at(const Place *place, int64 revision)
{
	return place->token <= revision &&
		(place->deleted == 0 || place->deleted > revision);
}

static bool
has_room(const Queue *queue, int64 token, int64 revision)
{
	int64		ahead = 0;
	ListCell   *cell;

	foreach(cell, queue->places)
		if (((Place *) lfirst(cell))->token < token &&
			exists_at(lfirst(cell), revision))
			ahead++;
	return ahead < queue->capacity;
}

static void
check_kept(const Place *place)
{
	sim_check(!place->told || place->deleted == 0 || place->released,
			  "\"%s\" of " INT64_FORMAT " was taken from its holder",
			  place->key, place->token);
}

static void
locks_changed(const Change *change)
{
	Queue	   *queue = &queues[change->key[1] == 'b'];
	MemoryContext old;
	Place	   *place;

	if (change->key[0] != 'q')
		return;
	if (change->deleted)
	{
		place = find_place(queue, change->before->create_revision);
		place->deleted = change->revision;
		check_kept(place);
	}
	else if (change->create_revision == change->revision)
	{
		old = MemoryContextSwitchTo(sim.memory);
		place = palloc0(sizeof(Place));
		place->key = change->key;
		place->token = change->revision;
		queue->places = lappend(queue->places, place);
		MemoryContextSwitchTo(old);
	}
}

/* known is the revision that the history had before the last scan */
static void
check_won(const Queue *queue, const Contender *c, int64 known)
{
	Place	   *place = find_place(queue, c->token);

	/* the scan too may have seen more than the worker has announced */
	if (c->revision > history_revision())
		history_look();
	sim_check(has_room(queue, c->token, history_revision()),
			  "\"%s\" has too many holders", queue->prefix);
	sim_check(!c->waited || exists_at(place, Max(known, c->token)),
			  "\"%s\" is won after its deletion", place->key);
	place->told = true;
	check_kept(place);
	sim_count("locks won");
	faults_after_promise();
}

/* A leave was applied at this revision */
static void
check_left(const Queue *queue, const Contender *c, int64 revision)
{
	const Change *key = history_get(pnstrdup((char *) c->key.data, c->key.len),
									revision);

	sim_count(key == NULL ? "places given up" : "places spared");
	if (key == NULL ||
		(c->token != 0 ? key->create_revision != c->token :
		 key->create_revision <= c->entered_at))
		return;
	sim_check(c->shared && has_room(queue, key->create_revision, revision),
			  "a leave has left \"%s\" behind", key->key);
}

/* ---------- the driver ---------- */

/* Returns false if the call is to give up */
static bool
execute(const Queue *queue, Contender *c)
{
	ContenderCommand space;
	Quorum__Result *result = NULL;
	Outcome		outcome = client_execute(contender_command(c, &space), &result);

	if (outcome == OUTCOME_UNKNOWN ||
		(outcome == OUTCOME_REFUSED && c->step == CONTENDER_LEAVE))
		return false;
	if (c->step == CONTENDER_LEAVE &&
		(result->error == STORE_OK || result->error == STORE_CONDITION_FAILED))
		check_left(queue, c, result->revision);
	return contender_executed(c, result) == STORE_OK && result != NULL;
}

static void
contend(const Queue *queue, Contender *c)
{
	ClockTime	deadline = sim.now + sim_spread(MS, 4 * longest_hold);
	int64		known = 0;
	bool		goes_on = true;

	contender_begin(c, SIM_TREE);
	while (c->step < CONTENDER_HELD)
	{
		if (!goes_on || sim_one_in(30))
		{
			if (!contender_give_up(c))
				return;
			/* another call may overtake it */
			client_think(longest_hold);
			while (!execute(queue, c) && c->step == CONTENDER_LEAVE)
				sim_sleep(SECOND);
			return;
		}
		switch (c->step)
		{
			case CONTENDER_READ:
				if (!c->admitted)
					known = history_revision();
				goes_on = contender_read(c, SIM_TREE, NULL,
										 QUEUE_WHOLE) == STORE_OK;
				break;
			case CONTENDER_WAIT:
				client_think(longest_hold);
				contender_resume(c);
				goes_on = sim.now < deadline;
				break;
			case CONTENDER_BARRIER:
				goes_on = client_read_barrier();
				contender_resume(c);
				break;
			case CONTENDER_WON:
				check_won(queue, c, known);
				contender_acknowledge(c);
				break;
			default:
				goes_on = execute(queue, c);
				break;
		}
	}
}

/* ---------- the clients ---------- */

/* It may exist already.  If it does not exist afterwards, the entry fails. */
static int64
grant(int64 id)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseGrantRequest request =
		ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Quorum__Result *result;
	StoreLease	stored;

	request.id = id;
	request.ttl = LONG_TTL;
	command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
	command.lease_grant = &request;
	if (!store_get_lease(SIM_TREE, id, &stored))
		(void) client_execute(&command, &result);
	return id;
}

static void
call(Queue *queue, Kind kind, int64 session)
{
	int64		shared = FIRST_SHARED_LEASE + sim_between(1, nshared);
	int64		holder = -(shared * 2 + (queue - queues));	/* for one key */
	Mvccpb__KeyValue *own = NULL;
	StoreRangeInfo info;
	Contender	c;

	contender_init(&c, bytes_of_string(queue->prefix),
				   kind == KIND_SESSION ? grant(session) :
				   kind == KIND_CLIENTS_LEASE ? grant(shared) :
				   kind == KIND_HOLDER ? holder : next_lease++);
	c.capacity = queue->capacity;
	c.shared = kind == KIND_HOLDER || kind == KIND_CLIENTS_LEASE;
	c.ttl = kind == KIND_HOLDER || kind == KIND_NO_LEASE ? LONG_TTL : 0;
	c.only_if_empty = kind == KIND_SESSION && sim_one_in(8);
	c.sets_value = kind == KIND_CLIENTS_LEASE && sim_one_in(4);
	c.value = bytes_of_string(c.sets_value && sim_one_in(2) ? "x" : "");
	if (queue->capacity > 1)
		c.value = bytes_of_string(psprintf("{\"permits\": 1, \"capacity\": %d}",
										   (int) queue->capacity));
	if (kind == KIND_HOLDER &&
		store_get(SIM_TREE, NULL, (char *) c.key.data, c.key.len, 0, &own,
				  &info) == STORE_OK && own != NULL)
		c.token = own->create_revision;
	contend(queue, &c);
}

/* An admitted place that has had its time, whether it was won or left behind */
static Place *
find_overdue(const Queue *queue)
{
	int64		room = queue->capacity;
	ListCell   *cell;

	foreach(cell, queue->places)
	{
		Place	   *place = lfirst(cell);

		if (place->deleted != 0)
			continue;
		if (place->admitted_at == 0)
			place->admitted_at = sim.now;
		if (sim.now - place->admitted_at > longest_hold)
			return place;
		if (--room == 0)
			break;
	}
	return NULL;
}

static void
release(Place *place)
{
	Quorum__Result *result;
	KeyTxn		txn;

	place->released = true;
	key_txn_delete(&txn, bytes_of_string(place->key), place->token);
	(void) client_execute(&txn.command, &result);
}

static bool
locks_step(void *arg)
{
	Queue	   *queue = &queues[sim_one_in(3)];
	Place	   *overdue;

	sim_sleep(sim_between(MS, 2 * longest_hold));
	if (sim.healed)
		return false;
	overdue = find_overdue(queue);
	if (overdue != NULL)
		release(overdue);
	else if (client_read_barrier())
		call(queue, (Kind) sim_between(KIND_SESSION, queue->capacity > 1 ?
									   KIND_HOLDER : KIND_NO_LEASE),
			 (int64) (intptr_t) arg);
	return true;
}

static void
locks_start(SimServer *server)
{
	for (int i = 0; i < 2; i++)
		client_spawn(server, "locks", locks_step,
					 (void *) (intptr_t) next_lease++);
}

const Workload lock_workload = {
	.begin = locks_begin,
	.start = locks_start,
	.changed = locks_changed
};
