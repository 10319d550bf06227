/*-------------------------------------------------------------------------
 *
 * json.c
 *	  The JSON codec, compatible with etcd's gRPC gateway.
 *
 * A call is a POST whose body is the request as JSON, and the answer is the
 * response as JSON.  If the server streams, the answer has one line for each
 * response, wrapped as "result".  Each line is sent as one HTTP chunk, because
 * some clients parse each chunk as a document.  If the client streams, its
 * body is a sequence of objects, and may go on for any time.
 *
 * A large answer is written in steps, as fast as the client reads it, so that
 * other clients are served in between.  Until then only its packed form is in
 * memory.  This is not done for servers that stream, whose messages are small.
 *
 * Errors contain the field names of all versions of etcd, because clients look
 * for different ones.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/json.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include "diagnosis.pb-c.h"
#include "gateway/call/server_call.h"
#include "gateway/call/turn.h"
#include "gateway/http/http1.h"
#include "json/pbjson.h"
#include "util/pbmem.h"

/*
 * How much larger than the packed message the JSON text may be: bytes are in
 * base64, and there are names.
 */
#define JSON_EXPANSION		2

/*
 * Limit for nesting, above what any request needs.  The decoder has its own
 * limit.
 */
#define JSON_DEPTH_MAX		1000

/*
 * The length of an object is not known before its end.  So that a large one
 * does not block itself by filling the flow control window, its bytes are
 * removed from the window whenever this many have arrived.
 */
#define EARLY_BYTES			(16 * 1024)

/*
 * A unary answer with more than this many packed bytes is written in steps: the
 * text of a step, and the time between two looks at other calls, in us.
 */
#define AT_ONCE_BYTES		(16 * 1024)
#define STEP_BYTES			(32 * 1024)
#define STEPS_USEC			250

/* Limits for the text of an error, and for the JSON object that contains it */
#define ERROR_TEXT_MAX		1024
#define ERROR_BODY_MAX		(2 * 6 * ERROR_TEXT_MAX + 512)

/* reset after each message that is written */
static MemoryContext json_context;

/* ---------- messages of the client ---------- */

/*
 * The largest request that is accepted, in bytes of JSON.
 */
size_t
json_max_request(void)
{
	return JSON_EXPANSION * server_call_max_message();
}

static void
refuse_character(ServerCall *sc, uint8 c)
{
	char		text[128];

	if (c >= ' ' && c <= '~')
		snprintf(text, sizeof(text),
				 "invalid character '%c' looking for beginning of value", c);
	else
		snprintf(text, sizeof(text),
				 "invalid character '\\x%02x' looking for beginning of value",
				 c);
	server_call_finish(sc, GRPC_INVALID_ARGUMENT, text);
}

/*
 * Returns how many bytes of the input belong to the present object.  Sets
 * *complete if the object ends with them.
 */
static size_t
scan_object(ServerCall *sc, const uint8 *data, size_t len, bool *complete)
{
	size_t		i;

	*complete = false;
	for (i = 0; i < len; i++)
	{
		uint8		c = data[i];

		if (sc->json_escape)
			sc->json_escape = false;
		else if (sc->json_in_string)
		{
			if (c == '\\')
				sc->json_escape = true;
			else if (c == '"')
				sc->json_in_string = false;
		}
		else if (c == '"')
			sc->json_in_string = true;
		else if (c == ',')
			sc->json_values++;
		else if (c == '{' || c == '[')
		{
			sc->json_depth++;
			sc->json_values++;
		}
		else if (c == '}' || c == ']')
		{
			if (--sc->json_depth == 0)
			{
				*complete = true;
				return i + 1;
			}
		}
		if (sc->json_depth > JSON_DEPTH_MAX)
			return i;
	}
	return len;
}

/*
 * Bytes of the partial message that still count for the client's flow control
 * window.
 */
static size_t
not_consumed(const ServerCall *sc)
{
	return sc->stream.partial_len - sc->stream.partial_early;
}

/*
 * Codec.body: divide the input into objects.
 */
