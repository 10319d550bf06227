/*-------------------------------------------------------------------------
 *
 * errors.h
 *	  gRPC status codes and texts of errors, as etcd sends them.
 *
 * Clients recognize errors by these texts, and otherwise by the codes, so both
 * must be exactly etcd's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/errors.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_ERRORS_H
#define PGQ_GATEWAY_ERRORS_H

#include "gateway/call/call.h"
#include "member/requests/calls.h"
#include "store/store.h"

typedef struct CallError
{
	GrpcCode	code;
	const char *text;			/* constant */
} CallError;

/* Errors that do not come from the store */
extern const CallError error_no_leader;
extern const CallError error_timeout;
extern const CallError error_corrupt;
extern const CallError error_stopped;
extern const CallError error_learner;	/* learners do not serve this call */
extern const CallError error_not_capable;
extern const CallError error_too_many_requests;
extern const CallError error_no_space;
extern const CallError error_no_memory;
extern const CallError error_too_large; /* the request is too large */
extern const CallError error_cancelled;

/* The error for a refusal by the store; error must not be STORE_OK */
extern const CallError *errors_of_store(StoreError error);

/*
 * The error for a failed request to the raft worker; outcome must not be
 * MEMBER_CALL_DONE.
 */
extern const CallError *errors_of_outcome(MemberCallOutcome outcome);

/*
 * The error for a PostgreSQL ERROR that was raised while handling a call.  The
 * client does not get PostgreSQL's message, which belongs into the server's
 * log only.
 */
extern const CallError *errors_of_sqlstate(int sqlstate);

/* End a call with such an error.  These functions never raise an ERROR */
extern void errors_finish(Call *call, StoreError error);
extern void errors_finish_outcome(Call *call, MemberCallOutcome outcome);

static inline void
errors_finish_with(Call *call, const CallError *error)
{
	call_finish(call, error->code, error->text);
}

#endif							/* PGQ_GATEWAY_ERRORS_H */
