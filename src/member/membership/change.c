/*-------------------------------------------------------------------------
 *
 * change.c
 *	  Asking the leader to change the membership, from any backend.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/change.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "util/clock.h"
#include "member/membership/change.h"
#include "member/requests/client.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "store/store.h"
#include "util/pbmem.h"
#include "util/compat.h"
#include "util/reason.h"

/*
 * member_change_pack() -- fill in request->number and pack the request,
 * palloc'd.
 */
char *
member_change_pack(Quorum__MemberRequest *request, uint32 *len)
{
	char	   *packed;

	/*
	 * The number may become a member id that people type.  So it must be
	 * positive as a bigint, and have 16 hexadecimal digits without leading
	 * zeros.
	 */
	do
		request->number = world_random_number() >> 1;
	while ((request->number >> 60) == 0);
	request->strict = true;

	*len = quorum__member_request__get_packed_size(request);
	packed = palloc(*len);
	quorum__member_request__pack(request, (uint8_t *) packed);
	return packed;
}

/*
 * member_change_unpack() -- decode the leader's answer, palloc'd.  Returns
 * NULL if it is invalid.
 */
Quorum__Result *
member_change_unpack(const char *answer, uint32 len)
{
	return (Quorum__Result *) pb_unpack(&quorum__result__descriptor, answer,
										len);
}

/*
 * Send a request to the leader and wait for the answer.  Returns NULL if this
 * member was removed from the cluster meanwhile.
 */
static Quorum__Result *
ask(QuestionKind kind, Quorum__MemberRequest *request)
{
	char	   *packed;
	char	   *answer;
	uint32		size;
	uint32		len = 0;
	Quorum__Result *result;

	if (XactReadOnly)
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot change the cluster in a read-only transaction")));

	packed = member_change_pack(request, &size);
	answer = member_ask_leader(kind, packed, size, -1, &len);
	pfree(packed);
	if (answer == NULL)
		return NULL;
	result = member_change_unpack(answer, len);
	if (result == NULL)
		elog(ERROR, "could not decode the answer of the leader");
	return result;
}

/*
 * Ask for a change.  A removal that is refused because members have only just
 * connected is repeated until they have had the time to settle.  If the leader
 * held it back instead, it could still happen after a timeout or a cancel.
 */
static Quorum__Result *
ask_patiently(Quorum__MemberRequest *request)
{
	static uint32 wait_event;
	ClockTime	deadline = clock_plus_ms(clock_now(), 2 * (int64) HEALTHY_MS);

	for (;;)
	{
		bool		last = clock_now() >= deadline;
		Quorum__Result *result = ask(QUESTION_MEMBER_CHANGE, request);

		if (last || result == NULL || result->error != STORE_UNHEALTHY ||
			request->kind != QUORUM__MEMBER_REQUEST__KIND__REMOVE)
			return result;
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 RETRY_MS, pgq_wait_event(&wait_event, "QuorumLeader"));
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * Wait until this member has applied an index, if that is not 0, or else until
 * it knows a leader.  Returns false if that takes too long or cannot happen.
 */
static bool
await(uint64 index, uint64 leader, int timeout_ms)
{
	static uint32 wait_events[2];
	uint32		wait_event = pgq_wait_event(&wait_events[index != 0],
											index != 0 ? "QuorumApplied" :
											"QuorumLeader");
	ClockTime	deadline = clock_plus_ms(clock_now(), timeout_ms);

	for (;;)
	{
		MemberStatus status;

		member_get_status(&status);
		if (index != 0 ? status.applied_index >= index :
			status.leader_id == leader)
			return true;
		if (status.role == MEMBER_QUARANTINED || clock_now() >= deadline)
			return false;
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 POLL_MS / 2, wait_event);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * member_change() -- ask the leader to change the membership.
 *
 * Fills in request->number.  If the result's error is set, the leader has
 * refused the change, and nothing was done.  Else the result's number is the
 * id of the member that was changed.  An added member is a learner when this
 * returns.
 *
 * If a member removes itself, it may be told of its removal before it gets the
 * leader's answer.  This counts as success.  Raises the same errors as
 * member_execute().
 */
Quorum__Result *
member_change(Quorum__MemberRequest *request)
{
	Quorum__Result *result;
	MemberStatus status;

	member_get_status(&status);
	result = ask_patiently(request);
	if (result != NULL)
	{
		/* the session should see the change, but it has been made anyway */
		if (result->error == 0)
			(void) await(result->index, 0, setting_request_timeout);
		return result;
	}
	if (request->kind != QUORUM__MEMBER_REQUEST__KIND__REMOVE ||
		!(request->id == status.member_id ||
		  (request->id == 0 &&
		   (strcmp(request->name, status.name) == 0 ||
			strcmp(request->name,
				   psprintf("%016llx",
							(unsigned long long) status.member_id)) == 0))))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("outcome_unknown"),
				 errmsg("outcome of the request is unknown"),
				 errdetail("This member was removed from the cluster while the request was under way.")));
	result = palloc(sizeof(*result));
	quorum__result__init(result);
	result->response_case = QUORUM__RESULT__RESPONSE_NUMBER;
	result->number = (int64) status.member_id;
	return result;
}

/*
 * member_move_leader() -- ask the leader to transfer its leadership.
 *
 * request has the kind MOVE_LEADER and names the new leader by id or name.
 * Waits until this member knows the new leader.  Raises ERROR 08007 if that
 * takes too long.  The core gives up a transfer after an election timeout, so
 * there is no point in waiting much longer.
 */
Quorum__Result *
member_move_leader(Quorum__MemberRequest *request)
{
	Quorum__Result *result = ask(QUESTION_MOVE_LEADER, request);

	if (result != NULL && result->error == 0 &&
		!await(0, result->number, Max(3 * setting_election_timeout, 2000)))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("transfer_pending"),
				 errmsg("leadership has not been handed over yet"),
				 errdetail("The member did not win an election in time.  It may still do so.")));
	return result;
}
