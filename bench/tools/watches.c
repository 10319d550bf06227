/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Watches through gRPC, and the writes to their keys; see watchers.h.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/watches.c
 *
 *-------------------------------------------------------------------------
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "grpc.h"
#include "watchers.h"

/* The watchers share this many calls, unless they have more connections. */
#define LEAST_STREAMS	10

/* If the server falls behind, further puts wait. */
#define MAX_PUTS_IN_FLIGHT 2000

static Call **streams;
static int	nstreams;
static int	watches_asked_for = 0;
static int	watches_created = 0;
static Connection *writer;

/* The id of a watch tells its watcher, and 0 would let the server choose. */
static uint64_t
id_of_watch(int watcher, int nth)
{
	return 1 + watcher + (uint64_t) nth * options.clients;
}

static void
take_watch_response(void *arg, Slice answer)
{
	int			watcher = (int) ((number_of(answer, 2) - 1) % options.clients);
	Slice		rest = answer;
	Slice		change;

	while (next_of(&rest, 11, &change))
	{
		Slice		pair = bytes_of(change, 2);
		Slice		key = bytes_of(pair, 1);
		Slice		value = bytes_of(pair, 5);

		take_event(watcher, &(Event) {(int64_t) number_of(pair, 3),
				   key.data, key.len, value.data, value.len});
		answer.len = 0;			/* spares the searches below */
	}
	if (number_of(answer, 5))
		take_compaction(watcher);
	else if (number_of(answer, 4))
		fail("watch", "canceled");
	watches_created += (int) number_of(answer, 3);
}

void
connect_watchers(void)
{
	if (options.connections == 0)
		options.connections = 1;
	nstreams = options.connections > LEAST_STREAMS ?
		options.connections : LEAST_STREAMS;
	streams = allocate(nstreams, sizeof(Call *));
	(void) connection_of_client(0);
}

void
start_watches(int watcher, int first_prefix, int prefixes)
{
	Call	  **stream = &streams[watcher % nstreams];
	Bytes	   *request = new_request();

	for (int i = 0; i < prefixes; i++)
	{
		char		prefix[256];
		size_t		create;

		if (i > 0)
			next_request();
		snprintf(prefix, sizeof(prefix), "%s/%d/", options.name,
				 first_prefix + i);
		create = begin_field(request, 1);
		add_prefix(request, prefix);
		add_number(request, 3, options.first);
		add_number(request, 7, id_of_watch(watcher, i));
		end_field(request, create);
	}
	if (*stream != NULL)
		send_on_stream(*stream);
	else
		*stream = open_stream(connection_of_client(watcher), WATCH,
							  take_watch_response, NULL);
	watches_asked_for += prefixes;
}

void
await_watches(void)
{
	while (watches_created < watches_asked_for)
		pump(1000);
}

/* The watchers have the first connections, so call connect_watchers() first. */
void
connect_writers(int most_sessions)
{
	writer = open_connection();
}

bool
can_put(void)
{
	return calls_in_flight() < MAX_PUTS_IN_FLIGHT;
}

static void
ignore_answer(void *arg, Slice answer)
{
}

void
send_put(const char *key, const char *value)
{
	Bytes	   *put = new_request();

	add_text(put, 1, key);
	add_text(put, 2, value);
	call(writer, KV_PUT, ignore_answer, NULL);
}

int
puts_in_flight(void)
{
	return calls_in_flight();
}

void
write_keys(int prefixes)
{
	static char value[MAX_VALUE_SIZE];
	Bytes	   *txn = new_request();

	memset(value, 'v', options.size);
	for (int64_t i = 0; i < options.keys; i++)
	{
		size_t		op = begin_field(txn, 2);
		size_t		put = begin_field(txn, 2);
		char		key[256];

		snprintf(key, sizeof(key), "%s/%d/%" PRId64, options.name,
				 (int) (i % prefixes), KEY_BASE + i);
		add_text(txn, 1, key);
		add_bytes(txn, 2, value, options.size);
		end_field(txn, put);
		end_field(txn, op);
	}
	call(writer, KV_TXN, ignore_answer, NULL);
	finish_calls();
}

void
pump_watches(int timeout_ms)
{
	pump(timeout_ms);
}
