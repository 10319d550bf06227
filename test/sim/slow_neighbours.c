/*-------------------------------------------------------------------------
 *
 * slow_neighbours.c
 *	  The story of slow runs in which applications write more than the links take.
 *
 * The usual writers and holders of a slow run are their modest neighbours.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow_neighbours.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "history.h"
#include "network.h"
#include "progress.h"
#include "server.h"
#include "slow.h"
#include "util/bytes.h"

#define GREEDY					2
#define MAX_CLIENTS				60
#define LONG_BYTES				(60 * KB)
#define DURATION				(6 * SECOND)

/* Of each application; the others use the gateway, as backends are few */
#define MAX_SESSIONS			10

typedef struct Greedy Greedy;

typedef struct GreedyClient
{
	Greedy	   *application;
	char		key[16];
	bool		uses_gateway;
	int64		done;			/* puts */
} GreedyClient;

struct Greedy
{
	const char *name;
	SimServer  *server;
	int64		value_bytes;
	int			nclients;
	GreedyClient clients[MAX_CLIENTS];
	int64		bytes;			/* that it has written until the end */
};

static Greedy greedy[GREEDY] = {{.name = "import"}, {.name = "backfill"}};
static ClockTime ends;
static int	running;			/* clients */

static bool
greedy_step(void *arg)
{
	GreedyClient *client = arg;
	Greedy	   *application = client->application;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;
	Outcome		outcome;

	put.key = bytes_of_string(client->key);
	put.value = bytes_of(palloc0(application->value_bytes),
						 application->value_bytes);
	command.role = unconstify(char *, application->name);
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &put;
	outcome = client_execute_by(client->uses_gateway, &command, &result);
	sim_check(outcome != OUTCOME_UNKNOWN,
			  "a write of \"%s\" is neither done nor refused", application->name);
	client->done += outcome == OUTCOME_DONE;
	if (sim.now >= ends)
	{
		running--;
		return false;
	}
	if (outcome == OUTCOME_DONE)
		application->bytes += application->value_bytes;
	else
		sim_count("slow: greedy writes that are refused");
	sim_sleep(outcome == OUTCOME_DONE ? 100 : 100 * MS);
	return true;
}

static void
start_greedy(Greedy *application)
{
	sim_trace("\"%s\" writes values of %d kB through %s, with %d clients",
			  application->name, (int) (application->value_bytes / KB),
			  application->server->name, application->nclients);
	for (int i = 0; i < application->nclients; i++)
	{
		GreedyClient *client = &application->clients[i];

		client->application = application;
		client->uses_gateway = i >= MAX_SESSIONS || sim_one_in(4);
		snprintf(client->key, sizeof(client->key), "g%c%d", application->name[0], i);
		client_spawn(application->server, application->name, greedy_step, client);
		running++;
	}
}

static void
check_writes(const Greedy *application)
{
	for (int i = 0; i < application->nclients; i++)
	{
		const GreedyClient *client = &application->clients[i];
		int64		puts = 0;

		for (const Change *change = history_get(client->key, history_revision());
			 change != NULL; change = change->before)
			puts++;
		sim_check(puts == client->done,
				  "key \"%s\" was put %d times, and its client knows of %d",
				  client->key, (int) puts, (int) client->done);
	}
}

/* Writes take turns only at one member, and if both are long or both short */
static int
least_part(void)
{
	if (greedy[0].server != greedy[1].server)
		return 20;
	return (greedy[0].value_bytes < LONG_BYTES) ==
		(greedy[1].value_bytes < LONG_BYTES) ? 3 : 6;
}

static void
check_shares(int64 bandwidth)
{
	int64		least = Min(greedy[0].bytes, greedy[1].bytes);
	int64		sum = greedy[0].bytes + greedy[1].bytes;

	sim_trace("they have written %d and %d kB", (int) (greedy[0].bytes / KB),
			  (int) (greedy[1].bytes / KB));
	sim_check(sum >= bandwidth * DURATION / SECOND / 4,
			  "only %d kB were written, on links of %d kB/s",
			  (int) (sum / KB), (int) (bandwidth / KB));
	sim_check(least >= sum / least_part(),
			  "a greedy application has got only %d of %d kB",
			  (int) (least / KB), (int) (sum / KB));
}

void
story_of_greed(void)
{
	int64		bandwidth = sim_between(MB, 2 * MB);
	Demands		demands = progress_default_demands();
	int64		ahead = 0;

	slow_begin_story();
	foreach_server(server, founders())
		network_narrow(server, bandwidth);
	for (int i = 0; i < GREEDY; i++)
	{
		greedy[i].server = i > 0 && sim_one_in(2) ? greedy[0].server :
			slow_choose(founders());
		greedy[i].value_bytes = sim_spread(4 * KB, 256 * KB);
		greedy[i].nclients = (int) sim_between(MAX_CLIENTS / 4, MAX_CLIENTS);

		/* the first burst, and one request more */
		ahead += 128 * KB + greedy[i].value_bytes;
	}

	/* on the way to the leader, and from there */
	demands.pace += 2 * ahead * SECOND / bandwidth;
	sim_sleep(2 * SECOND);
	progress_demand(demands);
	setting_request_timeout = 5000;
	ends = sim.now + DURATION;
	for (int i = 0; i < GREEDY; i++)
		start_greedy(&greedy[i]);
	while (running > 0)
		sim_sleep(10 * MS);

	/* no backlog outlasts the load */
	progress_demand(progress_default_demands());
	sim_sleep(SECOND);
	for (int i = 0; i < GREEDY; i++)
		check_writes(&greedy[i]);
	check_shares(bandwidth);
}
