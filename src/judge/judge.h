/*-------------------------------------------------------------------------
 *
 * judge.h
 *	  Does the cluster survive a step?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/judge/judge.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_JUDGE_H
#define PGQ_JUDGE_H

/* The most members that a cluster can have */
#define ROLL_SEATS				16

/* How a member does, from worst to best.  The members send these numbers. */
typedef enum Standing
{
	STANDING_UNKNOWN = 0,		/* to a member that takes no part itself */
	STANDING_SILENT = 1,
	STANDING_LOST = 2,			/* answers, but needs new data to vote again */
	STANDING_REFUSES = 3,		/* answers, and may well work with others */
	STANDING_SUSPENDED = 4,		/* answers, but takes no part */

	/* these take part */
	STANDING_DAMAGED = 5,		/* but can fail at any read */
	STANDING_BEHIND = 6,		/* but confirms nothing before a snapshot */
	STANDING_FRESH = 7,			/* but only since a moment */
	STANDING_WORKS = 8
} Standing;

/* A member, as the judge sees it */
typedef struct Seat
{
	uint64		id;
	const char *name;
	bool		votes;
	Standing	standing;
	const char *why;			/* the words for a refusal, after its name */
	const uint64 *unreached;	/* the members that do not answer it */
	int			nunreached;
} Seat;

typedef struct Roll
{
	uint64		leader;			/* 0: none is known */
	int			nseats;
	Seat		seats[ROLL_SEATS];
} Roll;

typedef enum JudgeStep
{
	STEP_STOP,
	STEP_MOVE,					/* to an address that nobody has tried */
	STEP_DESTROY,
	STEP_REJOIN,
	STEP_REMOVE,
	STEP_REPLACE,				/* remove one that is taken for dead */
	STEP_ADD,
	STEP_PROMOTE,
	STEP_TRANSFER,
	STEP_IMPORT,
	STEP_NEW_CLUSTER
} JudgeStep;

#define STEP_COUNT				(STEP_NEW_CLUSTER + 1)

typedef enum RulingReason
{
	RULING_SAFE,
	RULING_UNSETTLED,			/* safe soon, if nothing fails */
	RULING_COSTS_MAJORITY,
	RULING_TOO_FEW_VOTERS,		/* it would even if all members worked */
	RULING_LAST_VOTER,
	RULING_NO_LEADER,
	RULING_MEMBER_WORKS,
	RULING_MEMBER_FAILS,
	RULING_HAS_LEADER,
	RULING_OTHERS_ANSWER,
	RULING_UNKNOWN
} RulingReason;

typedef struct Ruling
{
	RulingReason reason;
	const char *cause;			/* sentences, in the current memory context */
} Ruling;

/* member is the one that the step concerns; it need not be on the roll */
extern Ruling judge_step(const Roll *roll, JudgeStep step, uint64 member);

/* Does the step discard the contents of that member's store? */
extern bool judge_discards(JudgeStep step);

/* How many more voters may fail, whichever they are? */
extern int	judge_spare(const Roll *roll);

/* The number of voters that have at least this standing */
extern int	roll_count(const Roll *roll, Standing least);
extern int	roll_majority(const Roll *roll);

/* NULL if there is no such member */
extern const Seat *roll_find(const Roll *roll, uint64 member);

/* How it does: the rest of a sentence that begins with its name */
extern const char *seat_predicate(const Seat *seat);

static inline bool
standing_refuses(Standing standing)
{
	return standing == STANDING_LOST || standing == STANDING_REFUSES;
}

/* The ruling on STEP_TRANSFER, without a roll and without a cause */
static inline bool
judge_may_lead(bool votes, Standing standing)
{
	return votes && standing >= STANDING_FRESH;
}

static inline bool
standing_takes_part(Standing standing)
{
	return standing >= STANDING_DAMAGED;
}

#endif							/* PGQ_JUDGE_H */
