/*-------------------------------------------------------------------------
 *
 * slow.c
 *	  Findings about slow disks, and about members that catch up.
 *
 * None of them is critical or has a command.  A slow member does no harm to a
 * majority, and a restart or a rejoin would only set it back.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/slow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "lib/stringinfo.h"

#include "health/diagnosis.h"
#include "member/state/timeouts.h"

/* ---------- figures for people ---------- */

/* More digits would only change from one look to the next */
static double
two_digits(double number)
{
	double		unit = number < 100 ? 1 : pow(10, floor(log10(number)) - 1);

	return number < 10 ? rint(number * 10) / 10 : rint(number / unit) * unit;
}

/* In PostgreSQL's units */
static const char *
say_bytes(uint64 bytes)
{
	static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB"};
	double		number = (double) bytes;
	size_t		unit = 0;

	for (; number >= 1000 && unit < lengthof(units) - 1; unit++)
		number /= 1024;
	return psprintf("%g %s", two_digits(number), units[unit]);
}

static const char *
say_ms(uint32 ms)
{
	return ms < 1000 ? psprintf("%g ms", two_digits(ms)) :
		psprintf("%g s", two_digits(ms / 1000.0));
}

static const char *
say_time_left(uint64 seconds)
{
	if (seconds < 8)
		return "a few seconds";
	if (seconds < 100)
		return psprintf("about %g s", rint(seconds / 5.0) * 5);
	if (seconds < 100 * 60)
		return psprintf("about %g min", rint(seconds / 60.0));
	return psprintf("about %g h", two_digits(seconds / 3600.0));
}

/* ---------- slow disks ---------- */

/*
 * Members notice at different moments that their disks are slow.  So once one
 * has said so, each disk counts that is about as slow.
 */
bool
has_slow_disk(const Diagnosis *d, const Known *member)
{
	const Effort *own = &member->report.effort;

	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
	{
		const Effort *other = &m->report.effort;

		if (other->slow_disk &&
			(m == member ||
			 own->flush_ms > Min(Max(other->flush_ms, SLOW_DISK_MS) / 2,
								 SLOW_DISK_MS)))
			return true;
	}
	return false;
}

/* The members with slow disks */
typedef struct SlowDisks
{
	int			count;
	StringInfoData names;
	uint32		least_ms;
	uint32		most_ms;
	bool		have_self;
	bool		are_all;		/* of several members that take part */
	bool		delay_all;		/* each majority has one of them */
} SlowDisks;

static SlowDisks
find_slow_disks(const Diagnosis *d)
{
	SlowDisks	slow = {.least_ms = PG_UINT32_MAX};
	int			other_members = 0;
	int			other_voters = 0;

	initStringInfo(&slow.names);
	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
	{
		if (!has_slow_disk(d, m))
		{
			other_members++;
			other_voters += is_working_voter(m);
			continue;
		}
		appendStringInfo(&slow.names, "%s\"%s\"", slow.count++ > 0 ? ", " : "",
						 m->record->name);
		slow.have_self |= m->is_self;
		slow.least_ms = Min(slow.least_ms, m->report.effort.flush_ms);
		slow.most_ms = Max(slow.most_ms, m->report.effort.flush_ms);
	}
	slow.are_all = slow.count > 1 && other_members == 0;
	slow.delay_all = d->leader != NULL &&
		other_voters < roll_majority(&d->roll);
	return slow;
}

static void
report_slow_disks(Diagnosis *d, const SlowDisks *slow)
{
	const char *time = say_ms(slow->most_ms);
	const char *effect = slow->delay_all ? "  Every write waits for that." : "";

	if (slow->most_ms > 2 * (uint64) slow->least_ms)
		time = psprintf("%s to %s", say_ms(slow->least_ms), time);
	if (slow->are_all)
		finding_add(d, "slow-disk", SEVERITY_WARNING,
					"The disks of all members are slow: a flush takes %s.%s  Look for a cause that they share, such as a backup or a limit of the storage, or give them faster disks.",
					time, effect);
	else if (slow->count > 1)
		finding_add(d, "slow-disk", SEVERITY_WARNING,
					"The disks of members %s are slow: a flush takes %s.%s  Stop what else uses these disks, or give the members faster ones.",
					slow->names.data, time, effect);
	else
		finding_add(d, "slow-disk", SEVERITY_WARNING,
					"The disk of member %s is slow: a flush takes %s.%s  Stop what else uses that disk, or give the member a faster one.",
					slow->names.data, time, effect);
}