static void
json_body(ServerCall *sc, const uint8 *data, size_t len)
{
	size_t		skipped = 0;

	while (len > 0 && sc->stream.wants_body && !sc->finished)
	{
		bool		complete;
		size_t		n;

		if (sc->json_depth == 0)
		{
			sc->json_values = 0;
			if (*data == ' ' || *data == '\t' || *data == '\n' || *data == '\r')
			{
				data++;
				len--;
				skipped++;
				continue;
			}
			if (*data != '{')
			{
				refuse_character(sc, *data);
				return;
			}
		}
		n = scan_object(sc, data, len, &complete);
		if (sc->json_depth > JSON_DEPTH_MAX)
		{
			server_call_finish(sc, GRPC_INVALID_ARGUMENT,
							   "the request is nested too deeply");
			return;
		}
		if (sc->json_values > server_call_max_fields())
		{
			server_call_refuse_fields(sc);
			return;
		}
		if (sc->stream.partial_len + n > json_max_request())
		{
			server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED,
							   "grpc: received message larger than max");
			return;
		}
		if (!stream_grow_partial(&sc->stream, sc->stream.partial_len + n))
		{
			stream_break(&sc->stream);
			return;
		}
		memcpy(sc->stream.partial->data + sc->stream.partial_len, data, n);
		sc->stream.partial_len += n;
		data += n;
		len -= n;
		if (complete)
		{
			server_call_add_message(sc, not_consumed(sc));
			/* input after the only message is ignored */
			sc->stream.wants_body = sc->call.method->client_streams;
		}
		else if (not_consumed(sc) >= EARLY_BYTES)
		{
			size_t		early = not_consumed(sc);

			sc->stream.partial_early = sc->stream.partial_len;
			stream_consumed(&sc->stream, early);
		}
	}
	if (skipped + len > 0)
		stream_consumed(&sc->stream, skipped + len);
}

/*
 * Codec.body_complete.  An empty body counts as an empty message.
 */
static void
json_body_complete(ServerCall *sc)
{
	if (sc->stream.partial != NULL)
	{
		server_call_finish(sc, GRPC_INVALID_ARGUMENT, "unexpected EOF");
		return;
	}
	if (sc->stream.wants_body && !sc->call.method->client_streams)
	{
		if (!stream_grow_partial(&sc->stream, 2))
		{
			stream_break(&sc->stream);
			return;
		}
		memcpy(sc->stream.partial->data, "{}", 2);
		sc->stream.partial_len = 2;
		server_call_add_message(sc, 0);
	}
	server_call_make_runnable(sc);
}

/*
 * Codec.decode.  The limit for the packed message applies too, because etcd's
 * JSON gateway passes the request on to its gRPC server.
 */
static ProtobufCMessage *
json_decode(ServerCall *sc, const InMessage *message, const char **error)
{
	char	   *text = pg_any_to_server((const char *) message->data,
										(int) message->len, PG_UTF8);
	size_t		len = text == (const char *) message->data ? message->len :
		strlen(text);
	ProtobufCMessage *request;
	size_t		size;

	request = pbjson_from_text(sc->call.method->request, text, len,
							   PBJSON_WIRE);
	size = protobuf_c_message_get_packed_size(request);
	if (size > server_call_max_message())
	{
		server_call_refuse_size(sc, size);
		return NULL;
	}
	return request;
}

/* ---------- messages to the client ---------- */

static void
begin_answer(ServerCall *sc, int status)
{
	if (sc->stream.status != 0)
		return;
	sc->stream.status = status;
	sc->stream.content_type = "application/json";
	sc->stream.grpc_metadata = true;
}

/* An answer that is written in steps */
typedef struct JsonText
{
	PbJsonSteps *steps;
	SharedBytes *body;
} JsonText;

static void
queue_text(ServerCall *sc, const char *before, const char *text, size_t len,
		   const char *behind)
{
	size_t		before_len = strlen(before);
	size_t		behind_len = strlen(behind);
	Segment    *segment = segment_new(before_len + len + behind_len);

	if (segment == NULL)
	{
		stream_break(&sc->stream);
		return;
	}
	memcpy(segment->head, before, before_len);
	memcpy(segment->head + before_len, text, len);
	memcpy(segment->head + before_len + len, behind, behind_len);
	if (!sc->call.method->server_streams)
		sc->stream.content_length = segment->head_len;
	stream_queue(&sc->stream, segment);
}

/*
 * Write a message as JSON and queue it.  May raise.
 */
static void
write_message(ServerCall *sc, const ProtobufCMessage *message)
{
	StringInfoData buf;
	char	   *text;
	size_t		len;

	initStringInfo(&buf);
	pbjson_append(&buf, message, PBJSON_WIRE);
	text = pg_server_to_any(buf.data, buf.len, PG_UTF8);
	len = text == buf.data ? (size_t) buf.len : strlen(text);
	begin_answer(sc, 200);
	call_stats.bytes_out += len;
	if (sc->call.method->server_streams)
		queue_text(sc, "{\"result\":", text, len, "}\n");
	else
		queue_text(sc, "", text, len, "");
}

