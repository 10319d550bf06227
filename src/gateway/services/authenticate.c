/*-------------------------------------------------------------------------
 *
 * authenticate.c
 *	  Auth/Authenticate, and the queue of passwords to be hashed.
 *
 * Hashing a password takes some milliseconds of CPU time, on purpose.  All
 * clients of the gateway share one process.  Therefore passwords wait in a
 * queue of limited length, and only one is hashed in a turn of the event
 * loop.  After that, no password is hashed for as long as the last one took.
 * So a flood of login attempts costs other clients at most half of the
 * throughput and some milliseconds of latency.  Calls that have a token never
 * wait in this queue.
 *
 * The addresses of the clients take turns in the queue, and so do the
 * connections of an address.  If the queue is full, the one with most passwords
 * in it gives up a place.  So a client can neither keep others out, nor delay
 * them by more than one password each time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/authenticate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/clock.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/services/authenticate.h"
#include "gateway/token/token.h"
#include "store/auth/access.h"
#include "store/auth/password.h"
#include "store/policy.h"

/*
 * Largest number of passwords in the queue.  At a few milliseconds each, a
 * longer queue would take longer than clients wait.
 */
#define HASH_QUEUE_LENGTH	512

/*
 * Passwords that wait.  The queue is a tree of these: its members are
 * addresses, theirs are connections, and theirs are HashJobs.
 */
typedef struct HashClient
{
	const void *key;			/* the address or the connection */
	struct HashClient *parent;
	dlist_node	node;
	dlist_head	members;		/* the next to be served first */
	int			njobs;
} HashClient;

static HashClient queue = {.members = DLIST_STATIC_INIT(queue.members)};
static ClockTime next_job_at = 0; /* no job before this time */

/* ----------------------------------------------------------------
 *	The queue
 * ----------------------------------------------------------------
 */

HashJob *
hash_job_new(Call *call, const char *name, const char *password)
{
	HashJob    *job = request_new(call, sizeof(HashJob));

	job->call = call;
	job->name = MemoryContextStrdup(call->context, name);
	if (strlen(password) <= PASSWORD_MAX_BYTES)
		job->password = MemoryContextStrdup(call->context, password);
	return job;
}

/* Find a member, or add one without jobs */
static HashClient *
enter_member(HashClient *parent, const void *key)
{
	HashClient *client;
	dlist_iter	iter;

	dlist_foreach(iter, &parent->members)
	{
		client = dlist_container(HashClient, node, iter.cur);
		if (client->key == key)
			return client;
	}
	client = MemoryContextAllocZero(TopMemoryContext, sizeof(HashClient));
	client->key = key;
	client->parent = parent;
	dlist_init(&client->members);
	dlist_push_tail(&parent->members, &client->node);
	return client;
}

/* The member with most jobs; the last one of several */
static HashClient *
largest_member(HashClient *parent)
{
	HashClient *largest = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &parent->members)
	{
		HashClient *client = dlist_container(HashClient, node, iter.cur);

		if (largest == NULL || client->njobs >= largest->njobs)
			largest = client;
	}
	return largest;
}

/* The member whose turn it is.  One can be empty after a lack of memory. */
static HashClient *
next_member(HashClient *parent)
{
	HashClient *client;

	do
	{
		client = dlist_head_element(HashClient, node, &parent->members);
		dlist_move_tail(&parent->members, &client->node);
	} while (client->njobs == 0);
	return client;
}

static void
take_off(HashJob *job)
{
	HashClient *client = job->client;

	if (client == NULL)
		return;
	dlist_delete(&job->node);
	job->client = NULL;
	while (client != NULL)
	{
		HashClient *parent = client->parent;

		if (--client->njobs == 0 && parent != NULL)
		{
			dlist_delete(&client->node);
			pfree(client);
		}
		client = parent;
	}
}

void
hash_job_queue(Call *call, void (*run) (Call *call))
{
	HashJob    *job = call->state;
	HashClient *client = enter_member(enter_member(&queue, call_client(call)),
									  call_connection(call));

	job->run = run;
	job->client = client;
	dlist_push_tail(&client->members, &job->node);
	for (; client != NULL; client = client->parent)
		client->njobs++;
	if (queue.njobs <= HASH_QUEUE_LENGTH)
		return;

	client = largest_member(largest_member(&queue));
	job = dlist_tail_element(HashJob, node, &client->members);
	take_off(job);
	errors_finish_with(job->call, &error_too_many_requests);
}

void
hash_job_ended(Call *call)
{
	HashJob    *job = call->state;

	request_ended(call);
	if (job == NULL)
		return;
	take_off(job);
	if (job->password != NULL)
		explicit_bzero(job->password, strlen(job->password));
}

/* Runs a job.  An ERROR ends only its call, as in a message handler */
static void
run_job(Call *call, void *arg)
{
	ClockTime	began = clock_now();
	ClockTime	ended;

	((HashJob *) call->state)->run(call);
	ended = clock_now();
	next_job_at = ended + clock_work_usec(began, ended);
}

long
hash_jobs_turn(void)
{
	HashClient *client;
	HashJob    *job;

	if (queue.njobs == 0)
		return -1;
	if (gateway_now < next_job_at)
		return Max(1, (next_job_at - gateway_now) / 1000);
	client = next_member(next_member(&queue));
	job = dlist_head_element(HashJob, node, &client->members);
	take_off(job);
	call_run_later(job->call, run_job, NULL);
	return queue.njobs == 0 ? -1 : 1;
}

/* ----------------------------------------------------------------
 *	Authenticate
 * ----------------------------------------------------------------
 */

/* An application may give both interfaces the second name of its login */
static const char *
user_named(const char *name)
{
	const char *first = policy_first_name(name);
	const Authpb__User *user;
	uint64		auth_revision;

	if (first == NULL ||
		store_find_user(call_store(), name, &auth_revision) != NULL)
		return name;
	user = store_find_user(call_store(), first, &auth_revision);
	return user != NULL && user->application != NULL ? first : name;
}

/* The job of Authenticate: returns a token if the password is right */
static void
check_password(Call *call)
{
	HashJob    *job = call->state;
	Etcdserverpb__AuthenticateResponse response =
		ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;
	uint64		auth_revision;
	const char *name = user_named(job->name);
	const char *verifier;
	StoreError	error;

	error = password_authenticate(call_store(), name, job->password,
								  &auth_revision, &verifier);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	response.token = token_issue(name, verifier, strlen(verifier),
								 auth_revision);
	if (response.token == NULL)
	{
		call_finish(call, GRPC_UNKNOWN, "auth: tokens are only verified here");
		return;
	}
	header_fill(&header, header_revision());
	response.header = &header;
	call_reply(call, &response.base);
}

/*
 * Called after the barrier.  Requests that must fail anyway are refused here,
 * without the cost of a hash.
 */
static void
queue_check(Call *call)
{
	uint64		auth_revision;

	if (!caller_must_authenticate(&auth_revision))
		errors_finish(call, STORE_AUTH_NOT_ENABLED);
	else if (((HashJob *) call->state)->password == NULL || tokens_are_off())
		errors_finish(call, STORE_AUTH_FAILED);
	else
		hash_job_queue(call, check_password);
}

void
authenticate_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__AuthenticateRequest *request =
		(const Etcdserverpb__AuthenticateRequest *) message;

	(void) hash_job_new(call, request->name, request->password);
	request_auth_barrier(call, queue_check);
}
