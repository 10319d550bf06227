/*-------------------------------------------------------------------------
 *
 * http1_send.c
 *	  HTTP/1.1: answers.
 *
 * Each line of a JSON stream is sent as one chunk, even if it does not fit
 * into the out buffer at once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http1_send.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/http/http1_int.h"

/* Room for the head of an answer */
#define HEAD_OUT_BYTES		(1024 + OWN_HEADERS_MAX_BYTES)

const char *
http_status_text(int status)
{
	static const struct
	{
		int			status;
		const char *text;
	}			texts[] = {
		{200, "OK"},
		{204, "No Content"},
		{302, "Found"},
		{304, "Not Modified"},
		{400, "Bad Request"},
		{401, "Unauthorized"},
		{403, "Forbidden"},
		{404, "Not Found"},
		{405, "Method Not Allowed"},
		{409, "Conflict"},
		{426, "Upgrade Required"},
		{429, "Too Many Requests"},
		{431, "Request Header Fields Too Large"},
		{499, "Client Closed Request"},
		{500, "Internal Server Error"},
		{501, "Not Implemented"},
		{503, "Service Unavailable"},
		{504, "Gateway Timeout"},
		{505, "HTTP Version Not Supported"},
	};

	for (size_t i = 0; i < lengthof(texts); i++)
	{
		if (texts[i].status == status)
			return texts[i].text;
	}
	return "";
}

static bool
has_no_body(const Stream *stream)
{
	return stream->status == 204 || stream->status == 304;
}

static int
write_head(Http1 *http1, const Stream *stream, char *text, size_t size)
{
	int			n;

	n = snprintf(text, size, "HTTP/1.1 %d %s\r\n", stream->status,
				 http_status_text(stream->status));
	if (stream->content_type != NULL)
		n += snprintf(text + n, size - n, "Content-Type: %s\r\n",
					  stream->content_type);
	if (stream->gzip)
		n += snprintf(text + n, size - n, "Content-Encoding: gzip\r\n");
	if (stream->grpc_metadata)
		n += snprintf(text + n, size - n,
					  "Grpc-Metadata-Content-Type: application/grpc\r\n");
	if (stream->allow_origin != NULL)
		n += snprintf(text + n, size - n,
					  "Access-Control-Allow-Origin: %s\r\n"
					  "Access-Control-Allow-Methods: " CORS_METHODS "\r\n"
					  "Access-Control-Allow-Headers: " CORS_HEADERS "\r\n"
					  "Vary: Origin\r\n", stream->allow_origin);
	if (stream->allow != NULL)
		n += snprintf(text + n, size - n, "Allow: %s\r\n", stream->allow);
	for (const char *const *h = stream->headers; h && *h; h += 2)
		n += snprintf(text + n, size - n, "%s: %s\r\n", h[0], h[1]);
	if (http1->handshake.refused)
		n += snprintf(text + n, size - n, "Sec-WebSocket-Version: 13\r\n");
	if (stream->status == 426)
		n += snprintf(text + n, size - n,
					  "Upgrade: websocket\r\nConnection: Upgrade\r\n");
	if (http1->chunked)
		n += snprintf(text + n, size - n, "Transfer-Encoding: chunked\r\n");
	else if (stream->content_length >= 0 && !has_no_body(stream))
		n += snprintf(text + n, size - n,
					  "Content-Length: " INT64_FORMAT "\r\n",
					  stream->content_length);
	if (!http1->keep_alive)
		n += snprintf(text + n, size - n, "Connection: close\r\n");
	else if (http1->old)
		n += snprintf(text + n, size - n, "Connection: keep-alive\r\n");
	n += snprintf(text + n, size - n, "\r\n");
	Assert((size_t) n < size);
	return n;
}

static bool
send_head(Conn *conn, Stream *stream)
{
	Http1	   *http1 = http1_of(conn);
	char		text[HEAD_OUT_BYTES];

	if (stream->content_length < 0 && stream->out_done &&
		stream->out_bytes == 0)
		stream->content_length = 0;
	if (stream->content_length < 0)
	{
		if (http1->old)
			http1->keep_alive = false;	/* closing ends the answer */
		else
			http1->chunked = true;
	}
	stream->head_sent = true;
	return http1_put(conn, text, write_head(http1, stream, text, sizeof(text)));
}

/*
 * Move bytes of the answer into the out buffer, as many as fit.  False: no
 * memory.
 */
static bool
send_body(Conn *conn, Stream *stream)
{
	Http1	   *http1 = http1_of(conn);
	char		head[24];

	while (stream->out_bytes > 0)
	{
		size_t		room = conn_room_left(conn);
		size_t		n = stream->out_bytes;
		uint8	   *to;

		if (room < 64)
			return true;
		if (http1->chunked && http1->chunk_left == 0)
		{
			http1->chunk_left = stream_chunk(stream);
			if (!http1_put(conn, head, snprintf(head, sizeof(head), "%zx\r\n",
												http1->chunk_left)))
				return false;
			room = conn_room_left(conn);
		}
		if (http1->chunked)
			n = Min(http1->chunk_left, room - 2);
		n = Min(n, room);
		to = conn_room(conn, n);
		if (to == NULL)
			return false;
		stream_take(stream, to, n);
		conn_filled(conn, n);
		if (http1->chunked)
		{
			http1->chunk_left -= n;
			if (http1->chunk_left == 0 && !http1_put(conn, "\r\n", 2))
				return false;
		}
	}
	return true;
}

/*
 * Append text to the out buffer.  False: no room.
 */
bool
http1_put(Conn *conn, const char *text, size_t len)
{
	uint8	   *room = conn_room(conn, len);

	if (room == NULL)
		return false;
	memcpy(room, text, len);
	conn_filled(conn, len);
	return true;
}

/*
 * Protocol.produce: fill the out buffer with the answer.
 */
bool
http1_produce(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);
	Stream	   *stream = http1->stream;

	if (stream == NULL || stream->status == 0 || http1->answered)
		return true;
	if (!stream->head_sent)
	{
		if (conn_room_left(conn) < HEAD_OUT_BYTES)
			return true;
		if (!send_head(conn, stream))
			return false;
	}
	if (!send_body(conn, stream))
		return false;
	if (stream->out_bytes > 0 || !stream->out_done)
		return true;
	if (http1->chunked)
	{
		if (conn_room_left(conn) < 5)
			return true;
		if (!http1_put(conn, "0\r\n\r\n", 5))
			return false;
	}
	http1->answered = true;
	if (http1->complete)
		http1_next_request(conn);
	else if (!http1->keep_alive)
		conn_close(conn);
	return true;
}
