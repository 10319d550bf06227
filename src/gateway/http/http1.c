/*-------------------------------------------------------------------------
 *
 * http1.c
 *	  HTTP/1.1: requests, parsed by llhttp.
 *
 * A connection handles one request at a time.  After each request the parser
 * is paused until the answer has been produced.  Requests that a client sends
 * ahead are kept unparsed.  If there are many, the socket is not read either,
 * and they wait in the client's send buffer.  So they are answered in order.
 *
 * If a request below /v3 asks for a WebSocket, the connection becomes one
 * (websocket.c).  A request for a WebSocket elsewhere, or for another
 * protocol, is answered as plain HTTP/1.1.
 *
 * An answer may be complete before its request has been read.  Then the
 * connection stays open if the rest of the request is short, and is closed
 * otherwise.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http1.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "util/clock.h"
#include "gateway/http/http1_int.h"

/*
 * Time limits for the head of a request, and for the answer to a client that
 * has shut down its side.
 */
#define HEAD_MS				30000
#define HUNG_UP_MS			5000

/*
 * The body of a refused request is read and discarded up to this size; if it
 * is longer, the connection is closed.
 */
#define DISCARD_BYTES		(64 * 1024)

/*
 * Limit for a head, and for what is between the chunks of a body or after them.
 * llhttp has none.
 */
#define FRAMING_BYTES		(80 * 1024)

/*
 * Result of on_headers_complete that tells llhttp to stop, because
 * another protocol follows.
 */
#define HEAD_UPGRADES		2

static void
free_http1(Conn *conn, Http1 *http1)
{
	handshake_reset(conn, &http1->handshake);
	conn_free(conn, http1->rest);
	conn_free(conn, http1->text);
	conn_free(conn, http1);
}

static inline Conn *
conn_of(llhttp_t *parser)
{
	return (Conn *) parser->data;
}

/* The result of a callback that has no memory: no answer will be tried */
static int
no_memory(Http1 *http1)
{
	http1->broken = true;
	return -1;
}

static void parse(Conn *conn, const uint8 *data, size_t len);

/* ---------- the head of a request ---------- */

static void
timer_fires(Timer *timer)
{
	Conn	   *conn = (Conn *) ((char *) timer - offsetof(Conn, timer));

	conn->protocol->timeout(conn);
}

static void
set_timer(Conn *conn, int ms)
{
	timer_set(&conn->timer, clock_plus_ms(gateway_now, ms), timer_fires);
}

static int
on_begin(llhttp_t *parser)
{
	Conn	   *conn = conn_of(parser);
	Http1	   *http1 = http1_of(conn);

	Assert(http1->stream == NULL);
	http1->stream = stream_new(conn, 0);
	if (http1->stream == NULL)
		return no_memory(http1);
	http1->name_len = http1->text_len = 0;
	http1->head_complete = false;
	http1->expects_continue = http1->complete = http1->answered = false;
	http1->chunked = false;
	http1->chunk_left = 0;
	handshake_reset(conn, &http1->handshake);
	set_timer(conn, HEAD_MS);
	return 0;
}

/* A part of the URL or of a header's value */
static int
on_text(llhttp_t *parser, const char *at, size_t len)
{
	Conn	   *conn = conn_of(parser);
	Http1	   *http1 = http1_of(conn);

	if (http1->head_complete)
		return 0;				/* a trailer after the body; ignored */

	if (http1->text_len + len > HEADERS_MAX_BYTES)
		http1->stream->head_too_large = true;
	if (http1->stream->head_too_large || len == 0)
		return 0;
	if (http1->text_len + len > http1->text_size)
	{
		uint32		size = Min(Max(256, 2 * (http1->text_len + len)),
							   HEADERS_MAX_BYTES);
		char	   *grown = conn_realloc(conn, http1->text, size);

		if (grown == NULL)
			return no_memory(http1);
		http1->text = grown;
		http1->text_size = size;
	}
	memcpy(http1->text + http1->text_len, at, len);
	http1->text_len += len;
	return 0;
}

static int
on_url_complete(llhttp_t *parser)
{
	Http1	   *http1 = http1_of(conn_of(parser));
	const char *path = http1->text;
	size_t		len = http1->text_len;
	int			slashes;

	http1->text_len = 0;
	if (len > PATH_MAX_BYTES)
		http1->stream->head_too_large = true;
	if (http1->stream->head_too_large || len == 0)
		return 0;

	/* the absolute form, used for proxies, begins with "scheme://host" */
	for (slashes = *path == '/' ? 2 : 0; len > 0; path++, len--)
	{
		if (*path == '/' && ++slashes == 3)
		{
			stream_handler->header(http1->stream, ":path", strlen(":path"),
								   path, len);
			break;
		}
	}
	return 0;
}

