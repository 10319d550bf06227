/*-------------------------------------------------------------------------
 *
 * conn.h
 *	  Client connections.
 *
 * A connection moves bytes between a socket and its protocol (protocol.h).
 * Its memory is allocated with malloc, because most of it is allocated and
 * freed within callbacks of libraries, and an ERROR must not jump out of
 * these.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/conn.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CONN_H
#define PGQ_GATEWAY_CONN_H

#include "lib/ilist.h"
#include "lib/pairingheap.h"

#include "util/clock.h"
#include "gateway/transport/client_address.h"
#include "gateway/transport/poll.h"
#include "gateway/transport/protocol.h"
#include "gateway/transport/stream.h"
#include "gateway/transport/timer.h"
#include "gateway/transport/tls.h"

#define OUT_BUFFER_BYTES	(64 * 1024)

/* Bytes to be sent.  A connection has a buffer only while it has such bytes */
typedef struct OutBuffer
{
	uint32		start;
	uint32		end;
	struct OutBuffer *next;		/* in the list of free buffers */
	uint8		data[OUT_BUFFER_BYTES];
} OutBuffer;

/* Does a new connection use TLS? */
typedef enum TlsUse
{
	TLS_NEVER,
	TLS_ALWAYS,
	TLS_BY_CLIENT				/* the client decides, by its first byte */
} TlsUse;

typedef enum ConnState
{
	CONN_UNKNOWN,				/* waits for the byte that tells whether the
								 * client uses TLS */
	CONN_HANDSHAKE,				/* TLS handshake under way */
	CONN_DETECT,	/* waits for the bytes that tell HTTP/1 from HTTP/2 */
	CONN_OPEN,
	CONN_LINGER,				/* everything is sent; reads and discards input,
								 * so that the client can receive the answer
								 * before the socket is closed */
	CONN_DEAD	/* freed at the end of this event loop iteration */
} ConnState;

/* A connection or an application, as it takes turns with others; schedule.c */
typedef struct Lane
{
	pairingheap_node node;
	int64		served;			/* in microseconds, on the clock of its round */
	uint64		arrival;		/* decides between equals */
	bool		waits;
} Lane;

struct Conn
{
	Pollable	poll;			/* first */
	ConnState	state;
	Purpose		purpose;
	bool		is_unix;		/* of a Unix socket */
	const Protocol *protocol;	/* NULL until known */
	void	   *session;		/* the protocol's state */
	Tls		   *tls;			/* NULL: no TLS */
	char	   *peer_user;		/* common name of the client's verified
								 * certificate, or NULL */
	ClientTicket ticket;		/* 0: not yet in the table of clients */
	OutBuffer  *out;
	size_t		buffered;		/* all bytes held for it; see conn_hold() */
	size_t		allocated;		/* those from conn_realloc() */
	size_t		tls_bytes;		/* those of OpenSSL; see conn_account() */
	size_t		unfinished;		/* those of requests; see conn_wait() */
	size_t		own_waiting;	/* these without those of its streams */
	ClockTime	unfinished_since;	/* when they became more than a few */
	size_t		queued;			/* those to be sent; see conn_queue() */
	Reading		reading;		/* of these */
	ConnClaims	claims;
	Application application;	/* of its latest call */
	bool		counts_as_busy; /* for that application; conn_idle.c */
	bool		within_share;	/* see conn_may_stay_busy() */
	ClockTime	overloaded_until;	/* belongs to the handler */
	ClientHost	host;
	const char *host_text;
	char		host_buffer[INET6_ADDRSTRLEN];
	ClientAddress *address;		/* where the client connects from */
	uint32		requests;		/* streams whose request has a complete head */
	bool		idle;			/* in the two lists of conn_idle.c */
	uint8		first[3];	/* input received before the protocol was known */
	uint8		n_first;
	bool		read_off;	/* do not read from the socket now (backpressure) */
	bool		write_blocked;	/* the socket's send buffer is full */
	bool		closing;		/* close when everything is sent */
	bool		hung_up;		/* the client has shut down its side */
	bool		eof;			/* and all its input has been read */
	bool		dirty;			/* in the list of connections to be flushed */
	bool		rereadable;		/* in the list of connections that may have
								 * input which epoll does not report */
	uint32		lingered;		/* bytes discarded in CONN_LINGER */
	ClockTime	accepted_at;
	ClockTime	last_read;
	ClockTime	failed_at;		/* see stream_note_failure() */
	ClockTime	progress_at;	/* when the socket last accepted bytes, or when
								 * bytes first had to wait */
	Timer		timer;			/* belongs to the protocol once that is known */
	Timer		write_timer;
	dlist_head	streams;		/* all streams of the connection */
	dlist_head	scheduled;		/* those that wait to be served; schedule.c */
	dlist_head	scheduled_new;	/* the same for the first time */
	bool		new_is_next;
	Lane		lane;
	dlist_node	node;			/* in conns_alive, or in the list of dead ones */
	dlist_node	idle_node;
	dlist_node	address_node;
	dlist_node	dirty_node;
	dlist_node	reread_node;
};

