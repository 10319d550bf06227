/*-------------------------------------------------------------------------
 *
 * http2_send.c
 *	  HTTP/2: answers, framed into the out buffer.
 *
 * DATA frames are assembled directly from the bytes queued in the stream.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http2_send.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/http/http2_int.h"

/* Limits for the rest of a request that has been answered */
#define DROP_BYTES		(4 * 1024 * 1024)
#define DROP_MS			30000

#define NV(n, v, vlen, extra) \
	{(uint8_t *) (n), (uint8_t *) (v), sizeof(n) - 1, (vlen), \
		NGHTTP2_NV_FLAG_NO_COPY_NAME | (extra)}
#define NV_CONST(n, v)	NV(n, v, sizeof(v) - 1, NGHTTP2_NV_FLAG_NO_COPY_VALUE)

ssize_t
http2_on_send(nghttp2_session *ng, const uint8_t *data, size_t len, int flags,
			  void *arg)
{
	Conn	   *conn = arg;
	size_t		n = Min(len, conn_room_left(conn));
	uint8	   *room;

	if (n == 0)
		return NGHTTP2_ERR_WOULDBLOCK;
	room = conn_room(conn, n);
	if (room == NULL)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	memcpy(room, data, n);
	conn_filled(conn, n);
	return n;
}

int
http2_on_send_data(nghttp2_session *ng, nghttp2_frame *frame,
				   const uint8_t *head, size_t len,
				   nghttp2_data_source *source, void *arg)
{
	Conn	   *conn = arg;
	Stream	   *stream = source->ptr;
	uint8	   *room;

	if (conn_room_left(conn) < 9 + len)
		return NGHTTP2_ERR_WOULDBLOCK;
	room = conn_room(conn, 9 + len);
	if (room == NULL)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	memcpy(room, head, 9);
	stream_take(stream, room + 9, len);
	conn_filled(conn, 9 + len);
	return 0;
}

#define GRPC_MESSAGE_MAX	4096

/*
 * Percent-encode a status text for the header grpc-message.  Returns its
 * length.  A text that is too long is cut off, but never within an encoded
 * byte.
 */
static size_t
encode_message(const char *message, char *to, size_t size)
{
	static const char digits[] = "0123456789ABCDEF";
	size_t		n = 0;

	for (; *message != '\0'; message++)
	{
		unsigned char c = *message;

		if (c >= ' ' && c <= '~' && c != '%')
		{
			if (n + 1 > size)
				break;
			to[n++] = c;
		}
		else
		{
			if (n + 3 > size)
				break;
			to[n++] = '%';
			to[n++] = digits[c >> 4];
			to[n++] = digits[c & 15];
		}
	}
	return n;
}

/*
 * Make headers of the call's status.  Returns their number.  The headers point
 * into the two buffers, which must exist until the headers are submitted.
 */
static int
status_headers(Stream *stream, nghttp2_nv *nv, char *number, char *message)
{
	nghttp2_nv	status = NV("grpc-status", number, 0, 0);
	nghttp2_nv	text = NV("grpc-message", message, 0, NGHTTP2_NV_FLAG_NO_INDEX);

	status.valuelen = sprintf(number, "%d", stream->trailer_code);
	nv[0] = status;
	if (stream->trailer_message == NULL)
		return 1;
	text.valuelen = encode_message(stream->trailer_message, message,
								   GRPC_MESSAGE_MAX);
	nv[1] = text;
	return 2;
}

static ssize_t
read_data(nghttp2_session *ng, int32_t stream_id, uint8_t *buf, size_t len,
		  uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	Stream	   *stream = source->ptr;
	size_t		n = Min(len, stream->out_bytes);

	if (n == 0 && !stream->out_done)
		return NGHTTP2_ERR_DEFERRED;
	*flags |= NGHTTP2_DATA_FLAG_NO_COPY;
	if (n == stream->out_bytes && stream->out_done)
	{
		*flags |= NGHTTP2_DATA_FLAG_EOF;
		if (stream->trailers)
		{
			nghttp2_nv	nv[2];
			char		number[16];
			char		message[GRPC_MESSAGE_MAX];
			int			count = status_headers(stream, nv, number, message);

			*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
			if (nghttp2_submit_trailer(ng, stream_id, nv, count) != 0)
				return NGHTTP2_ERR_CALLBACK_FAILURE;
		}
	}
	return n;
}

/*
 * Submit the head of the answer.  If no body follows, it ends the answer too.
 */
