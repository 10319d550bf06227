/*-------------------------------------------------------------------------
 *
 * shared_bytes.c
 *	  Reference-counted output buffers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/shared_bytes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/transport/shared_bytes.h"
#include "gateway/transport/stats.h"

/* What malloc() needs for a block, roughly */
#define MALLOC_HEAD_BYTES	16

/* Large blocks without references; they no longer count */
static SharedBytes *to_free;

/* The memory that bytes of this length take */
static size_t
space_of(size_t len)
{
	return offsetof(SharedBytes, data) + len + MALLOC_HEAD_BYTES;
}

SharedBytes *
shared_bytes_new(size_t len)
{
	SharedBytes *bytes = malloc(offsetof(SharedBytes, data) + len);

	if (bytes == NULL)
		return NULL;
	bytes->references = 1;
	bytes->len = len;
	transport_stats.buffered += space_of(len);
	return bytes;
}

SharedBytes *
shared_bytes_resize(SharedBytes *bytes, size_t len)
{
	size_t		old_len = bytes->len;
	SharedBytes *resized;

	Assert(bytes->references == 1);
	/* blocks that no longer count must go as fast as new ones grow */
	if (len > old_len && len > FREE_STEP_BYTES)
		(void) shared_bytes_free_some();
	resized = realloc(bytes, offsetof(SharedBytes, data) + len);
	if (resized == NULL && len > old_len)
		return NULL;
	if (resized == NULL)
		resized = bytes;		/* shrinking failed: keep the larger block */
	resized->len = len;
	transport_stats.buffered += len;
	transport_stats.buffered -= old_len;
	return resized;
}

void
shared_bytes_release(SharedBytes *bytes)
{
	Assert(bytes->references > 0);
	if (--bytes->references > 0)
		return;
	transport_stats.buffered -= space_of(bytes->len);
	if (bytes->len <= FREE_STEP_BYTES)
	{
		free(bytes);
		return;
	}
	bytes->next = to_free;
	to_free = bytes;
}

size_t
shared_bytes_spare_len(void)
{
	return to_free == NULL ? 0 : to_free->len;
}

SharedBytes *
shared_bytes_take_spare(void)
{
	SharedBytes *bytes = to_free;

	to_free = bytes->next;
	bytes->references = 1;
	transport_stats.buffered += space_of(bytes->len);
	return bytes;
}

bool
shared_bytes_free_some(void)
{
	SharedBytes *bytes = to_free;
	SharedBytes *rest = NULL;

	if (bytes == NULL)
		return false;
	to_free = bytes->next;
	if (bytes->len > FREE_STEP_BYTES)
	{
		bytes->len -= FREE_STEP_BYTES;
		rest = realloc(bytes, offsetof(SharedBytes, data) + bytes->len);
	}
	if (rest == NULL)
		free(bytes);
	else
	{
		rest->next = to_free;
		to_free = rest;
	}
	return to_free != NULL;
}
