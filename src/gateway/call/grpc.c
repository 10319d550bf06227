/*-------------------------------------------------------------------------
 *
 * grpc.c
 *	  The gRPC codec: messages with a length prefix, status in trailers.
 *
 * Each message has a prefix of five bytes: a flag that tells whether it is
 * compressed, and its length.  We do not compress messages, and refuse
 * compressed ones, like any gRPC server without a decompressor.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/grpc.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bswap.h"

#include "gateway/call/server_call.h"
#include "store/pbmem.h"

#define PREFIX_BYTES	5

/* ---------- messages of the client ---------- */

static void
begin_message(ServerCall *sc)
{
	uint32		len;

	memcpy(&len, sc->prefix + 1, sizeof(len));
	len = pg_ntoh32(len);
	if (sc->prefix[0] != 0)
	{
		if (sc->prefix[0] == 1)
			server_call_finish(sc, GRPC_INTERNAL,
							   "grpc: compressed flag set with identity or empty encoding");
		else
			server_call_finish(sc, GRPC_INTERNAL,
							   "grpc: received message with an unknown flag");
		return;
	}
	if (len > server_call_max_message())
	{
		server_call_refuse_size(sc, len);
		return;
	}
	sc->stream.partial_want = len;
	stream_expect(&sc->stream, PREFIX_BYTES + len);
}

/*
 * Codec.body: divide the input into messages.
 */
static void
grpc_body(ServerCall *sc, const uint8 *data, size_t len)
{
	while (!sc->finished)
	{
		size_t		n;

		if (sc->prefix_len < PREFIX_BYTES)
		{
			n = Min(len, (size_t) (PREFIX_BYTES - sc->prefix_len));
			memcpy(sc->prefix + sc->prefix_len, data, n);
			sc->prefix_len += n;
			data += n;
			len -= n;
			if (sc->prefix_len < PREFIX_BYTES)
				return;
			begin_message(sc);
			continue;
		}
		n = Min(len, sc->stream.partial_want - sc->stream.partial_len);
		if (!stream_grow_partial(&sc->stream, sc->stream.partial_len + n))
		{
			stream_break(&sc->stream);
			return;
		}
		memcpy(sc->stream.partial->data + sc->stream.partial_len, data, n);
		sc->stream.partial_len += n;
		data += n;
		len -= n;
		if (sc->stream.partial_len < sc->stream.partial_want)
			return;
		sc->prefix_len = 0;
		server_call_add_message(sc, PREFIX_BYTES + sc->stream.partial_len);
		if (len == 0)
			return;
	}
}

static void
grpc_body_complete(ServerCall *sc)
{
	if (sc->stream.partial_want > 0 || sc->stream.partial != NULL ||
		sc->prefix_len > 0)
		server_call_finish(sc, GRPC_INTERNAL,
						   "the request ends within a message");
	else
		server_call_make_runnable(sc);
}

static ProtobufCMessage *
grpc_decode(ServerCall *sc, const InMessage *message, const char **error)
{
	const ProtobufCMessageDescriptor *descriptor = sc->call.method->request;
	ProtobufCMessage *decoded = NULL;

	if (pb_fields_exceed(descriptor, message->data, message->len,
						 server_call_max_fields()))
	{
		server_call_refuse_fields(sc);
		return NULL;
	}
	if (pb_strings_are_whole(descriptor, message->data, message->len))
		decoded = pb_unpack_known(descriptor, message->data, message->len);
	if (decoded == NULL)
		*error = "grpc: failed to unmarshal the received message";
	return decoded;
}

/* ---------- messages to the client ---------- */

/*
 * Set the head of the answer, before the first message.
 */
static void
begin_answer(ServerCall *sc)
{
	if (sc->stream.status != 0)
		return;
	sc->stream.status = 200;
	sc->stream.content_type = "application/grpc";
}

static void
put_prefix(uint8 *to, size_t len)
{
	uint32		net_len = pg_hton32((uint32) len);

	to[0] = 0;
	memcpy(to + 1, &net_len, sizeof(net_len));
}

static void
grpc_send(ServerCall *sc, const ProtobufCMessage *message)
{
	size_t		len = protobuf_c_message_get_packed_size(message);
	Segment    *segment;

	if (len > PG_INT32_MAX)
	{
		server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED,
						   "grpc: trying to send message larger than max");
		return;
	}
	segment = segment_new(PREFIX_BYTES + len);
	if (segment == NULL)
	{
		stream_break(&sc->stream);
		return;
	}
	put_prefix(segment->head, len);
	(void) protobuf_c_message_pack(message, segment->head + PREFIX_BYTES);
	begin_answer(sc);
	call_stats.bytes_out += len;
	stream_queue(&sc->stream, segment);
}

static void
grpc_send_packed(ServerCall *sc, const uint8 *head, size_t head_len,
				 SharedBytes *body)
{
	size_t		len = head_len + (body != NULL ? body->len : 0);
	Segment    *segment;

	if (len > PG_INT32_MAX)
	{
		server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED,
						   "grpc: trying to send message larger than max");
		return;
	}
	segment = segment_new(PREFIX_BYTES + head_len);
	if (segment == NULL)
	{
		stream_break(&sc->stream);
		return;
	}
	put_prefix(segment->head, len);
	memcpy(segment->head + PREFIX_BYTES, head, head_len);
	if (body != NULL)
	{
		segment->body = body;
		body->references++;
	}
	begin_answer(sc);
	call_stats.bytes_out += len;
	stream_queue(&sc->stream, segment);
}

/*
 * Set the status.  The protocol sends it in trailers, or in the head if the
 * answer has no message.
 */
static void
grpc_finish(ServerCall *sc)
{
	sc->stream.trailer_code = (int) sc->code;
	sc->stream.trailer_message = sc->error;
}

const Codec grpc_codec = {
	.body = grpc_body,
	.body_complete = grpc_body_complete,
	.decode = grpc_decode,
	.decode_error = GRPC_INTERNAL,
	.send = grpc_send,
	.send_packed = grpc_send_packed,
	.finish = grpc_finish
};
