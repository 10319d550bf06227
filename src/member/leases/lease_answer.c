/*-------------------------------------------------------------------------
 *
 * lease_answer.c
 *	  The leader answers questions about leases.
 *
 * An answer holds as of the commit index that the question's read round has
 * found.  It does not wait for the entries up to there to be applied, unless
 * one of them names a lease of the question.  A handler that waits is called
 * again in each turn.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lease_answer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/leases/lease_table.h"
#include "member/leases/lease_wire.h"
#include "member/reports/staleness.h"
#include "settings/settings.h"

/* The number of leases in a question */
static int
count_leases(const Question *question)
{
	return question->len / sizeof(int64);
}

/* Does the lessor of the question's term exist yet? */
static bool
lessor_knows(const Question *question)
{
	return worker->lessor != NULL && worker->lessor->term == question->term;
}

/* A lease of a question, or NULL.  Sets *wait if that may be outdated. */
static Lease *
find_lease(const Question *question, int i, bool *wait)
{
	bool		settled;
	Lease	   *lease = lease_table_find(lease_get_word(question->payload, i),
										 question->ticket.index, &settled);

	*wait |= !settled;
	return lease;
}

/* Has a quorum confirmed the leader a moment ago?  In any process. */
bool
lessor_is_confirmed(void)
{
	int64		moment = 2 * setting_heartbeat_interval;

	return member_staleness() <= moment * 1000;
}

/*
 * Is each grant or revocation that this leader has committed applied here, and
 * has it not begun to hand over?
 */
bool
lessor_is_current(void)
{
	struct raft_status status;
	struct raft_quorum_status quorum;

	raft_status(worker->raft, &status);
	if (!status.commit_in_term || worker->applied < status.commit)
		return false;
	raft_quorum_status(worker->raft, &quorum);
	return quorum.lease_ticks > 0;
}

/* Does the lessor have all leases that a question names? */
static bool
knows_all(const Question *question)
{
	bool		wait = false;

	if (!lessor_knows(question))
		return false;
	for (int i = 0; i < count_leases(question); i++)
	{
		if (find_lease(question, i, &wait) == NULL)
			return false;
	}
	return true;
}

/*
 * lessor_is_certain() -- can this renewal be answered without a read round?
 *
 * Yes, if a quorum has confirmed this leader a moment ago.  A later leader is
 * elected after that moment, and adds an election timeout to every lease.  So
 * it does not end the lease earlier than this answer promises.  But it may have
 * granted a lease already, so only a round proves that there is none.
 *
 * This relies on a clock that does not stand still, as etcd does.  So it is
 * done only for etcd's clients.  Locks in SQL always get their round.
 */
bool
lessor_is_certain(const Question *question)
{
	return question->of_gateway && lessor_is_confirmed() &&
		lessor_is_current() && knows_all(question);
}

/*
 * Would the next leader give this lease less than its TTL?  It would if the
 * lease has a checkpoint, or no entry in the tenure of this leader.
 */
static bool
needs_entry(const Lease *lease)
{
	if (lease->stored.remaining > 0)
		return true;
	return Max(lease->stored.index, lease->checkpointed) <
		worker->lessor->first_index;
}

/*
 * A log index at or after the last grant, extension or end of a lease.  lease
 * is NULL if it does not exist.  Checkpoints do not count, so the member that
 * asks has usually applied this index already.
 */
static uint64
unchanged_since(const Lease *lease)
{
	if (lease == NULL)
		return worker->applied;
	return Max(lease->changing, lease->adopted);
}

/*
 * lessor_keepalive() -- renew leases.
 *
 * While the answer waits, each call renews them again, so none expires.
 */
QuestionVerdict
lessor_keepalive(Question *question, char **answer, uint32 *len)
{
	ClockTime	now = clock_now();
	struct raft_status status;
	List	   *recorded = NIL;
	uint64		read_index = question->ticket.index;
	bool		wait = false;

	if (!lessor_knows(question))
		return QUESTION_WAITS;
	raft_status(worker->raft, &status);
	*len = count_leases(question) * sizeof(int64);
	*answer = palloc(*len);
	for (int i = 0; i < count_leases(question); i++)
	{
		Lease	   *lease = find_lease(question, i, &wait);

		lease_put_word(*answer, i, lease != NULL ? lease->stored.ttl : 0);
		read_index = Max(read_index, unchanged_since(lease));
		if (lease == NULL)
			continue;
		if (lease->state == LEASE_GIVEN_UP || lease->state == LEASE_REVOKING)
		{
			wait = true;
			continue;
		}
		lease_renew(lease, now);

		if (needs_entry(lease))
			recorded = lappend(recorded, lease);
		wait |= lease->checkpointed > status.commit;
	}
	if (question->ticket.confirmed)
		question->read_index = read_index;
	if (recorded != NIL)
		return lessor_checkpoint(recorded, true) ? QUESTION_WAITS :
			QUESTION_AGAIN;
	return wait ? QUESTION_WAITS : QUESTION_ANSWERED;
}

/*
 * lessor_ttl() -- get the remaining time and the granted TTL of leases.
 */
QuestionVerdict
lessor_ttl(Question *question, char **answer, uint32 *len)
{
	ClockTime	now = clock_now();
	int			n = Min(count_leases(question), LEASES_PER_QUESTION);
	bool		wait = false;

	if (!lessor_knows(question))
		return QUESTION_WAITS;
	*len = 2 * n * sizeof(int64);
	*answer = palloc(*len);
	for (int i = 0; i < n; i++)
	{
		Lease	   *lease = find_lease(question, i, &wait);

		lease_put_word(*answer, 2 * i,
					   lease != NULL ? Max(lease->expiry - now, 0) / 1000 : -1);
		lease_put_word(*answer, 2 * i + 1,
					   lease != NULL ? lease->stored.ttl : 0);
	}
	return wait ? QUESTION_WAITS : QUESTION_ANSWERED;
}

/*
 * lessor_expire() -- revoke leases that their holder has given up.  Answered
 * when they are gone.
 */
QuestionVerdict
lessor_expire(Question *question, char **answer, uint32 *len)
{
	bool		wait = false;

	if (!lessor_knows(question))
		return QUESTION_WAITS;
	for (int i = 0; i < count_leases(question); i++)
	{
		Lease	   *lease = find_lease(question, i, &wait);

		if (lease == NULL)
			continue;
		wait = true;
		if (lease->state != LEASE_GIVEN_UP && lease->state != LEASE_REVOKING)
		{
			lease->expiry = Min(lease->expiry, clock_now());
			lease_set_state(lease, LEASE_GIVEN_UP);
		}
	}
	return wait ? QUESTION_WAITS : QUESTION_ANSWERED;
}
