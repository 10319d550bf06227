/*-------------------------------------------------------------------------
 *
 * rounds.c
 *	  Read rounds (thesis, section 6.4).
 *
 * In a round, the leader confirms with a quorum that it still leads, and names
 * its commit index.  Linearizable reads, promises of the leader and the expiry
 * of leases all need one that begins after some moment.  Any later round will
 * do as well.  So they share the rounds, which are numbered and run one at a
 * time, and a round that fails is simply followed by the next one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/rounds.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "member/requests/rounds.h"
#include "member/shmem/stats.h"

typedef struct Rounds
{
	/* the last round that was asked for, started, answered, and confirmed */
	uint64		wanted;
	uint64		started;
	uint64		answered;
	uint64		confirmed;
	uint64		index;			/* of the confirmed one */
	uint64		since;			/* start of the last, by staleness_clock() */
} Rounds;

/* The first round shows when the store has caught up (member_is_starting()) */
void
rounds_create(void)
{
	worker->rounds = palloc0(sizeof(Rounds));
	worker->rounds->wanted = 1;
}

/*
 * The core does not notice if its request to the leader is lost, and would wait
 * for an election timeout.  That would happen at almost every start, when the
 * leader has connected to this member before this member has connected to it.
 */
static bool
leader_is_reachable(void)
{
	struct raft_status status;
	Peer	   *leader;

	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER)
		return true;
	leader = peers_find(status.leader);
	return leader != NULL && peers_connected(leader);
}

bool
rounds_run(void)
{
	Rounds	   *rounds = worker->rounds;

	if (rounds->wanted > rounds->confirmed &&
		rounds->answered == rounds->started && leader_is_reachable())
	{
		rounds->since = staleness_clock();
		if (raft_read(worker->raft, rounds->started + 1) != RAFT_OK)
			return false;
		rounds->started++;
		stats_add(STAT_READ_ROUNDS, 1);
	}
	return rounds->answered < rounds->started;
}

void
rounds_take_answer(const struct raft_read *read)
{
	Rounds	   *rounds = worker->rounds;

	Assert(read->ctx == rounds->started && read->ctx > rounds->answered);
	rounds->answered = read->ctx;
	if (read->rc != RAFT_OK ||
		staleness_clock() - rounds->since > STATS_SLOW_ROUND_MS * UINT64CONST(1000))
		stats_add(STAT_SLOW_ROUNDS, 1);
	if (read->rc != RAFT_OK)
		return;
	rounds->confirmed = read->ctx;
	rounds->index = read->index;
	staleness_note(read->index, rounds->since);

	/* it demands more than the leader's confirmation, but comes sooner */
	if (member_serving() != SERVING)
		serving_note(read->index, rounds->since);
}

/* A member that has a leader again should not send clients away any longer */
void
rounds_note_leader(void)
{
	if (!serving_is_lapse(member_serving()))
		return;
	worker->rounds->wanted = worker->rounds->started + 1;
	worker_again();
}

ReadTicket
rounds_next(void)
{
	return (ReadTicket) {.round = worker->rounds->started + 1};
}

ReadTicket
rounds_join(void)
{
	ReadTicket	ticket = rounds_next();

	worker->rounds->wanted = ticket.round;
	(void) rounds_run();
	return ticket;
}

/* The ticket keeps the first index that it sees, or it might never be passed */
bool
rounds_confirmed(ReadTicket *ticket)
{
	Assert(ticket->round > 0 && ticket->round <= worker->rounds->started + 1);
	if (!ticket->confirmed && ticket->round <= worker->rounds->confirmed)
	{
		ticket->confirmed = true;
		ticket->index = worker->rounds->index;
	}
	return ticket->confirmed;
}

bool
rounds_passed(ReadTicket *ticket)
{
	return rounds_confirmed(ticket) && ticket->index <= worker->applied;
}
