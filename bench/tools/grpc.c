/*-------------------------------------------------------------------------
 *
 * grpc.c
 *	  A client of gRPC over cleartext HTTP/2.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/grpc.c
 *
 *-------------------------------------------------------------------------
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <nghttp2/nghttp2.h>

#include "grpc.h"

#define WINDOW			(64 * 1024 * 1024)
#define MAX_CONNECTIONS 10016

/* Before each message: a flag for compression, and the length */
#define PREFIX_SIZE		5

struct Connection
{
	nghttp2_session *session;
	Connection *next_to_flush;
	Bytes		unsent;
	int			fd;
	bool		awaits_room;	/* in the socket, for what is unsent */
	bool		is_to_flush;
};

typedef enum CallKind
{
	UNARY,
	UNCHECKED,					/* unary; answer and status are dropped */
	STREAM,						/* must not end */
	ENDING_STREAM				/* its end is an answer whose data is NULL */
} CallKind;

struct Call
{
	Connection *connection;
	int32_t		id;
	CallKind	kind;
	const char *method;
	Bytes		out;
	size_t		sent;
	Bytes		in;
	bool		is_ok;
	char		error[200];
	TakeAnswer	take;
	void	   *arg;
};

static Connection connections[MAX_CONNECTIONS];
static int	nconnections;
static int	in_flight;
static int	epoll_fd = -1;

/* Those that may have frames to send, so that idle connections cost nothing */
static Connection *to_flush;

/* The messages for the next call, and where the last of them begins */
static Bytes request;
static size_t request_start;

static bool
is_stream(CallKind kind)
{
	return kind == STREAM || kind == ENDING_STREAM;
}

static void
flush_later(Connection *connection)
{
	if (connection->is_to_flush)
		return;
	connection->is_to_flush = true;
	connection->next_to_flush = to_flush;
	to_flush = connection;
}

static void
tell_epoll(Connection *connection, int operation)
{
	struct epoll_event event = {.data.ptr = connection,
	.events = EPOLLIN | (connection->awaits_room ? EPOLLOUT : 0)};

	if (epoll_fd < 0)
		epoll_fd = epoll_create1(0);
	if (epoll_ctl(epoll_fd, operation, connection->fd, &event) != 0)
		fail("epoll_ctl", strerror(errno));
}

static void
begin_message(void)
{
	request_start = request.len;
	append(&request, "\0\0\0\0", PREFIX_SIZE);
}

static void
end_message(void)
{
	uint32_t	len = htonl(request.len - request_start - PREFIX_SIZE);

	memcpy(request.data + request_start + 1, &len, sizeof(len));
}

Bytes *
new_request(void)
{
	request.len = 0;
	begin_message();
	return &request;
}

/* Begin a further message for the same stream. */
void
next_request(void)
{
	end_message();
	begin_message();
}

/* Take the first message, if all of it is there. */
static bool
next_message(Slice *rest, Slice *message)
{
	uint32_t	len;

	if (rest->len < PREFIX_SIZE)
		return false;
	memcpy(&len, rest->data + 1, sizeof(len));
	*message = (Slice) {rest->data + PREFIX_SIZE, ntohl(len)};
	if (rest->len - PREFIX_SIZE < message->len)
		return false;
	rest->data += PREFIX_SIZE + message->len;
	rest->len -= PREFIX_SIZE + message->len;
	return true;
}

static int
on_data(nghttp2_session *session, uint8_t flags, int32_t stream,
		const uint8_t *data, size_t len, void *arg)
{
	Call	   *c = nghttp2_session_get_stream_user_data(session, stream);
	Slice		rest;
	Slice		message;

	if (c->kind != UNCHECKED)
		append(&c->in, data, len);
	if (!is_stream(c->kind))
		return 0;
	rest = (Slice) {c->in.data, c->in.len};
	while (next_message(&rest, &message))
		c->take(c->arg, message);
	if (rest.len < c->in.len)
		memmove(c->in.data, rest.data, rest.len);
	c->in.len = rest.len;
	return 0;
}

