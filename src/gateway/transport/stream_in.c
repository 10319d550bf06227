/*-------------------------------------------------------------------------
 *
 * stream_in.c
 *	  Streams: messages from the client.
 *
 * The bytes of a message are collected in stream->partial.  When it is
 * complete, it is appended to a queue, from which the handler takes it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/stream_in.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/transport/conn.h"
#include "gateway/transport/stream.h"

/* What malloc() needs for a block, roughly */
#define MALLOC_HEAD_BYTES	16

/*
 * Memory that a message takes: it may be empty, and still is an allocation.
 */
static ssize_t
message_space(size_t len)
{
	return offsetof(InMessage, data) + len + MALLOC_HEAD_BYTES;
}

/*
 * Count memory for input of the client.
 */
static void
hold_input(Stream *stream, ssize_t n)
{
	stream_hold(stream, n);
	stream_wait(stream, n);
}

void
stream_consumed(Stream *stream, size_t len)
{
	if (stream->conn != NULL)
		stream->conn->protocol->consumed(stream, len);
}

void
stream_expect(Stream *stream, size_t len)
{
	if (stream->conn != NULL)
		stream->conn->protocol->expect(stream, len);
}

static void
free_message(Stream *stream, InMessage *message)
{
	hold_input(stream, -message_space(message->len));
	free(message);
}

static void
free_partial(Stream *stream)
{
	if (stream->partial != NULL)
		hold_input(stream, -message_space(stream->partial_size));
	free(stream->partial);
	stream->partial = NULL;
	stream->partial_len = stream->partial_size = stream->partial_want = 0;
	stream->partial_early = 0;
}

void
stream_free_input(Stream *stream)
{
	InMessage  *message;

	while ((message = stream->in_head) != NULL)
	{
		stream->in_head = message->next;
		free_message(stream, message);
	}
	stream->in_tail = NULL;
	stream->in_bytes = 0;
	free_partial(stream);
}

/*
 * Enlarge stream->partial to hold at least size bytes.  False: no memory.
 *
 * The length that a client announces for its message is not trusted: memory is
 * allocated as bytes arrive.
 */
bool
stream_grow_partial(Stream *stream, size_t size)
{
	size_t		rounded = Max(stream->partial_size, 256);
	InMessage  *grown;

	if (stream->partial != NULL && size <= stream->partial_size)
		return true;
	if (size <= 64 * 1024)
		rounded = size;			/* small: allocate exactly */
	while (rounded < size)
		rounded *= 2;
	if (stream->partial_want > 0)
		rounded = Max(Min(rounded, stream->partial_want), size);
	grown = realloc(stream->partial, offsetof(InMessage, data) + rounded);
	if (grown == NULL)
		return false;
	hold_input(stream, message_space(rounded) -
			   (stream->partial == NULL ? 0 :
				message_space(stream->partial_size)));
	stream->partial = grown;
	stream->partial_size = rounded;
	return true;
}

/*
 * stream->partial is complete: append it to the queue of messages.
 *
 * wire_len is the number of bytes that it used of the flow control window.
 */
void
stream_add_message(Stream *stream, size_t wire_len)
{
	InMessage  *message = stream->partial;

	Assert(message != NULL);
	hold_input(stream,
			   (ssize_t) stream->partial_len - (ssize_t) stream->partial_size);
	message->next = NULL;
	message->len = stream->partial_len;
	message->wire_len = wire_len;
	message->compressed = false;
	stream->partial = NULL;
	stream->partial_len = stream->partial_size = stream->partial_want = 0;
	stream->partial_early = 0;

	if (stream->in_tail == NULL)
		stream->in_head = message;
	else
		stream->in_tail->next = message;
	stream->in_tail = message;
	stream->in_bytes += message->len;
}

/*
 * Take the next message from the queue, or NULL.  The caller frees it with
 * free().
 */
InMessage *
stream_take_message(Stream *stream)
{
	InMessage  *message = stream->in_head;

	if (message == NULL)
		return NULL;
	stream->in_head = message->next;
	if (stream->in_head == NULL)
		stream->in_tail = NULL;
	stream->in_bytes -= message->len;
	hold_input(stream, -message_space(message->len));
	stream_consumed(stream, message->wire_len);
	return message;
}

/*
 * The handler needs no more messages: free those that are queued, and open the
 * client's flow control window again.
 */
void
stream_drop_input(Stream *stream)
{
	size_t		wire_len = stream->partial_len - stream->partial_early;
	InMessage  *message;

	for (message = stream->in_head; message != NULL; message = message->next)
		wire_len += message->wire_len;
	stream_free_input(stream);
	if (wire_len > 0)
		stream_consumed(stream, wire_len);
}
