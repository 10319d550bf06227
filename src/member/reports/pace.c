/*-------------------------------------------------------------------------
 *
 * pace.c
 *	  How fast a member catches up.
 *
 * From a sample in each second follow the rate, the time left and the
 * bottleneck.  The result depends on the samples alone.
 *
 * A follower acknowledges in lumps: a flush or a message can take seconds.  So
 * a rate is the slope of a line through all samples of the window.  And people
 * read the result, so each figure stays as it is until the measurement has
 * clearly left it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/pace.c
 *
 *-------------------------------------------------------------------------
 */
#include "c.h"

#include <math.h>

#include "member/reports/pace.h"

#define USEC_PER_SECOND		1000000.0

/*
 * A member is behind from when it lacks what was committed so many samples ago,
 * until it has what was committed one sample ago.  The lag of a slow disk
 * swings between one flush and two, which cannot cross both marks.
 */
#define BEHIND_AFTER		4

/* The samples that it takes to show a rate, and to say that it does not gain */
#define RATE_AFTER			4
#define NO_GAIN_AFTER		8

/*
 * It gains from when it is faster than the writes by the first part of them,
 * until it is not by the second.  Either must hold for so many samples.
 */
#define GAINS_FROM			0.10
#define GAINS_UNTIL			0.03
#define DOUBTS				4

/* With this part it gains, however large its lumps are */
#define GAINS_SURELY		0.5

/* A figure follows a measurement that differs by more than this part */
#define TOLERANCE			0.15

/* A PaceMean spans about so many values */
#define MEAN_OVER			16

/* A member that has taken nothing for so long does not count as moving */
#define MOVING_MS			10000

/* A raft worker that is busy for so many percent of its time is the limit */
#define BUSY_PERCENT		50

uint64
pace_steady(uint64 shown, double measured)
{
	if (fabs(measured - (double) shown) <= TOLERANCE * (double) shown)
		return shown;
	return (uint64) rint(Max(measured, 0));
}

void
pace_mean_add(PaceMean *mean, double value)
{
	bool		is_outlier = value > mean->value * PACE_OUTLIER ||
		value < mean->value / PACE_OUTLIER;

	mean->had_outlier = is_outlier && !mean->had_outlier;
	if (mean->had_outlier)
		return;
	mean->count = is_outlier ? 1 : Min(mean->count + 1, MEAN_OVER);
	mean->value += (value - mean->value) / mean->count;
}

/* ---------- one sample ---------- */

/* The jump of the position at the start of a snapshot is no progress */
static uint64
taken_between(const PaceSample *before, const PaceSample *now)
{
	if (!now->by_snapshot)
		return now->position - Min(before->position, now->position);
	if (before->by_snapshot && before->snapshot_sent <= now->snapshot_sent)
		return now->snapshot_sent - before->snapshot_sent;
	return now->snapshot_sent;
}

static uint64
bytes_left(const PaceSample *sample)
{
	uint64		size = Max(sample->snapshot_size, sample->snapshot_sent);

	return sample->written - Min(sample->position, sample->written) +
		size - sample->snapshot_sent;
}

/*
 * What is sent and not acknowledged waits before the bottleneck: in the
 * network, in the socket of a worker that is busy, or for a flush.  That the
 * disk flushes all the time would prove nothing, since each flush takes all
 * that has come.
 */
static Bottleneck
find_bottleneck(const PaceSample *sample)
{
	const Effort *effort = &sample->effort;

	if (!effort->known)
		return BOTTLENECK_UNKNOWN;
	if (sample->in_flight > 0 && effort->unflushed >= sample->in_flight / 2)
		return BOTTLENECK_DISK;
	if (effort->waiting + effort->working >= BUSY_PERCENT)
		return effort->waiting >= effort->working ? BOTTLENECK_DISK :
			BOTTLENECK_PROCESSOR;
	return sample->link_is_busy ? BOTTLENECK_LINK : BOTTLENECK_UNKNOWN;
}

static void
keep(Pace *pace, const PaceSample *sample)
{
	uint64		taken = pace->npoints > 0 ?
		taken_between(&pace->last, sample) : 0;
	PacePoint	point = {sample->at, sample->written, sample->committed,
	pace->points[0].taken + taken, bytes_left(sample), find_bottleneck(sample)};

	memmove(&pace->points[1], &pace->points[0],
			(PACE_WINDOW - 1) * sizeof(PacePoint));
	pace->points[0] = point;
	pace->npoints = Min(pace->npoints + 1, PACE_WINDOW);
	pace->last = *sample;
	if (taken > 0)
		pace->moved_at = sample->at;
}

bool
pace_is_moving(const Pace *pace)
{
	return pace->behind > 0 &&
		!clock_exceeds(pace->moved_at, pace->last.at, MOVING_MS);
}

/* A member that is down does not catch up.  A slow one may answer late. */
static bool
is_catching_up(const Pace *pace)
{
	const PaceSample *now = &pace->last;
	int			age = pace->behind > 0 ? 1 : BEHIND_AFTER;

	if (!now->connected || !(now->answers || pace_is_moving(pace)))
		return false;
	return now->by_snapshot ||
		(age < pace->npoints && now->position < pace->points[age].committed);
}

/* ---------- the window ---------- */

/* In bytes a second, by least squares */
static void
measure_rates(const Pace *pace, double *taken, double *written)
{
	const PacePoint *newest = &pace->points[0];
	double		mean_age = 0;
	double		squares = 0;

	*taken = *written = 0;
	for (const PacePoint *p = newest; p < newest + pace->behind; p++)
		mean_age += (newest->at - p->at) / USEC_PER_SECOND / pace->behind;
	for (const PacePoint *p = newest; p < newest + pace->behind; p++)
	{
		double		age = (newest->at - p->at) / USEC_PER_SECOND - mean_age;

		squares += age * age;
		*taken += age * (double) (newest->taken - p->taken);
		*written += age * (double) (newest->written - p->written);
	}
	*taken /= squares;
	*written /= squares;
}

