/*-------------------------------------------------------------------------
 *
 * gzip.h
 *	  Compression with gzip, by zlib.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/gzip.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_GZIP_H
#define PGQ_GATEWAY_GZIP_H

#include "gateway/transport/shared_bytes.h"

/* ---- expanding ---- */

typedef enum GunzipResult
{
	GUNZIP_DONE,
	GUNZIP_INVALID,
	GUNZIP_TOO_LARGE
} GunzipResult;

/*
 * Expand data into the current memory context, but never to more than max
 * bytes.  Raises an ERROR if there is no memory.
 */
extern GunzipResult gzip_expand(const uint8 *data, size_t len, size_t max,
								uint8 **result, size_t *result_len);

/* ---- compressing; none of these raises an ERROR ---- */

typedef struct GzipJob GzipJob;

/* What zlib needs for a job, in bytes */
#define GZIP_JOB_BYTES		(270 * 1024)

/*
 * Begin to compress head and then body, which may be NULL.  Both must exist
 * until gzip_end().  Returns NULL if they are too short to gain from it, or
 * the result would make the memory for clients short.
 */
extern GzipJob *gzip_begin(const uint8 *head, size_t head_len,
						   const SharedBytes *body);

/* Compress for about a millisecond.  True if there is no more to do */
extern bool gzip_step(GzipJob *job);

/*
 * Free the job.  Returns the result with one reference; NULL if it is not
 * complete, or not shorter than the input.
 */
extern SharedBytes *gzip_end(GzipJob *job);

/* All three at once, for input of a limited size */
extern SharedBytes *gzip_at_once(const uint8 *head, size_t head_len,
								 const SharedBytes *body);

/* Does this value of the header Accept-Encoding name gzip? */
extern bool gzip_is_accepted(const char *value, size_t len);

#endif							/* PGQ_GATEWAY_GZIP_H */
