/*-------------------------------------------------------------------------
 *
 * websocket.c
 *	  WebSockets: a JSON call for browsers, on wslay.
 *
 * Browsers can stream data to a server only over a WebSocket.  As in etcd, a
 * WebSocket is one request.  The client's messages form its body, with a
 * newline after each, and each line of the answer is sent as one message.  So
 * a message may contain several JSON objects, or part of one, like a chunk of
 * HTTP/1.1.
 *
 * wslay checks frames, answers pings and does the closing handshake.  It does
 * no I/O and does not buffer messages.  Two of its properties need care.  It
 * queues pongs without limit, so it gets no more input while CONTROL_QUEUE_MAX
 * control frames wait to be sent; the connection of a client that does not
 * read them is then not read either.  And after an invalid frame header it
 * would close without a code, so we send a "close" frame with code 1002
 * instead.
 *
 * Nothing here may raise an ERROR, because most of it runs within callbacks of
 * wslay.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/websocket.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <malloc.h>

#include "util/clock.h"
#include "gateway/http/websocket_int.h"

/* Give wslay no more input while this many control frames wait to be sent */
#define CONTROL_QUEUE_MAX	16

/* Memory that wslay uses for a control frame besides its contents */
#define CONTROL_BYTES		96

/* ---------- what is held ---------- */

static size_t
control_bytes(const Websocket *ws)
{
	return wslay_event_get_queued_msg_count(ws->events) * CONTROL_BYTES +
		wslay_event_get_queued_msg_length(ws->events);
}

/*
 * wslay allocates its two contexts with malloc(), and has no way to count them.
 */
void
websocket_account(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);
	size_t		held = malloc_usable_size(ws->events) +
		malloc_usable_size(ws->frames) + control_bytes(ws);

	conn_charge(conn, (ssize_t) held - (ssize_t) ws->held);
	ws->held = held;
}

static void
drop_rest(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);

	conn_free(conn, ws->rest);
	ws->rest = NULL;
	ws->rest_len = 0;
}

/*
 * Keep input that wslay does not accept now, and stop reading.
 */
static void
keep_rest(Conn *conn, const uint8 *data, size_t len)
{
	Websocket  *ws = websocket_of(conn);
	uint8	   *grown = conn_realloc(conn, ws->rest, ws->rest_len + len);

	if (grown == NULL)
	{
		conn_abort(conn);
		return;
	}
	memcpy(grown + ws->rest_len, data, len);
	ws->rest = grown;
	ws->rest_len += len;
	conn->read_off = true;
}

static void
read_on(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);

	if (ws->rest_len == 0 &&
		(ws->stream == NULL || ws->stream->in_bytes <= QUEUE_LOW_BYTES))
		conn_read_on(conn);
}

/* ---------- the end ---------- */

/*
 * Queue a "close" frame with this code, and ignore further input.  If there is
 * no memory for that, close the connection.
 */
static void
refuse(Conn *conn, uint16 code)
{
	Websocket  *ws = websocket_of(conn);

	if (wslay_event_queue_close(ws->events, code, NULL, 0) == WSLAY_ERR_NOMEM)
		conn_abort(conn);
	wslay_event_shutdown_read(ws->events);
}

/*
 * Stop processing input, and release the stream if no message is being sent.
 * Not to be called within a callback of wslay.
 */
void
websocket_hang_up(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);
	Stream	   *stream = ws->stream;

	drop_rest(conn);
	if (stream != NULL && ws->frame_left == 0)
	{
		ws->stream = NULL;
		stream_release(stream);
	}
	else if (stream != NULL)
		stream_handler->closed(stream);	/* its output is dropped later */
	read_on(conn);
	conn_touch(conn);
}

/* ---------- callbacks of wslay ---------- */

static ssize_t
give_bytes(wslay_event_context_ptr events, uint8_t *to, size_t size, int flags,
		   void *arg)
{
	Conn	   *conn = arg;
	Websocket  *ws = websocket_of(conn);
	size_t		n = Min(size, ws->in_len);

	if (n == 0 || conn->state == CONN_DEAD ||
		wslay_event_get_queued_msg_count(events) >= CONTROL_QUEUE_MAX)
	{
		wslay_event_set_error(events, WSLAY_ERR_WOULDBLOCK);
		return -1;
	}
	memcpy(to, ws->in, n);
	ws->in += n;
	ws->in_len -= n;
	return (ssize_t) n;
}