/* The one that most samples name.  It must be far ahead to replace another. */
static Bottleneck
elect_bottleneck(const Pace *pace)
{
	int			votes[BOTTLENECK_PROCESSOR + 1] = {0};
	Bottleneck	shown = pace->shown.bottleneck;

	for (int i = 0; i < pace->behind; i++)
		votes[pace->points[i].bottleneck]++;
	for (size_t other = 0; other < lengthof(votes); other++)
		if (2 * votes[other] > pace->behind && votes[other] > 2 * votes[shown])
			return (Bottleneck) other;
	return shown;
}

/*
 * The part of the writes by which a member must be faster to begin to gain.
 * One that only keeps its distance can seem to gain a lump in the window.
 */
static double
margin_to_gain(const Pace *pace)
{
	const PacePoint *points = pace->points;
	uint64		written = points[0].written - points[pace->behind - 1].written;
	uint64		lump = 0;

	for (int i = 1; i < pace->behind; i++)
		lump = Max(lump, points[i - 1].taken - points[i].taken);
	if (lump >= written * GAINS_SURELY)
		return GAINS_SURELY;
	return Max((double) lump / written, GAINS_FROM);
}

/*
 * Is the first outlook more than a guess?  The error that lumps cause in a rate
 * falls with the square of the samples.
 */
static bool
is_evident(const Pace *pace, Outlook seen, double rate, double write_rate)
{
	double		youth = (double) PACE_WINDOW / pace->behind;

	/* on a narrow link, the first lump may still be on its way */
	if (rate == 0)
		return pace->behind == PACE_WINDOW;
	if (seen == OUTLOOK_NO_GAIN)
		return pace->behind >= NO_GAIN_AFTER;
	return rate > write_rate * (1 + GAINS_FROM * youth * youth);
}

static void
update_outlook(Pace *pace, double rate, double write_rate)
{
	Outlook    *shown = &pace->shown.outlook;
	double		margin = *shown == OUTLOOK_GAINS ? GAINS_UNTIL :
		margin_to_gain(pace);
	Outlook		seen = rate > write_rate * (1 + margin) ? OUTLOOK_GAINS :
		OUTLOOK_NO_GAIN;

	pace->doubts = seen == *shown ? 0 : pace->doubts + 1;
	if (*shown == OUTLOOK_UNKNOWN ? is_evident(pace, seen, rate, write_rate) :
		pace->doubts >= DOUBTS)
	{
		*shown = seen;
		pace->doubts = 0;
	}
}

/* The time left counts down to an end, which moves only if clearly wrong */
static void
update_time_left(Pace *pace, double gain)
{
	ClockTime	now = pace->last.at;
	uint64		seconds = Max(pace->ends_at - now, 0) / USEC_PER_SECOND + 0.5;

	if (pace->shown.outlook != OUTLOOK_GAINS)
	{
		pace->ends_at = 0;
		pace->shown.seconds_left = 0;
		return;
	}
	if (pace->doubts == 0)
	{
		double		measured = bytes_left(&pace->last) / gain;

		seconds = pace_steady(seconds, Min(measured, PG_INT32_MAX));
		pace->ends_at = clock_plus_ms(now, (int64) seconds * 1000);
	}
	pace->shown.seconds_left = Max(seconds, 1);
}

/* One that does not fall swings with each acknowledgement: take its peak */
static double
backlog_to_show(const Pace *pace)
{
	int			n = pace->shown.outlook == OUTLOOK_NO_GAIN ? pace->behind : 1;
	uint64		most = 0;

	for (int i = 0; i < n; i++)
		most = Max(most, pace->points[i].left);
	return (double) most;
}

static void
update_figures(Pace *pace)
{
	CatchUpReport *shown = &pace->shown;
	double		rate;
	double		write_rate;

	measure_rates(pace, &rate, &write_rate);
	update_outlook(pace, rate, write_rate);
	update_time_left(pace, rate - write_rate);
	shown->by_snapshot = pace->last.by_snapshot;
	shown->bottleneck = elect_bottleneck(pace);
	shown->bytes_left = pace_steady(shown->bytes_left, backlog_to_show(pace));
	shown->rate = pace_steady(shown->rate, rate);
	shown->write_rate = pace_steady(shown->write_rate, write_rate);

	/* rates that have stayed must not contradict the outlook */
	if (pace->doubts == 0 && shown->outlook != OUTLOOK_UNKNOWN &&
		(shown->outlook == OUTLOOK_GAINS ? shown->rate <= shown->write_rate :
		 shown->rate > shown->write_rate * (1 + GAINS_SURELY)))
	{
		shown->rate = pace_steady(0, rate);
		shown->write_rate = pace_steady(0, write_rate);
	}
}

void
pace_caught_up(Pace *pace)
{
	pace->behind = 0;
	pace->doubts = 0;
	pace->ends_at = 0;
	pace->shown = (CatchUpReport) {0};
}

void
pace_add(Pace *pace, const PaceSample *sample)
{
	keep(pace, sample);
	if (!is_catching_up(pace))
	{
		pace_caught_up(pace);
		return;
	}
	pace->behind = Min(pace->behind + 1, PACE_WINDOW);
	if (pace->behind >= RATE_AFTER)
		update_figures(pace);
}

const CatchUpReport *
pace_figures(const Pace *pace)
{
	return pace->behind >= RATE_AFTER ? &pace->shown : NULL;
}
