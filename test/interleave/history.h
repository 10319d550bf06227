/*-------------------------------------------------------------------------
 *
 * history.h
 *	  The store that the scenario of watches reads.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/history.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef INTERLEAVE_HISTORY_H
#define INTERLEAVE_HISTORY_H

#include "watch/cursor.h"

#define REVISIONS				16

/* The keys are the first letters of this */
#define KEY_NAMES				"abcd"
#define KEYS					3

/* The feed leaves out a value with more bytes */
#define LONG_VALUE				64

extern int64 history_revision;
extern int64 history_compacted;

/* Makes the next revision, and returns a bit for each key that it changes */
extern int	history_write(void);

/*
 * The first change of a key at or after a position.  If there is none yet, its
 * revision is in the future.
 */
extern StorePosition history_next(int key, StorePosition from);

/* The value that was written there */
extern ProtobufCBinaryData history_value(StorePosition position);

#endif							/* INTERLEAVE_HISTORY_H */
