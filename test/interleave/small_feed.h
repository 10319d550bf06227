/*-------------------------------------------------------------------------
 *
 * small_feed.h
 *	  Makes the feed so small that a few events overwrite it.
 *
 * The compiler reads this before each file of the feed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/small_feed.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef INTERLEAVE_SMALL_FEED_H
#define INTERLEAVE_SMALL_FEED_H

#include "storage/shmem.h"

#include "history.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/record.h"

/* registry.c has a variable of that name */
#undef check

#undef FEED_BYTES
#undef RECORD_MAX_VALUE
#define FEED_BYTES				((Size) 700)
#define RECORD_MAX_VALUE		LONG_VALUE

/* Nothing uses the registry's large area: history.c allocates the watches */
#define ShmemInitStruct(name, size, found) \
	ShmemInitStruct(name, Min(size, 4096), found)

#endif							/* INTERLEAVE_SMALL_FEED_H */
