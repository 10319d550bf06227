/*-------------------------------------------------------------------------
 *
 * http2.c
 *	  HTTP/2: sessions and requests, on nghttp2.
 *
 * nghttp2 does no I/O.  It parses the bytes that it is given, and writes
 * frames into the connection's out buffer.  DATA frames are assembled there
 * directly from the bytes queued in the stream.
 *
 * Protection against floods: nghttp2 closes connections that send too many
 * resets, settings, unread pings or continuation frames.  This file limits
 * pings by gRPC's rules.  A client that does not read the answers to its
 * frames is not read from either, and is closed in the end (conn.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http2.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/http/http2_int.h"
#include "settings/settings.h"

/* Limits for stream resets by the client: burst, and rate per second */
#define RESET_BURST				10000
#define RESETS_PER_SECOND		1000

/* Number of early pings that a connection may send before it is closed */
#define PING_STRIKES			2
#define PING_WITHOUT_CALL_MS	(2 * 3600 * 1000)

/*
 * Stop reading when more frames than this are queued for sending, and resume
 * below the lower limit.
 */
#define QUEUE_HIGH				20000
#define QUEUE_LOW				5000

/* How many streams the frames of a client may make nghttp2 visit in a second */
#define VISITS_PER_SECOND	500000

/* What such a frame takes, roughly */
#define FRAME_BYTES				160

/* How long a connection may stay open after GOAWAY */
#define GOAWAY_GRACE_MS			10000

static nghttp2_session_callbacks *callbacks;
static nghttp2_option *options;

/* NULL unless the library that is loaded has it: nghttp2 after 1.70 */
extern void nghttp2_option_set_max_outbound_queue_size(nghttp2_option *option,
													   size_t val)
			__attribute__((weak));

/* The same for nghttp2 1.57, and older ones to which a distribution added it */
extern void nghttp2_option_set_stream_reset_rate_limit(nghttp2_option *option,
													   uint64_t burst,
													   uint64_t rate)
			__attribute__((weak));

/* ---------- what comes ---------- */

/*
 * For some frames of a few bytes, nghttp2 visits all streams of the connection.
 * Count such a frame.  Returns the result for a callback, which closes the
 * connection if there were too many.
 */
