/*-------------------------------------------------------------------------
 *
 * websocket_int.h
 *	  Declarations shared by the WebSocket files.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/websocket_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_WEBSOCKET_INT_H
#define PGQ_GATEWAY_WEBSOCKET_INT_H

#include <wslay/wslay.h>

#include "gateway/transport/conn.h"
#include "gateway/transport/stream.h"
#include "gateway/http/websocket.h"

typedef struct Websocket
{
	wslay_event_context_ptr events;	/* wslay's state for frames from the client,
									 * and for control frames to it */
	wslay_frame_context_ptr frames;	/* wslay's state for messages to the client,
									 * and for the "close" frame after events
									 * has failed */
	Stream	   *stream;			/* NULL after it was released */
	size_t		held;			/* bytes of wslay that are counted */

	/* From the client */
	const uint8 *in;			/* input that is being parsed */
	size_t		in_len;
	uint8	   *rest;			/* input not parsed yet */
	size_t		rest_len;
	size_t		message_len;	/* length of the message that is being received,
								 * as far as its frames have announced it */
	bool		in_message;		/* the current frame is part of a message, not a
								 * control frame */

	/* To the client */
	char		accept[WEBSOCKET_ACCEPT_LEN + 1];	/* reply to the client's
													 * key */
	bool		bearer;
	bool		head_sent;
	bool		goes_on;		/* the message goes on in the next frame */
	uint8		frame_opcode;
	size_t		frame_len;		/* length of the frame that is being sent */
	size_t		frame_left;		/* bytes of it not taken from the stream yet */
	bool		line_end;		/* a newline follows it in the stream, which is
								 * not sent */
	uint16		close_code;		/* code to close with when the answer is
								 * complete */
	bool		failed;			/* a protocol error: only a "close" frame with
								 * code 1002 may still be sent */
	bool		closed;			/* a "close" frame has been sent */
} Websocket;

static inline Websocket *
websocket_of(Conn *conn)
{
	return (Websocket *) conn->session;
}

/* ---- websocket.c ---- */

/*
 * Stop processing input.  Drop all output that is queued for the client,
 * except the message that is being sent.  Not to be called within a callback
 * of wslay.
 */
extern void websocket_hang_up(Conn *conn);

/* Parse the input that was kept in rest */
extern void websocket_parse_rest(Conn *conn);

/* Count what wslay holds again, after the queue of control frames changed */
extern void websocket_account(Conn *conn);

/* ---- websocket_send.c ---- */

/* Callbacks of wslay that write into the out buffer */
extern ssize_t websocket_send_event(wslay_event_context_ptr events,
									const uint8_t *data, size_t len,
									int flags, void *arg);
extern ssize_t websocket_send_frame(const uint8_t *data, size_t len, int flags,
									void *arg);

extern bool websocket_produce(Conn *conn);

#endif							/* PGQ_GATEWAY_WEBSOCKET_INT_H */
