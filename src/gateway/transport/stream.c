/*-------------------------------------------------------------------------
 *
 * stream.c
 *	  Streams: one request of a client and its answer.
 *
 * Two parties use a stream: the protocol, until everything is sent or the
 * client has gone, and the handler, until it has finished with the request.
 * The last one to finish frees it.
 *
 * Most of this runs within callbacks of libraries, so nothing here may raise
 * an ERROR.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/stream.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "gateway/memory/congestion.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stream.h"
#include "member/trust/client_identity.h"

const StreamHandler *stream_handler;

/* ---------- memory ---------- */

/*
 * Count n bytes (negative: subtract) that only this stream holds.
 */
void
stream_hold(Stream *stream, ssize_t n)
{
	conn_charge(stream->conn, n);
}

/*
 * Count memory that belongs to the stream until it is freed.
 */
void
stream_keep(Stream *stream, ssize_t n)
{
	stream->held += n;
	stream_hold(stream, n);
}

void
stream_hold_shared(Stream *stream, size_t size)
{
	conn_hold(stream->conn, (ssize_t) size - (ssize_t) stream->shared);
	stream->shared = size;
}

void
stream_wait(Stream *stream, ssize_t n)
{
	if (stream->conn == NULL)
		return;
	stream->waiting += n;
	conn_wait(stream->conn, n);
}

/* ---------- life ---------- */

Stream *
stream_new(Conn *conn, int32 id)
{
	Stream	   *stream = calloc(1, stream_handler->size);

	if (stream == NULL)
		return NULL;
	stream->conn = conn;
	stream->host = conn->host;
	stream->id = id;
	stream->content_length = -1;
	dlist_push_tail(&conn->streams, &stream->conn_node);
	conn_stir(conn);
	stream_keep(stream, stream_handler->size);
	return stream;
}

/*
 * The protocol has finished with the stream.
 */
void
stream_release(Stream *stream)
{
	stream_unschedule(stream);
	timer_clear(&stream->drop_timer);
	stream_free_input(stream);
	stream_free_output(stream);
	claim_release(stream);
	congestion_forget(stream);
	conn_hold(stream->conn, -(ssize_t) (stream->held + stream->shared));
	stream->shared = 0;
	stream_wait(stream, -(ssize_t) stream->waiting);
	dlist_delete(&stream->conn_node);
	if (stream->requested)
		stream->conn->requests--;
	conn_settle(stream->conn);
	stream->conn = NULL;
	stream_handler->released(stream);
}

/*
 * The handler has finished with the stream too: free it.
 */
void
stream_free(Stream *stream)
{
	Assert(stream->conn == NULL);
	stream_free_input(stream);
	stream_free_output(stream);
	stream_hold(stream, -(ssize_t) stream->held);
	free(stream);
}

/*
 * There is no memory to go on with the stream.
 *
 * Close the connection, with all of its streams: an answer to the client would
 * need memory too, and closing frees some.
 */
void
stream_break(Stream *stream)
{
	if (stream->conn != NULL)
		conn_abort(stream->conn);
}

/* ---------- the connection ---------- */

bool
stream_has_trailers(const Stream *stream)
{
	return stream->conn->protocol->has_trailers;
}

bool
stream_is_encrypted(const Stream *stream)
{
	return stream->conn->tls != NULL;
}

bool
stream_is_unix(const Stream *stream)
{
	return stream->conn->is_unix;
}

Purpose
stream_purpose(const Stream *stream)
{
	return stream->conn->purpose;
}

const char *
stream_peer_user(const Stream *stream)
{
	return stream->conn->peer_user;
}

const char *
stream_peer_name(const Stream *stream)
{
	if (stream->conn == NULL)
		return NULL;
	return stream->conn->peer_user != NULL ? stream->conn->peer_user :
		stream->conn->host_text;
}

void
stream_count_client(Stream *stream)
{
	KnownClient client;

	if (likely(stream->conn->ticket != 0))
		return;
	client = client_identify(stream->conn->poll.fd, NULL, false);
	stream->conn->ticket = clients_enter(&client);
}

const void *
stream_client(const Stream *stream)
{
	return stream->conn == NULL ? NULL : stream->conn->address;
}

void
stream_set_application(Stream *stream, Application application)
{
	stream->claim.application = application;
	if (stream->conn != NULL && stream->conn->application != application)
		conn_set_application(stream->conn, application);
}

void
stream_note_failure(Stream *stream)
{
	if (stream->conn != NULL)
		stream->conn->failed_at = gateway_now;
}

ClockTime
stream_last_failure(const Stream *stream)
{
	return stream->conn == NULL ? 0 : stream->conn->failed_at;
}

/* ---------- the request ---------- */

HttpMethod
http_method_of(const char *value, size_t len)
{
	static const struct
	{
		const char *name;
		HttpMethod	method;
	}			methods[] = {
		{"POST", HTTP_METHOD_POST}, {"GET", HTTP_METHOD_GET},
		{"HEAD", HTTP_METHOD_HEAD}, {"OPTIONS", HTTP_METHOD_OPTIONS}
	};
	size_t		i;

	for (i = 0; i < lengthof(methods); i++)
	{
		if (bytes_are(value, len, methods[i].name))
			return methods[i].method;
	}
	return HTTP_METHOD_OTHER;
}

void
stream_header(Stream *stream, const char *name, size_t name_len,
			  const char *value, size_t value_len)
{
	/* HTTP/2 counts 32 extra bytes for each header */
	stream->header_bytes += name_len + value_len + 32;
	stream->header_count++;
	if (stream->header_bytes > HEADERS_MAX_BYTES ||
		stream->header_count > HEADERS_MAX_NUMBER)
		stream->head_too_large = true;
	else if (bytes_are(name, name_len, ":method"))
		stream->http_method = http_method_of(value, value_len);
	else
		stream_handler->header(stream, name, name_len, value, value_len);
}

void
stream_head_end(Stream *stream)
{
	stream->requested = true;
	stream->conn->requests++;
	conn_settle(stream->conn);
	stream_handler->head_complete(stream);
}

void
stream_body_end(Stream *stream)
{
	stream->half_closed = true;
	stream_handler->body_complete(stream);
}
