/*-------------------------------------------------------------------------
 *
 * health.h
 *	  The diagnosis: does the cluster work, and what is wrong with it?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/health.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HEALTH_H
#define PGQ_HEALTH_H

#include "utils/relcache.h"

#include "judge/judge.h"
#include "member/requests/roll_call.h"

/*
 * The diagnosis as JSON in the database encoding, palloc'd.  It waits for
 * nothing.  store is NULL if it does not exist or is locked.  with_setup: also
 * look at the settings and files of this server.  viewer is as for
 * applications_list().  In a transaction.
 */
extern char *health_diagnose(Relation store, bool with_setup,
							 const char *viewer);

/* Ask the judge, on the same terms.  Member 0 is this one. */
extern Ruling health_judge(Relation store, JudgeStep step, uint64 member);

/* The same as JSON, after a roll call, with what the step discards */
extern char *health_assess(Relation store, JudgeStep step, uint64 member,
						   const RollCall *call);

/* Do more voters seem to take part than a majority needs? */
extern bool health_has_spare_voter(Relation store);

/* May this member go over to the cluster at an address? */
extern Ruling health_judge_joining(Relation store, const char *address);

#endif							/* PGQ_HEALTH_H */
