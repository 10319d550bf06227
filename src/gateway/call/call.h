/*-------------------------------------------------------------------------
 *
 * call.h
 *	  A client's call, as the services of the gateway see it.
 *
 * A call belongs to one method, receives messages, sends messages, and ends
 * with a status.  Services do not know whether the client speaks gRPC or JSON.
 *
 * Everything runs in one process, the gateway worker.  One iteration of its
 * event loop (a "turn") does this:
 *
 *	 poll_turn()		   read input; complete messages make calls runnable
 *	 member_calls_run()	   callbacks for answers of the raft worker
 *	 calls_run()		   pass messages to methods, in a transaction with the
 *						   store open; an ERROR ends only the call that
 *						   raised it
 *	 watch_hub_turn()	   send events to watches
 *	 conns_flush()		   write output
 *
 * A method must never wait.  It starts whatever takes time
 * (member/requests/calls.h, watch/hub.h) and continues in a callback.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/call.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CALL_H
#define PGQ_GATEWAY_CALL_H

#include "utils/palloc.h"
#include "utils/relcache.h"

#include <protobuf-c/protobuf-c.h>

#include "util/clock.h"
#include "gateway/memory/claim.h"
#include "gateway/memory/congestion.h"
#include "gateway/transport/shared_bytes.h"
#include "gateway/transport/timer.h"
#include "member/shmem/usage.h"

/* gRPC's status codes */
typedef enum GrpcCode
{
	GRPC_OK = 0,
	GRPC_CANCELLED = 1,
	GRPC_UNKNOWN = 2,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_DEADLINE_EXCEEDED = 4,
	GRPC_NOT_FOUND = 5,
	GRPC_ALREADY_EXISTS = 6,
	GRPC_PERMISSION_DENIED = 7,
	GRPC_RESOURCE_EXHAUSTED = 8,
	GRPC_FAILED_PRECONDITION = 9,
	GRPC_ABORTED = 10,
	GRPC_OUT_OF_RANGE = 11,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_INTERNAL = 13,
	GRPC_UNAVAILABLE = 14,
	GRPC_DATA_LOSS = 15,
	GRPC_UNAUTHENTICATED = 16
} GrpcCode;

typedef struct Call Call;

/*
 * A method of a service.  Each service has a constant table of them.  Unless
 * noted otherwise, its functions run in a transaction with the store open
 * (call_store()), in a memory context that is reset afterwards.  They may
 * raise an ERROR, which ends the call.
 */
typedef struct Method
{
	const char *path;			/* "/etcdserverpb.KV/Range" */
	const char *json_paths[2];	/* paths below /v3, as "/kv/range"; NULL:
								 * none */
	const ProtobufCMessageDescriptor *request;
	const ProtobufCMessageDescriptor *response;
	bool		client_streams; /* the client may send several messages */
	bool		server_streams; /* the server may send several messages */

	/*
	 * Handle a message from the client.  It is freed when the function returns.
	 */
	void		(*message) (Call *call, const ProtobufCMessage *message);
	/*
	 * The client will send no more messages.  Called only for methods with
	 * client_streams; may be NULL.
	 */
	void		(*half_closed) (Call *call);
	/*
	 * After call_is_congested() returned true: the service may send again.
	 * May be NULL.
	 */
	void		(*drained) (Call *call);
	/*
	 * The call has ended, for whatever reason: release what belongs to it.
	 * Called exactly once for each call whose first message was passed to
	 * message().  Must not raise an ERROR, nor send.  May be NULL.
	 */
	void		(*ended) (Call *call);

	/*
	 * The method also runs while the store cannot be opened (no extension,
	 * locked, or not created yet); call_store() then returns NULL.  Calls of
	 * other methods wait for the store, and end with "etcdserver: request
	 * timed out" if it does not become available in time.
	 */
	bool		without_store;

	/* The method issues tokens, so it waits until this member can sign them */
	bool		issues_tokens;

	/* The method waits for other clients, maybe for hours */
	bool		waits_for_others;

	/* The method reports changes of the store as they happen */
	bool		follows_store;

	/* The method only renews leases */
	bool		renews_leases;

	/*
	 * Refusals have the code UNKNOWN.  In etcd such a method is a client within
	 * the server, and passes on only the texts of its errors.
	 */
	bool		hides_codes;
} Method;

extern const Method *method_by_path(const char *path, size_t len);

/* path is without the prefix /v3, /v3beta or /v3alpha */
extern const Method *method_by_json_path(const char *path, size_t len);