static int
on_header(nghttp2_session *session, const nghttp2_frame *frame,
		  const uint8_t *name, size_t name_len,
		  const uint8_t *value, size_t value_len, uint8_t flags, void *arg)
{
	Call	   *c = nghttp2_session_get_stream_user_data(session,
														 frame->hd.stream_id);

	if (strcmp((const char *) name, "grpc-status") == 0)
		c->is_ok = strcmp((const char *) value, "0") == 0;
	else if (strcmp((const char *) name, "grpc-message") == 0 && value_len > 0)
		snprintf(c->error, sizeof(c->error), "%s", (const char *) value);
	return 0;
}

static int
on_close(nghttp2_session *session, int32_t stream, uint32_t error, void *arg)
{
	Call	   *c = nghttp2_session_get_stream_user_data(session, stream);
	Slice		rest = {c->in.data, c->in.len};
	Slice		answer = {NULL, 0};

	if (c->kind == STREAM ||
		(c->kind == UNARY && !(c->is_ok && next_message(&rest, &answer))))
		fail(c->method, c->error[0] != '\0' ? c->error : "the call has ended");
	in_flight -= !is_stream(c->kind);
	c->take(c->arg, answer);
	free(c->out.data);
	free(c->in.data);
	free(c);
	return 0;
}

static ssize_t
on_read(nghttp2_session *session, int32_t stream, uint8_t *to, size_t size,
		uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	Call	   *c = source->ptr;
	size_t		n = c->out.len - c->sent < size ? c->out.len - c->sent : size;

	if (n == 0)
		return NGHTTP2_ERR_DEFERRED;
	memcpy(to, c->out.data + c->sent, n);
	c->sent += n;
	if (c->sent == c->out.len && !is_stream(c->kind))
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	return (ssize_t) n;
}

static nghttp2_nv
header(const char *name, const char *value)
{
	return (nghttp2_nv) {(uint8_t *) name, (uint8_t *) value,
		strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static Call *
start_call(Connection *connection, CallKind kind, const char *method,
		   TakeAnswer take, void *arg)
{
	Call	   *c = allocate(1, sizeof(Call));
	nghttp2_data_provider body = {.source.ptr = c, .read_callback = on_read};
	nghttp2_nv	headers[8] = {
		header(":method", "POST"), header(":scheme", "http"),
		header(":path", method), header(":authority", "127.0.0.1"),
		header("content-type", "application/grpc"), header("te", "trailers")
	};
	size_t		nheaders = 6;

	if (options.timeout != NULL)
		headers[nheaders++] = header("grpc-timeout", options.timeout);
	if (options.token != NULL)
		headers[nheaders++] = header("token", options.token);
	end_message();
	*c = (Call) {.connection = connection, .kind = kind, .method = method,
		.out = request, .take = take, .arg = arg};
	request = (Bytes) {0};
	c->id = nghttp2_submit_request(connection->session, NULL, headers, nheaders,
								   &body, c);
	if (c->id < 0)
		fail(method, "the call could not be started");
	in_flight += !is_stream(kind);
	flush_later(connection);
	return c;
}

/* Any status but OK ends the program. */
void
call(Connection *connection, const char *method, TakeAnswer take, void *arg)
{
	start_call(connection, UNARY, method, take, arg);
}

void
call_unchecked(Connection *connection, const char *method, TakeAnswer take,
			   void *arg)
{
	start_call(connection, UNCHECKED, method, take, arg);
}

Call *
open_stream(Connection *connection, const char *method, TakeAnswer take,
			void *arg)
{
	return start_call(connection, STREAM, method, take, arg);
}

/* The result is valid until "take" gets an answer whose data is NULL. */
Call *
open_ending_stream(Connection *connection, const char *method, TakeAnswer take,
				   void *arg)
{
	return start_call(connection, ENDING_STREAM, method, take, arg);
}

void
send_on_stream(Call *stream)
{
	end_message();
	if (stream->sent == stream->out.len)
		stream->sent = stream->out.len = 0;
	append(&stream->out, request.data, request.len);

	/* fails, without harm, if the stream still has something to send */
	(void) nghttp2_session_resume_data(stream->connection->session, stream->id);
	flush_later(stream->connection);
}

Connection *
open_connection(void)
{
	Connection *connection = &connections[nconnections++];
	struct sockaddr_in address = {.sin_family = AF_INET,
		.sin_port = htons(options.port),
	.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
	WINDOW};
	nghttp2_session_callbacks *callbacks;
	int			one = 1;

	connection->fd = socket(AF_INET, SOCK_STREAM, 0);
	if (connection->fd < 0 ||
		connect(connection->fd, (struct sockaddr *) &address,
				sizeof(address)) != 0)
		fail("could not connect", strerror(errno));
	setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));

	nghttp2_session_callbacks_new(&callbacks);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
															  on_data);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
	nghttp2_session_client_new(&connection->session, callbacks, NULL);
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(connection->session, NGHTTP2_FLAG_NONE, &window, 1);
	nghttp2_session_set_local_window_size(connection->session,
										  NGHTTP2_FLAG_NONE, 0, WINDOW);
	tell_epoll(connection, EPOLL_CTL_ADD);
	flush_later(connection);
	return connection;
}

