/*-------------------------------------------------------------------------
 *
 * nowork.c
 *	  A server of gRPC that does no work, to show what a generator can reach.
 *
 *	  nowork PORT
 *
 * It listens on 127.0.0.1, prints "ready", and runs until it gets a signal.
 * Each call gets the same answer as soon as its request is complete.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/nowork.c
 *
 *-------------------------------------------------------------------------
 */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <nghttp2/nghttp2.h>

#define WINDOW			(64 * 1024 * 1024)
#define BUFFER_SIZE		((size_t) 256 * 1024)
#define MAX_SOCKETS		256

/*
 * gRPC's prefix, and a message with only a ResponseHeader of revision 1.  That
 * is a valid answer to each call of etcd's service KV.
 */
static const uint8_t answer[] = {0, 0, 0, 0, 4, 0x0a, 2, 0x18, 1};

/* The first socket listens, and has no session. */
static struct pollfd sockets[MAX_SOCKETS];
static nghttp2_session *sessions[MAX_SOCKETS];
static int	nsockets;

static nghttp2_nv
header(const char *name, const char *value)
{
	return (nghttp2_nv) {(uint8_t *) name, (uint8_t *) value, strlen(name), strlen(value),
	NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

static ssize_t
read_answer(nghttp2_session *session, int32_t stream, uint8_t *to, size_t size,
			uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	nghttp2_nv	status = header("grpc-status", "0");

	if (size < sizeof(answer))
		errx(1, "the client's window has no room for an answer");
	memcpy(to, answer, sizeof(answer));
	*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
	if (nghttp2_submit_trailer(session, stream, &status, 1) != 0)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	return sizeof(answer);
}

static int
on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
	nghttp2_nv	headers[] = {header(":status", "200"), header("content-type", "application/grpc")};
	nghttp2_data_provider body = {.read_callback = read_answer};

	if (frame->hd.type != NGHTTP2_DATA || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
		return 0;
	return nghttp2_submit_response(session, frame->hd.stream_id, headers, 2, &body);
}

static nghttp2_session *
new_session(void)
{
	nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW};
	nghttp2_session_callbacks *callbacks;
	nghttp2_session *session;

	if (nghttp2_session_callbacks_new(&callbacks) != 0)
		errx(1, "out of memory");
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	if (nghttp2_session_server_new(&session, callbacks, NULL) != 0)
		errx(1, "out of memory");
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, &window, 1);
	nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, WINDOW);
	return session;
}

static void
add_socket(int fd, nghttp2_session *session)
{
	if (nsockets == MAX_SOCKETS)
		errx(1, "too many connections");
	sockets[nsockets] = (struct pollfd) {.fd = fd, .events = POLLIN};
	sessions[nsockets] = session;
	nsockets++;
}

/* The last socket takes its place. */
static void
remove_socket(int i)
{
	close(sockets[i].fd);
	nghttp2_session_del(sessions[i]);
	nsockets--;
	sockets[i] = sockets[nsockets];
	sessions[i] = sessions[nsockets];
}

static void
listen_on(uint16_t port)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
	int			fd = socket(AF_INET, SOCK_STREAM, 0);
	int			on = 1;

	if (fd < 0)
		err(1, "could not create socket");
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(fd, (struct sockaddr *) &address, sizeof(address)) != 0 || listen(fd, SOMAXCONN) != 0)
		err(1, "could not listen on port %d", port);
	add_socket(fd, NULL);
}

static void
accept_client(void)
{
	int			fd = accept(sockets[0].fd, NULL, NULL);
	int			on = 1;

	if (fd < 0)
		err(1, "could not accept connection");
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	add_socket(fd, new_session());
}

/* Send all frames with one system call.  It may block: the generator always reads. */
static bool
send_frames(int fd, nghttp2_session *session)
{
	static uint8_t output[BUFFER_SIZE];
	size_t		used = 0;
	const uint8_t *frame;
	ssize_t		len;

	while ((len = nghttp2_session_mem_send(session, &frame)) > 0)
	{
		if (used + len > sizeof(output))
			errx(1, "too many answers at once");
		memcpy(output + used, frame, len);
		used += len;
	}
	if (len < 0)
		return false;
	return used == 0 || send(fd, output, used, MSG_NOSIGNAL) == (ssize_t) used;
}

/* Returns false if the connection has ended. */
static bool
serve(int fd, nghttp2_session *session)
{
	static uint8_t input[BUFFER_SIZE];
	ssize_t		len = recv(fd, input, sizeof(input), 0);

	if (len <= 0 || nghttp2_session_mem_recv(session, input, len) < 0)
		return false;
	return send_frames(fd, session);
}

int
main(int argc, char **argv)
{
	long		port = argc == 2 ? strtol(argv[1], NULL, 10) : 0;

	if (port < 1 || port > UINT16_MAX)
		errx(2, "usage: nowork PORT");
	listen_on((uint16_t) port);
	if (puts("ready") == EOF || fflush(stdout) != 0)
		err(1, "could not write to standard output");
	while (poll(sockets, nsockets, -1) > 0)
	{
		for (int i = nsockets - 1; i > 0; i--)
		{
			if (sockets[i].revents != 0 && !serve(sockets[i].fd, sessions[i]))
				remove_socket(i);
		}
		if (sockets[0].revents != 0)
			accept_client();
	}
	err(1, "could not wait for clients");
}
