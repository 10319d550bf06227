/*-------------------------------------------------------------------------
 *
 * recent_use.c
 *	  What applications have used in the last minute, on each member.
 *
 * The application that troubles the clients of one member may be connected to
 * another.  So each member's busiest ones travel with its reports.  These are
 * figures of the last minute, because counters that began at different times
 * cannot be added up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/recent_use.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/shmem/status.h"
#include "member/shmem/usage.h"
#include "member/state/timeouts.h"
#include "member/usage/recent_use.h"
#include "util/bytes.h"

/* The counters are noted so often, and the oldest note is subtracted */
#define MARKS			6
#define MARK_MS			10000

/* So many are reported by name, and the others as one */
#define BUSIEST			16

typedef struct MemberUse
{
	uint64		member;
	ClockTime	heard_at;
	int			count;
	RecentUse	uses[BUSIEST + 1];
} MemberUse;

typedef struct RecentShared
{
	slock_t		mutex;			/* for "members"; the raft worker writes all */
	MemberUse	members[MEMBER_MAX_PEERS + 1];	/* this one first */
	ClockTime	marked_at;
	int			oldest;
	Use			marks[MAX_APPLICATIONS][MARKS];
} RecentShared;

Size
recent_use_shmem_size(void)
{
	return MAXALIGN(sizeof(RecentShared));
}

void
recent_use_shmem_init(void)
{
	bool		found;
	RecentShared *shared = ShmemInitStruct("pg_quorum recent use", sizeof(RecentShared),
										   &found);

	usage_parts()->recent = shared;
	if (found)
		return;
	memset(shared, 0, sizeof(RecentShared));
	SpinLockInit(&shared->mutex);
}

static void
copy_use(MemberUse *to, const MemberUse *from)
{
	RecentShared *shared = usage_parts()->recent;

	SpinLockAcquire(&shared->mutex);
	memcpy(to, from,
		   offsetof(MemberUse, uses) + from->count * sizeof(RecentUse));
	SpinLockRelease(&shared->mutex);
}

static bool
is_current(const MemberUse *use)
{
	return !clock_exceeds(use->heard_at, clock_now(), SHOWN_MS);
}

List *
recent_use_list(void)
{
	RecentShared *shared = usage_parts()->recent;
	List	   *list = NIL;

	for (size_t i = 0; i < lengthof(shared->members); i++)
	{
		MemberUse	copy;

		copy_use(&copy, &shared->members[i]);
		for (int k = 0; k < copy.count && is_current(&copy); k++)
			list = lappend(list, memcpy(palloc(sizeof(RecentUse)),
										&copy.uses[k], sizeof(RecentUse)));
	}
	return list;
}

/* ---------- this member ---------- */

static Use
total_of(Application application)
{
	uint64		overloads = usage_get(application, USAGE_REFUSALS);

	return (Use) {
		.calls = usage_get(application, USAGE_CALLS),
		.usec = usage_get(application, USAGE_USEC),
		.refusals = overloads + usage_get(application, USAGE_SPACE_REFUSALS),
		.overloads = overloads
	};
}

static Use
recent_of(Application application)
{
	RecentShared *shared = usage_parts()->recent;
	Use			total = total_of(application);
	const Use  *mark = &shared->marks[application][shared->oldest];

	return (Use) {total.calls - mark->calls, total.usec - mark->usec,
	total.refusals - mark->refusals, total.overloads - mark->overloads};
}

static void
move_marks(int count, ClockTime now)
{
	RecentShared *shared = usage_parts()->recent;
	int64		due = clock_ms_between(shared->marked_at, now) / MARK_MS;

	if (shared->marked_at == 0)
		shared->marked_at = now;
	else if (due > 0)
	{
		for (int64 i = 0; i < Min(due, MARKS); i++)
		{
			for (int application = 0; application < count; application++)
				shared->marks[application][shared->oldest] =
					total_of(application);
			shared->oldest = (shared->oldest + 1) % MARKS;
		}
		shared->marked_at = now;
	}
}

