/*-------------------------------------------------------------------------
 *
 * request.c
 *	  Calls that send one request at a time to the raft worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/request.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/leader.h"
#include "gateway/call/request.h"
#include "settings/settings.h"
#include "store/command.h"

/*
 * Limit for responses that are built on the stack, because they have little
 * but a header.
 */
#define SMALL_MESSAGE_BYTES		256

MemberCalls *gateway_requests;

void *
request_new(Call *call, Size state_size)
{
	Assert(state_size >= sizeof(Request));
	call->state = MemoryContextAllocZero(call->context, state_size);
	return call->state;
}

static Request *
request_of(Call *call)
{
	return (Request *) call->state;
}

/* Send a response of which only the header is set, if it is not NULL */
static void
reply_small(Call *call, Etcdserverpb__ResponseHeader *header)
{
	const ProtobufCMessageDescriptor *descriptor = call->method->response;
	union
	{
		ProtobufCMessage base;
		char		bytes[SMALL_MESSAGE_BYTES];
	}			message;

	Assert(descriptor->sizeof_message <= sizeof(message) &&
		   descriptor->fields[0].descriptor ==
		   &etcdserverpb__response_header__descriptor);
	protobuf_c_message_init(descriptor, &message);
	*(Etcdserverpb__ResponseHeader **) (message.bytes +
										descriptor->fields[0].offset) = header;
	call_reply(call, &message.base);
}

void
request_reply_header(Call *call, int64 revision)
{
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, revision);
	reply_small(call, &header);
}

void
request_reply_empty(Call *call)
{
	reply_small(call, NULL);
}

/* ----------------------------------------------------------------
 *	Barriers
 * ----------------------------------------------------------------
 */

static void
go_on(Call *call, void *arg)
{
	request_of(call)->then(call);
}

/* MemberCallDone */
static void
barrier_passed(MemberCallOutcome outcome, Quorum__Result *result,
			   const char *answer, uint32 answer_len, void *arg)
{
	Call	   *call = arg;

	request_of(call)->pending = NULL;
	if (outcome == MEMBER_CALL_DONE)
		call_run_later(call, go_on, NULL);
	else
		errors_finish_outcome(call, outcome);
}

void
request_barrier(Call *call, void (*then) (Call *call))
{
	Request    *request = request_of(call);

	Assert(request->pending == NULL);
	request->then = then;
	request->pending = member_call_read(gateway_requests, -1, barrier_passed,
										call);
}

/*
 * The console must work without a quorum, and has to know for that who its
 * user is.  It then gets the users and roles that this member has, by which
 * serializable reads are judged anyway.
 */
void
request_auth_barrier(Call *call, void (*then) (Call *call))
{
	if (call->for_console && !leader_is_known())
		then(call);
	else
		request_barrier(call, then);
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

/* ReplyToResult */
static void
reply_header_of(Call *call, Quorum__Result *result)
{
	request_reply_header(call, result->revision);
}

/* MemberCallDone */
static void
executed(MemberCallOutcome outcome, Quorum__Result *result,
		 const char *answer, uint32 answer_len, void *arg)
{
	Call	   *call = arg;

	request_of(call)->pending = NULL;
	call_hold(call, -(ssize_t) request_of(call)->held);
	request_of(call)->held = 0;
	if (outcome != MEMBER_CALL_DONE)
		errors_finish_outcome(call, outcome);
	else if (result->error != STORE_OK)
		errors_finish(call, (StoreError) result->error);
	else
		request_of(call)->reply(call, result);
}

/*
 * Propose a command.  It has been checked, and contains the name of its
 * caller.  size is its packed size, which is costly to compute again.
 */
static void
propose(Call *call, Quorum__Command *command, size_t size, ReplyToResult reply)
{
	if (call->state == NULL)
		(void) request_new(call, sizeof(Request));
	Assert(request_of(call)->pending == NULL);
	request_of(call)->reply = reply;
	caller_sign_command(call, command);
	/* the packed command is in memory until it is answered */
	request_of(call)->held = size;
	call_hold(call, (ssize_t) request_of(call)->held);
	request_of(call)->pending =
		member_call_execute(gateway_requests, REQUEST_CLIENT(call), command,
							-1, executed, call);
}

void
request_execute(Call *call, Quorum__Command *command, ReplyToResult reply)
{
	StoreError	error = caller_name_command(call, command);
	size_t		size = quorum__command__get_packed_size(command);

	/* as in etcd, first authentication, then the size */
	if (error == STORE_OK && size > (size_t) setting_max_request_bytes)
		error = STORE_REQUEST_TOO_LARGE;
	if (error != STORE_OK)
		errors_finish(call, error);
	else
		propose(call, command, size, reply);
}

void
request_change(Call *call, Quorum__Command *command)
{
	StoreError	error = caller_name_command(call, command);

	if (error == STORE_OK)
	{
		error = store_validate(command, setting_max_request_bytes,
							   setting_max_txn_ops);
		if (error != STORE_OK)
		{
			/*
			 * a caller without permission must not learn what is wrong with
			 * the request
			 */
			StoreError	refusal = caller_require_admin(call);

			error = refusal != STORE_OK ? refusal : error;
		}
	}
	if (error != STORE_OK)
		errors_finish(call, error);
	else
		propose(call, command, quorum__command__get_packed_size(command),
				reply_header_of);
}

/* ----------------------------------------------------------------
 *	Questions
 * ----------------------------------------------------------------
 */

static bool
was_removed(void)
{
	MemberStatus status;

	member_get_status(&status);
	return status.cause == CAUSE_REMOVED;
}

/* MemberCallDone */
static void
leader_answered(MemberCallOutcome outcome, Quorum__Result *result,
				const char *answer, uint32 answer_len, void *arg)
{
	Call	   *call = arg;

	request_of(call)->pending = NULL;
	if (outcome == MEMBER_CALL_DONE)
		request_of(call)->answered(call, answer, answer_len);
	else if (member_call_is_unknown(outcome) && was_removed())
		request_of(call)->answered(call, NULL, 0);
	else
		errors_finish_outcome(call, outcome);
}

void
request_ask_leader(Call *call, QuestionKind kind, const char *question,
				   uint32 len,
				   void (*answered) (Call *call, const char *answer,
									 uint32 len))
{
	Request    *request = request_of(call);

	Assert(request->pending == NULL);
	request->answered = answered;
	request->pending =
		member_call_ask_leader(gateway_requests, REQUEST_CLIENT(call), kind,
							   question, len, -1, leader_answered, call);
}

void
request_ended(Call *call)
{
	Request    *request = request_of(call);

	if (request != NULL && request->pending != NULL)
	{
		member_call_abandon(request->pending);
		request->pending = NULL;
	}
}