static int
count_visits(Http2 *http2)
{
	if (clock_exceeds(http2->visits_since, gateway_now, 1000))
	{
		http2->visits_since = gateway_now;
		http2->visits = 0;
	}
	http2->visits += http2->streams;
	return http2->visits > VISITS_PER_SECOND ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static int
on_begin_frame(nghttp2_session *ng, const nghttp2_frame_hd *head, void *arg)
{
	if (head->type == NGHTTP2_SETTINGS || head->type == NGHTTP2_GOAWAY ||
		head->type == NGHTTP2_PRIORITY)
		return count_visits(http2_of((Conn *) arg));
	return 0;
}

static int
on_begin_headers(nghttp2_session *ng, const nghttp2_frame *frame, void *arg)
{
	Conn	   *conn = arg;
	Stream	   *stream;

	http2_of(conn)->in_head = true;
	http2_of(conn)->before_head = conn->allocated;
	if (frame->hd.type != NGHTTP2_HEADERS ||
		frame->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	if ((frame->headers.pri_spec.exclusive ||
		 frame->headers.pri_spec.stream_id != 0) &&
		count_visits(http2_of(conn)) != 0)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	stream = stream_new(conn, frame->hd.stream_id);
	if (stream == NULL)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	http2_of(conn)->streams++;
	nghttp2_session_set_stream_user_data(ng, frame->hd.stream_id, stream);
	return 0;
}

static int
on_header(nghttp2_session *ng, const nghttp2_frame *frame, const uint8_t *name,
		  size_t name_len,
		  const uint8_t *value, size_t value_len, uint8_t flags, void *arg)
{
	Stream	   *stream;

	if (frame->hd.type != NGHTTP2_HEADERS ||
		frame->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	stream = nghttp2_session_get_stream_user_data(ng, frame->hd.stream_id);
	if (stream != NULL)
		stream_header(stream, (const char *) name, name_len,
					  (const char *) value, value_len);
	return 0;
}

static int
on_data_chunk(nghttp2_session *ng, uint8_t flags, int32_t stream_id,
			  const uint8_t *data, size_t len, void *arg)
{
	Stream	   *stream = nghttp2_session_get_stream_user_data(ng, stream_id);

	(void) nghttp2_session_consume_connection(ng, len);
	if (stream == NULL)
		return 0;
	stream_handler->body(stream, data, len);
	return 0;
}

/*
 * Handle a ping.  As in gRPC, a client that pings too often is disconnected.
 */
static void
take_ping(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);
	ClockTime	now = gateway_now;
	int			min_ms = http2->streams > 0 ? setting_grpc_keepalive_min_time :
		PING_WITHOUT_CALL_MS;

	if (http2->sent_since_ping)
	{
		/* data was sent since the last ping: reset the count */
		http2->sent_since_ping = false;
		http2->strikes = 0;
	}
	else if (!clock_exceeds(http2->last_ping, now, min_ms))
		http2->strikes++;
	http2->last_ping = now;
	if (http2->strikes > PING_STRIKES)
	{
		static const char text[] = "too_many_pings";

		(void) nghttp2_submit_goaway(http2->ng, NGHTTP2_FLAG_NONE,
									 nghttp2_session_get_last_proc_stream_id(http2->ng),
									 NGHTTP2_ENHANCE_YOUR_CALM,
									 (const uint8_t *) text, sizeof(text) - 1);
		conn_close(conn);
	}
}

static int
on_frame(nghttp2_session *ng, const nghttp2_frame *frame, void *arg)
{
	Conn	   *conn = arg;
	Stream	   *stream;

	http2_of(conn)->in_head = false;
	switch (frame->hd.type)
	{
		case NGHTTP2_HEADERS:
		case NGHTTP2_DATA:
			stream = nghttp2_session_get_stream_user_data(ng,
														  frame->hd.stream_id);
			if (stream == NULL)
				break;
			if (frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
				stream->half_closed = true;	/* before the handler needs it */
			else if (stream->may_drop > 0)
				http2_count_dropped(stream, frame->hd.length);
			if (frame->hd.type == NGHTTP2_HEADERS &&
				frame->headers.cat == NGHTTP2_HCAT_REQUEST)
				stream_head_end(stream);
			if (frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
				stream_body_end(stream);
			break;
		case NGHTTP2_PING:
			if (frame->hd.flags & NGHTTP2_FLAG_ACK)
				http2_of(conn)->pinged = false;
			else
				take_ping(conn);
			break;
		default:
			break;
	}
	return 0;
}

static int
on_stream_close(nghttp2_session *ng, int32_t stream_id, uint32_t error_code,
				void *arg)
{
	Conn	   *conn = arg;
	Stream	   *stream = nghttp2_session_get_stream_user_data(ng, stream_id);

	if (stream == NULL)
		return 0;
	nghttp2_session_set_stream_user_data(ng, stream_id, NULL);
	http2_give_back(http2_of(conn), stream, false);
	http2_of(conn)->streams--;
	stream_release(stream);
	return 0;
}

/* ---------- memory ---------- */

static void *
allocate(size_t size, void *conn)
{
	return conn_realloc(conn, NULL, size);
}

static void *
allocate_zeroed(size_t n, size_t size, void *conn)
{
	void	   *block = conn_realloc(conn, NULL, n * size);

	return block == NULL ? NULL : memset(block, 0, n * size);
}

static void *
reallocate(void *block, size_t size, void *conn)
{
	return conn_realloc(conn, block, size);
}

static void
release(void *block, void *conn)
{
	conn_free(conn, block);
}

static size_t
http2_waiting(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);
	size_t		waiting = FRAME_BYTES *
		nghttp2_session_get_outbound_queue_size(http2->ng);

	if (http2->in_head && conn->allocated > http2->before_head)
		waiting += conn->allocated - http2->before_head;
	return waiting;
}

/* ---------- life ---------- */

static bool
make_callbacks(void)
{
	if (callbacks != NULL)
		return true;
	if (nghttp2_session_callbacks_new(&callbacks) != 0)
	{
		callbacks = NULL;
		return false;
	}
	if (nghttp2_option_new(&options) != 0)
	{
		nghttp2_session_callbacks_del(callbacks);
		callbacks = NULL;
		return false;
	}
	nghttp2_session_callbacks_set_send_callback(callbacks, http2_on_send);
	nghttp2_session_callbacks_set_send_data_callback(callbacks,
													 http2_on_send_data);
	nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks,
															on_begin_headers);
	nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks,
														  on_begin_frame);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
															  on_data_chunk);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks,
														   on_stream_close);
	nghttp2_session_callbacks_set_on_frame_send_callback(callbacks,
														 http2_on_frame_sent);

	nghttp2_option_set_no_auto_window_update(options, 1);

	/* nghttp2 would reject the :authority that etcd's clients send */
	nghttp2_option_set_no_http_messaging(options, 1);
	nghttp2_option_set_no_closed_streams(options, 1);
	if (nghttp2_option_set_stream_reset_rate_limit != NULL)
		nghttp2_option_set_stream_reset_rate_limit(options, RESET_BURST,
												   RESETS_PER_SECOND);

	/* nghttp2 would end a connection where QUEUE_HIGH only stops reading it */
	if (nghttp2_option_set_max_outbound_queue_size != NULL)
		nghttp2_option_set_max_outbound_queue_size(options, SIZE_MAX);
	return true;
}

/*
 * (Re)start the timer for keepalive pings.
 */
