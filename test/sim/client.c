/*-------------------------------------------------------------------------
 *
 * client.c
 *	  Requests to the present server, for which a process waits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "backend.h"
#include "util/bytes.h"
#include "client.h"
#include "member/requests/author.h"
#include "member/shmem/shutdown.h"
#include "server.h"
#include "util/pbmem.h"

/* How long a gateway goes on with its calls when the server stops */
#define DRAIN_TIME		(2 * SECOND)

typedef struct SimGateway
{
	SimProcess *process;
	MemberCalls *calls;
	Timers		timers;
} SimGateway;

/* A call of a process, on its stack */
typedef struct Waiter
{
	SimProcess *process;
	MemoryContext memory;
	bool		over;
	MemberCallOutcome outcome;
	ProtobufCBinaryData answer; /* or the packed result */
} Waiter;

/* ---------- the gateway ---------- */

static void
gateway_main(void *arg)
{
	SimGateway *gateway = arg;

	for (;;)
	{
		member_calls_run(gateway->calls);
		timers_fire(&gateway->timers, clock_now());
		if (member_calls_send(gateway->calls))
			sim_sleep(100);
		else
			(void) server_wait_until(timers_next(&gateway->timers));
	}
}

void
client_start_gateway(SimServer *server)
{
	MemoryContext old = MemoryContextSwitchTo(server->memory);
	SimGateway *gateway = palloc0(sizeof(SimGateway));

	gateway->calls = member_calls_create(&gateway->timers);
	gateway->process = sim_spawn(server, "gateway", gateway_main, gateway);
	member_shared->caller_procno = server_procno(gateway->process);
	server->gateway = gateway;
	MemoryContextSwitchTo(old);
}

void
client_stop_gateway(void)
{
	SimGateway *gateway = sim.server->gateway;
	ClockTime	deadline = sim.now + DRAIN_TIME;

	while (member_calls_count(gateway->calls).under_way > 0 &&
		   sim.now < deadline)
		sim_sleep(MS);
	sim_sleep(sim_spread(MS, 200 * MS));	/* for the clients to disconnect */
	sim_kill(gateway->process);
	member_calls_detach();
}

/* ---------- calls ---------- */

/* A server that stops takes no new calls; the client ends with it */
static MemberCalls *
gateway_calls(void)
{
	while (shutdown_is_known())
		(void) sim_wait(CLOCK_NEVER);
	return sim.server->gateway->calls;
}

static void
call_done(MemberCallOutcome outcome, Quorum__Result *result, const char *answer,
		  uint32 answer_len, void *arg)
{
	Waiter	   *waiter = arg;

	sim_check(!waiter->over, "a call has ended twice");
	waiter->over = true;
	waiter->outcome = outcome;
	waiter->answer.len = result != NULL ?
		quorum__result__get_packed_size(result) : answer_len;
	waiter->answer.data = MemoryContextAlloc(waiter->memory,
											 waiter->answer.len + 1);
	if (result != NULL)
		quorum__result__pack(result, waiter->answer.data);
	else
		memcpy(waiter->answer.data, answer, answer_len);
	sim_wake(waiter->process);
}

/* Some clients are impatient, so that slots are released in every state */
static int
choose_timeout(void)
{
	return !sim.calm && !sim.healed && sim_one_in(16) ?
		(int) sim_spread(1, 2000) : -1;
}

static bool
await(Waiter *waiter)
{
	sim_wake(sim.server->gateway->process);
	while (!waiter->over)
		(void) sim_wait(CLOCK_NEVER);
	sim_hash(&waiter->outcome, sizeof(waiter->outcome));
	if (waiter->outcome != MEMBER_CALL_DONE)
		sim_trace("call has failed with outcome %d", waiter->outcome);
	return waiter->outcome == MEMBER_CALL_DONE;
}

static Outcome
gateway_execute(Quorum__Command *command, Quorum__Result **result)
{
	Waiter		waiter = {.process = sim.process, .memory = CurrentMemoryContext};
	MemberClient client = {usage_of_session(), sim.process, 0};

	command->author = session_author();
	(void) member_call_execute(gateway_calls(), &client, command,
							   choose_timeout(), call_done, &waiter);
	if (await(&waiter))
	{
		*result = (Quorum__Result *) pb_unpack(&quorum__result__descriptor,
											   (char *) waiter.answer.data,
											   waiter.answer.len);
		return OUTCOME_DONE;
	}
	return member_call_is_unknown(waiter.outcome) ? OUTCOME_UNKNOWN :
		OUTCOME_REFUSED;
}

