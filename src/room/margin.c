/*-------------------------------------------------------------------------
 *
 * margin.c
 *	  The last part of the store's room, which no application gets alone.
 *
 * Growth decides, not size: an application with most of the keys need not be
 * the one that fills the store.  Each may take half as much of the margin as
 * stays free.  So one alone gets a third, and room is left for a newcomer however
 * many are greedy.  fairness/share.h would give the first one seven eighths, and
 * the writes that are under way on other members would take the rest.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/room/margin.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "room/margin.h"

#define MB						((uint64) 1024 * 1024)

/*
 * The margin is this part of a quota.  One application then stops above the 95%
 * at which the usual alerts for etcd fire.
 */
#define QUOTA_PART				16

/* Room for the largest writes of all members, if that is at most half */
#define QUOTA_MARGIN_MIN		(16 * MB)

/* A larger reserve is there for other tables */
#define DISK_MARGIN_MAX			(256 * MB)

Margin
margin_of_quota(uint64 quota, uint64 used)
{
	uint64		least = Min(quota / 2, QUOTA_MARGIN_MIN);
	Margin		margin = {.size = Max(quota / QUOTA_PART, least), .left = quota};

	return quota == 0 ? MARGIN_NONE : margin_after(margin, used);
}

Margin
margin_of_disks(uint64 reserve, uint64 used, uint64 left)
{
	uint64		size = Min(reserve, DISK_MARGIN_MAX);

	/* on a small volume, even an empty store would be within the margin */
	return (Margin) {.size = Min(size, used / 2 + left / 2), .left = left};
}

Margin
margin_nearer(Margin a, Margin b)
{
	return (double) a.left - (double) a.size <=
		(double) b.left - (double) b.size ? a : b;
}

Margin
margin_after(Margin margin, uint64 bytes)
{
	margin.left -= Min(bytes, margin.left);
	return margin;
}

bool
margin_has_share(Margin margin, uint64 taken, uint64 wanted)
{
	margin = margin_after(margin, wanted);
	return !margin_is_reached(margin) || taken + wanted <= margin.left / 2;
}

/* Keys that begin at random have many shares, which must not take it all */
bool
margin_takes_size(Margin margin, uint64 wanted)
{
	return wanted <= MARGIN_SMALL_WRITE ||
		margin_after(margin, wanted).left >= margin.size / 2;
}