static void
set_timer(Conn *conn);

static void
http2_timer_fires(Timer *timer)
{
	Conn	   *conn = (Conn *) ((char *) timer - offsetof(Conn, timer));

	conn->protocol->timeout(conn);
}

static void
set_timer(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);
	int64		seconds = http2->pinged ? setting_grpc_keepalive_timeout :
		setting_grpc_keepalive_interval;

	if (!http2->pinged && setting_grpc_keepalive_interval == 0)
		return;
	timer_set(&conn->timer, clock_plus_ms(http2->pinged ? gateway_now :
										  conn->last_read, seconds * 1000),
			  http2_timer_fires);
}

static void
http2_timeout(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);

	if (http2->going || http2->pinged)
	{
		conn_abort(conn);
		return;
	}
	if (clock_exceeds(conn->last_read, gateway_now,
					  setting_grpc_keepalive_interval * 1000))
	{
		(void) nghttp2_submit_ping(http2->ng, NGHTTP2_FLAG_NONE, NULL);
		http2->pinged = true;
		conn_touch(conn);
	}
	set_timer(conn);
}

static bool
http2_begin(Conn *conn)
{
	Http2	   *http2;
	nghttp2_settings_entry settings[] = {
		{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
			setting_max_concurrent_streams},
		{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HEADERS_MAX_BYTES}
	};
	nghttp2_mem memory = {conn, allocate, release, allocate_zeroed, reallocate};

	if (!make_callbacks())
		return false;
	http2 = conn_realloc(conn, NULL, sizeof(Http2));
	if (http2 == NULL)
		return false;
	memset(http2, 0, sizeof(Http2));
	dlist_init(&http2->waiting);
	if (nghttp2_session_server_new3(&http2->ng, callbacks, conn, options,
									&memory) != 0)
	{
		conn_free(conn, http2);
		return false;
	}
	conn->session = http2;
	if (nghttp2_submit_settings(http2->ng, NGHTTP2_FLAG_NONE, settings,
								lengthof(settings)) != 0 ||
		nghttp2_session_set_local_window_size(http2->ng, NGHTTP2_FLAG_NONE, 0,
											  CONNECTION_WINDOW) != 0)
		return false;
	set_timer(conn);
	return true;
}

static bool
http2_feed(Conn *conn, const uint8 *data, size_t len)
{
	Http2	   *http2 = http2_of(conn);
	ssize_t		n = nghttp2_session_mem_recv(http2->ng, data, len);

	if (nghttp2_session_get_outbound_queue_size(http2->ng) > QUEUE_HIGH)
		conn->read_off = true;
	return n >= 0;
}

static bool
http2_produce(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);

	if (nghttp2_session_send(http2->ng) != 0)
		return false;
	if (conn->read_off &&
		nghttp2_session_get_outbound_queue_size(http2->ng) < QUEUE_LOW)
		conn_read_on(conn);
	if (!nghttp2_session_want_read(http2->ng) &&
		!nghttp2_session_want_write(http2->ng))
		conn_close(conn);
	return true;
}

static bool
http2_at_rest(Conn *conn)
{
	return !nghttp2_session_want_write(http2_of(conn)->ng);
}

/*
 * An HTTP/2 client that has shut down its side can neither acknowledge frames
 * nor open windows, so the connection is closed.
 */
static bool
http2_eof(Conn *conn)
{
	return false;
}

/*
 * The server stops: refuse new calls, and let the present ones end.
 */
static void
http2_drain(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);

	if (http2->going)
		return;
	http2->going = true;
	(void) nghttp2_submit_goaway(http2->ng, NGHTTP2_FLAG_NONE,
								 nghttp2_session_get_last_proc_stream_id(http2->ng),
								 NGHTTP2_NO_ERROR, NULL, 0);
	timer_set(&conn->timer, clock_plus_ms(gateway_now, GOAWAY_GRACE_MS),
			  http2_timer_fires);
	conn_touch(conn);
}

static void
http2_end(Conn *conn)
{
	Http2	   *http2 = http2_of(conn);

	if (http2 == NULL)
		return;
	/* nghttp2_session_del() does not call on_stream_close() */
	dlist_init(&http2->waiting);
	conn_release_streams(conn);
	nghttp2_session_del(http2->ng);
	conn_free(conn, http2);
	conn->session = NULL;
}

const Protocol http2_protocol = {
	.has_trailers = true,
	.begin = http2_begin,
	.feed = http2_feed,
	.eof = http2_eof,
	.produce = http2_produce,
	.at_rest = http2_at_rest,
	.waiting = http2_waiting,
	.timeout = http2_timeout,
	.drain = http2_drain,
	.end = http2_end,
	.wake = http2_wake,
	.consumed = http2_consumed,
	.expect = http2_expect,
	.cancel_if_withheld = http2_cancel_if_withheld
};
