/*-------------------------------------------------------------------------
 *
 * trace.c
 *	  What a run tells about itself: its trace, its hash, and its failure.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/trace.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "utils/guc.h"

#include "report.h"
#include "sim.h"

Report	   *report;
List	   *wanted_traits;

static void
describe_place(char *text, size_t size)
{
	snprintf(text, size, "%4d.%06d %-2s %-8s", (int) (sim.now / SECOND),
			 (int) (sim.now % SECOND),
			 sim.server == NULL ? "" : sim.server->name, sim_process_name());
}

void
sim_print(const char *format, ...)
{
	char		place[64];
	va_list		args;

	describe_place(place, sizeof(place));
	printf("%s ", place);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	printf("\n");
	fflush(stdout);
}

static void
trace_message(ErrorData *message)
{
	sim_print("LOG: %s  %s", message->message,
			  message->detail == NULL ? "" : message->detail);
	message->output_to_server = false;
}

void
sim_trace_messages(void)
{
	SetConfigOption("log_min_messages", sim.tracing ? "warning" : "fatal",
					PGC_SUSET, PGC_S_SESSION);
	emit_log_hook = trace_message;
}

/* FNV-1a, on words where it can */
void
sim_hash(const void *bytes, size_t len)
{
	for (size_t i = 0; i < len; i += sizeof(uint64))
	{
		uint64		word = 0;

		memcpy(&word, (const char *) bytes + i, Min(len - i, sizeof(word)));
		report->hash = (report->hash ^ word) * UINT64CONST(0x100000001b3);
		report->hash ^= report->hash >> 32;
	}
}

void
sim_count(const char *literal)
{
	size_t		i = (uintptr_t) literal % REPORT_MAX_COUNTS;

	while (report->counts[i].literal != NULL &&
		   report->counts[i].literal != literal)
		i = (i + 1) % REPORT_MAX_COUNTS;
	report->counts[i].literal = literal;
	report->counts[i].times++;
}

bool
sim_trait(const char *name, bool present)
{
	ListCell   *cell;

	foreach(cell, wanted_traits)
	{
		if (strcmp(lfirst(cell), name) != 0)
			continue;
		if (!present)
			_exit(0);
		wanted_traits = foreach_delete_current(wanted_traits, cell);
	}
	report->lacks_trait = wanted_traits != NIL;
	return present;
}

void
sim_fail(const char *format, ...)
{
	char		place[64];
	char		text[900];
	va_list		args;

	describe_place(place, sizeof(place));
	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	snprintf(report->failure, sizeof(report->failure), "%s %s", place, text);
	report->duration = sim.now;
	_exit(1);
}

void
sim_fail_with_error(void)
{
	ErrorData  *error;

	MemoryContextSwitchTo(sim.memory);
	error = CopyErrorData();
	sim_fail("ERROR at %s:%d: %s  %s", error->filename, error->lineno,
			 error->message, error->detail == NULL ? "" : error->detail);
}

/* A failed Assert() of the member or of the simulator */
void
ExceptionalCondition(const char *condition,
#if PG_VERSION_NUM < 160000
					 const char *type,
#endif
					 const char *file, int line)
{
	sim_fail("assertion at %s:%d: %s", file, line, condition);
	abort();
}
