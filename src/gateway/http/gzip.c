/*-------------------------------------------------------------------------
 *
 * gzip.c
 *	  Compression with gzip, by zlib.
 *
 * A client can send a small message that expands a thousandfold.  So it is
 * expanded only when its turn has come, and only up to the limit for requests.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/gzip.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#define ZLIB_CONST
#include <zlib.h>

#include "gateway/http/gzip.h"
#include "gateway/memory/budget.h"

/* The largest window, with the header and trailer of gzip */
#define GZIP_WINDOW			(MAX_WBITS + 16)

/* Less input is not worth the time that zlib needs to begin */
#define MIN_BYTES			512

/* Input of a step */
#define STEP_BYTES			(32 * 1024)

struct GzipJob
{
	z_stream	zlib;
	const uint8 *head;
	size_t		head_len;
	const SharedBytes *body;
	SharedBytes *result;		/* as long as the input */
	bool		complete;
};

/* ---------- expanding ---------- */

/* So an ERROR leaves nothing behind */
static voidpf
allocate(voidpf arg, uInt items, uInt size)
{
	return palloc_extended((Size) items * size, MCXT_ALLOC_NO_OOM);
}

static void
release(voidpf arg, voidpf block)
{
	pfree(block);
}

GunzipResult
gzip_expand(const uint8 *data, size_t len, size_t max, uint8 **result,
			size_t *result_len)
{
	z_stream	zlib = {.zalloc = allocate, .zfree = release};
	size_t		size = Min(4 * len + 1024, max + 1);
	size_t		used = 0;
	uint8	   *bytes = palloc(size);
	int			rc = inflateInit2(&zlib, GZIP_WINDOW);

	zlib.next_in = data;
	zlib.avail_in = len;
	while (rc == Z_OK && used <= max)
	{
		if (used == size)
		{
			size = Min(2 * size, max + 1);
			bytes = repalloc(bytes, size);
		}
		zlib.next_out = bytes + used;
		zlib.avail_out = size - used;
		rc = inflate(&zlib, Z_NO_FLUSH);
		used = size - zlib.avail_out;

		/* the format allows several parts, one after the other */
		if (rc == Z_STREAM_END && zlib.avail_in > 0)
			rc = inflateReset(&zlib);
	}
	(void) inflateEnd(&zlib);
	if (rc == Z_MEM_ERROR)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory")));
	*result = bytes;
	*result_len = used;
	if (used > max)
		return GUNZIP_TOO_LARGE;
	return rc == Z_STREAM_END ? GUNZIP_DONE : GUNZIP_INVALID;
}

/* ---------- compressing ---------- */

GzipJob *
gzip_begin(const uint8 *head, size_t head_len, const SharedBytes *body)
{
	size_t		len = head_len + (body != NULL ? body->len : 0);
	GzipJob    *job;

	if (len < MIN_BYTES || len > PG_INT32_MAX ||
		!budget_allows(LEVEL_SHORT, len + GZIP_JOB_BYTES))
		return NULL;
	job = calloc(1, sizeof(GzipJob));
	if (job == NULL)
		return NULL;
	job->head = head;
	job->head_len = head_len;
	job->body = body;
	job->result = shared_bytes_new(len);

	/* the fastest level, since one process serves all clients */
	if (job->result == NULL ||
		deflateInit2(&job->zlib, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW, 8,
					 Z_DEFAULT_STRATEGY) != Z_OK)
	{
		(void) gzip_end(job);
		return NULL;
	}
	job->zlib.next_out = job->result->data;
	job->zlib.avail_out = len;
	return job;
}

bool
gzip_step(GzipJob *job)
{
	z_stream   *zlib = &job->zlib;
	size_t		at = zlib->total_in;
	size_t		len = job->result->len;
	bool		in_head = at < job->head_len;
	int			rc;

	zlib->next_in = in_head ? job->head + at :
		job->body->data + (at - job->head_len);
	zlib->avail_in = Min((in_head ? job->head_len : len) - at, STEP_BYTES);
	rc = deflate(zlib, at + zlib->avail_in == len ? Z_FINISH : Z_NO_FLUSH);
	job->complete = rc == Z_STREAM_END;
	return rc != Z_OK || zlib->avail_out == 0;
}

SharedBytes *
gzip_end(GzipJob *job)
{
	SharedBytes *result = NULL;

	if (job->complete)
		result = shared_bytes_resize(job->result, job->zlib.total_out);
	else if (job->result != NULL)
		shared_bytes_release(job->result);
	(void) deflateEnd(&job->zlib);
	free(job);
	return result;
}

SharedBytes *
gzip_at_once(const uint8 *head, size_t head_len, const SharedBytes *body)
{
	GzipJob    *job = gzip_begin(head, head_len, body);

	if (job == NULL)
		return NULL;
	while (!gzip_step(job))
		;
	return gzip_end(job);
}

/* ---------- HTTP ---------- */

bool
gzip_is_accepted(const char *value, size_t len)
{
	char		list[256];
	size_t		n = 0;
	char	   *rest = list;
	const char *item;

	for (size_t i = 0; i < len && n < sizeof(list) - 1; i++)
	{
		if (value[i] != ' ' && value[i] != '\t')
			list[n++] = (char) pg_ascii_tolower(value[i]);
	}
	list[n] = '\0';
	while ((item = strsep(&rest, ",")) != NULL)
	{
		if (strcmp(item, "gzip") == 0)
			return true;
		/* a quality of zero refuses it */
		if (strncmp(item, "gzip;q=", 7) == 0)
			return strpbrk(item + 7, "123456789") != NULL;
	}
	return false;
}
