/*-------------------------------------------------------------------------
 *
 * websocket.h
 *	  WebSockets: the interface for HTTP/1.1.
 *
 * websocket_handshake.c checks an HTTP/1.1 request that asks for a WebSocket.
 * If it is accepted, the connection uses the protocol in websocket.c from then
 * on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/websocket.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_WEBSOCKET_H
#define PGQ_GATEWAY_WEBSOCKET_H

#include "gateway/transport/protocol.h"

/*
 * Lengths in base64 of the client's key (16 bytes) and the server's reply to
 * it (20 bytes).
 */
#define WEBSOCKET_KEY_LEN		24
#define WEBSOCKET_ACCEPT_LEN	28

/* What the headers of a request say about a WebSocket */
typedef struct Handshake
{
	bool		wanted;			/* the header Upgrade contains "websocket" */
	bool		version_right;	/* the client offers version 13 */
	uint8		keys;			/* number of headers with a key */
	bool		protocol_seen;	/* a header with subprotocols has been
								 * processed */
	bool		bearer;			/* the client offers the subprotocol "Bearer" */
	bool		token_is_cookie;	/* token is from a cookie, which takes
									 * precedence */
	bool		refused;
	bool		accepted;
	char		key[WEBSOCKET_KEY_LEN + 1]; /* empty: its length is wrong */
	char	   *token;			/* from conn_realloc(), or NULL */
} Handshake;

/* ---- websocket_handshake.c ---- */

/*
 * Process a header of the request; the name is in lower case.  False: no
 * memory.
 */
extern bool handshake_header(Conn *conn, Handshake *handshake,
							 const char *name, size_t name_len,
							 const char *value, size_t value_len);

/*
 * The HTTP status to refuse the handshake with, or 0 if it is valid.  get: the
 * method is GET.  old: the HTTP version is not 1.1.
 */
extern int	handshake_refusal(const Handshake *handshake, bool get, bool old,
							  bool has_body);

/*
 * Compute the reply to the client's key: WEBSOCKET_ACCEPT_LEN characters and a
 * NUL.  False: OpenSSL failed.
 */
extern bool handshake_accept(const Handshake *handshake, char *accept);

/* Clear the struct for the next request, and free its token */
extern void handshake_reset(Conn *conn, Handshake *handshake);

/* ---- websocket.c ---- */

extern const Protocol websocket_protocol;

/*
 * Turn a connection into a WebSocket, which takes over its only stream.  The
 * handler has already processed the head of the request.  The caller frees the
 * previous conn->session.  False: no memory, and nothing has changed.
 */
extern bool websocket_start(Conn *conn, Stream *stream,
							const Handshake *handshake);

#endif							/* PGQ_GATEWAY_WEBSOCKET_H */
