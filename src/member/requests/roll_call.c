/*-------------------------------------------------------------------------
 *
 * roll_call.c
 *	  Which members answer the leader right now?
 *
 * A machine that has just died seems to work for an election timeout.  Whoever
 * stops another member in that time can lose the majority.  So the leader
 * answers a roll call only when each peer has either answered a later message
 * or counts as failed.  The question is empty, and the answer has the ids of
 * the failed ones, in network byte order.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/roll_call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bswap.h"

#include "member/links/link.h"
#include "member/reports/reach.h"
#include "member/reports/standing.h"
#include "member/requests/roll_call.h"

QuestionVerdict
roll_call_answer(Question *question, char **answer, uint32 *len)
{
	uint32	   *last_batch = question->state;
	uint64	   *absent = palloc(worker->npeers * sizeof(uint64));
	int			nabsent = 0;

	if (last_batch == NULL)
	{
		last_batch = MemoryContextAlloc(worker->context, sizeof(uint32));
		*last_batch = worker->links->batches;
		question->state = last_batch;
	}
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (!standing_takes_part(standing_of(peer)))
			absent[nabsent++] = pg_hton64(peer->id);
		else if (!reach_has_answered_after(peer, *last_batch))
			return QUESTION_WAITS;
	}
	*answer = (char *) absent;
	*len = nabsent * sizeof(uint64);
	return QUESTION_ANSWERED;
}

bool
roll_call_ask(RollCall *call, int timeout_ms)
{
	char	   *answer;
	uint32		len;
	bool		in_time;

	in_time = member_try_leader(QUESTION_ROLL_CALL, timeout_ms, &answer, &len);
	call->nabsent = (int) Min(len / sizeof(uint64), ROLL_SEATS);
	for (int i = 0; i < call->nabsent; i++)
		call->absent[i] = pg_ntoh64(((uint64 *) answer)[i]);
	return in_time;
}

bool
roll_call_misses(const RollCall *call, uint64 member)
{
	for (int i = 0; i < call->nabsent; i++)
		if (call->absent[i] == member)
			return true;
	return false;
}