/*
 * The head of a frame has been received.  Two checks that wslay does not make:
 * a "close" frame must not contain half a code, and the length of a message
 * that it does not buffer is limited.
 */
static void
on_frame(wslay_event_context_ptr events,
		 const struct wslay_event_on_frame_recv_start_arg *frame, void *arg)
{
	Conn	   *conn = arg;
	Websocket  *ws = websocket_of(conn);

	ws->in_message = !wslay_is_ctrl_frame(frame->opcode);
	if (!ws->in_message)
	{
		if (frame->opcode == WSLAY_CONNECTION_CLOSE &&
			frame->payload_length == 1)
			refuse(conn, WSLAY_CODE_PROTOCOL_ERROR);
		return;
	}
	if (frame->opcode != WSLAY_CONTINUATION_FRAME)
		ws->message_len = 0;
	if (ws->message_len + frame->payload_length >
		stream_handler->websocket_max())
		refuse(conn, WSLAY_CODE_MESSAGE_TOO_BIG);
	else
		ws->message_len += frame->payload_length;
}

static void
on_bytes(wslay_event_context_ptr events,
		 const struct wslay_event_on_frame_recv_chunk_arg *chunk, void *arg)
{
	Websocket  *ws = websocket_of((Conn *) arg);

	if (ws->in_message && wslay_event_get_read_enabled(events) &&
		chunk->data_length > 0)
		stream_handler->body(ws->stream, chunk->data, chunk->data_length);
}

static void
on_message(wslay_event_context_ptr events,
		   const struct wslay_event_on_msg_recv_arg *message, void *arg)
{
	Websocket  *ws = websocket_of((Conn *) arg);

	if (!wslay_is_ctrl_frame(message->opcode) &&
		wslay_event_get_read_enabled(events))
		stream_handler->body(ws->stream, (const uint8 *) "\n", 1);
}

/* ---------- from the client ---------- */

static void
parse(Conn *conn, const uint8 *data, size_t len)
{
	Websocket  *ws = websocket_of(conn);
	int			rc;

	ws->in = data;
	ws->in_len = len;
	rc = wslay_event_recv(ws->events);
	data = ws->in;
	len = ws->in_len;
	ws->in = NULL;
	ws->in_len = 0;
	websocket_account(conn);
	if (conn->state == CONN_DEAD)
		return;
	if (rc == WSLAY_ERR_NOMEM)
	{
		conn_abort(conn);
		return;
	}
	ws->failed = rc != 0;
	if (!wslay_event_get_read_enabled(ws->events))
	{
		websocket_hang_up(conn);
		return;
	}
	if (len > 0)
		keep_rest(conn, data, len);
	if (ws->stream->in_bytes > QUEUE_HIGH_BYTES)
		conn->read_off = true;
	conn_touch(conn);
}

void
websocket_parse_rest(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);
	uint8	   *rest = ws->rest;
	size_t		len = ws->rest_len;

	ws->rest = NULL;
	ws->rest_len = 0;
	parse(conn, rest, len);
	conn_free(conn, rest);
	if (conn->state != CONN_DEAD)
		read_on(conn);
}

static bool
websocket_feed(Conn *conn, const uint8 *data, size_t len)
{
	Websocket  *ws = websocket_of(conn);

	if (!wslay_event_get_read_enabled(ws->events))
		return true;
	if (ws->rest_len > 0)
		keep_rest(conn, data, len);
	else
		parse(conn, data, len);
	return true;
}

static void
websocket_consumed(Stream *stream, size_t len)
{
	if (stream->conn->read_off)
		read_on(stream->conn);
}

/* ---------- life ---------- */

static void
timer_fires(Timer *timer)
{
	websocket_protocol.timeout((Conn *) ((char *) timer - offsetof(Conn,
																   timer)));
}

static void
free_websocket(Conn *conn, Websocket *ws)
{
	if (ws->events != NULL)
		wslay_event_context_free(ws->events);
	if (ws->frames != NULL)
		wslay_frame_context_free(ws->frames);
	conn_charge(conn, -(ssize_t) ws->held);
	conn_free(conn, ws->rest);
	conn_free(conn, ws);
}

