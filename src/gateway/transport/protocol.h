/*-------------------------------------------------------------------------
 *
 * protocol.h
 *	  The interface between a connection and its protocol.
 *
 * The protocols are HTTP/1.1, HTTP/2 and WebSocket.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/protocol.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_PROTOCOL_H
#define PGQ_GATEWAY_PROTOCOL_H

typedef struct Conn Conn;
typedef struct Stream Stream;

/* None of these functions may raise an ERROR */
typedef struct Protocol
{
	bool		has_trailers;	/* an answer can end with trailers, which gRPC
								 * needs */

	/* Set up conn->session. False: no memory */
	bool		(*begin) (Conn *conn);
	/*
	 * Process input.  False: close the connection after sending what is queued.
	 */
	bool		(*feed) (Conn *conn, const uint8 *data, size_t len);

	/*
	 * The client has shut down its side (see conn->hung_up and conn->eof).
	 * False: close the connection now, as the client cannot be waiting for an
	 * answer.
	 */
	bool		(*eof) (Conn *conn);
	/* Put output into the out buffer.  False: close the connection now */
	bool		(*produce) (Conn *conn);
	/* Has everything been sent, so that a closing connection can be closed? */
	bool		(*at_rest) (Conn *conn);
	/*
	 * Bytes of the session's own buffers that wait for the client: the head of
	 * a request that it has not finished, requests that it has sent ahead, and
	 * frames that it has not read
	 */
	size_t		(*waiting) (Conn *conn);
	/* conn->timer has fired */
	void		(*timeout) (Conn *conn);
	/* The server stops: let the client know, and take no new requests */
	void		(*drain) (Conn *conn);
	/*
	 * The connection is being freed: release all streams, and free
	 * conn->session.
	 */
	void		(*end) (Conn *conn);

	/* A stream has new output, or its answer has ended */
	void		(*wake) (Stream *stream);
	/* The handler has taken len bytes of the request's body */
	void		(*consumed) (Stream *stream, size_t len);
	/* A message of len bytes is on its way: allow the client to send it */
	void		(*expect) (Stream *stream, size_t len);

	/*
	 * Cancel the stream if its client takes other answers, but not this one.
	 * Returns whether it did.  NULL if a connection has one stream at a time.
	 */
	bool		(*cancel_if_withheld) (Stream *stream);
} Protocol;

/*
 * Limits for protocols without flow control of their own.  When the messages
 * that wait for the handler exceed QUEUE_HIGH_BYTES, the socket is not read
 * until they have fallen to QUEUE_LOW_BYTES.
 */
#define QUEUE_HIGH_BYTES	(64 * 1024)
#define QUEUE_LOW_BYTES		(16 * 1024)

/* How long a client may pause within the body of a request */
#define BODY_SILENCE_MS		60000

/*
 * Headers for browsers, with etcd's values.  They are in every answer to a web
 * page whose origin is allowed, except in gRPC's.
 */
#define CORS_METHODS		"POST, GET, OPTIONS, PUT, DELETE"
#define CORS_HEADERS		"accept, content-type, authorization"

#endif							/* PGQ_GATEWAY_PROTOCOL_H */
