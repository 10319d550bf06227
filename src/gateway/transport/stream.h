/*-------------------------------------------------------------------------
 *
 * stream.h
 *	  Streams: one request of a client and its answer.
 *
 * A protocol creates a stream for each request.  The StreamHandler, which the
 * code above the transport provides, decides what the request means, like the
 * request handler of an HTTP server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/stream.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_STREAM_H
#define PGQ_GATEWAY_STREAM_H

#include "lib/ilist.h"

#include "gateway/memory/claim.h"
#include "gateway/memory/shed.h"
#include "gateway/transport/client_address.h"
#include "gateway/transport/protocol.h"
#include "gateway/transport/shared_bytes.h"
#include "util/timers.h"

/* Limits of a request's head */
#define PATH_MAX_BYTES		2048
#define ORIGIN_MAX_BYTES	256
#define HEADERS_MAX_BYTES	(64 * 1024)
#define HEADERS_MAX_NUMBER	256

/* Limit of Stream.headers: their number, and their bytes in HTTP/1.1 */
#define OWN_HEADERS_MAX_NUMBER	8
#define OWN_HEADERS_MAX_BYTES	768

typedef enum HttpMethod
{
	HTTP_METHOD_OTHER,
	HTTP_METHOD_GET,
	HTTP_METHOD_HEAD,
	HTTP_METHOD_POST,
	HTTP_METHOD_OPTIONS
} HttpMethod;

/* What is served at the URL to which a client has connected */
typedef enum Purpose
{
	PURPOSE_ALL,
	PURPOSE_GRPC,
	PURPOSE_HTTP,				/* all but gRPC */
	PURPOSE_METRICS				/* only metrics and health checks */
} Purpose;

extern HttpMethod http_method_of(const char *value, size_t len);

/* A complete message from the client, not decoded yet */
typedef struct InMessage
{
	struct InMessage *next;
	size_t		len;
	size_t		wire_len;		/* bytes that it used of the flow control
								 * window */
	bool		compressed;
	uint8		data[FLEXIBLE_ARRAY_MEMBER];
} InMessage;

/* A piece of an answer's body: bytes of its own, followed by shared bytes */
typedef struct Segment
{
	struct Segment *next;
	SharedBytes *body;			/* or NULL */
	bool		goes_on;		/* the message continues in the next segment;
								 * a WebSocket needs to know */
	size_t		head_len;
	uint8		head[FLEXIBLE_ARRAY_MEMBER];
} Segment;

struct Stream
{
	Conn	   *conn;			/* NULL after the protocol has released the
								 * stream */
	ClientHost	host;			/* of that connection, also after its end */
	int32		id;				/* HTTP/2's stream id */
	dlist_node	conn_node;		/* in conn->streams */
	size_t		held;			/* bytes of the struct, and those added by
								 * stream_keep() */
	size_t		shared;			/* see stream_hold_shared() */
	size_t		waiting;		/* see stream_wait() */
	bool		scheduled;		/* waits to be served; schedule.c */
	bool		was_served;
	bool		urgent;			/* goes first; set before it is scheduled */
	ClockTime	scheduled_at;
	dlist_node	schedule_node;

	/* The request's head */
	HttpMethod	http_method;
	uint32		header_bytes;
	uint16		header_count;
	bool		head_too_large; /* or there was no memory for it */
	bool		requested;		/* the head is complete; in conn->requests */

	/* The request's body.  The handler sets the last three flags */
	bool		half_closed;	/* the body is complete */
	bool		wants_body;		/* the handler needs more of the body */
	bool		endless_body;	/* the client may pause in the body for any
								 * time */
	bool		brief;			/* one message, which is in memory until its
								 * prompt answer */

	/*
	 * Messages in the body: complete ones in a list, and the partial one that
	 * is being received.
	 */
	InMessage  *in_head;
	InMessage  *in_tail;
	size_t		in_bytes;		/* bytes of all complete messages */
	size_t		partial_early;	/* bytes of partial that were already reported
								 * by stream_consumed() */
	InMessage  *partial;
	size_t		partial_len;	/* bytes received */
	size_t		partial_size;	/* bytes allocated */
	size_t		partial_want;	/* its full length; 0 if not known */

	/* The answer's head */
	int			status;			/* HTTP status; 0: not known yet */
	const char *content_type;
	bool		gzip;			/* the body is compressed; with trailers, its
								 * messages may be */
	const char *allow;			/* value of the header Allow, or NULL */
	char	   *allow_origin;	/* for a web page: its origin; else NULL.
								 * Belongs to the handler */
	const char *const *headers; /* further headers: a name in lower case, its
								 * value, ..., NULL.  Constant; may be NULL */
	bool		grpc_metadata;	/* send the header Grpc-Metadata-Content-Type */
	int64		content_length; /* -1: not known */
	bool		head_sent;

