/*-------------------------------------------------------------------------
 *
 * stream_out.c
 *	  Streams: the bytes of the answer.
 *
 * The handler queues them in segments.  The protocol takes them when there is
 * room in the connection's out buffer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/stream_out.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"
#include "gateway/transport/stream.h"

/* What a segment takes besides its bytes, with what malloc() needs for it */
#define SEGMENT_BYTES		((ssize_t) offsetof(Segment, head) + 16)

/* ---------- segments ---------- */

Segment *
segment_new(size_t head_len)
{
	Segment    *segment = malloc(offsetof(Segment, head) + head_len);

	if (segment == NULL)
		return NULL;
	segment->next = NULL;
	segment->body = NULL;
	segment->goes_on = false;
	segment->head_len = head_len;
	transport_stats.buffered += SEGMENT_BYTES + head_len;
	return segment;
}

static size_t
segment_len(const Segment *segment)
{
	return segment->head_len + (segment->body != NULL ? segment->body->len : 0);
}

static void
free_segment(Segment *segment)
{
	if (segment->body != NULL)
		shared_bytes_release(segment->body);
	transport_stats.buffered -= SEGMENT_BYTES + segment->head_len;
	free(segment);
}

static void
hold_output(Stream *stream, ssize_t n)
{
	conn_hold(stream->conn, n);
	conn_queue(stream->conn, n, stream->claim.state == CLAIM_BUILT);
}

/* A segment keeps all of its memory until its last byte is taken */
static void
remove_first_segment(Stream *stream)
{
	Segment    *segment = stream->out_head;

	stream->out_head = segment->next;
	if (stream->out_head == NULL)
		stream->out_tail = NULL;
	stream->out_offset = 0;
	hold_output(stream, -(SEGMENT_BYTES + (ssize_t) segment_len(segment)));
	free_segment(segment);
}

void
stream_free_output(Stream *stream)
{
	while (stream->out_head != NULL)
		remove_first_segment(stream);
	stream->out_bytes = 0;
}

/* ---------- to the protocol ---------- */

void
stream_wake(Stream *stream)
{
	if (stream->conn == NULL)
		return;
	stream->conn->protocol->wake(stream);
	conn_touch(stream->conn);
}

void
stream_queue(Stream *stream, Segment *segment)
{
	size_t		len = segment_len(segment);

	if (stream->conn == NULL || stream->out_done)
	{
		free_segment(segment);
		return;
	}
	if (stream->out_tail == NULL)
	{
		stream->out_head = segment;
		reading_begin(&stream->reading);
	}
	else
		stream->out_tail->next = segment;
	stream->out_tail = segment;
	stream->out_bytes += len;
	hold_output(stream, SEGMENT_BYTES + (ssize_t) len);
	stream_wake(stream);
}

/*
 * Number of bytes left of the first segment.
 */
size_t
stream_chunk(const Stream *stream)
{
	return stream->out_head == NULL ? 0 : segment_len(stream->out_head) -
		stream->out_offset;
}

/*
 * Does the first segment end with a newline?  There must be one.
 */
bool
stream_chunk_ends_line(const Stream *stream)
{
	const Segment *segment = stream->out_head;

	if (segment->body != NULL && segment->body->len > 0)
		return segment->body->data[segment->body->len - 1] == '\n';
	return segment->head_len > 0 &&
		segment->head[segment->head_len - 1] == '\n';
}

/*
 * Does the message of the first segment continue in the next one?
 */
bool
stream_chunk_goes_on(const Stream *stream)
{
	return stream->out_head->goes_on;
}

/*
 * Move size queued bytes to "to".  At least that many must be queued.
 */
void
stream_take(Stream *stream, uint8 *to, size_t size)
{
	Assert(size <= stream->out_bytes);
	stream->out_bytes -= size;
	reading_advance(&stream->reading, size);
	reading_advance(&stream->conn->reading, size);
	while (size > 0)
	{
		Segment    *segment = stream->out_head;
		size_t		offset = stream->out_offset;
		size_t		n;

		if (offset < segment->head_len)
		{
			n = Min(size, segment->head_len - offset);
			memcpy(to, segment->head + offset, n);
		}
		else
		{
			offset -= segment->head_len;
			n = Min(size, segment->body->len - offset);
			memcpy(to, segment->body->data + offset, n);
		}
		to += n;
		size -= n;
		stream->out_offset += n;
		if (stream->out_offset == segment_len(segment))
			remove_first_segment(stream);
	}
	if (stream->out_bytes < stream->low_water)
	{
		stream->low_water = 0;
		stream_handler->drained(stream);
	}
}

/*
 * Answer with this status and body, which is copied.  Does nothing if there is
 * an answer already.
 */
void
stream_answer(Stream *stream, int status, const char *content_type,
			  const char *body, size_t len)
{
	Segment    *segment;

	if (stream->status != 0)
		return;
	stream->status = status;
	stream->content_type = content_type;
	stream->content_length = len;
	if (len > 0 && stream->http_method != HTTP_METHOD_HEAD)
	{
		segment = segment_new(len);
		if (segment == NULL)
		{
			stream_break(stream);
			return;
		}
		memcpy(segment->head, body, len);
		stream_queue(stream, segment);
	}
	stream->out_done = true;
	stream_wake(stream);
}
