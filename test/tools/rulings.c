/*-------------------------------------------------------------------------
 *
 * rulings.c
 *	  Compares the judge with an oracle that tries each step out.
 *
 * usage: rulings SEED ROUNDS
 *
 * The oracle changes a copy of the cluster, and holds an election in it.  It
 * gets every cluster of up to three members with whole links, and random larger
 * ones with broken links.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/rulings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"

#include "judge/judge.h"

#define MOST		9
#define STANDINGS	STANDING_WORKS	/* without STANDING_UNKNOWN */

typedef struct World
{
	int			n;
	int			leader;			/* -1: none */
	bool		votes[MOST + 1];
	Standing	standing[MOST + 1];
	bool		cut[MOST + 1][MOST + 1];
} World;

static long seen[RULING_UNKNOWN + 1];

/* Does anybody win an election in which only those of this standing vote? */
static bool
elects(const World *w, Standing least)
{
	for (int candidate = 0; candidate < w->n; candidate++)
	{
		int			margin = 0;

		for (int i = 0; i < w->n; i++)
			if (w->votes[i])
				margin += w->standing[i] >= least && !w->cut[i][candidate] &&
					!w->cut[candidate][i] ? 1 : -1;
		if (margin > 0 && w->votes[candidate] &&
			w->standing[candidate] >= least)
			return true;
	}
	return false;
}

/* Members from one standing to another come to work, with all their links */
static World
healed(World w, Standing from, Standing to)
{
	for (int i = 0; i < w.n; i++)
	{
		if (w.standing[i] < from || w.standing[i] > to)
			continue;
		w.standing[i] = STANDING_WORKS;
		for (int j = 0; j < w.n; j++)
			w.cut[i][j] = w.cut[j][i] = false;
	}
	return w;
}

static bool
elects_if_healed(const World *w, Standing from, Standing to)
{
	World		later = healed(*w, from, to);

	return elects(&later, STANDING_WORKS);
}

static RulingReason
outcome(const World *w, Standing least)
{
	if (elects(w, least))
		return RULING_SAFE;
	if (elects_if_healed(w, STANDING_BEHIND, STANDING_FRESH))
		return RULING_UNSETTLED;
	return elects_if_healed(w, STANDING_SILENT, STANDING_WORKS) ?
		RULING_COSTS_MAJORITY : RULING_TOO_FEW_VOTERS;
}

static RulingReason
try_founding(const World *w, int who)
{
	bool		majority = elects_if_healed(w, STANDING_SUSPENDED,
											STANDING_WORKS);

	if (w->leader >= 0)
		return RULING_HAS_LEADER;
	for (int i = 0; i < w->n; i++)
		if (i != who && w->votes[i] &&
			(w->standing[i] == STANDING_REFUSES ||
			 (majority && w->standing[i] > STANDING_REFUSES)))
			return RULING_OTHERS_ANSWER;
	return RULING_SAFE;
}

/* A member that a step takes away gets a standing that nothing heals */
static RulingReason
try_step(World w, JudgeStep step, int who)
{
	bool		for_good = step == STEP_DESTROY || step == STEP_REJOIN;
	bool		counts = w.votes[who] && w.standing[who] >= STANDING_DAMAGED;
	int			voters = 0;

	for (int i = 0; i < w.n; i++)
		voters += w.votes[i];
	if (step == STEP_NEW_CLUSTER)
		return try_founding(&w, who);
	if ((for_good || step == STEP_REPLACE) && w.leader >= 0 &&
		w.standing[who] > STANDING_DAMAGED)
		return RULING_MEMBER_WORKS;
	if (for_good || step == STEP_STOP || step == STEP_MOVE)
	{
		if (!counts || (step == STEP_MOVE && voters == 1) ||
			(w.leader < 0 &&
			 !elects_if_healed(&w, STANDING_DAMAGED, STANDING_WORKS)))
			return RULING_SAFE;
		w.standing[who] = STANDING_UNKNOWN;
		return outcome(&w, for_good ? STANDING_WORKS : STANDING_FRESH);
	}
	if (w.leader < 0)
		return RULING_NO_LEADER;
	if (step == STEP_REMOVE || step == STEP_REPLACE)
	{
		if (voters == 1 && w.votes[who])
			return RULING_LAST_VOTER;
		w.votes[who] = false;
		return counts ? outcome(&w, STANDING_WORKS) : RULING_SAFE;
	}
	if (step == STEP_IMPORT || step == STEP_ADD)
	{
		w.votes[w.n++] = true;
		return step == STEP_IMPORT || voters == 1 ? RULING_SAFE :
			outcome(&w, STANDING_WORKS);
	}
	if (w.standing[who] < STANDING_FRESH ||
		(step == STEP_TRANSFER && !w.votes[who]))
		return RULING_MEMBER_FAILS;
	if (w.votes[who])
		return RULING_SAFE;
	w.votes[who] = true;
	return outcome(&w, STANDING_DAMAGED);
}

