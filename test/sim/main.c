/*-------------------------------------------------------------------------
 *
 * main.c
 *	  The command line, and a process for each run.
 *
 * A run begins as a fork of this process and never returns to it.  So it does
 * not depend on the runs before it, and a crash is a failure like any other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/main.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/varlena.h"

#include "report.h"
#include "settings/settings.h"
#include "sim.h"
#include "store/mvcc/items.h"

/*
 * Processor time after which a run counts as an endless loop; ten times as
 * much on the clock, as blocked
 */
#define RUN_MAX_SECONDS		60

/* One of so many seeds is run twice */
#define REPEAT_EVERY		17

PG_MODULE_MAGIC;

PGDLLEXPORT void _PG_init(void);	/* NOLINT(bugprone-reserved-identifier) */

PG_FUNCTION_INFO_V1(simulate);

/* Replaces the extension's, which would install hooks and register workers */
void
_PG_init(void)
{
	settings_define();
	store_register_spaces();
}

/* Returns whether the run has passed; if not, the report says why */
static bool
run_in_child(uint64 seed, bool tracing)
{
	struct rlimit limit = {RUN_MAX_SECONDS, RUN_MAX_SECONDS + 1};
	pid_t		child;
	int			status;

	report->hash = 0;
	report->duration = 0;
	report->lacks_trait = wanted_traits != NIL;
	report->failure[0] = '\0';
	fflush(NULL);
	child = fork();
	if (child == 0)
	{
		(void) signal(SIGINT, SIG_DFL);
		(void) signal(SIGTERM, SIG_DFL);
		(void) setrlimit(RLIMIT_CPU, &limit);
		(void) signal(SIGALRM, SIG_DFL);
		(void) alarm(RUN_MAX_SECONDS * 10);
		sim_run(seed, tracing);
		_exit(0);
	}
	if (child < 0 || waitpid(child, &status, 0) != child)
		elog(ERROR, "could not run a child process: %m");
	CHECK_FOR_INTERRUPTS();
	if (status != 0 && report->failure[0] == '\0')
		strlcpy(report->failure, wait_result_to_str(status),
				sizeof(report->failure));
	return status == 0;
}

static bool
is_repeatable(uint64 seed)
{
	uint64		hash = report->hash;

	if (run_in_child(seed, false) && report->hash == hash)
		return true;
	strlcpy(report->failure, "a second run has differed from the first",
			sizeof(report->failure));
	return false;
}

static int
compare_counts(const void *a, const void *b)
{
	const char *x = ((const Count *) a)->literal;
	const char *y = ((const Count *) b)->literal;

	return strcmp(x == NULL ? "" : x, y == NULL ? "" : y);
}

static void
print_counts(void)
{
	qsort(report->counts, REPORT_MAX_COUNTS, sizeof(Count), compare_counts);
	for (int i = 0; i < REPORT_MAX_COUNTS; i++)
		if (report->counts[i].literal != NULL)
			printf("%10llu %s\n", (unsigned long long) report->counts[i].times,
				   report->counts[i].literal);
}

static void
print_speed(int runs, ClockTime simulated)
{
	struct rusage usage;
	double		seconds;

	getrusage(RUSAGE_CHILDREN, &usage);
	seconds = (double) (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
		(double) (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
	printf("%.1f s of one processor; %.0f simulated seconds and %.1f seeds a second\n",
		   seconds, (double) simulated / SECOND / seconds, runs / seconds);
}

static void
read_traits(const char *options)
{
	const char *names = strstr(options, "--with=");

	if (names == NULL)
		return;
	names += strlen("--with=");
	if (!SplitGUCList(pnstrdup(names, strcspn(names, " ")), ',',
					  &wanted_traits))
		elog(ERROR, "invalid list of traits");
}

/*
 * simulate(first seed, last seed, options) -- the options are those of run.sh.
 */
Datum
simulate(PG_FUNCTION_ARGS)
{
	uint64		first = PG_GETARG_INT64(0);
	uint64		last = PG_GETARG_INT64(1);
	const char *options = text_to_cstring(PG_GETARG_TEXT_PP(2));
	bool		tracing = strstr(options, "--trace") != NULL;
	bool		stop = strstr(options, "--stop") != NULL;
	const char *story = strstr(options, "--slow=");
	ClockTime	simulated = 0;
	int			runs = 0;
	int			passed = 0;
	int			failed = 0;

	report = mmap(NULL, sizeof(Report), PROT_READ | PROT_WRITE,
				  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (report == MAP_FAILED)
		elog(ERROR, "could not map shared memory: %m");
	read_traits(options);
	printf("\n");
	for (uint64 seed = first; seed <= last && !(stop && failed > 0); seed++)
	{
		bool		ok;

		if (strstr(options, "--administered") != NULL && !IS_ADMINISTERED(seed))
			continue;
		if (strstr(options, "--forks") != NULL && !HAS_FORKS(seed))
			continue;
		if (strstr(options, "--takeovers") != NULL && !HAS_TAKEOVER(seed))
			continue;
		if (strstr(options, "--damage") != NULL && !HAS_DAMAGE(seed))
			continue;
		if (strstr(options, "--slow") != NULL && !IS_SLOW(seed))
			continue;
		if (story != NULL && SLOW_STORY(seed) != atoi(story + strlen("--slow=")))
			continue;
		ok = run_in_child(seed, tracing);
		if (ok && report->lacks_trait)
			continue;
		runs++;
		simulated += report->duration;
		if (strstr(options, "--hashes") != NULL)
			printf("seed " UINT64_FORMAT " has the hash " UINT64_FORMAT "\n",
				   seed, report->hash);
		if (ok && !tracing && !stop && seed % REPEAT_EVERY == 0)
		{
			ok = is_repeatable(seed);
			runs++;
			simulated += report->duration;
		}
		if (ok)
			passed++;
		else
		{
			failed++;
			printf("FAILED seed " UINT64_FORMAT ": %s\n"
				   "    repeat it with: test/sim/run.sh --trace " UINT64_FORMAT "\n",
				   seed, report->failure, seed);
		}
	}
	if (strstr(options, "--counts") != NULL)
		print_counts();
	print_speed(runs, simulated);
	printf("%d passed, %d failed\n", passed, failed);
	fflush(stdout);
	PG_RETURN_VOID();
}
