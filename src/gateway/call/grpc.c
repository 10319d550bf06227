/*-------------------------------------------------------------------------
 *
 * grpc.c
 *	  The gRPC codec: messages with a length prefix, status in trailers.
 *
 * Each message has a prefix of five bytes: a flag that tells whether it is
 * compressed, and its length.  As in etcd, a call with the encoding gzip is
 * answered in gzip.  The flag allows exceptions: messages that do not get
 * shorter, and those of a stream that would hold up other clients.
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

#include "gateway/http/gzip.h"
#include "gateway/call/server_call.h"
#include "util/pbmem.h"

#define PREFIX_BYTES	5

/* The largest message that is compressed in one go */
#define AT_ONCE_BYTES	(128 * 1024)

/* An answer that is being compressed in steps */
typedef struct LargeAnswer
{
	GzipJob    *job;
	SharedBytes *body;
	size_t		head_len;
	uint8		head[FLEXIBLE_ARRAY_MEMBER];
} LargeAnswer;

/* ---------- messages of the client ---------- */

static void
begin_message(ServerCall *sc)
{
	uint32		len;

	memcpy(&len, sc->prefix + 1, sizeof(len));
	len = pg_ntoh32(len);
	if (sc->prefix[0] > (sc->stream.gzip ? 1 : 0))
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
		sc->stream.in_tail->compressed = sc->prefix[0] == 1;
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

/* False if the call has ended instead */
static bool
expand(ServerCall *sc, const InMessage *message, uint8 **data, size_t *len)
{
	size_t		max = server_call_max_message();
	GunzipResult result = gzip_expand(message->data, message->len, max, data,
									  len);
	char		text[128];

	if (result == GUNZIP_TOO_LARGE)
	{
		snprintf(text, sizeof(text),
				 "grpc: received message after decompression larger than max %zu",
				 max);
		server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED, text);
	}
	else if (result == GUNZIP_INVALID)
		server_call_finish(sc, GRPC_INTERNAL,
						   "grpc: failed to decompress the received message");
	return result == GUNZIP_DONE;
}

