/*-------------------------------------------------------------------------
 *
 * record.h
 *	  An event as one block of bytes, in the feed or in a reader's buffer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/record.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_RECORD_H
#define PGQ_FEED_RECORD_H

#include "lib/stringinfo.h"

#include "watch/cursor.h"

/* A longer value is left out, unless the record is to be whole */
#define RECORD_MAX_VALUE		(32 * 1024)

/* An event that points into its record */
typedef struct Change
{
	StorePosition position;
	Mvccpb__Event event;
	Mvccpb__KeyValue kv;
	Mvccpb__KeyValue prev_kv;
} Change;

/* A record begins with its length, as a uint32. */
extern void record_append(StringInfo records, const Mvccpb__Event *event,
						  int64 sub, bool whole);

/*
 * Reads the first record of these bytes, and returns its length; 0 if it is not
 * complete.  A value that was left out has its length, but no data.
 */
extern Size record_read(const char *bytes, Size len, Change *change);

/* Was the value left out, or the previous one if that is wanted? */
extern bool change_lacks_value(const Change *change, bool prev_value);

#endif							/* PGQ_FEED_RECORD_H */
