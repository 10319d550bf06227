/*-------------------------------------------------------------------------
 *
 * ring.h
 *	  A ring of bytes with one writer, who never waits for the readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/lockfree/ring.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKFREE_RING_H
#define PGQ_LOCKFREE_RING_H

#include "lockfree/gauge.h"

/* An offset counts all bytes that were ever written, so it never repeats */
typedef struct Ring
{
	Gauge		reserved;		/* no byte from this offset on was written */
	Size		size;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} Ring;

/* Does not touch the bytes */
extern void ring_init(Ring *ring, Size size);

/* The writer then tells the readers of the new end, under a lock. */
extern void ring_write(Ring *ring, uint64 offset, const char *data, Size len);

/* Are the bytes from this offset on still there? */
extern bool ring_has(Ring *ring, uint64 offset);

/* Copies bytes that were written.  Returns false if they are overwritten. */
extern bool ring_read(Ring *ring, uint64 offset, char *data, Size len);

#endif							/* PGQ_LOCKFREE_RING_H */