static ProtobufCMessage *
grpc_decode(ServerCall *sc, const InMessage *message, const char **error)
{
	const ProtobufCMessageDescriptor *descriptor = sc->call.method->request;
	ProtobufCMessage *decoded = NULL;
	uint8	   *data = unconstify(uint8 *, &message->data[0]);
	size_t		len = message->len;

	if (message->compressed && !expand(sc, message, &data, &len))
		return NULL;
	if (pb_fields_exceed(descriptor, data, len, server_call_max_fields()))
	{
		server_call_refuse_fields(sc);
		return NULL;
	}
	if (pb_strings_are_whole(descriptor, data, len))
		decoded = pb_unpack_known(descriptor, data, len);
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
put_prefix(uint8 *to, size_t len, bool compressed)
{
	uint32		net_len = pg_hton32((uint32) len);

	to[0] = compressed;
	memcpy(to + 1, &net_len, sizeof(net_len));
}

/*
 * Queue a message that consists of head, which is copied, and body.
 */
static void
queue_message(ServerCall *sc, const uint8 *head, size_t head_len,
			  SharedBytes *body, bool compressed)
{
	size_t		len = head_len + (body != NULL ? body->len : 0);
	Segment    *segment = segment_new(PREFIX_BYTES + head_len);

	if (segment == NULL)
	{
		stream_break(&sc->stream);
		return;
	}
	put_prefix(segment->head, len, compressed);
	if (head_len > 0)
		memcpy(segment->head + PREFIX_BYTES, head, head_len);
	if (body != NULL)
	{
		segment->body = body;
		body->references++;
	}
	begin_answer(sc);
	stream_queue(&sc->stream, segment);
}

/* Queue the compressed form of a message, or the message if there is none */
static void
queue_either(ServerCall *sc, SharedBytes *compressed, const uint8 *head,
			 size_t head_len, SharedBytes *body)
{
	if (compressed == NULL)
	{
		queue_message(sc, head, head_len, body, false);
		return;
	}
	queue_message(sc, NULL, 0, compressed, true);
	shared_bytes_release(compressed);
}

/*
 * Have the only answer of a call compressed in steps, after the service has
 * ended the call.  False if it is to be sent as it is.
 */
static bool
compress_later(ServerCall *sc, const uint8 *head, size_t head_len,
			   SharedBytes *body)
{
	LargeAnswer *answer = malloc(offsetof(LargeAnswer, head) + head_len);

	if (answer == NULL)
		return false;
	if (head_len > 0)
		memcpy(answer->head, head, head_len);
	answer->job = gzip_begin(answer->head, head_len, body);
	if (answer->job == NULL)
	{
		free(answer);
		return false;
	}
	answer->head_len = head_len;
	answer->body = body;
	body->references++;
	stream_keep(&sc->stream, GZIP_JOB_BYTES);
	stream_hold_shared(&sc->stream, 2 * body->len);
	sc->unwritten = answer;
	return true;
}

/* The job of sc->unwritten has ended */
static void
free_large_answer(ServerCall *sc)
{
	LargeAnswer *answer = sc->unwritten;

	stream_keep(&sc->stream, -(ssize_t) GZIP_JOB_BYTES);
	stream_hold_shared(&sc->stream, 0);
	shared_bytes_release(answer->body);
	free(answer);
	sc->unwritten = NULL;
}

static void
grpc_write_on(ServerCall *sc)
{
	LargeAnswer *answer = sc->unwritten;

	if (!gzip_step(answer->job))
		return;
	queue_either(sc, gzip_end(answer->job), answer->head, answer->head_len,
				 answer->body);
	free_large_answer(sc);
}

static void
grpc_drop_unwritten(ServerCall *sc)
{
	SharedBytes *result = gzip_end(((LargeAnswer *) sc->unwritten)->job);

	Assert(result == NULL);
	(void) result;
	free_large_answer(sc);
}

/* End the call if a message is too large for its prefix */
static bool
may_send(ServerCall *sc, size_t len)
{
	if (len > PG_INT32_MAX)
		server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED,
						   "grpc: trying to send message larger than max");
	return len <= PG_INT32_MAX;
}

static void
grpc_send_packed(ServerCall *sc, const uint8 *head, size_t head_len,
				 SharedBytes *body)
{
	size_t		len = head_len + (body != NULL ? body->len : 0);
	SharedBytes *compressed = NULL;

	if (!may_send(sc, len))
		return;
	call_stats.bytes_out += len;
	if (sc->stream.gzip && len <= AT_ONCE_BYTES)
		compressed = gzip_at_once(head, head_len, body);
	else if (sc->stream.gzip && body != NULL &&
			 !sc->call.method->server_streams &&
			 compress_later(sc, head, head_len, body))
		return;
	queue_either(sc, compressed, head, head_len, body);
}

static void
grpc_send(ServerCall *sc, const ProtobufCMessage *message)
{
	size_t		len = protobuf_c_message_get_packed_size(message);
	Segment    *segment;

	if (!may_send(sc, len))
		return;
	if (sc->stream.gzip)
	{
		SharedBytes *body = shared_bytes_new(len);

		if (body == NULL)
		{
			stream_break(&sc->stream);
			return;
		}
		(void) protobuf_c_message_pack(message, body->data);
		grpc_send_packed(sc, NULL, 0, body);
		shared_bytes_release(body);
		return;
	}
	segment = segment_new(PREFIX_BYTES + len);
	if (segment == NULL)
	{
		stream_break(&sc->stream);
		return;
	}
	put_prefix(segment->head, len, false);
	(void) protobuf_c_message_pack(message, segment->head + PREFIX_BYTES);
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
	.write_on = grpc_write_on,
	.drop_unwritten = grpc_drop_unwritten,
	.finish = grpc_finish
};
