/*-------------------------------------------------------------------------
 *
 * kubernetes.c
 *	  A workload with the requests that the API server of Kubernetes makes.
 *
 * bench/README.md describes the mix.  options.keys is the number of objects.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/kubernetes.c
 *
 *-------------------------------------------------------------------------
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "grpc.h"

/* Kinds of objects; each has a prefix and a watch */
#define RESOURCES		10
#define PREFIX			"/registry/resource%d/"
#define OBJECT			PREFIX "default/object-%010" PRId64
#define MAX_KEY_SIZE	96

/* Of a thousand operations; the others are updates */
#define GETS			250
#define EVENTS			149
#define LISTS			1

#define PAGE_SIZE		500
#define EVENT_SIZE		1000
#define EVENT_TTL		5
#define EVENTS_A_LEASE	1000

typedef struct Client
{
	Connection *connection;
	int64_t		began;
	int64_t		object;

	/* of the list that it reads */
	int64_t		revision;
	int64_t		listed;
} Client;

static Client *clients;
static int64_t *mod_revisions;	/* of each object, as last seen */
static int	watches_created;
static int64_t updates;
static int64_t updates_watched;
static uint64_t event_lease;

static void start_operation(Client *client);

static const char *
key_of(int64_t object)
{
	static char key[MAX_KEY_SIZE];

	snprintf(key, sizeof(key), OBJECT, (int) (object % RESOURCES), object);
	return key;
}

static const char *
prefix_of(int64_t object)
{
	static char prefix[MAX_KEY_SIZE];

	snprintf(prefix, sizeof(prefix), PREFIX, (int) (object % RESOURCES));
	return prefix;
}

/* Sizes are spread evenly from 1,000 to 10,000 bytes. */
static int
size_of(int64_t object)
{
	return 1000 + (int) (object * 5557 % 9001);
}

/* Note the revision of a KeyValue, and return the number of its object. */
static int64_t
note_object(Slice kv)
{
	Slice		key = bytes_of(kv, 1);
	char		digits[11] = {0};
	int64_t		object;

	if (key.len < 10)
		fail("kubernetes", "an object is missing");
	memcpy(digits, key.data + key.len - 10, 10);
	object = strtoll(digits, NULL, 10);
	if (object < 0 || object >= options.keys)
		fail("kubernetes", "the store has other objects than --keys says");
	if (mod_revisions[object] < (int64_t) number_of(kv, 3))
		mod_revisions[object] = (int64_t) number_of(kv, 3);
	return object;
}

static void
end_operation(Client *client)
{
	count_operation(client->began, now_us());
	if (!time_is_up())
		start_operation(client);
}

/* Put the key if it has this revision (0: is missing), and otherwise get it. */
static void
compare_and_swap(const char *key, int64_t revision, int size, uint64_t lease)
{
	Bytes	   *txn = new_request();
	size_t		outer = begin_field(txn, 1);
	size_t		inner;

	add_number(txn, 2, 2);
	add_text(txn, 3, key);
	add_number(txn, 6, revision);
	end_field(txn, outer);

	outer = begin_field(txn, 2);
	inner = begin_field(txn, 2);
	add_text(txn, 1, key);
	add_bytes(txn, 2, random_value(size), size);
	add_number(txn, 3, lease);
	end_field(txn, inner);
	end_field(txn, outer);

	outer = begin_field(txn, 3);
	inner = begin_field(txn, 1);
	add_text(txn, 1, key);
	end_field(txn, inner);
	end_field(txn, outer);
}

static void start_update(Client *client);

static void
take_update(void *arg, Slice answer)
{
	Client	   *client = arg;
	int64_t		revision = revision_of(answer);

	if (!number_of(answer, 2))
	{
		/* another client was first */
		note_object(bytes_of(bytes_of(bytes_of(answer, 3), 1), 2));
		start_update(client);
		return;
	}
	if (mod_revisions[client->object] < revision)
		mod_revisions[client->object] = revision;
	updates++;
	end_operation(client);
}

static void
start_update(Client *client)
{
	compare_and_swap(key_of(client->object), mod_revisions[client->object],
					 size_of(client->object), 0);
	call(client->connection, KV_TXN, take_update, client);
}

static void
take_get(void *arg, Slice answer)
{
	Client	   *client = arg;

	if (bytes_of(bytes_of(answer, 2), 5).len != (size_t) size_of(client->object))
		fail("get", "the object is missing, or has another size");
	end_operation(client);
}

static void
take_event_lease(void *arg, Slice answer)
{
	event_lease = number_of(answer, 2);
}

