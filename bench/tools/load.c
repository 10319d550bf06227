/*-------------------------------------------------------------------------
 *
 * load.c
 *	  Options, random data and statistics of the load generators.
 *
 *	grpcload --port P --workload W [options]
 *	sqlload --port P --workload W [options]
 *
 *	--clients N		clients with one request in flight, watches or leases (1)
 *	--connections N	connections that gRPC's clients share (one for ten;
 *					one for all watchers)
 *	--writer-port P	where SQL writes the watched keys (--port)
 *	--keys N		keys from which each request draws one (1000000)
 *	--name NAME		of a lock or a list; gRPC's keys then begin with "NAME/"
 *	--first N		number of the first key that "fill" writes, or the first
 *					revision of watches (0)
 *	--events N		that each watcher of "follow" and "stall" expects
 *	--size N		bytes of a value (256)
 *	--batch N		most puts in a transaction of "fill" (100)
 *	--rate N		watched puts a second (5000)
 *	--seconds S		duration, after a warm-up (5)
 *	--token T		that gRPC's calls send
 *	--user NAME		of SQL's sessions (postgres)
 *	--method M		for "repeat": the gRPC method,
 *	--body FILE		its request message,
 *	--timeout T		and its grpc-timeout
 *
 * It prints names and numbers, with times in microseconds.  The first line
 * announces the measured time, "from" and "to".  The second has the
 * "operations" that ended in it, their latencies "p50" and "p99", and "all"
 * operations, with those before and after.  The first answer that is wrong
 * ends the program with status 1.  If its input is a pipe, it stays connected
 * until that is closed, so that memory can be measured.
 *
 * Connects only to 127.0.0.1.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/load.c
 *
 *-------------------------------------------------------------------------
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>

#include "load.h"

#define MAX_SAMPLES		INT64_C(1000000)
#define STUCK_AFTER		(120 * SECOND)
#define STAMP			"sent "

Options		options = {.clients = 1, .keys = 1000000, .size = 256,
.batch = SERVICES, .rate = 5000, .seconds = 5, .user = "postgres"};

static uint64_t random_state;
static int64_t started;
static int64_t measure_from;
static int64_t measure_to;
static int64_t last_progress;
static int64_t all_operations;
static int64_t measured;
static double measured_parts;
static int64_t latencies[MAX_SAMPLES];

void
fail(const char *what, const char *why)
{
	fprintf(stderr, "error: %s: %s\n", what, why);
	exit(1);
}

void *
allocate(size_t count, size_t size)
{
	void	   *memory = calloc(count, size);

	if (memory == NULL)
		fail("memory", "none left");
	return memory;
}

bool
is_workload(const char *name)
{
	return strcmp(options.workload, name) == 0;
}

int64_t
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec * SECOND + now.tv_nsec / 1000;
}

/* SplitMix64 */
static uint64_t
random_bits(void)
{
	uint64_t	bits = random_state += UINT64_C(0x9e3779b97f4a7c15);

	bits = (bits ^ bits >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	bits = (bits ^ bits >> 27) * UINT64_C(0x94d049bb133111eb);
	return bits ^ bits >> 31;
}

int64_t
random_below(int64_t limit)
{
	return (int64_t) (random_bits() % limit);
}

/* The bytes are valid until the next call. */
const char *
random_value(int size)
{
	static uint64_t words[MAX_VALUE_SIZE / 8];

	for (int i = 0; i * 8 < size; i++)
		words[i] = random_bits();
	return (const char *) words;
}

/* Write KEY_SIZE digits, without a terminator. */
void
format_key(char *key, int64_t number)
{
	number += KEY_BASE;
	for (int i = KEY_SIZE - 1; i >= 0; i--, number /= 10)
		key[i] = (char) ('0' + number % 10);
}

const char *
stamped_value(void)
{
	static char value[32];

	snprintf(value, sizeof(value), STAMP "%" PRId64, now_us());
	return value;
}

/* The time of the stamped value that a text contains */
int64_t
stamp_in(const char *text, size_t size)
{
	const char *at = memmem(text, size, STAMP, strlen(STAMP));
	int64_t		stamp = 0;

	if (at == NULL)
		fail("watch", "an event lacks the value that was put");
	for (at += strlen(STAMP); at < text + size && *at >= '0' && *at <= '9'; at++)
		stamp = stamp * 10 + (*at - '0');
	return stamp;
}

void
start_measuring(int64_t warm_up)
{
	started = last_progress = now_us();
	measure_from = started + warm_up;
	measure_to = measure_from + (int64_t) (options.seconds * SECOND);
	printf("from %" PRId64 " to %" PRId64 "\n", measure_from, measure_to);
	fflush(stdout);
}

bool
time_is_up(void)
{
	return now_us() >= measure_to;
}

void
note_progress(void)
{
	last_progress = now_us();
}

void
check_not_stuck(void)
{
	if (now_us() - last_progress > STUCK_AFTER)
		fail("server", "no answer in time");
}

/* How many operations a steady options.rate has asked for by now */
int64_t
operations_due(void)
{
	return (now_us() - started) * options.rate / SECOND;
}

/* If not all latencies fit, each has the same chance to be in the sample. */
void
count_operation(int64_t began, int64_t ended)
{
	int64_t		inside = (ended < measure_to ? ended : measure_to) -
		(began > measure_from ? began : measure_from);
	int64_t		place;

	if (inside > 0)
		measured_parts += (double) inside / (double) (ended - began);
	all_operations++;
	last_progress = ended;
	if (ended < measure_from || ended >= measure_to)
		return;
	place = measured < MAX_SAMPLES ? measured : random_below(measured + 1);
	if (place < MAX_SAMPLES)
		latencies[place] = ended - began;
	measured++;
}

static int
compare_latencies(const void *a, const void *b)
{
	int64_t		x = *(const int64_t *) a;
	int64_t		y = *(const int64_t *) b;

	return x < y ? -1 : x > y;
}

/* One client may make so few operations that parts of them matter. */
static void
print_result(void)
{
	int64_t		n = measured < MAX_SAMPLES ? measured : MAX_SAMPLES;

	qsort(latencies, n, sizeof(int64_t), compare_latencies);
	printf("operations %f p50 %" PRId64 " p99 %" PRId64 " all %" PRId64 "\n",
		   options.clients == 1 ? measured_parts : (double) measured,
		   latencies[n / 2], latencies[n * 99 / 100], all_operations);
}

static double
number_between(const char *name, double least, double most)
{
	char	   *end;
	double		number = strtod(optarg, &end);

	if (end == optarg || *end != '\0' || !(number >= least && number <= most))
	{
		fprintf(stderr, "error: --%s must be a number between %g and %g\n",
				name, least, most);
		exit(2);
	}
	return number;
}

static void
set_option(int letter, const char *name)
{
	switch (letter)
	{
		case 'w':
			options.workload = optarg;
			break;
		case 'p':
			options.port = (int) number_between(name, 1, 65535);
			break;
		case 'W':
			options.writer_port = (int) number_between(name, 1, 65535);
			break;
		case 'c':
			options.clients = (int) number_between(name, 1, 100000);
			break;
		case 'n':
			options.connections = (int) number_between(name, 1, 10000);
			break;
		case 'a':
			options.name = optarg;
			break;
		case 'k':
			options.keys = (int64_t) number_between(name, 1, 1e15);
			break;
		case 'f':
			options.first = (int64_t) number_between(name, 0, 1e15);
			break;
		case 'e':
			options.events = (int64_t) number_between(name, 1, 1e15);
			break;
		case 'z':
			options.size = (int) number_between(name, 0, MAX_VALUE_SIZE);
			break;
		case 'h':
			/* a transaction must not put a key of a list twice */
			options.batch = (int) number_between(name, 1, SERVICES);
			break;
		case 'r':
			options.rate = (int) number_between(name, 1, 1e6);
			break;
		case 's':
			options.seconds = number_between(name, 0.1, 86400);
			break;
		case 'm':
			options.method = optarg;
			break;
		case 'b':
			options.body = optarg;
			break;
		case 't':
			options.timeout = optarg;
			break;
		case 'T':
			options.token = optarg;
			break;
		case 'u':
			options.user = optarg;
			break;
		default:
			exit(2);
	}
}

int
main(int argc, char **argv)
{
	static const struct option known[] = {
		{"workload", required_argument, NULL, 'w'},
		{"port", required_argument, NULL, 'p'},
		{"writer-port", required_argument, NULL, 'W'},
		{"clients", required_argument, NULL, 'c'},
		{"connections", required_argument, NULL, 'n'},
		{"name", required_argument, NULL, 'a'},
		{"keys", required_argument, NULL, 'k'},
		{"first", required_argument, NULL, 'f'},
		{"events", required_argument, NULL, 'e'},
		{"size", required_argument, NULL, 'z'},
		{"batch", required_argument, NULL, 'h'},
		{"rate", required_argument, NULL, 'r'},
		{"seconds", required_argument, NULL, 's'},
		{"method", required_argument, NULL, 'm'},
		{"body", required_argument, NULL, 'b'},
		{"timeout", required_argument, NULL, 't'},
		{"token", required_argument, NULL, 'T'},
		{"user", required_argument, NULL, 'u'},
		{NULL, 0, NULL, 0}
	};
	struct rlimit files;
	struct stat input;
	int			letter;
	int			which = 0;

	while ((letter = getopt_long(argc, argv, "", known, &which)) != -1)
		set_option(letter, known[which].name);
	if (options.port == 0 || options.workload == NULL || optind < argc)
		fail("usage", "--port P --workload W [options]; see load.c");
	if (options.writer_port == 0)
		options.writer_port = options.port;

	/* a thousand sessions pass the usual soft limit */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
	{
		files.rlim_cur = files.rlim_max;
		(void) setrlimit(RLIMIT_NOFILE, &files);
	}
	last_progress = now_us();
	random_state = last_progress;
	run_workload();
	print_result();
	fflush(stdout);
	if (fstat(0, &input) == 0 && S_ISFIFO(input.st_mode))
		(void) getchar();
	return 0;
}
