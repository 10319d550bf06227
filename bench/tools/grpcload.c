/*-------------------------------------------------------------------------
 *
 * grpcload.c
 *	  The load generator for etcd's gRPC API; load.c has its options.
 *
 * This file has the workloads in which each client repeats one operation.  The
 * numbers of the fields are those of proto/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/grpcload.c
 *
 *-------------------------------------------------------------------------
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "grpc.h"
#include "watchers.h"

#define RANGE_KEYS		1000

typedef struct Client
{
	Connection *connection;
	int			number;
	uint64_t	lease;
	int64_t		began;
} Client;

typedef struct Workload
{
	const char *name;
	void		(*start) (Client *client);
	bool		needs_lease;
} Workload;

static const Workload *workload;

static void
start_operation(Client *client)
{
	client->began = now_us();
	workload->start(client);
}

static void
end_operation(void *arg, Slice answer)
{
	Client	   *client = arg;

	count_operation(client->began, now_us());
	if (!time_is_up())
		start_operation(client);
}

static void
start_put(Client *client)
{
	add_put(new_request(), random_below(options.keys));
	call(client->connection, KV_PUT, end_operation, client);
}

static void
take_txn(void *client, Slice answer)
{
	if (!number_of(answer, 2))
		fail("transaction", "its comparison has failed");
	end_operation(client, answer);
}

/* A transaction must not put a key twice. */
static void
start_ten_puts(Client *client)
{
	Bytes	   *txn = new_request();
	int64_t		keys[10];

	if (options.keys < 10)
		fail("--keys", "ten puts need ten keys");
	for (int n = 0; n < 10;)
	{
		int			same = 0;

		keys[n] = random_below(options.keys);
		while (keys[same] != keys[n])
			same++;
		if (same == n)
			add_put_on_success(txn, keys[n++]);
	}
	call(client->connection, KV_TXN, take_txn, client);
}

/* A comparison that any key fulfils (MOD LESS than the most), and a put */
static void
start_txn(Client *client)
{
	Bytes	   *txn = new_request();
	int64_t		key = random_below(options.keys);
	size_t		compare = begin_field(txn, 1);

	add_number(txn, 1, 2);
	add_number(txn, 2, 2);
	add_key(txn, 3, key);
	add_number(txn, 6, INT64_MAX);
	end_field(txn, compare);
	add_put_on_success(txn, key);
	call(client->connection, KV_TXN, take_txn, client);
}

static void
take_get(void *client, Slice answer)
{
	expect_keys(answer, 1);
	end_operation(client, answer);
}

static void
start_get(Client *client)
{
	Bytes	   *range = new_request();

	add_key(range, 1, random_below(options.keys));
	if (is_workload("serializable_get"))
		add_number(range, 7, true);
	call(client->connection, KV_RANGE, take_get, client);
}

static void
take_range(void *client, Slice answer)
{
	expect_keys(answer, RANGE_KEYS);
	end_operation(client, answer);
}

static void
start_range(Client *client)
{
	Bytes	   *range = new_request();
	int64_t		first;

	if (options.keys < RANGE_KEYS)
		fail("--keys", "a range needs 1000 keys");
	first = random_below(options.keys - RANGE_KEYS + 1);
	add_key(range, 1, first);
	add_key(range, 2, first + RANGE_KEYS);
	call(client->connection, KV_RANGE, take_range, client);
}

static void
take_list(void *client, Slice answer)
{
	expect_keys(answer, SERVICES);
	end_operation(client, answer);
}

static void
start_list(Client *client)
{
	Bytes	   *range = new_request();

	add_key(range, 1, 0);
	add_key(range, 2, KEY_BASE);
	call(client->connection, KV_RANGE, take_list, client);
}

/* Grants and renewals both answer with the ID and the TTL. */
static void
take_lease(void *client, Slice answer)
{
	if (number_of(answer, 2) == 0 || (int64_t) number_of(answer, 3) <= 0)
		fail("lease", "it does not exist");
	end_operation(client, answer);
}

static void
start_grant(Client *client)
{
	add_number(new_request(), 1, LEASE_TTL);
	call(client->connection, LEASE_GRANT, take_lease, client);
}

static void
start_keepalive(Client *client)
{
	add_number(new_request(), 1, client->lease);
	call(client->connection, LEASE_KEEPALIVE, take_lease, client);
}

static void
take_lock(void *arg, Slice answer)
{
	Client	   *client = arg;
	Slice		key = bytes_of(answer, 2);

	if (key.len == 0)
		fail("lock", "no key in the answer");
	add_bytes(new_request(), 1, key.data, key.len);
	call(client->connection, "/v3lockpb.Lock/Unlock", end_operation, client);
}

static void
start_lock(Client *client)
{
	Bytes	   *lock = new_request();
	char		name[32];

	snprintf(name, sizeof(name), "locked/%d", client->number);
	add_text(lock, 1, options.name != NULL ? options.name : name);
	add_number(lock, 2, client->lease);
	call(client->connection, "/v3lockpb.Lock/Lock", take_lock, client);
}

static Bytes
read_file(const char *name)
{
	FILE	   *file = fopen(name, "rb");
	Bytes		content = {0};
	char		block[4096];
	size_t		n;

	if (file == NULL)
		fail(name, strerror(errno));
	while ((n = fread(block, 1, sizeof(block), file)) > 0)
		append(&content, block, n);
	fclose(file);
	return content;
}

/* For bench/fairness, some of whose requests are meant to be refused */
static void
start_repeat(Client *client)
{
	static Bytes body;

	if (options.method == NULL || options.body == NULL)
		fail("repeat", "it needs --method and --body");
	if (body.data == NULL)
		body = read_file(options.body);
	append(new_request(), body.data, body.len);
	call_unchecked(client->connection, options.method, end_operation, client);
}

static const Workload workloads[] = {
	{"put", start_put, false},
	{"ten_puts", start_ten_puts, false},
	{"txn", start_txn, false},
	{"get", start_get, false},
	{"serializable_get", start_get, false},
	{"range", start_range, false},
	{"list", start_list, false},
	{"lease", start_grant, false},
	{"keepalive", start_keepalive, true},
	{"lock", start_lock, true},
	{"repeat", start_repeat, false},
	{NULL, NULL, false}
};

static void
keep_lease(void *client, Slice answer)
{
	((Client *) client)->lease = number_of(answer, 2);
}

static void
run_clients(void)
{
	static Client *clients;

	for (workload = workloads; !is_workload(workload->name); workload++)
		if (workload[1].name == NULL)
			fail(options.workload, "no such workload");
	clients = allocate(options.clients, sizeof(Client));
	for (int i = 0; i < options.clients; i++)
	{
		clients[i].connection = connection_of_client(i);
		clients[i].number = i;
		if (workload->needs_lease)
		{
			add_number(new_request(), 1, LEASE_TTL);
			call(clients[i].connection, LEASE_GRANT, keep_lease, &clients[i]);
		}
	}
	finish_calls();
	start_measuring(WARM_UP);
	for (int i = 0; i < options.clients; i++)
		start_operation(&clients[i]);
	finish_calls();
}

void
run_workload(void)
{
	if (run_watchers())
		return;
	if (is_workload("renewals"))
		run_renewals();
	else if (is_workload("fill_kubernetes"))
		fill_kubernetes();
	else if (is_workload("kubernetes"))
		run_kubernetes();
	else if (strncmp(options.workload, "fill", 4) == 0)
		run_fill();
	else if (is_workload("page") || is_workload("old_page"))
		run_pages(is_workload("old_page"));
	else
		run_clients();
}
