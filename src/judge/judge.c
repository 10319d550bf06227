/*-------------------------------------------------------------------------
 *
 * judge.c
 *	  Does the cluster survive a step?
 *
 * The leader, the diagnosis and quorum.assess() all ask here.  The answer
 * depends on the arguments alone.
 *
 * Some voters can carry the cluster if one of them has links with a majority
 * among them.  A step that cannot be taken back without a majority relies only
 * on voters that have worked for a while, as etcd's strict reconfiguration
 * check does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/judge/judge.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "port/pg_bitutils.h"

#include "judge/judge.h"

/* A set of members: a bit for each seat */
typedef uint32 Seats;

static const char *const predicates[] = {
	[STANDING_UNKNOWN] = "has not been asked",
	[STANDING_SILENT] = "does not answer",
	[STANDING_LOST] = "runs, but has lost its place in the cluster",
	[STANDING_REFUSES] = "runs, but refuses the connection",
	[STANDING_SUSPENDED] = "runs, but takes no part",
	[STANDING_DAMAGED] = "has damaged data",
	[STANDING_BEHIND] = "is still receiving the data",
	[STANDING_FRESH] = "has only just connected",
	[STANDING_WORKS] = "works"
};

/* ---------- counting ---------- */

const Seat *
roll_find(const Roll *roll, uint64 member)
{
	for (int i = 0; i < roll->nseats; i++)
		if (roll->seats[i].id == member)
			return &roll->seats[i];
	return NULL;
}

static Seats
only(const Roll *roll, const Seat *seat)
{
	return 1U << (seat - roll->seats);
}

static Seats
voters_of(const Roll *roll)
{
	Seats		set = 0;

	for (int i = 0; i < roll->nseats; i++)
		if (roll->seats[i].votes)
			set |= 1U << i;
	return set;
}

static Seats
at_least(const Roll *roll, Standing least)
{
	Seats		set = 0;

	for (int i = 0; i < roll->nseats; i++)
		if (roll->seats[i].standing >= least)
			set |= 1U << i;
	return set;
}

int
roll_count(const Roll *roll, Standing least)
{
	return pg_popcount32(voters_of(roll) & at_least(roll, least));
}

int
roll_majority(const Roll *roll)
{
	return pg_popcount32(voters_of(roll)) / 2 + 1;
}

/*
 * For each seat, those with which it has a link.  The links of the excused are
 * taken to work.  So are the leader's, of which the standings have later news.
 */
static void
find_links(const Roll *roll, Seats excused, Seats links[ROLL_SEATS])
{
	memset(links, 0xFF, ROLL_SEATS * sizeof(Seats));
	for (const Seat *a = roll->seats; a < roll->seats + roll->nseats; a++)
	{
		for (int i = 0; i < a->nunreached; i++)
		{
			const Seat *b = roll_find(roll, a->unreached[i]);

			if (b == NULL || a->id == roll->leader || b->id == roll->leader ||
				(excused & (only(roll, a) | only(roll, b))) != 0)
				continue;
			links[a - roll->seats] &= ~only(roll, b);
			links[b - roll->seats] &= ~only(roll, a);
		}
	}
}

static bool
can_carry(const Seats links[ROLL_SEATS], Seats set, int needed)
{
	for (int i = 0; i < ROLL_SEATS; i++)
		if ((set & 1U << i) != 0 && pg_popcount32(set & links[i]) >= needed)
			return true;
	return false;
}

int
judge_spare(const Roll *roll)
{
	Seats		sound = voters_of(roll) & at_least(roll, STANDING_BEHIND);
	Seats		links[ROLL_SEATS];
	int			needed = roll_majority(roll);
	int			largest_loser = 0;

	find_links(roll, 0, links);
	for (Seats rest = sound; rest != 0; rest = (rest - 1) & sound)
		if (!can_carry(links, rest, needed))
			largest_loser = Max(largest_loser, pg_popcount32(rest));
	return Max(pg_popcount32(sound) - largest_loser - 1, 0);
}

/* ---------- rulings ---------- */