/* ---------- catching up ---------- */

static const char *const limits[] = {
	[BOTTLENECK_UNKNOWN] = "",
	[BOTTLENECK_LINK] = "  Its link from the leader is the limit.",
	[BOTTLENECK_DISK] = "  Its disk is the limit.",
	[BOTTLENECK_PROCESSOR] = "  Its processor is the limit."
};

static const char *const steps[] = {
	[BOTTLENECK_UNKNOWN] = "check its disk and its link from the leader",
	[BOTTLENECK_LINK] = "give that link more bandwidth",
	[BOTTLENECK_DISK] = "stop what else uses that disk, or make it faster",
	[BOTTLENECK_PROCESSOR] = "give it more processor time"
};

static void
report_catch_up(Diagnosis *d, const char *name, const CatchUpReport *report,
				const SlowDisks *slow)
{
	const char *source = report->by_snapshot ? "a snapshot" : "the log";
	const char *limit = limits[report->bottleneck];
	const char *step = steps[report->bottleneck];
	const char *figures;

	if (report->term == 0)
		return;
	if (slow->are_all && report->bottleneck == BOTTLENECK_DISK)
	{
		limit = "  The slow disks of all members are the limit.";
		step = "make those faster";
	}
	figures = psprintf("it lacks %s", say_bytes(report->bytes_left));
	if (report->rate > 0)
		figures = psprintf("%s, and takes %s/s", figures,
						   say_bytes(report->rate));
	else if (report->outlook == OUTLOOK_NO_GAIN)
		figures = psprintf("%s, and takes nothing", figures);
	if (report->write_rate > 0)
		figures = psprintf("%s while %s/s are written", figures,
						   say_bytes(report->write_rate));

	if (report->outlook == OUTLOOK_NO_GAIN)
		finding_add(d, "cannot-keep-up", SEVERITY_WARNING,
					"Member \"%s\" needs %s, and does not gain%s: %s.%s  Leave it running, and %s%s.",
					name, source, report->write_rate > 0 ? " on the writes" : "",
					figures, limit, step,
					report->rate > 0 ? "; or write less for a while" : "");
	else
		finding_add(d, "catching-up", SEVERITY_ADVICE,
					"Member \"%s\" catches up by %s: %s.%s%s", name, source,
					figures, report->outlook != OUTLOOK_GAINS ? "" :
					psprintf("  It needs %s more.",
							 say_time_left(report->seconds_left)),
					limit);
}

/* A voter that catches up counts as working, but confirms no new write yet */
static void
report_needed_voters(Diagnosis *d)
{
	int			working = 0;

	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
		working += is_working_voter(m);
	if (d->leader == NULL || working != roll_majority(&d->roll))
		return;
	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
	{
		if (is_working_voter(m) && m->report.catch_up.term != 0)
			finding_add(d, "catching-up", SEVERITY_WARNING,
						"Writes wait until member \"%s\" has caught up, because the majority needs it.",
						m->record->name);
	}
}

void
examine_slowness(Diagnosis *d)
{
	SlowDisks	slow;

	if (!d->takes_part && d->status.role != MEMBER_JOINING &&
		d->status.role != MEMBER_SUSPENDED)
		return;
	slow = find_slow_disks(d);
	if (slow.count > 0)
		report_slow_disks(d, &slow);
	if (is_only_slow(d) && !slow.have_self)
		finding_add(d, "slow-disk", SEVERITY_WARNING, "%s", d->status.reason);

	/* a member that joins is not in its own list yet */
	report_catch_up(d, d->status.name, &d->report.catch_up, &slow);
	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
		if (!m->is_self)
			report_catch_up(d, m->record->name, &m->report.catch_up, &slow);
	report_needed_voters(d);
}