/*
 * Write a packed message in steps, after the service has ended the call.  The
 * body is shared, the head is copied.
 */
static void
write_later(ServerCall *sc, const uint8 *head, size_t head_len,
			SharedBytes *body)
{
	MemoryContext old = MemoryContextSwitchTo(sc->call.context);
	JsonText   *text = palloc(sizeof(JsonText));
	uint8	   *copy = palloc(Max(head_len, 1));

	if (head_len > 0)
		memcpy(copy, head, head_len);
	text->steps = pbjson_steps_begin(sc->call.method->response, copy, head_len,
									 body->data, body->len);
	text->body = body;
	body->references++;
	stream_hold_shared(&sc->stream, body->len);
	sc->unwritten = text;
	MemoryContextSwitchTo(old);
	begin_answer(sc, 200);
}

static void
json_drop_text(ServerCall *sc)
{
	JsonText   *text = sc->unwritten;

	shared_bytes_release(text->body);
	stream_hold_shared(&sc->stream, 0);
	sc->unwritten = NULL;		/* its memory belongs to the call */
}

/*
 * Write an answer in steps for a while.  Raises an ERROR if there is no memory.
 */
static void
json_write_on(ServerCall *sc)
{
	JsonText   *answer = sc->unwritten;
	ClockTime	until = clock_now() + STEPS_USEC;
	bool		done = false;
	StringInfoData buf;

	initStringInfo(&buf);
	while (!done && !call_is_congested(&sc->call) && clock_now() < until)
	{
		char	   *text;
		size_t		len;
		Segment    *segment;

		resetStringInfo(&buf);
		done = pbjson_step(answer->steps, &buf, STEP_BYTES);
		text = pg_server_to_any(buf.data, buf.len, PG_UTF8);
		len = text == buf.data ? (size_t) buf.len : strlen(text);
		segment = segment_new(len);
		if (segment == NULL)
			elog(ERROR, "out of memory");
		memcpy(segment->head, text, len);
		segment->goes_on = !done;
		call_stats.bytes_out += len;
		stream_queue(&sc->stream, segment);
	}
	if (done)
		json_drop_text(sc);
}

static void
write_packed(ServerCall *sc, const uint8 *head, size_t head_len,
			 SharedBytes *body)
{
	size_t		len = head_len + (body != NULL ? body->len : 0);
	uint8	   *packed;
	ProtobufCMessage *message;

	if (len > AT_ONCE_BYTES && body != NULL && !sc->call.method->server_streams)
	{
		write_later(sc, head, head_len, body);
		return;
	}
	packed = MemoryContextAllocHuge(CurrentMemoryContext, Max(len, 1));
	memcpy(packed, head, head_len);
	if (body != NULL)
		memcpy(packed + head_len, body->data, body->len);
	message = pb_unpack(sc->call.method->response, packed, len);
	if (message == NULL)
		elog(ERROR, "a packed response is none");
	write_message(sc, message);
}

/*
 * Write a message at once, or pack it and write it in steps.
 */
static void
write_any(ServerCall *sc, const ProtobufCMessage *message)
{
	size_t		len = sc->call.method->server_streams ? 0 :
		protobuf_c_message_get_packed_size(message);
	SharedBytes *body;

	if (message->descriptor == &quorum__document__descriptor)
	{
		const char *text = ((const Quorum__Document *) message)->json;

		begin_answer(sc, 200);
		call_stats.bytes_out += strlen(text);
		queue_text(sc, "", text, strlen(text), "");
		return;
	}
	if (len <= AT_ONCE_BYTES)
	{
		write_message(sc, message);
		return;
	}
	body = shared_bytes_new(len);
	if (body == NULL)
		elog(ERROR, "out of memory");
	(void) protobuf_c_message_pack(message, body->data);
	write_later(sc, NULL, 0, body);
	shared_bytes_release(body);
}

/*
 * Write a message, and catch any ERROR, because the functions that send must
 * not raise one.  It is safe to go on without aborting the transaction: the
 * code within only allocates memory, which is freed with its context.
 */
