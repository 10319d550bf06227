/*-------------------------------------------------------------------------
 *
 * watchers.h
 *	  The workloads with watches, and what they need of gRPC or SQL.
 *
 * Watches and keys belong to numbered prefixes, "NAME/NUMBER/".
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/watchers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef WATCHERS_H
#define WATCHERS_H

#include "load.h"

typedef struct Event
{
	int64_t		revision;
	const char *key;
	size_t		key_size;
	const char *value;			/* or a text that contains the value */
	size_t		value_size;
} Event;

/* watchers.c */
extern bool run_watchers(void);
extern void take_event(int watcher, const Event *event);
extern void take_compaction(int watcher);

/*
 * watches.c defines the rest for gRPC, and sqlwatches.c for SQL.  There are
 * options.clients watchers, and watches begin at the revision options.first.
 */
extern void connect_watchers(void);
extern void start_watches(int watcher, int first_prefix, int prefixes);
extern void await_watches(void);

extern void connect_writers(int most_sessions);
extern bool can_put(void);
extern void send_put(const char *key, const char *value);
extern int	puts_in_flight(void);

/* Write options.keys keys in one change.  They go to the prefixes in turn. */
extern void write_keys(int prefixes);

/* Wait for at most timeout_ms, and take the events and answers that came. */
extern void pump_watches(int timeout_ms);

#endif							/* WATCHERS_H */