/* Keep "own" sorted by time.  The entry that finds no room goes to "rest". */
static void
rank(MemberUse *own, Application application, Use use, Use *rest)
{
	int			at = own->count;

	for (; at > 0 && own->uses[at - 1].use.usec < use.usec; at--)
		own->uses[at] = own->uses[at - 1];
	own->uses[at] = (RecentUse) {.member = own->member, .use = use};
	strlcpy(own->uses[at].name, usage_name(application), NAMEDATALEN);
	if (own->count < BUSIEST)
		own->count++;
	else
		use_add(rest, &own->uses[BUSIEST].use);
}

static bool
is_used(const Use *use)
{
	return use->calls > 0 || use->usec > 0 || use->refusals > 0;
}

void
recent_use_sample(uint64 self, ClockTime now)
{
	RecentShared *shared = usage_parts()->recent;
	MemberUse	own;
	int			count;
	Use			rest;

	if (!clock_exceeds(shared->members[0].heard_at, now, RETRY_MS))
		return;
	count = usage_count();
	move_marks(count, now);
	own = (MemberUse) {.member = self, .heard_at = now};
	rest = recent_of(APPLICATION_UNNAMED);
	for (int application = APPLICATION_UNNAMED + 1; application < count;
		 application++)
	{
		Use			use = recent_of(application);

		if (is_used(&use))
			rank(&own, application, use, &rest);
	}
	if (is_used(&rest))
		own.uses[own.count++] = (RecentUse) {.member = self, .use = rest};
	copy_use(&shared->members[0], &own);
}

/* ---------- reports ---------- */

static MemberUse *
find_member(uint64 member)
{
	RecentShared *shared = usage_parts()->recent;

	for (size_t i = 0; i < lengthof(shared->members); i++)
		if (shared->members[i].member == member)
			return &shared->members[i];
	return NULL;
}

void
recent_use_attach(Quorum__Report *report)
{
	MemberUse  *known = find_member(report->id);

	if (known == NULL || known->count == 0 || !is_current(known))
		return;
	report->n_uses = known->count;
	report->uses = palloc(known->count * sizeof(Quorum__RecentUse *));
	for (int i = 0; i < known->count; i++)
	{
		RecentUse  *from = &known->uses[i];
		Quorum__RecentUse *to = report->uses[i] = palloc(sizeof(*to));

		quorum__recent_use__init(to);
		to->name = bytes_copy(from->name, strlen(from->name));
		to->calls = from->use.calls;
		to->usec = from->use.usec;
		to->refusals = from->use.refusals;
		to->overloads = from->use.overloads;
	}
}

/* The place of a peer, or else the one that was longest without news */
static MemberUse *
place_for(uint64 member)
{
	RecentShared *shared = usage_parts()->recent;
	MemberUse  *place = &shared->members[1];

	for (size_t i = 1; i < lengthof(shared->members); i++)
	{
		if (shared->members[i].member == member)
			return &shared->members[i];
		if (shared->members[i].heard_at < place->heard_at)
			place = &shared->members[i];
	}
	return place;
}

void
recent_use_take(const Quorum__Report *report)
{
	MemberUse	heard = {.member = report->id, .heard_at = clock_now()};

	heard.count = (int) Min(report->n_uses, lengthof(heard.uses));
	for (int i = 0; i < heard.count; i++)
	{
		const Quorum__RecentUse *from = report->uses[i];
		RecentUse  *to = &heard.uses[i];

		to->member = report->id;
		to->use = (Use) {from->calls, from->usec, from->refusals,
		from->overloads};
		if (from->name.len > 0)
			memcpy(to->name, from->name.data,
				   Min(from->name.len, NAMEDATALEN - 1));
	}
	copy_use(place_for(report->id), &heard);
}
