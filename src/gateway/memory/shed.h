/*-------------------------------------------------------------------------
 *
 * shed.h
 *	  Taking memory back from clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/shed.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_SHED_H
#define PGQ_GATEWAY_SHED_H

#include "util/clock.h"

/*
 * A client has stalled if it has not read STALL_BYTES within STALL_MS.  The
 * time outlasts several lost packets in a row, and a pause of the client.
 */
#define STALL_BYTES			(64 * 1024)
#define STALL_MS			5000

/* The client is not closed for fewer unread or unfinished bytes than this */
#define FEW_BYTES			(16 * 1024)

/* Time between two messages of the same kind about memory */
#define LOG_MS				60000

/* How a client gets on with the answers of a connection, or of a stream */
typedef struct Reading
{
	ClockTime	since;			/* when "bytes" was 0 */
	size_t		bytes;			/* read since; fewer than STALL_BYTES */
	ClockTime	may_pause_until;	/* earned by a burst */
} Reading;

/* The client has got something to read, after it had nothing */
extern void reading_begin(Reading *reading);
extern void reading_advance(Reading *reading, size_t bytes);

/*
 * Close a connection whose memory is needed.  Returns false if none is to be
 * closed.
 */
extern bool shed_one(void);

#endif							/* PGQ_GATEWAY_SHED_H */
