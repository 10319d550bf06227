/*-------------------------------------------------------------------------
 *
 * yield.c
 *	  Stopping one of two related clusters that both work.
 *
 * Two such clusters grant the same locks.  So the one that relative_precedes()
 * puts second "yields": each of its members stops, and keeps its data.  One
 * member that reaches the other cluster is enough, since it tells its peers
 * before it stops.  supersede.c is for a member without a quorum.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/yield.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/ancestry.h"
#include "member/lineage/relative.h"
#include "member/lineage/yield.h"
#include "member/reports/staleness.h"
#include "member/state/timeouts.h"

/* Within this time a report reaches the leader, and the leader's all others */
#define TELL_PEERS_MS			(2 * RETRY_MS + setting_election_timeout)

static void
yield_to(const Relative *other)
{
	Search	   *search = worker->search;

	if (search->yields_to.uid != 0 || worker->phase != PHASE_RUNNING)
		return;
	search->yields_to = *other;
	search->yields_since = clock_now();
}

/* Would the cluster of this answer come first if this one worked too? */
static bool
precedes_own_cluster(const Target *target, const Quorum__InquiryAnswer *answer)
{
	Relative	own = {.uid = worker->cluster_uid, .works = true};

	/* a copy for tests may not have learned yet that it is one */
	if (!target->is_reported ||
		(answer->keeps_founder && !answer->finds_sender))
		return false;
	ancestry_describe(worker->tree_rel, &own);
	return relative_precedes(&target->found, &own);
}

/*
 * A member that was frozen or cut off takes its cluster for a working one for a
 * while, and may count voters that have left.  So both clusters must have had a
 * quorum after the first answer.  The factor 2 allows for clocks that differ in
 * speed.
 */
static bool
both_had_quorum(const Target *target, const Quorum__InquiryAnswer *answer)
{
	int64		half_span = (target->sent_at - target->precedes_since) / 2;

	return answer->staleness_ms != 0 &&
		answer->staleness_ms * INT64CONST(1000) < half_span &&
		member_staleness() < half_span;
}

void
yield_weigh(Target *target, const Quorum__InquiryAnswer *answer)
{
	/* without a leader, a quorum of long ago must not count */
	if (member_shared->status.leader_id == 0 ||
		!precedes_own_cluster(target, answer))
		target->precedes_since = 0;
	else if (target->precedes_since == 0)
		target->precedes_since = clock_now();
	else if (both_had_quorum(target, answer))
		yield_to(&target->found);
}

Quorum__Relative *
yield_encode(void)
{
	return relative_encode(&worker->search->yields_to);
}

void
yield_receive(const Quorum__Relative *message)
{
	Relative	other;

	relative_decode(message, &other);
	if (other.uid != 0)
		yield_to(&other);
}

void
yield_tick(void)
{
	const Search *search = worker->search;

	if (search->yields_to.uid == 0 ||
		!clock_exceeds(search->yields_since, clock_now(), TELL_PEERS_MS))
		return;
	phase_quarantine(CAUSE_SUPERSEDED,
					 psprintf("A recovery has left two clusters, and its own has stopped for the other: member \"%s\" was found in cluster %016llx.",
							  search->yields_to.member,
							  (unsigned long long) search->yields_to.cluster_id));
}
