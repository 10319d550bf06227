/*-------------------------------------------------------------------------
 *
 * pace.h
 *	  How fast a member catches up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/pace.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PACE_H
#define PGQ_MEMBER_PACE_H

#include "member/shmem/status.h"

/* The time between two samples, and how many of them give a rate */
#define PACE_SAMPLE_MS		1000
#define PACE_WINDOW			20

/* A follower, as its leader sees it.  Places in the log are in bytes. */
typedef struct PaceSample
{
	ClockTime	at;
	uint64		written;		/* the end of the leader's log */
	uint64		committed;
	uint64		position;		/* it has the log up to here, or the snapshot
								 * brings it here */
	bool		by_snapshot;
	uint64		snapshot_sent;
	uint64		snapshot_size;	/* an estimate */
	bool		connected;
	bool		answers;		/* within the last election timeout */
	bool		link_is_busy;	/* something is on its way to it */
	uint64		in_flight;		/* of the log: sent, and not acknowledged */
	Effort		effort;			/* as it has last reported */
} PaceSample;

/* What is kept of a sample */
typedef struct PacePoint
{
	ClockTime	at;
	uint64		written;
	uint64		committed;
	uint64		taken;			/* all bytes that it has taken until then */
	uint64		left;
	Bottleneck	bottleneck;
} PacePoint;

/* It begins with zeroes */
typedef struct Pace
{
	PaceSample	last;
	PacePoint	points[PACE_WINDOW];	/* the newest first */
	int			npoints;
	int			behind;			/* so many of them are since it fell behind */
	ClockTime	moved_at;		/* when it last took something */
	int			doubts;			/* samples in a row against the outlook */
	ClockTime	ends_at;
	CatchUpReport shown;		/* without a term */
} Pace;

extern void pace_add(Pace *pace, const PaceSample *sample);

/* It has all that is committed.  That need not wait for the next sample. */
extern void pace_caught_up(Pace *pace);

/* The figures; NULL unless it has been catching up for long enough to tell */
extern const CatchUpReport *pace_figures(const Pace *pace);

/* Is it behind, and has it taken something lately? */
extern bool pace_is_moving(const Pace *pace);

/* The figure to show next: the same, unless the measurement clearly differs */
extern uint64 pace_steady(uint64 shown, double measured);

/* A value is an outlier if it is so many times greater or less than the mean */
#define PACE_OUTLIER		4

/* A moving mean that ignores one outlier, and begins anew at the second */
typedef struct PaceMean
{
	double		value;
	int			count;
	bool		had_outlier;
} PaceMean;

extern void pace_mean_add(PaceMean *mean, double value);

#endif							/* PGQ_MEMBER_PACE_H */