	/* The answer's end, where the protocol has trailers: gRPC's status */
	bool		trailers;		/* the answer ends with trailers */
	int			trailer_code;
	const char *trailer_message;	/* owned by the handler; may be NULL */

	/* The answer's body */
	bool		out_done;		/* the handler will add no more */
	Segment    *out_head;
	Segment    *out_tail;
	size_t		out_offset;		/* bytes already taken of the first segment */
	size_t		out_bytes;		/* queued bytes not taken yet */
	size_t		low_water;		/* call drained() when fewer bytes are queued */
	Reading		reading;
	Claim		claim;
	bool		starved;		/* waits for memory; memory/congestion.c */
	dlist_node	starved_node;

	/* The protocol's own */
	size_t		reserved;		/* HTTP/2: bytes granted beyond the usual
								 * window */
	bool		waits_for_room;	/* HTTP/2: waits for such a grant, in
								 * Http2.waiting */
	dlist_node	room_node;
	size_t		may_drop;		/* HTTP/2: bytes of the request that may still
								 * follow the answer; 0 before that */
	Timer		drop_timer;		/* and for how long */
};

/*
 * Callbacks from the transport to the code above.  They are called within
 * callbacks of libraries, so none of them may raise an ERROR.
 */
typedef struct StreamHandler
{
	size_t		size;			/* Size of the handler's struct, which begins
								 * with a Stream. It is allocated with
								 * zeroes. */

	/*
	 * A header of the request, with its name in lower case.  The path is
	 * passed as ":path" for HTTP/1.1 too, after all other headers.
	 */
	void		(*header) (Stream *stream, const char *name, size_t name_len,
						   const char *value, size_t value_len);

	/*
	 * The request asks for a WebSocket: is one allowed at its path?  Called
	 * before head_complete().  token is the token sent in the handshake, or
	 * NULL; it takes precedence over a token in a header.
	 */
	bool		(*websocket) (Stream *stream, const char *token);

	/* The largest message that a WebSocket accepts, in bytes */
	size_t		(*websocket_max) (void);

	/*
	 * All headers have been received, or they are too large
	 * (stream->head_too_large).
	 */
	void		(*head_complete) (Stream *stream);

	/*
	 * Bytes of the request's body.  When the handler has processed them, it
	 * calls stream_consumed().
	 */
	void		(*body) (Stream *stream, const uint8 *data, size_t len);
	void		(*body_complete) (Stream *stream);

	/*
	 * After congestion_check() returned true: the stream may go on.
	 */
	void		(*drained) (Stream *stream);

	/* After CLAIM_LATER or CLAIM_PAUSED: the answer may be built now */
	void		(*granted) (Stream *stream);

	/* The input is not valid HTTP: answer with this status if possible */
	void		(*malformed) (Stream *stream, int status, const char *text);

	/*
	 * The client has closed its WebSocket while a message was being sent to it.
	 */
	void		(*closed) (Stream *stream);

	/* The server stops: end the call if it would not end by itself */
	void		(*shutdown) (Stream *stream);

	/*
	 * The protocol has released the stream, because everything is sent or the
	 * client has gone.  The handler must call stream_free(), now or later.
	 */
	void		(*released) (Stream *stream);
} StreamHandler;

/* The handler of this process; set before the first connection */
extern const StreamHandler *stream_handler;

/* ---- stream.c: for protocols ---- */

/* NULL: no memory */
extern Stream *stream_new(Conn *conn, int32 id);

/*
 * Count a header of the request, and pass it to the handler.  The name is in
 * lower case.
 */
extern void stream_header(Stream *stream, const char *name, size_t name_len,
						  const char *value, size_t value_len);

/* All headers have been received */
extern void stream_head_end(Stream *stream);

/* The request's body is complete */
extern void stream_body_end(Stream *stream);

/*
 * The protocol has finished with the stream: everything is sent, or the client
 * has gone.
 */
extern void stream_release(Stream *stream);

/* ---- stream.c: for the handler ---- */

/* Free a stream.  Only after released() was called */
extern void stream_free(Stream *stream);

/* There is no memory to go on with the stream: close its connection */
extern void stream_break(Stream *stream);

/*
 * Count memory held for the stream; a negative n subtracts.  What stream_keep()
 * has added is subtracted when the stream is freed.
 */
