/*-------------------------------------------------------------------------
 *
 * paces.c
 *	  Print the figures about a member that catches up, for given samples.
 *
 * Each line of input is a PaceSample, with its numbers in the order below.
 * Each line of output has the figures after that sample, or "none".
 * t/cluster/pace.pl makes the samples.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/paces.c
 *
 *-------------------------------------------------------------------------
 */
#include "c.h"

#include "member/reports/pace.h"

#define NUMBERS		13

static const char *const outlooks[] = {
	[OUTLOOK_UNKNOWN] = "unknown",
	[OUTLOOK_GAINS] = "gains",
	[OUTLOOK_NO_GAIN] = "no-gain"
};

static const char *const bottlenecks[] = {
	[BOTTLENECK_UNKNOWN] = "unknown",
	[BOTTLENECK_LINK] = "link",
	[BOTTLENECK_DISK] = "disk",
	[BOTTLENECK_PROCESSOR] = "processor"
};

static bool
read_sample(PaceSample *sample)
{
	unsigned long long n[NUMBERS];

	for (int i = 0; i < NUMBERS; i++)
		if (scanf("%llu", &n[i]) != 1)
			return false;
	*sample = (PaceSample) {
		.at = clock_plus_ms(CLOCK_START, n[0]),
		.written = n[1],
		.committed = n[1],
		.position = n[2],
		.by_snapshot = n[3] > 0,
		.snapshot_size = n[3],
		.snapshot_sent = n[4],
		.connected = n[5],
		.answers = n[6],
		.link_is_busy = n[7],
		.in_flight = n[8],
		.effort.known = n[9],
		.effort.waiting = n[10],
		.effort.working = n[11],
		.effort.unflushed = n[12]
	};
	return true;
}

int
main(void)
{
	Pace		pace = {0};
	PaceSample	sample;

	while (read_sample(&sample))
	{
		const CatchUpReport *figures;

		pace_add(&pace, &sample);
		figures = pace_figures(&pace);
		if (figures == NULL)
			puts("none");
		else
			printf("%s %s %llu %llu %llu %llu\n", outlooks[figures->outlook],
				   bottlenecks[figures->bottleneck],
				   (unsigned long long) figures->bytes_left,
				   (unsigned long long) figures->rate,
				   (unsigned long long) figures->write_rate,
				   (unsigned long long) figures->seconds_left);
	}
	return 0;
}
