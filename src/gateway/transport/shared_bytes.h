/*-------------------------------------------------------------------------
 *
 * shared_bytes.h
 *	  Reference-counted output buffers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/shared_bytes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_SHARED_BYTES_H
#define PGQ_GATEWAY_SHARED_BYTES_H

/* Bytes that are freed at a time.  A block should grow by no more */
#define FREE_STEP_BYTES		((size_t) 2 * 1024 * 1024)

/* Bytes that may be sent to several clients.  Freed with the last reference */
typedef struct SharedBytes
{
	int			references;
	size_t		len;
	struct SharedBytes *next;	/* while it is being freed */
	uint8		data[FLEXIBLE_ARRAY_MEMBER];
} SharedBytes;

/* Allocate, with one reference.  NULL if there is no memory */
extern SharedBytes *shared_bytes_new(size_t len);

/*
 * Change the size; only allowed while there is a single reference.  May move
 * the struct.  Returns NULL if there is no memory, and leaves the bytes
 * unchanged then.
 */
extern SharedBytes *shared_bytes_resize(SharedBytes *bytes, size_t len);
extern void shared_bytes_release(SharedBytes *bytes);

/*
 * The kernel needs milliseconds to take back a large block.  So it is freed in
 * steps, one a turn of the event loop.  Returns whether there is more to free.
 */
extern bool shared_bytes_free_some(void);

/*
 * The length of a block that is being freed in that way, or 0; and that block,
 * to be used again.
 */
extern size_t shared_bytes_spare_len(void);
extern SharedBytes *shared_bytes_take_spare(void);

#endif							/* PGQ_GATEWAY_SHARED_BYTES_H */