extern void stream_hold(Stream *stream, ssize_t n);
extern void stream_keep(Stream *stream, ssize_t n);

/*
 * Set the size of the SharedBytes that are held for the stream, but not queued.
 * They are counted for its connection only, since transport_stats.buffered
 * contains them already.
 */
extern void stream_hold_shared(Stream *stream, size_t size);

/*
 * Add n to the bytes of the stream that wait for its client (conn_wait()).
 */
extern void stream_wait(Stream *stream, ssize_t n);

/* Can the answer end with trailers? */
extern bool stream_has_trailers(const Stream *stream);
extern bool stream_is_encrypted(const Stream *stream);
extern bool stream_is_unix(const Stream *stream);
extern Purpose stream_purpose(const Stream *stream);

/*
 * Common name of the client's verified certificate, or NULL.  Belongs to the
 * connection.
 */
extern const char *stream_peer_user(const Stream *stream);

/* That name, or else the client's address.  NULL if the client has gone. */
extern const char *stream_peer_name(const Stream *stream);

/*
 * Enter the connection in the table of clients.  One without a certificate gets
 * there with its first call, so that probes and Prometheus do not.
 */
extern void stream_count_client(Stream *stream);

/*
 * Stands for the address of the client, only to be compared with that of other
 * streams.  NULL if the client has gone.
 */
extern const void *stream_client(const Stream *stream);

/* The stream, and from now on its connection, works for this application */
extern void stream_set_application(Stream *stream, Application application);

/* The connection remembers when this was last called for one of its streams */
extern void stream_note_failure(Stream *stream);
extern ClockTime stream_last_failure(const Stream *stream);

/* ---- schedule.c: the order in which streams are served ---- */

/*
 * Have a stream returned by stream_next(), once.  Does nothing if the protocol
 * has released the stream; a stream that is released is no longer scheduled.
 */
extern void stream_schedule(Stream *stream);
extern void stream_unschedule(Stream *stream);

/* The next stream to be served, or NULL.  It is no longer scheduled then */
extern Stream *stream_next(void);
extern bool streams_scheduled(void);

/* It has been served, and that took so long */
extern void stream_charge(Stream *stream, int64 usec);

/* ---- stream_in.c: messages of the client, for the handler ---- */

/*
 * len bytes of the body have been processed, so the client may send as many
 * more
 */
extern void stream_consumed(Stream *stream, size_t len);

/*
 * The head of a message says that it has len bytes: allow the client to send
 * them.
 */
extern void stream_expect(Stream *stream, size_t len);

/* Enlarge stream->partial to hold at least size bytes.  False: no memory */
extern bool stream_grow_partial(Stream *stream, size_t size);

/*
 * stream->partial is complete: append it to the queue of messages.  wire_len
 * is the number of bytes that it used of the flow control window.
 */
extern void stream_add_message(Stream *stream, size_t wire_len);

/*
 * Take the next message from the queue, or NULL.  The caller frees it with
 * free().
 */
extern InMessage *stream_take_message(Stream *stream);

/* The handler needs no more messages: free those that are queued */
extern void stream_drop_input(Stream *stream);

/* For stream.c: the same without opening the client's flow control window */
extern void stream_free_input(Stream *stream);

/* ---- stream_out.c: the answer, for the handler ---- */

/* NULL: no memory */
extern Segment *segment_new(size_t head_len);

/*
 * Queue a piece of the answer.  Takes over the segment, with its reference to
 * shared bytes.
 */
extern void stream_queue(Stream *stream, Segment *segment);

/* Tell the protocol that there is more to send, or that the answer has ended */
extern void stream_wake(Stream *stream);

/*
 * Answer with this status and body, which is copied.  Does nothing if there is
 * an answer already.
 */
extern void stream_answer(Stream *stream, int status, const char *content_type,
						  const char *body, size_t len);

/* ---- stream_out.c: the answer, for protocols ---- */

/*
 * Move size queued bytes of the answer to "to".  At least that many must be
 * queued.
 */
extern void stream_take(Stream *stream, uint8 *to, size_t size);

/*
 * Number of bytes left of the first segment, and whether that segment ends
 * with a newline.
 */
extern size_t stream_chunk(const Stream *stream);
extern bool stream_chunk_ends_line(const Stream *stream);
extern bool stream_chunk_goes_on(const Stream *stream);

/* For stream.c */
extern void stream_free_output(Stream *stream);

#endif							/* PGQ_GATEWAY_STREAM_H */
