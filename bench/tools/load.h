/*-------------------------------------------------------------------------
 *
 * load.h
 *	  What the load generators grpcload and sqlload share.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/load.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef LOAD_H
#define LOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SECOND			INT64_C(1000000)

/* A key is a number of 16 digits, as in Bench::Common. */
#define KEY_SIZE		16
#define KEY_BASE		INT64_C(1000000000000000)

#define MAX_VALUE_SIZE	(1024 * 1024)

/* The live keys of a list */
#define SERVICES		100

/* Seconds; a lease that ends would disturb a later measurement */
#define LEASE_TTL		86400

/* See the head of load.c. */
typedef struct Options
{
	const char *workload;
	int			port;
	int			writer_port;
	int			clients;
	int			connections;
	const char *name;
	int64_t		keys;
	int64_t		first;
	int64_t		events;
	int			size;
	int			batch;
	int			rate;
	double		seconds;
	const char *method;
	const char *body;
	const char *timeout;
	const char *token;
	const char *user;
} Options;

extern Options options;

/* Each of the two programs defines this. */
extern void run_workload(void);

extern void fail(const char *what, const char *why) __attribute__((noreturn));
extern void *allocate(size_t count, size_t size);
extern bool is_workload(const char *name);
extern int64_t now_us(void);

extern int64_t random_below(int64_t limit);
extern const char *random_value(int size);
extern void format_key(char *key, int64_t number);

/* A value for a watched key, which says when it was made */
extern const char *stamped_value(void);
extern int64_t stamp_in(const char *text, size_t size);

extern void start_measuring(int64_t warm_up);
extern bool time_is_up(void);
extern void note_progress(void);
extern void check_not_stuck(void);
extern int64_t operations_due(void);
extern void count_operation(int64_t began, int64_t ended);

#endif							/* LOAD_H */