static int
on_header_name(llhttp_t *parser, const char *at, size_t len)
{
	Http1	   *http1 = http1_of(conn_of(parser));

	for (size_t i = 0; i < len && http1->name_len < HEADER_NAME_MAX; i++)
		http1->name[http1->name_len++] =
			pg_ascii_tolower((unsigned char) at[i]);
	return 0;
}

static int
on_header_complete(llhttp_t *parser)
{
	Conn	   *conn = conn_of(parser);
	Http1	   *http1 = http1_of(conn);
	const char *value = http1->text != NULL ? http1->text : "";
	size_t		len = http1->text_len;
	size_t		name_len = http1->name_len < HEADER_NAME_MAX ?
		http1->name_len : 0;

	http1->name_len = http1->text_len = 0;
	if (http1->head_complete)
		return 0;
	stream_header(http1->stream, http1->name, name_len, value, len);
	if (!handshake_header(conn, &http1->handshake, http1->name, name_len, value,
						  len))
		return no_memory(http1);
	if (bytes_are(http1->name, name_len, "expect") && len == 12 &&
		pg_strncasecmp(value, "100-continue", 12) == 0)
		http1->expects_continue = true;
	return 0;
}

static bool
asks_for_websocket(const Http1 *http1)
{
	return http1->parser.upgrade && http1->handshake.wanted &&
		!http1->stream->head_too_large &&
		stream_handler->websocket(http1->stream, http1->handshake.token);
}

#ifdef NO_WEBSOCKETS

/* Refuse a request for a WebSocket: see libraries.mk. */
static bool
shake_hands(Http1 *http1)
{
	static const char text[] = "this member has no WebSockets, "
		"because pg_quorum was built without wslay\n";

	stream_answer(http1->stream, 501, "text/plain; charset=utf-8", text,
				  sizeof(text) - 1);
	return false;
}

#else

/*
 * Answer a request for a WebSocket.  Returns true if it is accepted; its
 * request then counts as a POST, as in etcd.  Otherwise the request has been
 * refused.
 */
static bool
shake_hands(Http1 *http1)
{
	llhttp_t   *parser = &http1->parser;
	Handshake  *handshake = &http1->handshake;
	Stream	   *stream = http1->stream;
	int			refusal = handshake_refusal(handshake,
											parser->method == HTTP_GET,
											http1->old ||
											parser->http_major > 1,
											parser->content_length > 0 ||
											(parser->flags & F_CHUNKED) != 0);
	char		text[64];

	if (refusal != 0)
	{
		handshake->refused = true;
		if (refusal == 405)
			stream->allow = "GET";
		snprintf(text, sizeof(text), "%s\n", http_status_text(refusal));
		stream_answer(stream, refusal, "text/plain; charset=utf-8", text,
					  strlen(text));
		return false;
	}
	if (stream->head_too_large)
		return false;			/* the token is too long; the handler answers */
	handshake->accepted = true;
	stream->http_method = HTTP_METHOD_POST;
	stream_head_end(stream);
	return true;
}

#endif							/* NO_WEBSOCKETS */

static int
on_head_complete(llhttp_t *parser)
{
	static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
	Conn	   *conn = conn_of(parser);
	Http1	   *http1 = http1_of(conn);
	Stream	   *stream = http1->stream;
	const char *method = llhttp_method_name(parser->method);

	http1->framing = 0;
	http1->head_complete = true;
	http1->keep_alive = llhttp_should_keep_alive(parser) &&
		parser->method != HTTP_CONNECT;
	http1->old = parser->http_major < 1 ||
		(parser->http_major == 1 && parser->http_minor == 0);
	stream->http_method = http_method_of(method, strlen(method));
	conn_free(conn, http1->text);
	http1->text = NULL;
	http1->text_size = 0;
	set_timer(conn, BODY_SILENCE_MS);

	if (asks_for_websocket(http1) && shake_hands(http1))
		return HEAD_UPGRADES;
	parser->upgrade = 0;		/* another protocol than WebSocket: ignored */
	if (parser->http_major > 1)
	{
		http1->keep_alive = false;
		stream_answer(stream, 505, NULL, "", 0);
	}
	else if (stream->status == 0)	/* not yet refused as a WebSocket */
		stream_head_end(stream);
	if (stream->status != 0)
	{
		/* refused: close the connection unless the rest is short */
		if (parser->content_length > DISCARD_BYTES ||
			(parser->flags & F_CHUNKED) != 0)
			http1->keep_alive = false;
		if (http1->expects_continue)
			http1->keep_alive = false;	/* the body may come or not */
	}
	else if (http1->expects_continue && !http1->old)
	{
		if (!http1_put(conn, go_on, sizeof(go_on) - 1))
			return no_memory(http1);
		conn_touch(conn);
	}
	return 0;
}