struct Call
{
	const Method *method;
	MemoryContext context;		/* lives as long as the call */
	Application application;
	void	   *state;			/* belongs to the service */
	bool		has_written;	/* so it is too late to refuse the call */
	bool		only_reads;		/* a Txn without writes, for the metrics */

	/* What the client sent in metadata or headers; NULL if missing */
	const char *token;			/* "token", or else "authorization",
								 * unchanged */
	const char *peer_user;		/* common name of the client's verified
								 * certificate */
	bool		json;			/* the client uses JSON, not gRPC */
	bool		has_leader;		/* the client requires a leader */
	bool		for_console;	/* the client says that it is the console, and
								 * that is on; this proves nothing */
	ClockTime	deadline;		/* 0: none */
};

/*
 * Functions that answer the client.  They return at once, because output is
 * queued in the transport, and they never raise an ERROR.  After the call has
 * ended they do nothing.
 *
 * None of them calls ended().  The call and its state exist until the running
 * method or callback has returned.
 */

/* Send one of several messages */
extern void call_send(Call *call, const ProtobufCMessage *message);

/*
 * The same for a message that is already packed, for example because it goes
 * to many clients.  It consists of two parts: head, which is copied, and body,
 * which is shared and reference counted.  body may be NULL.
 */
extern void call_send_packed(Call *call, const uint8 *head, size_t head_len,
							 SharedBytes *body);

/* Send the only message of a unary method, and end the call with GRPC_OK */
extern void call_reply(Call *call, const ProtobufCMessage *message);

/* The same for a packed message; see call_send_packed() */
extern void call_reply_packed(Call *call, const uint8 *head, size_t head_len,
							  SharedBytes *body);

/*
 * End the call.  message is etcd's text for an error; it is copied.  NULL with
 * GRPC_OK.
 */
extern void call_finish(Call *call, GrpcCode code, const char *message);

/*
 * Is much queued, because the client reads too slowly, or is memory lacking?
 * Then the service should stop sending until its drained() is called.
 */
extern bool call_is_congested(const Call *call);
extern size_t call_queued_bytes(const Call *call);

/*
 * Memory that is held for the client counts towards pg_quorum.client_memory.
 * What is in call->context is counted by itself.  A service counts what it
 * holds elsewhere with call_hold() (a negative n subtracts); the rest is
 * subtracted when the call has ended.  call_hold_shared() is for an answer that
 * is being built in SharedBytes, and sets the present size of that.
 */
extern void call_hold(Call *call, ssize_t n);
extern void call_hold_shared(Call *call, size_t size);

/*
 * Claim the memory for the only answer of a call, before that grows to this
 * size.  After CLAIM_LATER the service frees what it has built, and start_over
 * is run when there is memory.  A complete answer reports its size with
 * call_finish_claim(), so that the next one can begin.
 */
extern ClaimResult call_claim(Call *call, size_t size,
							  void (*start_over) (Call *call, void *arg),
							  void *arg);
extern void call_finish_claim(Call *call, size_t size);

/*
 * Claim the time for a further slice of that answer.  After CLAIM_PAUSED the
 * service keeps what it has built, and start_over continues with it.
 */
extern ClaimResult call_claim_slice(Call *call,
									void (*start_over) (Call *call, void *arg),
									void *arg);

/* Should it claim even the first slice, because so many others wait? */
extern bool call_is_crowded(const Call *call);

/*
 * Identifies the connection of the call, which may have other calls too.  NULL
 * after it was closed.
 */
extern const void *call_connection(const Call *call);

/* When a call on it last failed that was no renewal of leases; 0: never */
extern ClockTime call_connection_failed_at(const Call *call);

/* The same for the address of the client, which may have other connections */
extern const void *call_client(const Call *call);

/* The common name of the client's certificate, or its address; NULL if it has gone */
extern const char *call_peer_name(const Call *call);

/* Stop and resume taking messages from the client (flow control) */
extern void call_pause(Call *call);
extern void call_resume(Call *call);

/*
 * Have a function called in the part of the event loop in which the store is
 * open.  Callbacks that run outside of it use this.  If the same function and
 * argument are already waiting, nothing is added.  The function is not called
 * if the call ends before.
 */
extern void call_run_later(Call *call, void (*function) (Call *call, void *arg),
						   void *arg);

/*
 * The open store.  Only valid in the functions of a Method, and in those
 * passed to call_run_later().
 */
extern Relation call_store(void);

#endif							/* PGQ_GATEWAY_CALL_H */