/* Clients share the first connections. */
Connection *
connection_of_client(int number)
{
	if (options.connections == 0)
		options.connections = (options.clients + 9) / 10;
	while (nconnections < options.connections)
		open_connection();
	return &connections[number % options.connections];
}

int
calls_in_flight(void)
{
	return in_flight;
}

/* Send all frames that are ready with one system call, as gRPC's clients do. */
static void
flush(Connection *connection)
{
	Bytes	   *unsent = &connection->unsent;
	const uint8_t *frame;
	ssize_t		n;

	while ((n = nghttp2_session_mem_send(connection->session, &frame)) > 0)
		append(unsent, frame, n);
	if (n < 0)
		fail("connection", nghttp2_strerror((int) n));
	if (unsent->len == 0)
		return;
	n = send(connection->fd, unsent->data, unsent->len,
			 MSG_NOSIGNAL | MSG_DONTWAIT);
	if (n < 0 && errno != EAGAIN)
		fail("could not send", strerror(errno));
	if (n > 0)
	{
		unsent->len -= n;
		memmove(unsent->data, unsent->data + n, unsent->len);
	}
	if (connection->awaits_room != (unsent->len > 0))
	{
		connection->awaits_room = unsent->len > 0;
		tell_epoll(connection, EPOLL_CTL_MOD);
	}
}

static void
receive(Connection *connection)
{
	static uint8_t buffer[256 * 1024];
	ssize_t		n = recv(connection->fd, buffer, sizeof(buffer), 0);

	if (n <= 0)
		fail("connection", n == 0 ? "closed" : strerror(errno));
	n = nghttp2_session_mem_recv(connection->session, buffer, n);
	if (n < 0)
		fail("connection", nghttp2_strerror((int) n));
}

/* Send, wait for at most timeout_ms, and take the answers that have come. */
void
pump(int timeout_ms)
{
	struct epoll_event events[256];
	int			n;

	while (to_flush != NULL)
	{
		Connection *connection = to_flush;

		to_flush = connection->next_to_flush;
		connection->is_to_flush = false;
		flush(connection);
	}
	n = epoll_wait(epoll_fd, events, 256, timeout_ms);
	for (int i = 0; i < n; i++)
	{
		if (events[i].events & ~EPOLLOUT)
			receive(events[i].data.ptr);
		flush_later(events[i].data.ptr);
	}
	if (n <= 0)
		check_not_stuck();
}

void
finish_calls(void)
{
	while (in_flight > 0)
		pump(1000);
}
