/*-------------------------------------------------------------------------
 *
 * server_call.h
 *	  The internal state of calls, shared by the files of this folder.
 *
 * A ServerCall combines a stream of the transport and a call of a service.
 * Its codec, gRPC (grpc.c) or JSON (json.c), converts between the bytes of the
 * stream and the messages of the service.  A request for a page is a
 * ServerCall without a codec.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/server_call.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_SERVER_CALL_H
#define PGQ_GATEWAY_SERVER_CALL_H

#include "lib/ilist.h"

#include "gateway/call/call.h"
#include "gateway/call/caller.h"
#include "gateway/call/leader.h"
#include "gateway/call/page.h"
#include "gateway/call/stats.h"
#include "gateway/transport/stream.h"
#include "gateway/transport/timer.h"
#include "member/usage/slow_calls.h"

typedef struct ServerCall ServerCall;

/* Converts between messages and bytes */
typedef struct Codec
{
	/*
	 * Process bytes of the request's body, and its end.  Called only while the
	 * call has not ended.
	 */
	void		(*body) (ServerCall *sc, const uint8 *data, size_t len);
	void		(*body_complete) (ServerCall *sc);

	/*
	 * Decode a message into the current memory context.  If it is invalid,
	 * raise an ERROR, or return NULL with the text in *error, or end the call
	 * and return NULL.
	 */
	ProtobufCMessage *(*decode) (ServerCall *sc, const InMessage *message,
								 const char **error);
	GrpcCode	decode_error;	/* status for an invalid message */

	void		(*send) (ServerCall *sc, const ProtobufCMessage *message);
	void		(*send_packed) (ServerCall *sc, const uint8 *head,
								size_t head_len, SharedBytes *body);

	/*
	 * Write more of sc->unwritten, which is NULL after the end of the answer;
	 * may raise an ERROR.  And give it up.
	 */
	void		(*write_on) (ServerCall *sc);
	void		(*drop_unwritten) (ServerCall *sc);

	/* The call has ended: put sc->code and sc->error into the answer */
	void		(*finish) (ServerCall *sc);
} Codec;

extern const Codec grpc_codec;
extern const Codec json_codec;

/* A function that waits to be called, see call_run_later() */
typedef struct LaterCall
{
	struct LaterCall *next;
	void		(*function) (Call *call, void *arg);
	void	   *arg;
} LaterCall;

struct ServerCall
{
	Stream		stream;			/* first */
	Call		call;

	/* The request's head (route.c) */
	char	   *path;			/* malloc'd; NULL for a gRPC method */
	bool		is_grpc;		/* content-type application/grpc */
	bool		foreign;		/* of a web page that is not allowed */
	bool		foreign_host;	/* for a host name that is not allowed */
	char	   *host;			/* malloc'd; kept only while the console is on */
	char	   *origin;			/* malloc'd; one that pg_quorum.cors does not
								 * list, and that may be the console's */
	bool		is_token;		/* call.token is from "token", which takes
								 * precedence over "authorization" */
	bool		has_timeout;
	int64		timeout_us;		/* grpc-timeout */
	ClientVersion *version;		/* of the client; NULL: not named */
	char		encoding[16];	/* beginning of grpc-encoding; empty:
								 * identity */
	bool		accepts_gzip;	/* Accept-Encoding */

	/* The call */
	const Codec *codec;			/* NULL: a page, or not routed yet */
	MethodStats *stats;			/* NULL: unknown method */
	ClockTime	began;
	CallKey		key;
	bool		started;		/* message() was called, so ended() must be
								 * called */
	bool		half_closed_told;
	bool		finished;		/* the call has ended, and has a status */
	bool		over;			/* waits to be cleaned up */
	bool		reaped;			/* cleaned up: ended() called, memory freed */
	bool		paused;
	bool		tell_drained;
	bool		waiting;		/* runnable, but waits for the store, or until
								 * this member can serve it */
	GrpcCode	code;
	char	   *error;			/* malloc'd */
	ClockTime	wait_until;		/* end of that wait; 0: not waiting */
	Timer		deadline;
	size_t		request_bytes;	/* of its first message */
	Timer		patience;		/* see overload_limit_wait() */
	LeaderNeed	leader_need;
	CallerWait	caller_wait;
	dlist_node	waiting_node;
	dlist_node	over_node;
	LaterCall  *later_head;
	LaterCall  *later_tail;
	LaterCall	start_over;		/* see call_claim() */
	InMessage  *decoding;		/* message being decoded; freed after an
								 * ERROR */

	/* A page instead of a call */
	bool		is_page;
	PageRequest page;

	Size		context_bytes;	/* memory of call.context that is counted */

	/*
	 * The call has ended, but its codec is still writing the answer: the state
	 * of that.  Else NULL
	 */
	void	   *unwritten;

	/* State of the codec */
	uint8		prefix[5];		/* length prefix of a gRPC message */
	uint8		prefix_len;
	uint16		json_depth;		/* open braces and brackets in the present
								 * object */
	uint32		json_values;	/* values in it so far, roughly */
	bool		json_in_string;
	bool		json_escape;
};

static inline ServerCall *
server_call_of_stream(const Stream *stream)
{
	return (ServerCall *) stream;	/* the stream is the first member */
}

static inline ServerCall *
server_call_of(const Call *call)
{
	return (ServerCall *) ((char *) call - offsetof(ServerCall, call));
}

/* ---- server_call.c ---- */

/* As passed to calls_init() */
extern const PageService *page_service;

/* Begin a call.  method is NULL if the call is only to be refused */
extern void server_call_begin(ServerCall *sc, const Method *method,
							  const Codec *codec);

/* End a call.  message is copied; NULL with GRPC_OK */
extern void server_call_finish(ServerCall *sc, GrpcCode code,
							   const char *message);

/* The call has a status, or its client has gone: have it cleaned up later */
extern void server_call_end(ServerCall *sc, GrpcCode code);
extern void server_call_free(ServerCall *sc);

/* For codecs: the partial message is complete; see stream_add_message() */
extern void server_call_add_message(ServerCall *sc, size_t wire_len);

/* The largest message that is accepted, in bytes */
extern size_t server_call_max_message(void);
extern void server_call_refuse_size(ServerCall *sc, size_t size);

/* The largest number of fields in a message, on all levels together */
extern size_t server_call_max_fields(void);
extern void server_call_refuse_fields(ServerCall *sc);

/* ---- route.c: parts of the StreamHandler ---- */

extern void route_header(Stream *stream, const char *name, size_t name_len,
						 const char *value, size_t value_len);
extern bool route_websocket(Stream *stream, const char *token);
extern void route_head_complete(Stream *stream);

/* ---- run.c ---- */

extern void server_call_make_runnable(ServerCall *sc);
extern void server_call_add_over(ServerCall *sc);

/* ---- overload.c ---- */

/* Before the first message is decoded.  False: the call has been refused. */
extern bool overload_admits(ServerCall *sc);

/* It is refused with "too many requests", here or elsewhere */
extern void overload_note_refusal(ServerCall *sc);

/* Its claim has begun to wait: refuse the call if that takes too long */
extern void overload_limit_wait(ServerCall *sc);

/* ---- json.c ---- */

extern void json_init(void);

/* The largest request that is accepted, in bytes of JSON */
extern size_t json_max_request(void);

/* ---- method.c ---- */

extern void methods_init(const Method *const *services);

#endif							/* PGQ_GATEWAY_SERVER_CALL_H */
