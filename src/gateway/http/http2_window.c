/*-------------------------------------------------------------------------
 *
 * http2_window.c
 *	  HTTP/2: flow control of requests.
 *
 * Input is removed from the connection's window at once, because the windows
 * of the streams already limit how much is held.  The window of a stream opens
 * again as the service takes the messages.
 *
 * A message that is larger than the usual window could never arrive
 * completely.  So when its length is known, the stream's window is enlarged by
 * that length, as far as the budget of a connection allows.  Other large
 * messages wait in a queue.  A stream that got its grant can always complete
 * its message, so there is no deadlock.  A write keeps its grant until it is
 * answered, so the writes that cannot be carried out yet stay with the client.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http2_window.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/http/http2_int.h"

static void
grant(Http2 *http2, Stream *stream)
{
	stream->reserved = stream->partial_want;
	http2->reserved += stream->reserved;
	(void) nghttp2_session_set_local_window_size(http2->ng, NGHTTP2_FLAG_NONE,
												 stream->id,
												 (int32) (stream->reserved +
														  STREAM_WINDOW));
}

static bool
fits_budget(const Http2 *http2, const Stream *stream)
{
	return http2->reserved == 0 ||
		http2->reserved + stream->partial_want <= budget_of_requests();
}

static void
grant_next(Http2 *http2)
{
	while (!dlist_is_empty(&http2->waiting))
	{
		Stream	   *stream = dlist_head_element(Stream, room_node,
												&http2->waiting);

		if (!fits_budget(http2, stream))
			break;
		dlist_delete(&stream->room_node);
		stream->waits_for_room = false;
		grant(http2, stream);
	}
}

/*
 * The large message has been taken, or the stream has ended: take back its
 * grant, and grant the next ones in the queue.  If the stream is alive, its
 * window shrinks to the usual size.
 */
void
http2_give_back(Http2 *http2, Stream *stream, bool alive)
{
	if (stream->waits_for_room)
	{
		dlist_delete(&stream->room_node);
		stream->waits_for_room = false;
	}
	if (stream->reserved == 0)
		return;
	http2->reserved -= stream->reserved;
	stream->reserved = 0;
	if (alive)
		(void) nghttp2_session_set_local_window_size(http2->ng,
													 NGHTTP2_FLAG_NONE,
													 stream->id, STREAM_WINDOW);
	grant_next(http2);
}

/*
 * Protocol.expect: a message of len bytes is on its way.
 */
void
http2_expect(Stream *stream, size_t len)
{
	Http2	   *http2 = http2_of(stream->conn);

	if (len <= STREAM_WINDOW || stream->half_closed || stream->reserved > 0 ||
		stream->waits_for_room)
		return;
	if (dlist_is_empty(&http2->waiting) && fits_budget(http2, stream))
		grant(http2, stream);
	else
	{
		dlist_push_tail(&http2->waiting, &stream->room_node);
		stream->waits_for_room = true;
	}
}

/*
 * Protocol.consumed: the handler has taken len bytes of the body.
 */
void
http2_consumed(Stream *stream, size_t len)
{
	Http2	   *http2 = http2_of(stream->conn);

	if (!stream->brief)
		http2_give_back(http2, stream, !stream->half_closed);
	if (stream->half_closed)
		return;
	(void) nghttp2_session_consume_stream(http2->ng, stream->id, len);
	if (stream->partial_want > 0)
		http2_expect(stream, stream->partial_want);
	conn_touch(stream->conn);
}