/* Events share a lease, which is replaced long before it ends. */
static void
use_event_lease(Connection *connection)
{
	static int64_t granted = 0;
	static int	uses = 0;

	if (++uses < EVENTS_A_LEASE && now_us() < granted + EVENT_TTL * SECOND / 4)
		return;
	granted = now_us();
	uses = 0;
	add_number(new_request(), 1, EVENT_TTL);
	call(connection, LEASE_GRANT, take_event_lease, NULL);
}

static void
take_event(void *client, Slice answer)
{
	if (!number_of(answer, 2))
		fail("event", "it exists already");
	end_operation(client);
}

static void
start_event(Client *client)
{
	char		key[MAX_KEY_SIZE];

	use_event_lease(client->connection);
	snprintf(key, sizeof(key),
			 "/registry/events/default/object-%010" PRId64 ".%016" PRIx64,
			 client->object, (uint64_t) random_below(INT64_MAX));
	compare_and_swap(key, 0, EVENT_SIZE, event_lease);
	call(client->connection, KV_TXN, take_event, client);
}

static void start_page(Client *client, int64_t from);

static void
take_page(void *arg, Slice answer)
{
	Client	   *client = arg;
	int64_t		resource = client->object % RESOURCES;
	int64_t		last = 0;
	Slice		rest = answer;
	Slice		kv;

	if (client->revision == 0)
		client->revision = revision_of(answer);
	for (; next_of(&rest, 2, &kv); client->listed++)
		last = note_object(kv);
	if (number_of(answer, 3))
	{
		start_page(client, last + RESOURCES);
		return;
	}
	if (client->listed != (options.keys - resource + RESOURCES - 1) / RESOURCES)
		fail("list", "objects are missing");
	client->revision = client->listed = 0;
	end_operation(client);
}

/* Further pages are read at the revision of the first. */
static void
start_page(Client *client, int64_t from)
{
	Bytes	   *range = new_request();

	add_text(range, 1, key_of(from));
	add_text(range, 2, prefix_of(from));
	range->data[range->len - 1]++;
	add_number(range, 3, PAGE_SIZE);
	add_number(range, 4, client->revision);
	call(client->connection, KV_RANGE, take_page, client);
}

static void
start_operation(Client *client)
{
	int64_t		choice = random_below(1000);

	client->began = now_us();
	client->object = random_below(options.keys);
	if (choice < GETS)
	{
		add_text(new_request(), 1, key_of(client->object));
		call(client->connection, KV_RANGE, take_get, client);
	}
	else if (choice < GETS + EVENTS)
		start_event(client);
	else if (choice < GETS + EVENTS + LISTS)
		start_page(client, client->object % RESOURCES);
	else
		start_update(client);
}

static void
take_watch_response(void *arg, Slice answer)
{
	Slice		event;

	if (number_of(answer, 4))
		fail("watch", "canceled");
	watches_created += (int) number_of(answer, 3);
	while (next_of(&answer, 11, &event))
		updates_watched++;
}

static void
take_revisions(void *arg, Slice answer)
{
	Slice		kv;

	while (next_of(&answer, 2, &kv))
		note_object(kv);
}

/* Read the revisions of a resource's objects, and watch it with prev_kv. */
static void
follow_resource(int resource)
{
	Connection *connection = open_connection();
	Bytes	   *request = new_request();
	size_t		create;

	add_prefix(request, prefix_of(resource));
	add_number(request, 8, true);
	call(connection, KV_RANGE, take_revisions, NULL);

	request = new_request();
	create = begin_field(request, 1);
	add_prefix(request, prefix_of(resource));
	add_number(request, 6, true);
	end_field(request, create);
	open_stream(connection, WATCH, take_watch_response, NULL);
}

void
run_kubernetes(void)
{
	Connection *own = connection_of_client(0);

	clients = allocate(options.clients, sizeof(Client));
	mod_revisions = allocate(options.keys, sizeof(int64_t));
	for (int i = 0; i < RESOURCES; i++)
		follow_resource(i);
	use_event_lease(own);
	while (watches_created < RESOURCES || calls_in_flight() > 0)
		pump(1000);

	start_measuring(SECOND / 2);
	for (int i = 0; i < options.clients; i++)
	{
		clients[i].connection = connection_of_client(i);
		start_operation(&clients[i]);
	}
	while (calls_in_flight() > 0 || updates_watched < updates)
		pump(1000);
	if (updates_watched != updates)
		fail("watch", "there were more events than updates");
}

static void
take_filled(void *arg, Slice answer)
{
	count_operation(0, now_us());
}

void
fill_kubernetes(void)
{
	for (int64_t object = 0; object < options.keys; object++)
	{
		Bytes	   *put = new_request();

		add_text(put, 1, key_of(object));
		add_bytes(put, 2, random_value(size_of(object)), size_of(object));
		call(connection_of_client(0), KV_PUT, take_filled, NULL);
		while (calls_in_flight() >= options.clients)
			pump(1000);
	}
	finish_calls();
}
