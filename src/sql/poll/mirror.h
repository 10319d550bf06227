/*-------------------------------------------------------------------------
 *
 * mirror.h
 *	  A session's copies of the queues that it has read last.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/mirror.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_MIRROR_H
#define PGQ_POLL_MIRROR_H

#include "watch/cursor.h"

typedef struct Mirror Mirror;

typedef struct MirrorKey
{
	ProtobufCBinaryData key;
	int64		token;
	int64		lease;
	int64		permits;
	int64		permits_so_far; /* with those of the keys before it */
	bool		blocks;			/* see queue_require_leases() */
} MirrorKey;

/*
 * The queue with this prefix at the source's revision, whatever the role may
 * read; NULL if that revision is gone.  Valid until the next call.
 */
extern const Mirror *mirror_of(ProtobufCBinaryData prefix,
							   const WatchSource *source);

/* The oldest key; NULL if there is none */
extern const MirrorKey *mirror_first(const Mirror *mirror);

/*
 * How many permits must go before a place with this token is admitted.  Raises
 * the errors of queue_require_leases().
 */
extern int64 mirror_excess(const Mirror *mirror, int64 token, int64 capacity);

#endif							/* PGQ_POLL_MIRROR_H */
