/*-------------------------------------------------------------------------
 *
 * judge.h
 *	  Does the cluster survive a step, such as the removal of a member?
 *
 * The caller describes the cluster by a roll: a list with a seat for each
 * member, which has its standing, that is, its health.  The raft worker gets
 * one from standing_roll(), and the diagnosis makes its own.  The judge reads
 * nothing else, and changes nothing.
 *
 * A member "takes part" if it runs Raft with the others, as voter or learner.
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
	STANDING_UNKNOWN = 0,		/* the observer takes no part itself */
	STANDING_SILENT = 1,		/* does not answer */
	STANDING_LOST = 2,			/* answers, but needs new data to vote again */
	STANDING_REFUSES = 3,		/* refuses our connection, but may well work
								 * with others */
	STANDING_SUSPENDED = 4,		/* answers, but takes no part: its disk is
								 * full, or it is stalled */

	/* these take part */
	STANDING_DAMAGED = 5,		/* but can fail at any read */
	STANDING_BEHIND = 6,		/* but receives a snapshot, or answers late */
	STANDING_FRESH = 7,			/* but has only just connected */
	STANDING_WORKS = 8
} Standing;

/* A member, as the judge sees it */
typedef struct Seat
{
	uint64		id;
	const char *name;
	bool		votes;
	Standing	standing;
	const char *why;			/* if standing_refuses(): words that follow
								 * its name, or NULL */
	const uint64 *unreached;	/* the members that do not answer it */
	int			nunreached;
} Seat;

/* All members, as one of them sees them */
typedef struct Roll
{
	uint64		leader;			/* 0: none is known */
	int			nseats;
	Seat		seats[ROLL_SEATS];
} Roll;

/* What is to be done to a member; quorum.assess() has the same names */
typedef enum JudgeStep
{
	STEP_STOP,					/* it goes down, and remains a member */
	STEP_MOVE,					/* to an address that nobody has tried */
	STEP_DESTROY,				/* delete its data; it remains a member */
	STEP_REJOIN,				/* discard its data, and join afresh */
	STEP_REMOVE,
	STEP_REPLACE,				/* remove one that is taken for dead */
	STEP_ADD,
	STEP_PROMOTE,				/* give a learner a vote */
	STEP_TRANSFER,				/* make it the leader */
	STEP_IMPORT,				/* load a copy into the store */
	STEP_NEW_CLUSTER			/* found a cluster of this member alone */
} JudgeStep;

#define STEP_COUNT				(STEP_NEW_CLUSTER + 1)

typedef enum RulingReason
{
	RULING_SAFE,
	RULING_UNSETTLED,			/* safe soon, if nothing fails */
	RULING_COSTS_MAJORITY,		/* the working voters would be no majority */
	RULING_TOO_FEW_VOTERS,		/* no majority even if all members worked */
	RULING_LAST_VOTER,			/* no voter would be left */
	RULING_NO_LEADER,			/* the step needs a leader */
	RULING_MEMBER_WORKS,		/* the step is meant for a failed member */
	RULING_MEMBER_FAILS,		/* the member is not fit to vote or to lead */
	RULING_HAS_LEADER,			/* no new cluster: the old one works */
	RULING_OTHERS_ANSWER,		/* no new cluster: the old one may work */
	RULING_UNKNOWN				/* a standing that matters is unknown */
} RulingReason;

typedef struct Ruling
{
	RulingReason reason;
	const char *cause;			/* sentences, in the current memory context */
} Ruling;

/*
 * Is the step safe, and if not, why?  "member" is the id of the one that it
 * concerns, which need not be on the roll.
 */
extern Ruling judge_step(const Roll *roll, JudgeStep step, uint64 member);

/* Does the step discard the contents of that member's store? */
extern bool judge_discards(JudgeStep step);

/* How many more voters may fail, whichever they are?  Never negative. */
extern int	judge_spare(const Roll *roll);

/* The number of voters that have at least this standing */
extern int	roll_count(const Roll *roll, Standing least);

/* The number of votes that make a majority */
extern int	roll_majority(const Roll *roll);

/* NULL if there is no such member */
extern const Seat *roll_find(const Roll *roll, uint64 member);

/* Its standing in words that follow its name, such as "does not answer" */
extern const char *seat_predicate(const Seat *seat);

/* Does a server answer at its address, but refuse the connection? */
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