bool
websocket_start(Conn *conn, Stream *stream, const Handshake *handshake)
{
	static const struct wslay_event_callbacks event_callbacks = {
		.recv_callback = give_bytes,
		.send_callback = websocket_send_event,
		.on_frame_recv_start_callback = on_frame,
		.on_frame_recv_chunk_callback = on_bytes,
		.on_msg_recv_callback = on_message
	};
	static const struct wslay_frame_callbacks frame_callbacks = {
		.send_callback = websocket_send_frame
	};
	Websocket  *ws = conn_realloc(conn, NULL, sizeof(Websocket));

	if (ws == NULL)
		return false;
	memset(ws, 0, sizeof(Websocket));
	if (wslay_event_context_server_init(&ws->events, &event_callbacks,
										conn) != 0)
		ws->events = NULL;
	if (wslay_frame_context_init(&ws->frames, &frame_callbacks, conn) != 0)
		ws->frames = NULL;
	if (ws->events == NULL || ws->frames == NULL ||
		!handshake_accept(handshake, ws->accept))
	{
		free_websocket(conn, ws);
		return false;
	}
	wslay_event_config_set_no_buffering(ws->events, 1);
	ws->stream = stream;
	ws->bearer = handshake->bearer;
	ws->close_code = WSLAY_CODE_NORMAL_CLOSURE;
	conn->protocol = &websocket_protocol;
	conn->session = ws;
	websocket_account(conn);
	timer_set(&conn->timer, clock_plus_ms(gateway_now, BODY_SILENCE_MS),
			  timer_fires);
	conn_touch(conn);
	return true;
}

/*
 * The client has shut down its side without a "close" frame: the connection is
 * over.
 */
static bool
websocket_eof(Conn *conn)
{
	return false;
}

static bool
websocket_at_rest(Conn *conn)
{
	return websocket_of(conn)->closed;
}

static size_t
websocket_waiting(Conn *conn)
{
	return websocket_of(conn)->rest_len + control_bytes(websocket_of(conn));
}

/*
 * Does the call still wait for the single message that it takes?
 */
static bool
waits_for_message(const Websocket *ws)
{
	const Stream *stream = ws->stream;

	return stream != NULL && stream->wants_body && !stream->endless_body;
}

static void
websocket_timeout(Conn *conn)
{
	if (!waits_for_message(websocket_of(conn)))
		return;
	if (clock_exceeds(conn->last_read, gateway_now, BODY_SILENCE_MS))
	{
		refuse(conn, WSLAY_CODE_POLICY_VIOLATION);
		websocket_hang_up(conn);
	}
	else
		timer_set(&conn->timer, clock_plus_ms(conn->last_read, BODY_SILENCE_MS),
				  timer_fires);
}

/*
 * The server stops.  Streaming calls have been ended already, and their last
 * message is on its way.  Other calls may still be answered, unless they wait
 * for the client.
 */
static void
websocket_drain(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);

	ws->close_code = WSLAY_CODE_GOING_AWAY;
	if (waits_for_message(ws))
	{
		refuse(conn, WSLAY_CODE_GOING_AWAY);
		websocket_hang_up(conn);
	}
	conn_touch(conn);
}

static void
websocket_end(Conn *conn)
{
	Websocket  *ws = websocket_of(conn);

	conn_release_streams(conn);
	free_websocket(conn, ws);
	conn->session = NULL;
}

static void
websocket_wake(Stream *stream)
{
}

static void
websocket_expect(Stream *stream, size_t len)
{
}

/*
 * There is no begin(): a connection starts with HTTP/1.1, see
 * websocket_start().
 */
const Protocol websocket_protocol = {
	.feed = websocket_feed,
	.eof = websocket_eof,
	.produce = websocket_produce,
	.at_rest = websocket_at_rest,
	.waiting = websocket_waiting,
	.timeout = websocket_timeout,
	.drain = websocket_drain,
	.end = websocket_end,
	.wake = websocket_wake,
	.consumed = websocket_consumed,
	.expect = websocket_expect
};
