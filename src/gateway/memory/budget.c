/*-------------------------------------------------------------------------
 *
 * budget.c
 *	  How pg_quorum.client_memory is divided.
 *
 * All parts of the setting are computed here.  README.md has them in a table.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/budget.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/memory/budget.h"
#include "gateway/transport/stats.h"
#include "settings/settings.h"

/* More requests in flight on a connection would not be written any faster */
#define REQUESTS_MAX_BYTES		((size_t) 16 * 1024 * 1024)

static size_t
sixteenths(int n)
{
	return (size_t) setting_client_memory * 1024 / 16 * n;
}

size_t
budget_level(MemoryLevel level)
{
	static const int parts[] = {
		[LEVEL_SHORT] = 12,
		[LEVEL_LARGE_ANSWERS] = 14,
		[LEVEL_ANSWERS] = 15,
		[LEVEL_LIMIT] = 16
	};

	return sixteenths(parts[level]);
}

bool
budget_allows(MemoryLevel level, size_t more)
{
	return transport_stats.buffered + more <= budget_level(level);
}

size_t
budget_of_connection(SizeClass size_class)
{
	return size_class == SIZE_LARGE ? sixteenths(1) : sixteenths(1) / 2;
}

/*
 * A quarter for the connection, and an eighth for the rest.  With equal parts,
 * nothing would be left for another connection of the same application.
 */
size_t
budget_reserve(size_t of_connection, size_t of_application)
{
	return (of_connection + of_application) / 8;
}

size_t
budget_of_events(void)
{
	return sixteenths(4);
}

size_t
budget_of_writes(void)
{
	return sixteenths(8);
}

size_t
budget_of_requests(void)
{
	return Min(sixteenths(2), REQUESTS_MAX_BYTES);
}

bool
budget_is_much(size_t bytes)
{
	return bytes > sixteenths(2);
}

bool
budget_is_little(size_t bytes)
{
	return bytes <= sixteenths(1) / 2;
}