static void
send_caught(ServerCall *sc, const ProtobufCMessage *message,
			const uint8 *head, size_t head_len, SharedBytes *body)
{
	MemoryContext old = CurrentMemoryContext;
	volatile bool ok = false;

	PG_TRY();
	{
		MemoryContextSwitchTo(json_context);
		if (message != NULL)
			write_any(sc, message);
		else
			write_packed(sc, head, head_len, body);
		ok = true;
	}
	PG_CATCH();
	{
		FlushErrorState();
	}
	PG_END_TRY();

	MemoryContextSwitchTo(old);
	MemoryContextReset(json_context);
	if (!ok)
		server_call_finish(sc, GRPC_INTERNAL,
						   "the response could not be written as JSON");
}

/*
 * Called once in a process.
 */
void
json_init(void)
{
	json_context = AllocSetContextCreate(gateway_context,
										 "pg_quorum gateway JSON",
										 ALLOCSET_DEFAULT_SIZES);
}

static void
json_send(ServerCall *sc, const ProtobufCMessage *message)
{
	send_caught(sc, message, NULL, 0, NULL);
}

static void
json_send_packed(ServerCall *sc, const uint8 *head, size_t head_len,
				 SharedBytes *body)
{
	send_caught(sc, NULL, head, head_len, body);
}

/* ---------- errors ---------- */

/*
 * The HTTP status for a gRPC code, as in etcd.
 */
static int
http_status_of(GrpcCode code)
{
	switch (code)
	{
		case GRPC_OK:
			return 200;
		case GRPC_CANCELLED:
			return 499;
		case GRPC_INVALID_ARGUMENT:
		case GRPC_FAILED_PRECONDITION:
		case GRPC_OUT_OF_RANGE:
			return 400;
		case GRPC_DEADLINE_EXCEEDED:
			return 504;
		case GRPC_NOT_FOUND:
			return 404;
		case GRPC_ALREADY_EXISTS:
		case GRPC_ABORTED:
			return 409;
		case GRPC_PERMISSION_DENIED:
			return 403;
		case GRPC_UNAUTHENTICATED:
			return 401;
		case GRPC_RESOURCE_EXHAUSTED:
			return 429;
		case GRPC_UNIMPLEMENTED:
			return 501;
		case GRPC_UNAVAILABLE:
			return 503;
		case GRPC_UNKNOWN:
		case GRPC_INTERNAL:
		case GRPC_DATA_LOSS:
			break;
	}
	return 500;
}

/*
 * Escape a text for a JSON string.  "to" must have room for six bytes for each
 * of ERROR_TEXT_MAX.
 */
static void
quote_text(char *to, const char *text)
{
	size_t		left = ERROR_TEXT_MAX;

	for (; *text != '\0' && left > 0; text++, left--)
	{
		unsigned char c = *text;

		if (c == '"' || c == '\\')
		{
			*to++ = '\\';
			*to++ = c;
		}
		else if (c < ' ')
			to += sprintf(to, "\\u%04x", c);
		else
			*to++ = c;
	}
	*to = '\0';
}

static void
json_finish(ServerCall *sc)
{
	int			status = http_status_of(sc->code);
	char		text[6 * ERROR_TEXT_MAX + 1];
	char		body[ERROR_BODY_MAX];
	int			len;

	if (sc->code == GRPC_OK)
	{
		begin_answer(sc, 200);
		return;
	}
	quote_text(text, sc->error != NULL ? sc->error : "");
	begin_answer(sc, status);
	if (sc->call.method->server_streams)
	{
		len = snprintf(body, sizeof(body),
					   "{\"error\":{\"grpc_code\":%d,\"http_code\":%d,\"message\":\"%s\",\"http_status\":\"%s\",\"code\":%d,\"details\":[]}}\n",
					   (int) sc->code, status, text, http_status_text(status),
					   (int) sc->code);
	}
	else
	{
		len = snprintf(body, sizeof(body),
					   "{\"error\":\"%s\",\"message\":\"%s\",\"code\":%d,\"details\":[]}",
					   text, text, (int) sc->code);
	}
	queue_text(sc, "", body, Min(len, (int) sizeof(body) - 1), "");
}

const Codec json_codec = {
	.body = json_body,
	.body_complete = json_body_complete,
	.decode = json_decode,
	.decode_error = GRPC_INVALID_ARGUMENT,
	.send = json_send,
	.send_packed = json_send_packed,
	.write_on = json_write_on,
	.drop_unwritten = json_drop_text,
	.finish = json_finish
};
