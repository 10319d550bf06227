/*-------------------------------------------------------------------------
 *
 * ring.c
 *	  A ring of bytes with one writer, who never waits for the readers.
 *
 * The writer announces how far it will write, and then writes.  A reader
 * copies, and then looks at that announcement.  So a reader that has copied a
 * new byte always learns of it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/lockfree/ring.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lockfree/ring.h"

void
ring_init(Ring *ring, Size size)
{
	gauge_init(&ring->reserved, 0);
	ring->size = size;
}

void
ring_write(Ring *ring, uint64 offset, const char *data, Size len)
{
	Size		at = offset % ring->size;
	Size		before_wrap = Min(len, ring->size - at);

	Assert(len <= ring->size);
	gauge_set(&ring->reserved, Max(gauge_get(&ring->reserved), offset + len));
	pg_write_barrier();
	memcpy(ring->bytes + at, data, before_wrap);
	memcpy(ring->bytes, data + before_wrap, len - before_wrap);
}

bool
ring_has(Ring *ring, uint64 offset)
{
	return gauge_get(&ring->reserved) <= offset + ring->size;
}

bool
ring_read(Ring *ring, uint64 offset, char *data, Size len)
{
	Size		at = offset % ring->size;
	Size		before_wrap = Min(len, ring->size - at);

	Assert(len <= ring->size);
	memcpy(data, ring->bytes + at, before_wrap);
	memcpy(data + before_wrap, ring->bytes, len - before_wrap);
	pg_read_barrier();
	return ring_has(ring, offset);
}
