/*-------------------------------------------------------------------------
 *
 * http2_int.h
 *	  Declarations shared by the HTTP/2 files.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http2_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HTTP2_INT_H
#define PGQ_GATEWAY_HTTP2_INT_H

#include <nghttp2/nghttp2.h>

#include "util/clock.h"
#include "gateway/transport/conn.h"
#include "gateway/http/http2.h"
#include "gateway/transport/stream.h"

/*
 * Flow control windows in bytes: HTTP/2's default for a stream, and a
 * connection's, which must not limit what its streams may send.
 */
#define STREAM_WINDOW			65535
#define CONNECTION_WINDOW		(16 * 1024 * 1024)

typedef struct Http2
{
	nghttp2_session *ng;
	bool		in_head;		/* a header block is being received */
	size_t		before_head;	/* conn->allocated when it began */
	uint32		streams;
	size_t		reserved;		/* bytes granted to large messages */
	dlist_head	waiting;		/* streams that wait for a grant */
	ClockTime	last_ping;
	int			strikes;
	int64		visits;			/* see count_visits() */
	ClockTime	visits_since;
	bool		sent_since_ping;
	bool		pinged;			/* our ping has not been answered yet */
	bool		going;			/* GOAWAY has been sent */
} Http2;

static inline Http2 *
http2_of(Conn *conn)
{
	return (Http2 *) conn->session;
}

/* ---- http2_window.c ---- */

extern void http2_expect(Stream *stream, size_t len);
extern void http2_consumed(Stream *stream, size_t len);

/*
 * Take back the extra window of a stream.  alive: the stream goes on, so the
 * client must be told.
 */
extern void http2_give_back(Http2 *http2, Stream *stream, bool alive);

/* ---- http2_send.c: callbacks of nghttp2, and Protocol.wake ---- */

extern ssize_t http2_on_send(nghttp2_session *ng, const uint8_t *data,
							 size_t len, int flags, void *arg);
extern int	http2_on_send_data(nghttp2_session *ng, nghttp2_frame *frame,
							   const uint8_t *head,
							   size_t len, nghttp2_data_source *source,
							   void *arg);
extern int	http2_on_frame_sent(nghttp2_session *ng, const nghttp2_frame *frame,
								void *arg);
extern void http2_wake(Stream *stream);
extern bool http2_cancel_if_withheld(Stream *stream);

/* A frame of so many bytes has come after the answer to its request */
extern void http2_count_dropped(Stream *stream, size_t len);

#endif							/* PGQ_GATEWAY_HTTP2_INT_H */