const char *
seat_predicate(const Seat *seat)
{
	return seat->why != NULL && standing_refuses(seat->standing) ? seat->why :
		predicates[seat->standing];
}

/* The cause is the sentence, and the standing of each of these members */
static Ruling
rule(const Roll *roll, RulingReason reason, const char *sentence, Seats named)
{
	StringInfoData cause;

	initStringInfo(&cause);
	appendStringInfoString(&cause, sentence);
	for (const Seat *s = roll->seats; s < roll->seats + roll->nseats; s++)
	{
		if ((named & only(roll, s)) == 0)
			continue;
		appendStringInfo(&cause, "  Member \"%s\" %s.", s->name,
						 seat_predicate(s));
	}
	return (Ruling) {reason, cause.data};
}

static const Ruling keeps_majority = {RULING_SAFE,
"The cluster keeps its majority."};
static const Ruling not_needed = {RULING_SAFE,
"No majority depends on this member."};
static const Ruling no_leader = {RULING_NO_LEADER,
"This member has no leader."};

/*
 * Do those of the rest that have at least this standing carry a cluster of so
 * many voters?
 */
static Ruling
weigh(const Roll *roll, Seats rest, int voters, Standing least)
{
	Seats		sound = rest & at_least(roll, STANDING_BEHIND);
	Seats		unsettled = sound & ~at_least(roll, STANDING_WORKS);
	Seats		links[ROLL_SEATS];
	int			needed = voters / 2 + 1;

	find_links(roll, 0, links);
	if (can_carry(links, rest & at_least(roll, least), needed))
		return keeps_majority;
	find_links(roll, unsettled, links);
	if (can_carry(links, sound, needed))
		return rule(roll, RULING_UNSETTLED,
					"The majority would depend on members that have not settled yet.",
					unsettled);
	return rule(roll, pg_popcount32(rest) < needed ? RULING_TOO_FEW_VOTERS :
				RULING_COSTS_MAJORITY,
				pg_popcount32(sound) >= needed ?
				"The cluster would have no majority without this member: the others do not reach each other." :
				psprintf("The cluster would have no majority: %d of %d voters would work, and it needs %d.",
						 pg_popcount32(sound), voters, needed),
				rest & ~sound);
}

static bool
counts(const Seat *seat)
{
	return seat != NULL && seat->votes && standing_takes_part(seat->standing);
}

/* The member goes away, but remains a voter */
static Ruling
judge_absence(const Roll *roll, const Seat *seat, Standing least)
{
	Seats		voters = voters_of(roll);

	if (!counts(seat) ||
		(roll->leader == 0 &&
		 roll_count(roll, STANDING_DAMAGED) < roll_majority(roll)))
		return not_needed;
	return weigh(roll, voters & ~only(roll, seat), pg_popcount32(voters),
				 least);
}

static Ruling
judge_removal(const Roll *roll, const Seat *seat)
{
	Seats		rest = voters_of(roll) & ~(seat != NULL ? only(roll, seat) : 0);
	int			voters = pg_popcount32(rest);
	Ruling		ruling = not_needed;
	Roll		after = *roll;
	int			spare;

	if (rest == 0)
		return (Ruling) {RULING_LAST_VOTER, "No other member has a vote."};
	if (counts(seat))
		ruling = weigh(roll, rest, voters, STANDING_WORKS);
	if (ruling.reason != RULING_SAFE)
		return ruling;
	if (seat != NULL)
		after.seats[seat - roll->seats].votes = false;
	spare = judge_spare(&after);
	return rule(roll, RULING_SAFE,
				psprintf("The cluster will have %d voter%s, of which %s may fail.",
						 voters, voters == 1 ? "" : "s",
						 spare > 0 ? psprintf("%d", spare) : "none"),
				rest & ~at_least(roll, STANDING_BEHIND));
}

/* The new member may get a vote and then fail.  A single one must risk that. */
static Ruling
judge_addition(const Roll *roll)
{
	int			voters = pg_popcount32(voters_of(roll));

	if (voters == 1)
		return keeps_majority;
	return weigh(roll, voters_of(roll), voters + 1, STANDING_WORKS);
}

