/*-------------------------------------------------------------------------
 *
 * state.h
 *	  The keys of a prefix in one state, one after the other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/state.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_HISTORY_STATE_H
#define PGQ_SQL_HISTORY_STATE_H

#include "sql/sql.h"

/* A key by its name in the store */
typedef struct StateKey
{
	ProtobufCBinaryData key;
	ProtobufCBinaryData value;
	bool		is_leased;
} StateKey;

typedef struct State State;

/* The keys as of a revision.  ERROR if the caller cannot read them. */
extern State *state_of_revision(ProtobufCBinaryData prefix, int64 revision);

/*
 * The rows of an open cursor: a key in the order of bytes, and its value, which
 * is NULL for a key with a lease.  ERROR if they are not so.
 */
extern State *state_of_cursor(ProtobufCBinaryData prefix, const char *name);

/* The next key, which is valid until the next call; NULL after the last */
extern const StateKey *state_next(State *state);

#endif							/* PGQ_SQL_HISTORY_STATE_H */