/* One less than the fewest failures after which nobody is elected */
static int
try_failures(const World *w)
{
	int			fewest = w->n;

	for (int failed = 0; failed < 1 << w->n; failed++)
	{
		World		after = *w;

		for (int i = 0; i < w->n; i++)
			if (failed & 1 << i)
				after.standing[i] = STANDING_SILENT;
		if (!elects(&after, STANDING_BEHIND))
			fewest = Min(fewest, __builtin_popcount(failed));
	}
	return Max(fewest - 1, 0);
}

static void
expect(const World *w, int step, int who, int got, int wanted)
{
	if (got == wanted)
		return;
	printf("step %d of member %d under leader %d: %d, but the oracle says %d\n",
		   step, who, w->leader, got, wanted);
	for (int i = 0; i < w->n; i++)
	{
		printf("%d: votes %d, standing %d, cut", i, w->votes[i], w->standing[i]);
		for (int j = 0; j < w->n; j++)
			printf(" %d", w->cut[i][j]);
		printf("\n");
	}
	exit(1);
}

static void
compare(const World *w)
{
	Roll		roll = {.leader = w->leader + 1, .nseats = w->n};
	uint64		unreached[MOST][MOST];

	if (w->leader >= 0 && !w->votes[w->leader])
		return;
	for (int i = 0; i < w->n; i++)
	{
		roll.seats[i] = (Seat) {.id = i + 1, .name = "m", .votes = w->votes[i],
		.standing = w->standing[i], .unreached = unreached[i]};
		for (int j = 0; j < w->n; j++)
			if (w->cut[i][j])
				unreached[i][roll.seats[i].nunreached++] = j + 1;
	}
	expect(w, -1, -1, judge_spare(&roll), try_failures(w));
	for (int who = 0; who < w->n; who++)
	{
		for (int step = 0; step < STEP_COUNT; step++)
		{
			RulingReason reason = judge_step(&roll, step, who + 1).reason;

			expect(w, step, who, reason, try_step(*w, step, who));
			if (step == STEP_TRANSFER && w->leader >= 0)
				expect(w, step, who,
					   judge_may_lead(w->votes[who], w->standing[who]),
					   reason == RULING_SAFE);
			seen[reason]++;
		}
	}
}

static void
compare_all(int n)
{
	int			count = 2;

	for (int i = 0; i < n; i++)
		count *= 2 * STANDINGS;
	for (int number = 0; number < count; number++)
	{
		World		w = {.n = n, .leader = number % 2 - 1};

		for (int i = 0, rest = number / 2; i < n; i++, rest /= 2 * STANDINGS)
		{
			w.votes[i] = rest % 2;
			w.standing[i] = 1 + rest / 2 % STANDINGS;
		}
		compare(&w);
	}
}

static int
below(int n)
{
	return (int) pg_prng_uint64_range(&pg_global_prng_state, 0, n - 1);
}

static void
compare_random(void)
{
	World		w = {.n = 3 + below(MOST - 2)};
	int			cuts = below(4);

	w.leader = below(w.n + 1) - 1;
	for (int i = 0; i < w.n; i++)
	{
		w.votes[i] = below(6) != 0;
		w.standing[i] = below(2) ? STANDING_WORKS : 1 + below(STANDINGS);
		for (int j = 0; j < w.n; j++)
			w.cut[i][j] = i != j && i != w.leader && j != w.leader &&
				below(8) < cuts;
	}
	compare(&w);
}

int
main(int argc, char **argv)
{
	if (argc != 3)
		return 2;
	pg_prng_seed(&pg_global_prng_state, strtoul(argv[1], NULL, 10));
	for (int n = 1; n <= 3; n++)
		compare_all(n);
	for (long rounds = strtol(argv[2], NULL, 10); rounds > 0; rounds--)
		compare_random();
	for (int reason = 0; reason < RULING_UNKNOWN; reason++)
		printf("%ld ", seen[reason]);
	printf("agree\n");
	return 0;
}
