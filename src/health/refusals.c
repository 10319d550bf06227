/*-------------------------------------------------------------------------
 *
 * refusals.c
 *	  How often this server has refused SQL clients, by cause.
 *
 * A state can come and go between two looks at the metrics, and some limits
 * have no state.  So the errors themselves are counted, where all of this
 * library's errors pass (util/reason.c).  Those that a client's own mistake
 * causes are left out.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/refusals.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/shmem.h"

#include "health/refusals.h"
#include "lockfree/gauge.h"
#include "member/trust/peer_role.h"
#include "util/reason.h"

static const struct
{
	const char *name;
	int			sqlstate;
}			causes[] = {
	{"unavailable", ERRCODE_CANNOT_CONNECT_NOW},
	{"outcome_unknown", ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN},
	{"no_space", ERRCODE_DISK_FULL},
	{"damaged", ERRCODE_DATA_CORRUPTED},
	{"overloaded", ERRCODE_INSUFFICIENT_RESOURCES},
	{"out_of_memory", ERRCODE_OUT_OF_MEMORY},
	{"too_many_connections", ERRCODE_TOO_MANY_CONNECTIONS},
	{"configured_limit", ERRCODE_CONFIGURATION_LIMIT_EXCEEDED}
};

static Gauge *counts;

/* Is this process the session of a client, and not that of another member? */
static bool
serves_client(void)
{
	const char *name;

	if (MyProcPort == NULL)
		return false;
	name = MyProcPort->application_name;
	return name == NULL ||
		strncmp(name, PEER_APPLICATION, strlen(PEER_APPLICATION)) != 0;
}

/* The reason_report_hook */
static void
count_report(int sqlstate)
{
	for (size_t i = 0; i < lengthof(causes); i++)
	{
		if (causes[i].sqlstate == sqlstate && serves_client())
			gauge_add(&counts[i], 1);
	}
}

const char *
refusals_cause(int number)
{
	return number < (int) lengthof(causes) ? causes[number].name : NULL;
}

uint64
refusals_count(int number)
{
	return gauge_get(&counts[number]);
}

Size
refusals_shmem_size(void)
{
	return lengthof(causes) * sizeof(Gauge);
}

void
refusals_shmem_init(void)
{
	bool		found;

	counts = ShmemInitStruct("pg_quorum refusals", refusals_shmem_size(),
							 &found);
	for (size_t i = 0; i < lengthof(causes) && !found; i++)
		gauge_init(&counts[i], 0);
	reason_report_hook = count_report;
}