static bool
submit_head(Stream *stream)
{
	Http2	   *http2 = http2_of(stream->conn);
	nghttp2_data_provider provider = {.source.ptr = stream,
		.read_callback = read_data};
	nghttp2_nv	nv[12 + OWN_HEADERS_MAX_NUMBER];
	char		status[16];
	char		length[32];
	char		number[16];
	char		message[GRPC_MESSAGE_MAX];
	nghttp2_nv	first = NV(":status", status, 0, 0);
	int			n = 0;
	bool		body = true;

	if (stream->status == 0)
	{
		/* the call ended without a message */
		Assert(stream->trailers);
		stream->status = 200;
		stream->content_type = "application/grpc";
		body = false;
	}
	else if (stream->out_done && stream->out_bytes == 0 && !stream->trailers)
		body = false;

	first.valuelen = sprintf(status, "%d", stream->status);
	nv[n++] = first;
	if (stream->content_type != NULL)
	{
		nghttp2_nv	type = NV("content-type", stream->content_type, 0,
							  NGHTTP2_NV_FLAG_NO_COPY_VALUE);

		type.valuelen = strlen(stream->content_type);
		nv[n++] = type;
	}
	if (stream->gzip && body)
	{
		const nghttp2_nv of_messages = NV_CONST("grpc-encoding", "gzip");
		const nghttp2_nv of_body = NV_CONST("content-encoding", "gzip");

		nv[n++] = stream->trailers ? of_messages : of_body;
	}
	if (!stream->trailers && stream->allow_origin != NULL)
	{
		nghttp2_nv	cors[] = {
			NV("access-control-allow-origin", stream->allow_origin, 0, 0),
			NV_CONST("access-control-allow-methods", CORS_METHODS),
			NV_CONST("access-control-allow-headers", CORS_HEADERS),
			NV_CONST("vary", "Origin")
		};

		cors[0].valuelen = strlen(stream->allow_origin);
		memcpy(&nv[n], cors, sizeof(cors));
		n += lengthof(cors);
	}
	if (!stream->trailers)
	{
		if (stream->grpc_metadata)
		{
			const nghttp2_nv metadata = NV_CONST("grpc-metadata-content-type",
												 "application/grpc");

			nv[n++] = metadata;
		}
		if (stream->allow != NULL)
		{
			nghttp2_nv	allow = NV("allow", stream->allow, 0,
								   NGHTTP2_NV_FLAG_NO_COPY_VALUE);

			allow.valuelen = strlen(stream->allow);
			nv[n++] = allow;
		}
		for (const char *const *h = stream->headers; h && *h; h += 2)
			nv[n++] = (nghttp2_nv) {(uint8_t *) h[0], (uint8_t *) h[1],
				strlen(h[0]), strlen(h[1]), NGHTTP2_NV_FLAG_NONE};
		if (stream->content_length >= 0)
		{
			nghttp2_nv	len = NV("content-length", length, 0,
								 NGHTTP2_NV_FLAG_NO_INDEX);

			len.valuelen = sprintf(length, INT64_FORMAT,
								   stream->content_length);
			nv[n++] = len;
		}
	}
	else if (!body)
		n += status_headers(stream, &nv[n], number, message);
	Assert(n <= (int) lengthof(nv));
	stream->head_sent = true;
	return nghttp2_submit_response(http2->ng, stream->id, nv, n,
								   body ? &provider : NULL) == 0;
}

void
http2_wake(Stream *stream)
{
	Http2	   *http2 = http2_of(stream->conn);

	if (!stream->head_sent)
	{
		if ((stream->status != 0 || stream->out_done) && !submit_head(stream))
			stream_break(stream);
	}
	else
		(void) nghttp2_session_resume_data(http2->ng, stream->id);
}

/* Protocol.cancel_if_withheld: is only the stream's own window closed? */
bool
http2_cancel_if_withheld(Stream *stream)
{
	nghttp2_session *ng = http2_of(stream->conn)->ng;

	if (stream->conn->write_blocked ||
		nghttp2_session_get_remote_window_size(ng) <= 0 ||
		nghttp2_session_get_stream_remote_window_size(ng, stream->id) > 0)
		return false;
	conn_touch(stream->conn);
	return nghttp2_submit_rst_stream(ng, NGHTTP2_FLAG_NONE, stream->id,
									 NGHTTP2_ENHANCE_YOUR_CALM) == 0;
}

/* Tell the client to send no more of a request (RFC 9113, section 8.1) */
static void
refuse_rest(Stream *stream)
{
	stream->may_drop = 0;
	timer_clear(&stream->drop_timer);
	(void) nghttp2_submit_rst_stream(http2_of(stream->conn)->ng,
									 NGHTTP2_FLAG_NONE, stream->id,
									 NGHTTP2_NO_ERROR);
}

static void
drop_timer_fires(Timer *timer)
{
	Stream	   *stream = (Stream *) ((char *) timer -
									 offsetof(Stream, drop_timer));

	refuse_rest(stream);
	conn_touch(stream->conn);
}

void
http2_count_dropped(Stream *stream, size_t len)
{
	if (len < stream->may_drop)
		stream->may_drop -= len;
	else
		refuse_rest(stream);
}

/*
 * Called when a frame has been sent.  If a gRPC call has ended before its
 * request has, reset the stream, so that the client stops sending.  The rest of
 * another request is read and dropped up to a limit, because curl 7 loses an
 * answer that a reset follows.
 */
int
http2_on_frame_sent(nghttp2_session *ng, const nghttp2_frame *frame, void *arg)
{
	Conn	   *conn = arg;
	Stream	   *stream;

	if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
		return 0;
	http2_of(conn)->sent_since_ping = true;
	if (!(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
		return 0;
	stream = nghttp2_session_get_stream_user_data(ng, frame->hd.stream_id);
	if (stream == NULL || stream->half_closed)
		return 0;
	if (stream->trailers || http2_of(conn)->going)
		refuse_rest(stream);
	else
	{
		stream->may_drop = DROP_BYTES;
		timer_set(&stream->drop_timer, clock_plus_ms(gateway_now, DROP_MS),
				  drop_timer_fires);
	}
	return 0;
}