/* ---------- the body ---------- */

static int
on_body(llhttp_t *parser, const char *at, size_t len)
{
	Conn	   *conn = conn_of(parser);
	Stream	   *stream = http1_of(conn)->stream;

	http1_of(conn)->framing = 0;
	stream_handler->body(stream, (const uint8 *) at, len);
	if (stream->in_bytes > QUEUE_HIGH_BYTES)
		conn->read_off = true;
	return 0;
}

static int
on_complete(llhttp_t *parser)
{
	Conn	   *conn = conn_of(parser);
	Http1	   *http1 = http1_of(conn);

	if (http1->handshake.accepted)
		return 0;
	http1->complete = true;
	timer_clear(&conn->timer);
	stream_body_end(http1->stream);
	if (conn->hung_up)
		set_timer(conn, HUNG_UP_MS);
	return HPE_PAUSED;			/* until the answer is produced */
}

static const llhttp_settings_t settings = {
	.on_message_begin = on_begin,
	.on_url = on_text,
	.on_url_complete = on_url_complete,
	.on_header_field = on_header_name,
	.on_header_value = on_text,
	.on_header_value_complete = on_header_complete,
	.on_headers_complete = on_head_complete,
	.on_body = on_body,
	.on_message_complete = on_complete
};

/* ---------- the next request ---------- */

/*
 * Request and answer are complete: parse the next request, or close the
 * connection.
 */
void
http1_next_request(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);
	Stream	   *stream = http1->stream;
	uint8	   *rest = http1->rest;
	size_t		len = http1->rest_len;

	http1->stream = NULL;
	stream_release(stream);
	timer_clear(&conn->timer);
	if (!http1->keep_alive || http1->broken)
	{
		conn_close(conn);
		return;
	}
	http1->rest = NULL;
	http1->rest_len = 0;
	http1->framing = 0;
	http1->after_cr = false;
	llhttp_reset(&http1->parser);
	conn_read_on(conn);
	if (rest != NULL)
		parse(conn, rest, len);
	conn_free(conn, rest);
	if (conn->protocol == &http1_protocol && conn->eof &&
		(http1->stream == NULL || !http1->complete))
		conn_close(conn);
}

/* ---------- parsing ---------- */

/*
 * The input is not valid HTTP.  Answer with an error if no answer has been
 * sent yet, and close the connection.
 */
static void
refuse(Conn *conn, int status, const char *text)
{
	Http1	   *http1 = http1_of(conn);

	http1->broken = true;
	http1->keep_alive = false;
	http1->complete = true;
	timer_clear(&conn->timer);
	if (http1->stream == NULL)
		http1->stream = stream_new(conn, 0);
	if (http1->stream == NULL)
	{
		conn_abort(conn);
		return;
	}
	if (http1->answered)
		conn_close(conn);
	else
		stream_handler->malformed(http1->stream, status, text);
}

/*
 * Keep input that cannot be parsed yet.  If there is much of it, stop reading.
 */
static bool
keep_rest(Conn *conn, const uint8 *data, size_t len)
{
	Http1	   *http1 = http1_of(conn);
	uint8	   *grown;

	if (len == 0)
		return true;
	grown = conn_realloc(conn, http1->rest, http1->rest_len + len);
	if (grown == NULL)
	{
		conn_abort(conn);
		return false;
	}
	memcpy(grown + http1->rest_len, data, len);
	http1->rest = grown;
	http1->rest_len += len;
	if (http1->rest_len > QUEUE_HIGH_BYTES)
		conn->read_off = true;
	return true;
}

/*
 * Turn the connection into a WebSocket, which takes over the stream.  The rest
 * of the input belongs to the new protocol.
 */
static void
become_websocket(Conn *conn, const uint8 *data, size_t len)
{
#ifndef NO_WEBSOCKETS
	Http1	   *http1 = http1_of(conn);

	if (conn->hung_up ||
		!websocket_start(conn, http1->stream, &http1->handshake))
	{
		conn_abort(conn);
		return;
	}
	free_http1(conn, http1);
	if (len > 0)
		(void) conn->protocol->feed(conn, data, len);
#endif
}

/*
 * Scripts often end the lines of a head with LF alone, and etcd accepts that.
 * So the CR is supplied here: llhttp's lenient modes accept more, and differ
 * between its versions.
 */
