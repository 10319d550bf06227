/*-------------------------------------------------------------------------
 *
 * http1_int.h
 *	  Declarations shared by the HTTP/1.1 files.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http1_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HTTP1_INT_H
#define PGQ_GATEWAY_HTTP1_INT_H

#ifdef USE_HTTP_PARSER
#include "gateway/http/old_parser.h"
#else
#include <llhttp.h>
#endif

#include "gateway/transport/conn.h"
#include "gateway/http/http1.h"
#include "gateway/transport/stream.h"
#include "gateway/http/websocket.h"

#define HEADER_NAME_MAX		64

typedef struct Http1
{
	llhttp_t	parser;
	Stream	   *stream;			/* NULL between requests */
	char		name[HEADER_NAME_MAX];
	uint32		name_len;		/* HEADER_NAME_MAX: the name is too long, and
								 * the header is ignored */
	char	   *text;			/* the URL or the value of a header, so far */
	uint32		text_len;
	uint32		text_size;
	size_t		framing;		/* bytes since the last that were of a body */
	bool		after_cr;		/* the last byte that was parsed is CR */
	bool		head_complete;
	bool		expects_continue;
	bool		complete;		/* the request has been read completely */
	bool		answered;		/* the answer is completely in the out buffer */
	bool		keep_alive;
	bool		old;			/* HTTP/1.0 or older */
	bool		broken;			/* a syntax error: no further input is parsed */
	bool		chunked;
	size_t		chunk_left;
	Handshake	handshake;		/* headers that ask for a WebSocket */
	uint8	   *rest;			/* input not parsed yet */
	size_t		rest_len;
} Http1;

static inline Http1 *
http1_of(Conn *conn)
{
	return (Http1 *) conn->session;
}

extern bool http1_put(Conn *conn, const char *text, size_t len);
extern bool http1_produce(Conn *conn);
extern void http1_next_request(Conn *conn);

#endif							/* PGQ_GATEWAY_HTTP1_INT_H */
