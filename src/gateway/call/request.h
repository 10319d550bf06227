/*-------------------------------------------------------------------------
 *
 * request.h
 *	  Calls that send one request at a time to the raft worker.
 *
 * The state of such a call is a struct that begins with a Request.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/request.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_REQUEST_H
#define PGQ_GATEWAY_REQUEST_H

#include "gateway/call/call.h"
#include "member/member.h"
#include "member/requests/calls.h"

/* All requests of the gateway to the raft worker */
extern MemberCalls *gateway_requests;

/* The client of a call, for such a request */
#define REQUEST_CLIENT(call) \
	(&(MemberClient) {(call)->application, call_connection(call), (call)->deadline})

/* Send the response for a command that succeeded.  Must not raise an ERROR */
typedef void (*ReplyToResult) (Call *call, Quorum__Result *result);

typedef struct Request
{
	MemberCall *pending;		/* the request under way, or NULL */
	void		(*then) (Call *call);
	ReplyToResult reply;
	void		(*answered) (Call *call, const char *answer, uint32 len);
	Size		held;			/* bytes of a command that is under way */
} Request;

/*
 * Allocate the state of a call, zeroed.  state_size is the size of the
 * service's struct.
 */
extern void *request_new(Call *call, Size state_size);

/*
 * Wait until this member has applied everything that is committed now (Raft's
 * read index), and then call "then" with the store open.  If that fails, the
 * call ends with an error.
 */
extern void request_barrier(Call *call, void (*then) (Call *call));

/* The same before users or roles are read; the console may go without it */
extern void request_auth_barrier(Call *call, void (*then) (Call *call));

/*
 * Propose a command on behalf of the caller, whose name is written into it
 * here.  Only its size is checked here; the service has checked the rest.
 * Then call reply.  Any failure ends the call.  If the call has no state yet,
 * a Request is allocated.
 */
extern void request_execute(Call *call, Quorum__Command *command,
							ReplyToResult reply);

/*
 * The same for a change that only an administrator may make.  All checks are
 * made here, and the response contains only a header.
 */
extern void request_change(Call *call, Quorum__Command *command);

/*
 * Send a question to the leader.  answered() must not raise an ERROR.  If this
 * member was removed from the cluster meanwhile, the outcome is unknown, and
 * answer is NULL.  Any other failure ends the call.
 */
extern void request_ask_leader(Call *call, QuestionKind kind,
							   const char *question, uint32 len,
							   void (*answered) (Call *call, const char *answer,
												 uint32 len));

/* For Method.ended: abandon the request under way */
extern void request_ended(Call *call);

/*
 * End the call with a response of which only the header, its first field, is
 * set.  Never raises an ERROR.
 */
extern void request_reply_header(Call *call, int64 revision);

/*
 * End the call with an empty response.  Some methods of etcd do not fill in
 * the header.  Never raises an ERROR.
 */
extern void request_reply_empty(Call *call);

#endif							/* PGQ_GATEWAY_REQUEST_H */
