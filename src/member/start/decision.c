/*-------------------------------------------------------------------------
 *
 * decision.c
 *	  What a member does at its start, as a function of the facts.
 *
 * Each function here is one table of README.md, with the rows in the same
 * order.  t/identity/start_decision.pl compares the two for all facts.
 * start.c gathers the facts, and carries the decision out.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/decision.c
 *
 *-------------------------------------------------------------------------
 */
#include "c.h"

#include "member/start/decision.h"

static Creation
decide_creation(const StartFacts *facts)
{
	if (facts->first_start == FIRST_ETCD_REFUSED)
		return CREATE_NOTHING;

	/* without its meta page, a member's log looks like a new one */
	if (facts->damage == EXTENT_IDENTITY)
		return CREATE_NOTHING;
	if (facts->role != STORED_NOTHING && facts->role != STORED_OBSOLETE)
		return CREATE_NOTHING;
	if (facts->first_start == FIRST_ETCD)
		return CREATE_FROM_ETCD;
	if (facts->first_start == FIRST_JOIN)
		return CREATE_JOINER;
	return CREATE_FOUNDER;
}

static Recovery
decide_recovery(const StartFacts *facts, Creation creation)
{
	bool		is_copy = facts->files == FILES_COPY ||
		facts->files == FILES_STOPPED_COPY;

	if (facts->first_start == FIRST_ETCD_REFUSED)
		return RECOVER_NOTHING;

	/* as in etcd, force needs data from before this start */
	if (creation == CREATE_FROM_ETCD && facts->forced)
		return RECOVER_FORCED;
	if (creation == CREATE_FOUNDER && facts->role == STORED_OBSOLETE &&
		facts->forced)
		return RECOVER_FORCED;
	if (creation != CREATE_NOTHING)
		return RECOVER_NOTHING;

	if (facts->damage >= EXTENT_TOTAL)
		return RECOVER_NOTHING;
	if (facts->role == STORED_RECOVERING)
		return RECOVER_RESUME;
	if (facts->forced && facts->has_contents)
		return RECOVER_FORCED;

	/* a sole member has promised nothing to others */
	if (facts->role == STORED_SOLE_MEMBER && is_copy &&
		facts->quarantine == QUARANTINE_NONE)
		return RECOVER_MOVED;
	return RECOVER_NOTHING;
}

static bool
decide_may_lack_writes(const StartFacts *facts, Creation creation)
{
	if (creation != CREATE_NOTHING)
		return false;
	return facts->role != STORED_SOLE_MEMBER ||
		facts->files != FILES_ORIGINAL ||
		facts->quarantine != QUARANTINE_NONE;
}

/* The outcome for an instance that keeps the identity that it has stored */
static StartOutcome
decide_for_old_identity(const StartFacts *facts)
{
	if (facts->first_start == FIRST_ETCD_REFUSED)
		return START_IDLE;
	if (facts->damage == EXTENT_IDENTITY)
		return START_WITHOUT_IDENTITY;
	if (facts->role == STORED_MEMBER && facts->files == FILES_STOPPED_COPY &&
		facts->quarantine != QUARANTINE_OTHER &&
		facts->damage == EXTENT_NONE && facts->has_witnesses)
		return START_ASK_WITNESSES;
	if (facts->quarantine != QUARANTINE_NONE)
		return START_STAY_QUARANTINED;
	if (facts->files != FILES_ORIGINAL)
		return START_QUARANTINE;
	if (facts->unsafe)
		return START_AWAIT_SAFE_SETTING;
	if (facts->role == STORED_REJOINING)
		return START_ASK_TO_REJOIN;
	if (facts->damage == EXTENT_TOTAL)
		return START_AWAIT_REPAIR;
	if (facts->role == STORED_JOINING)
		return START_JOIN;
	return START_GO_ON;
}

/* The outcome after a creation or a recovery, which leave no old promises */
static StartOutcome
decide_for_new_identity(const StartFacts *facts, Creation creation)
{
	if (facts->unsafe)
		return START_AWAIT_SAFE_SETTING;
	if (creation == CREATE_JOINER)
		return START_JOIN;
	return START_GO_ON;
}

StartDecision
start_decide(const StartFacts *facts)
{
	StartDecision decision;

	decision.creation = decide_creation(facts);
	decision.recovery = decide_recovery(facts, decision.creation);
	decision.may_lack_writes = decide_may_lack_writes(facts, decision.creation);
	if (decision.creation == CREATE_NOTHING &&
		decision.recovery == RECOVER_NOTHING)
		decision.outcome = decide_for_old_identity(facts);
	else
		decision.outcome = decide_for_new_identity(facts, decision.creation);
	return decision;
}