typedef struct Execution
{
	Quorum__Command *command;
	Quorum__Result **result;
} Execution;

static void
execute_in_backend(void *arg)
{
	Execution  *execution = arg;

	*execution->result = member_execute(execution->command);
}

static Outcome
backend_execute(Quorum__Command *command, Quorum__Result **result)
{
	Execution	execution = {command, result};
	int			sqlstate = backend_call(execute_in_backend, &execution);

	return sqlstate == 0 ? OUTCOME_DONE :
		sqlstate == ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN ? OUTCOME_UNKNOWN :
		OUTCOME_REFUSED;
}

Outcome
client_execute_by(bool gateway, Quorum__Command *command,
				  Quorum__Result **result)
{
	static const char *const names[] = {
		[OUTCOME_DONE] = "commands done",
		[OUTCOME_REFUSED] = "commands refused",
		[OUTCOME_UNKNOWN] = "commands with unknown outcome"
	};
	Outcome		outcome = gateway ? gateway_execute(command, result) :
		backend_execute(command, result);

	sim_check(outcome == OUTCOME_DONE || !sim.calm,
			  "a command has failed, without any fault");
	sim_count(names[outcome]);
	return outcome;
}

Outcome
client_execute(Quorum__Command *command, Quorum__Result **result)
{
	return client_execute_by(sim_one_in(2), command, result);
}

static void
read_in_backend(void *arg)
{
	member_read_barrier(choose_timeout());
}

bool
client_read_barrier(void)
{
	Waiter		waiter = {.process = sim.process, .memory = CurrentMemoryContext};

	if (sim_one_in(2))
		return backend_call(read_in_backend, NULL) == 0;
	(void) member_call_read(gateway_calls(), choose_timeout(),
							call_done, &waiter);
	return await(&waiter);
}

char *
client_ask(QuestionKind kind, const void *question, uint32 len,
		   uint32 *answer_len)
{
	Waiter		waiter = {.process = sim.process, .memory = CurrentMemoryContext};

	(void) member_call_ask_leader(gateway_calls(), NULL, kind,
								  question, len, -1, call_done, &waiter);
	if (!await(&waiter))
		return NULL;
	*answer_len = waiter.answer.len;
	return (char *) waiter.answer.data;
}

static void
rejoin_in_backend(void *arg)
{
	member_rejoin(false);
}

void
client_rejoin(void)
{
	(void) backend_call(rejoin_in_backend, NULL);
}

/* ---------- processes ---------- */

typedef struct Client
{
	bool		(*step) (void *arg);
	void	   *arg;
} Client;

static void
client_main(void *arg)
{
	Client	   *client = arg;

	while (client->step(client->arg))
		MemoryContextReset(CurrentMemoryContext);
}

void
client_spawn(SimServer *server, const char *name, bool (*step) (void *arg),
			 void *arg)
{
	Client	   *client = MemoryContextAlloc(server->memory, sizeof(Client));

	client->step = step;
	client->arg = arg;
	(void) sim_spawn(server, name, client_main, client);
}

void
client_think(ClockTime at_most)
{
	sim_sleep(sim_spread(200, at_most));
}

typedef struct Visit
{
	void		(*function) (void *arg);
	void	   *arg;
	SimProcess *visitor;
	bool		done;
} Visit;

static void
visit_main(void *arg)
{
	Visit	   *visit = arg;

	visit->function(visit->arg);
	visit->done = true;
	sim_wake(visit->visitor);
}

bool
client_visit(SimServer *server, void (*function) (void *arg), void *arg)
{
	Visit		visit = {function, arg, sim.process, false};
	int			starts = server->starts;

	if (server->up)
		(void) sim_spawn(server, sim_process_name(), visit_main, &visit);
	while (!visit.done && server->up && server->starts == starts)
		(void) sim_wait(100 * MS);
	return visit.done;
}
