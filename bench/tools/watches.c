/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Watches through gRPC, and puts to their keys at a steady rate.
 *
 * An operation is an event, and its latency counts from the sending of its put.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/watches.c
 *
 *-------------------------------------------------------------------------
 */
#include <stdio.h>

#include "grpc.h"

/* The watches share this many calls, on one connection. */
#define STREAMS			10

/* If the server falls behind, further puts wait. */
#define MAX_PUTS_IN_FLIGHT 2000

static int	created = 0;

static void
take_watch_response(void *arg, Slice answer)
{
	int64_t		now = now_us();
	Slice		event;

	if (number_of(answer, 4))
		fail("watch", "canceled");
	created += (int) number_of(answer, 3);
	while (next_of(&answer, 11, &event))
	{
		Slice		value = bytes_of(bytes_of(event, 2), 5);

		count_operation(stamp_in(value.data, value.len), now);
	}
}

static void
create_watches(int prefixes)
{
	Connection *connection = open_connection();

	for (int stream = 0; stream < STREAMS && stream < options.clients; stream++)
	{
		Bytes	   *request = new_request();

		for (int i = stream; i < options.clients; i += STREAMS)
		{
			char		prefix[32];
			size_t		create;

			if (i > stream)
				next_request();
			snprintf(prefix, sizeof(prefix), "watched/%d/", i % prefixes);
			create = begin_field(request, 1);
			add_prefix(request, prefix);
			end_field(request, create);
		}
		open_stream(connection, WATCH, take_watch_response, NULL);
	}
	while (created < options.clients)
		pump(1000);
}

static void
take_put(void *arg, Slice answer)
{
}

void
run_watches(bool one_key)
{
	Connection *writer = open_connection();
	int			prefixes = one_key ? 1 : options.clients;
	int64_t		sent = 0;

	create_watches(prefixes);
	start_measuring(SECOND / 2);
	while (!time_is_up())
	{
		for (int64_t due = operations_due();
			 sent < due && calls_in_flight() < MAX_PUTS_IN_FLIGHT; sent++)
		{
			Bytes	   *put = new_request();
			char		key[32];

			snprintf(key, sizeof(key), "watched/%d/key",
					 (int) random_below(prefixes));
			add_text(put, 1, key);
			add_text(put, 2, stamped_value());
			call(writer, KV_PUT, take_put, NULL);
		}
		pump(1);
	}
	finish_calls();
}