/* The member is to vote, or to lead */
static Ruling
judge_office(const Roll *roll, JudgeStep step, const Seat *seat)
{
	Seats		voters;

	if (seat == NULL || (step == STEP_TRANSFER && !seat->votes))
		return (Ruling) {RULING_MEMBER_FAILS, "The member has no vote."};
	if (seat->standing < STANDING_FRESH)
		return rule(roll, RULING_MEMBER_FAILS, "The member is not ready.",
					only(roll, seat));
	if (seat->votes)
		return keeps_majority;
	voters = voters_of(roll) | only(roll, seat);

	/* a sound voter more can only help those that are damaged */
	return weigh(roll, voters, pg_popcount32(voters), STANDING_DAMAGED);
}

/* One member that refuses is enough: it may have a majority with the silent */
static Ruling
judge_founding(const Roll *roll, const Seat *seat)
{
	const Seat *leader = roll_find(roll, roll->leader);
	Seats		others = voters_of(roll) &
		~(seat != NULL ? only(roll, seat) : 0);
	Seats		answering = others & at_least(roll, STANDING_REFUSES);

	if (roll->leader != 0)
		return rule(roll, RULING_HAS_LEADER, "The cluster has a leader.",
					leader != NULL ? only(roll, leader) : 0);
	if ((answering & ~at_least(roll, STANDING_SUSPENDED)) != 0 ||
		(answering != 0 &&
		 roll_count(roll, STANDING_SUSPENDED) >= roll_majority(roll)))
		return rule(roll, RULING_OTHERS_ANSWER,
					"The other members are not lost.", answering);
	if ((others & ~at_least(roll, STANDING_SILENT)) != 0)
		return (Ruling) {RULING_UNKNOWN,
		"This member takes no part, and does not hear the others."};
	return rule(roll, RULING_SAFE, "This member finds no majority.",
				others & ~answering);
}

/* For steps that are meant for a member that has failed */
static Ruling
unless_working(const Roll *roll, const Seat *seat, Ruling otherwise)
{
	bool		stops_others = otherwise.reason == RULING_COSTS_MAJORITY ||
		(otherwise.reason == RULING_TOO_FEW_VOTERS && roll->nseats > 1);

	if (roll->leader == 0 || seat == NULL || seat->standing < STANDING_BEHIND)
		return otherwise;
	return (Ruling) {RULING_MEMBER_WORKS,
		psprintf("Member \"%s\" is alive, and takes part in its cluster.%s",
				 seat->name,
				 stops_others ? psprintf("  %s", otherwise.cause) : "")};
}

Ruling
judge_step(const Roll *roll, JudgeStep step, uint64 member)
{
	const Seat *seat = roll_find(roll, member);
	bool		led = roll->leader != 0;

	if (seat != NULL && seat->standing == STANDING_UNKNOWN)
		return rule(roll, RULING_UNKNOWN, "This member takes no part.",
					only(roll, seat));
	switch (step)
	{
		case STEP_STOP:
			return judge_absence(roll, seat, STANDING_FRESH);
		case STEP_MOVE:
			/* the only voter needs no address */
			return roll_majority(roll) == 1 ? keeps_majority :
				judge_absence(roll, seat, STANDING_FRESH);
		case STEP_DESTROY:
		case STEP_REJOIN:
			return unless_working(roll, seat,
								  judge_absence(roll, seat, STANDING_WORKS));
		case STEP_REMOVE:
			return led ? judge_removal(roll, seat) : no_leader;
		case STEP_REPLACE:
			return led ? unless_working(roll, seat, judge_removal(roll, seat)) :
				no_leader;
		case STEP_ADD:
			return led ? judge_addition(roll) : no_leader;
		case STEP_PROMOTE:
		case STEP_TRANSFER:
			return led ? judge_office(roll, step, seat) : no_leader;
		case STEP_IMPORT:
			return led ? keeps_majority : no_leader;
		case STEP_NEW_CLUSTER:
			return judge_founding(roll, seat);
	}
	pg_unreachable();
}

bool
judge_discards(JudgeStep step)
{
	return step == STEP_DESTROY || step == STEP_REJOIN || step == STEP_IMPORT;
}