static llhttp_errno_t
execute(Http1 *http1, const char *data, size_t len)
{
	const char *end = data + len;
	bool		after_cr = http1->after_cr;

	http1->after_cr = end[-1] == '\r';
	while (http1->stream == NULL || !http1->head_complete)
	{
		const char *lf = memchr(data, '\n', end - data);
		llhttp_errno_t result;

		if (lf == NULL)
			break;
		result = llhttp_execute(&http1->parser, data, lf - data);
		if (result == HPE_OK && !(lf > data ? lf[-1] == '\r' : after_cr))
			result = llhttp_execute(&http1->parser, "\r", 1);
		if (result == HPE_OK)
			result = llhttp_execute(&http1->parser, lf, 1);
		if (result != HPE_OK)
			return result;
		data = lf + 1;
		after_cr = false;
	}
	return llhttp_execute(&http1->parser, data, end - data);
}

static void
parse(Conn *conn, const uint8 *data, size_t len)
{
	Http1	   *http1 = http1_of(conn);
	const uint8 *rest = data + len;
	llhttp_errno_t result;

	if (len == 0 || conn->state != CONN_OPEN)
		return;
	http1->framing += len;
	result = execute(http1, (const char *) data, len);
	if (result == HPE_PAUSED || result == HPE_PAUSED_UPGRADE)
		rest = (const uint8 *) llhttp_get_error_pos(&http1->parser);
	len -= rest - data;

	if (http1->handshake.accepted)
		become_websocket(conn, rest, len);
	else if (result == HPE_PAUSED)
	{
		if (keep_rest(conn, rest, len) && http1->answered)
			http1_next_request(conn);
	}
	else if (http1->broken)
		conn_abort(conn);		/* no memory */
	else if (result != HPE_OK)
		refuse(conn, 400, "400 Bad Request");
	else if (http1->framing > FRAMING_BYTES)
		refuse(conn, 431, "Request Header Fields Too Large\n");
}

/* ---------- life ---------- */

static bool
http1_begin(Conn *conn)
{
	Http1	   *http1 = conn_realloc(conn, NULL, sizeof(Http1));

	if (http1 == NULL)
		return false;
	memset(http1, 0, sizeof(Http1));
	llhttp_init(&http1->parser, HTTP_REQUEST, &settings);
	http1->parser.data = conn;
	conn->session = http1;
	set_timer(conn, HEAD_MS);	/* the first request must come in time */
	return true;
}

static bool
http1_feed(Conn *conn, const uint8 *data, size_t len)
{
	Http1	   *http1 = http1_of(conn);

	if (http1->broken)
		return true;
	if (http1->stream != NULL && http1->complete)
		return keep_rest(conn, data, len);
	parse(conn, data, len);
	return true;
}

static bool
http1_eof(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	if (http1->stream != NULL)
	{
		if (!http1->complete)
			return false;
		set_timer(conn, HUNG_UP_MS);
		return true;
	}
	if (conn->out == NULL)
		return false;
	conn_close(conn);			/* after the last answer has been sent */
	return true;
}

static bool
http1_at_rest(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	return http1->stream == NULL || http1->answered;
}

static size_t
http1_waiting(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	return http1->rest_len + http1->text_size;
}

static void
http1_timeout(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	if (conn->hung_up || http1->stream == NULL || !http1->head_complete)
		conn_abort(conn);
	else if (!http1->complete)
	{
		/* a client that streams requests may pause for any time */
		if (http1->stream->endless_body)
			return;
		if (clock_exceeds(conn->last_read, gateway_now, BODY_SILENCE_MS))
			conn_abort(conn);
		else
			timer_set(&conn->timer,
					  clock_plus_ms(conn->last_read, BODY_SILENCE_MS),
					  timer_fires);
	}
}

static void
http1_drain(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	http1->keep_alive = false;
	if (http1->stream == NULL)
		conn_close(conn);
}

static void
http1_end(Conn *conn)
{
	Http1	   *http1 = http1_of(conn);

	if (http1 == NULL)
		return;
	conn_release_streams(conn);
	free_http1(conn, http1);
	conn->session = NULL;
}

static void
http1_wake(Stream *stream)
{
}

static void
http1_consumed(Stream *stream, size_t len)
{
	Conn	   *conn = stream->conn;
	Http1	   *http1 = http1_of(conn);

	if (conn->read_off && !http1->complete &&
		stream->in_bytes <= QUEUE_LOW_BYTES)
		conn_read_on(conn);
}

static void
http1_expect(Stream *stream, size_t len)
{
}

const Protocol http1_protocol = {
	.begin = http1_begin,
	.feed = http1_feed,
	.eof = http1_eof,
	.produce = http1_produce,
	.at_rest = http1_at_rest,
	.waiting = http1_waiting,
	.timeout = http1_timeout,
	.drain = http1_drain,
	.end = http1_end,
	.wake = http1_wake,
	.consumed = http1_consumed,
	.expect = http1_expect
};
