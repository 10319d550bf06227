/*-------------------------------------------------------------------------
 *
 * outcome.h
 *	  How a request ends, for client backends and for the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/outcome.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_OUTCOME_H
#define PGQ_MEMBER_OUTCOME_H

typedef enum MemberCallOutcome
{
	MEMBER_CALL_DONE,			/* answered; a command also has result->error */

	/* With these, the request was not carried out and will not be. */
	MEMBER_CALL_NO_LEADER,		/* no leader or no quorum in time */
	MEMBER_CALL_STATE,			/* this member cannot serve it at present */
	MEMBER_CALL_POISON,			/* workers have failed while they took it */
	MEMBER_CALL_TOO_BIG,
	MEMBER_CALL_NO_SPACE,		/* this member has reached its quota */
	MEMBER_CALL_DISKS_LOW,		/* those of most members are almost full */
	MEMBER_CALL_OVERLOADED,		/* no memory for it, or for an answer */
	MEMBER_CALL_BUSY,			/* its turn has not come in time */
	MEMBER_CALL_UNSUPPORTED,	/* the leader does not know its kind */

	/* With these, it may have been carried out. */
	MEMBER_CALL_TIMEOUT,		/* no answer in time after it was proposed */
	MEMBER_CALL_REMOVED,		/* this member was removed from the cluster */
	MEMBER_CALL_STORE_GONE,		/* its store was dropped or given up */
	MEMBER_CALL_NO_RESULT		/* it was, but its result is lost */
} MemberCallOutcome;

/* May the request have had effects of which its client knows nothing? */
static inline bool
member_call_is_unknown(MemberCallOutcome outcome)
{
	return outcome >= MEMBER_CALL_TIMEOUT;
}

#endif							/* PGQ_MEMBER_OUTCOME_H */
