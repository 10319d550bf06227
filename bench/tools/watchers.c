/*-------------------------------------------------------------------------
 *
 * watchers.c
 *	  The workloads with watches, which are the same for gRPC and SQL.
 *
 *	watch			each watcher has a prefix; puts come at a steady --rate
 *	watch_stream	the same; SQL uses that procedure
 *	fan_out			the same, but all watch one prefix
 *	follow			all watch prefix 0, which another program writes, until
 *					each has --events events or learns of a compaction
 *	stall			the same, but they read only after a line of input
 *	bulk			after a line of input, write --keys keys to prefix 0 in one
 *					change; then time the event of a put to prefix 1
 *	many			time the start of --keys watches of one watcher
 *
 * In the first three, an operation is an event, and its latency counts from
 * the sending of its put.  The others print a line of their own results, and
 * follow, stall and bulk before it "ready", once their watches exist.
 *
 * Each watcher must get exactly its events, in the order of their revisions.
 * Only fan_out does not wait for all: it offers more than a server can send.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/watchers.c
 *
 *-------------------------------------------------------------------------
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "watchers.h"

/* Sessions that make the steady puts in SQL */
#define WRITERS			32

/*
 * Each event has a mark: the time in its value, or the number of its key.  The
 * sum of the marks reveals an event that came in place of another.
 */
typedef struct Watcher
{
	int64_t		due;			/* events that have yet to come */
	uint64_t	due_marks;
	int64_t		received;
	int64_t		revision;		/* of the last event */
	bool		is_compacted;
} Watcher;

static Watcher *watchers;
static int64_t all_due;
static bool has_stamps;
static bool is_counted = true;

/* Nothing else is written meanwhile, so no revision may be left out. */
static bool is_gapless;

static void
expect_events(int number, int64_t events, uint64_t marks)
{
	watchers[number].due += events;
	watchers[number].due_marks += marks;
	all_due += events;
}

/* The keys 0 to options.keys - 1, each so many times */
static void
expect_all_keys(int number, int64_t times)
{
	expect_events(number, times * options.keys,
				  times * (options.keys * (options.keys - 1) / 2));
}

static int64_t
number_of_key(const Event *event)
{
	int64_t		number = 0;

	if (event->key_size < KEY_SIZE)
		fail("watch", "an event has a key that was not written");
	for (size_t i = event->key_size - KEY_SIZE; i < event->key_size; i++)
		number = number * 10 + (event->key[i] - '0');
	return number - KEY_BASE;
}

void
take_event(int number, const Event *event)
{
	Watcher    *watcher = &watchers[number];
	int64_t		mark = has_stamps ?
		stamp_in(event->value, event->value_size) : number_of_key(event);

	if (event->revision < watcher->revision)
		fail("watch", "events are out of order");
	if (is_gapless && watcher->received > 0 &&
		event->revision > watcher->revision + 1)
		fail("watch", "a revision is missing");
	watcher->revision = event->revision;
	watcher->received++;
	if (has_stamps)
		count_operation(mark, now_us());
	if (!is_counted)
		return;
	if (watcher->due == 0)
		fail("watch", "there are more events than changes");
	all_due--;
	watcher->due_marks -= mark;
	if (--watcher->due == 0 && watcher->due_marks != 0)
		fail("watch", "the events are not those of the changes");
}

void
take_compaction(int number)
{
	if (!is_workload("stall"))
		fail("watch", "ended by a compaction");
	watchers[number].is_compacted = true;
	all_due -= watchers[number].due;
	watchers[number].due = 0;
}

static void
await_events(void)
{
	note_progress();
	while (all_due > 0 || puts_in_flight() > 0)
	{
		int64_t		before = all_due;

		pump_watches(1000);
		if (all_due < before)
			note_progress();
	}
}

static void
put_stamp(int prefix, int watcher)
{
	const char *value = stamped_value();
	char		key[256];

	snprintf(key, sizeof(key), "%s/%d/key", options.name, prefix);
	if (is_counted)
		expect_events(watcher, 1, stamp_in(value, strlen(value)));
	send_put(key, value);
}

static void
say_ready(void)
{
	printf("ready\n");
	fflush(stdout);
}

static void
await_input(void)
{
	if (getchar() == EOF)
		fail(options.workload, "the input has ended");
}

static void
run_steady(void)
{
	int			prefixes = is_workload("fan_out") ? 1 : options.clients;
	int64_t		sent = 0;

	has_stamps = true;
	is_counted = !is_workload("fan_out");
	connect_watchers();
	connect_writers(WRITERS);
	for (int i = 0; i < options.clients; i++)
		start_watches(i, i % prefixes, 1);
	await_watches();
	start_measuring(SECOND);
	while (!time_is_up())
	{
		for (int64_t due = operations_due(); sent < due && can_put(); sent++)
		{
			int			prefix = (int) random_below(prefixes);

			put_stamp(prefix, prefix);
		}
		pump_watches(1);
	}
	await_events();
}

static void
run_followers(void)
{
	int64_t		began;
	int64_t		received = 0;
	int			compacted = 0;

	if (options.events == 0 || options.events % options.keys != 0)
		fail(options.workload, "--events must be a multiple of --keys");
	is_gapless = true;
	connect_watchers();
	began = now_us();
	for (int i = 0; i < options.clients; i++)
	{
		expect_all_keys(i, options.events / options.keys);
		start_watches(i, 0, 1);
	}
	await_watches();
	say_ready();
	if (is_workload("stall"))
		await_input();
	await_events();
	for (int i = 0; i < options.clients; i++)
	{
		received += watchers[i].received;
		compacted += watchers[i].is_compacted;
	}
	printf("began %" PRId64 " ended %" PRId64 " received %" PRId64
		   " compacted %d\n", began, now_us(), received, compacted);
}

static void
run_bulk(void)
{
	int64_t		began;
	int64_t		written;

	has_stamps = true;
	connect_watchers();
	connect_writers(1);
	start_watches(0, 1, 1);
	await_watches();
	say_ready();
	await_input();
	began = now_us();
	write_keys(1);
	written = now_us();
	put_stamp(1, 0);
	note_progress();
	while (all_due > 0)
		pump_watches(1000);
	printf("began %" PRId64 " written %" PRId64 " ended %" PRId64 "\n",
		   began, written, now_us());
	await_events();
}

static void
run_many(void)
{
	int64_t		began;
	int64_t		ended;

	connect_watchers();
	connect_writers(1);
	began = now_us();
	start_watches(0, 0, (int) options.keys);
	await_watches();
	ended = now_us();
	expect_all_keys(0, 1);
	write_keys((int) options.keys);
	await_events();
	printf("began %" PRId64 " ended %" PRId64 "\n", began, ended);
}

/* Returns false if the workload is none of these. */
bool
run_watchers(void)
{
	void		(*run) (void);

	if (is_workload("watch") || is_workload("watch_stream") ||
		is_workload("fan_out"))
		run = run_steady;
	else if (is_workload("follow") || is_workload("stall"))
		run = run_followers;
	else if (is_workload("bulk"))
		run = run_bulk;
	else if (is_workload("many"))
		run = run_many;
	else
		return false;
	if (options.name == NULL)
		options.name = "watched";
	watchers = allocate(options.clients, sizeof(Watcher));
	run();
	return true;
}