/* ---- conn.c ---- */

/* All connections that are not dead */
extern dlist_head conns_alive;

/*
 * Make a connection for a socket that was accepted from this address, or with
 * fd -1 and address NULL one without a socket (for tests).  The function takes
 * over the socket in every case.  Returns NULL if there is no memory or the
 * socket cannot be watched.
 */
extern Conn *conn_new(int fd, TlsUse tls, Purpose purpose,
					  const struct sockaddr_storage *address);

/*
 * Tell epoll which events to report.  False: it failed, and the connection is
 * dead.
 */
extern bool conn_watch(Conn *conn);

/* Have the connection flushed at the end of this event loop iteration */
extern void conn_touch(Conn *conn);

/* Release all streams of the connection, because the client has gone */
extern void conn_release_streams(Conn *conn);

extern void conn_close(Conn *conn); /* when everything is sent */
extern void conn_abort(Conn *conn); /* now; freed by conns_reap() */

/*
 * Close an idle connection now.  A client of HTTP/2 is told, so that it knows
 * which of its requests it can send again.
 */
extern void conn_dismiss(Conn *conn);

extern void conns_flush(void);
extern void conns_reap(void);
extern bool conns_have_more(void);	/* input or output that needs no waiting */
extern void conns_drain(ClockTime accepted_by);
extern bool conns_lingering(void);
extern bool conns_drained(void);
extern int	conns_limit(void);

/*
 * The client of a connection in the state CONN_UNKNOWN uses TLS, or does not.
 * False: the connection is dead.
 */
extern bool conn_begin(Conn *conn, bool tls);

/* ---- conn_memory.c ---- */

/*
 * Add n to the bytes held for the connection; a negative n subtracts.  conn is
 * NULL if the connection has gone.  Bytes that several connections share are
 * counted for each of them here, but only once in transport_stats.buffered.
 */
extern void conn_hold(Conn *conn, ssize_t n);

/* The same for bytes that are not shared; counts them in both places */
extern void conn_charge(Conn *conn, ssize_t n);

/*
 * realloc() and free() for the protocol of a connection.  The blocks are
 * counted.  Both accept a block of NULL.
 */
extern void *conn_realloc(Conn *conn, void *block, size_t size);
extern void conn_free(Conn *conn, void *block);

/*
 * Add n to the bytes that wait for the client to finish its requests.  They are
 * counted by conn_hold() too.
 */
extern void conn_wait(Conn *conn, ssize_t n);

/* The same for bytes that it has to read, of an answer with or without a claim */
extern void conn_queue(Conn *conn, ssize_t n, bool claimed);

/*
 * Count again what OpenSSL holds for the connection, and which of its own
 * buffers wait for the client.  Called after bytes have been read or written.
 */
extern void conn_account(Conn *conn);

/* ---- conn_idle.c ---- */

/*
 * Note whether the connection is idle now.  Called when conn->requests,
 * conn->out or conn->state has changed.
 */
extern void conn_settle(Conn *conn);

/* A call has shown for which application the connection works now */
extern void conn_set_application(Conn *conn, Application application);

/*
 * May it have a call that lasts for any time?  Not if its application has its
 * share of the busy connections without it.
 */
extern bool conn_may_stay_busy(Conn *conn);

/* A request begins: if the connection is idle, it is so only since now */
extern void conn_stir(Conn *conn);

/*
 * May a client with this address connect?  Closes an idle connection for it if
 * there are too many.
 */
extern bool conns_admit(const struct sockaddr_storage *address);

/*
 * Close the connection that has been idle for longest, of those that hold at
 * least as much memory as an idle one does on average.  Returns false if there
 * is none.
 */
extern bool conns_dismiss_idle(void);

/* ---- schedule.c ---- */

/* For conn_set_application(); sets conn->application */
extern void conn_change_lane(Conn *conn, Application application);

/* ---- conn_in.c ---- */

/* Process input as if it had come from the socket */
extern void conn_feed(Conn *conn, const uint8 *data, size_t len);

/* Pollable.ready: handle the events that epoll reports */
extern void conn_ready(Pollable *pollable, uint32 events);

/* Resume reading after conn->read_off was set */
extern void conn_read_on(Conn *conn);

extern void conns_reread(void);
extern bool conns_rereadable(void);

/* ---- conn_out.c ---- */

/*
 * Return room for n bytes (at most OUT_BUFFER_BYTES) at the end of the out
 * buffer, or NULL if there is none.  After filling it the caller adds the
 * bytes with conn_filled().
 */
extern uint8 *conn_room(Conn *conn, size_t n);
extern void conn_filled(Conn *conn, size_t n);
extern size_t conn_room_left(const Conn *conn);

/*
 * Send the out buffer.  False if the socket accepts no more, or the connection
 * died.
 */
extern bool conn_send_out(Conn *conn);
extern void conn_drop_out(Conn *conn);

#endif							/* PGQ_GATEWAY_CONN_H */
