/*-------------------------------------------------------------------------
 *
 * members.c
 *	  What the sessions of a proxy have learned about its members.
 *
 * To find out that a member is silent costs a timeout, which only one session
 * should pay.  So new connections avoid such a member, and the sessions that can
 * do so leave it before their next call.
 *
 * This only changes the order in which members are tried.  If all are avoided, no
 * session leaves, and new ones try them all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "proxy/internal.h"

/* After so many ms, one session tries an avoided member again */
#define AVOID_MS				30000

/* The weight of a new time in the moving average is one in so many */
#define AVERAGE_OVER			8

typedef struct MemberPlace
{
	slock_t		mutex;
	ClockTime	failed_at;		/* 0 unless it is avoided */
	ClockTime	retry_at;		/* when a session may try it all the same */
	ClockTime	silent_at;		/* older connections to it are useless */
	ClockTime	served_at;		/* the end of its last urgent call */
	int64		usual_us;		/* moving average of the times of those */
	ClockTime	compare_at;		/* no comparison with it begins earlier */
} MemberPlace;

/* Lists of members change, so a place belongs to a conninfo */
typedef struct Places
{
	slock_t		mutex;			/* for the next two */
	uint64		given;			/* how often a place was given out */
	uint64		owners[PROXY_PLACES];	/* hashes of the conninfos */
	MemberPlace places[PROXY_PLACES];
} Places;

static Places *shared;

Size
proxy_members_size(void)
{
	return sizeof(Places);
}

void
proxy_members_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum proxy members", sizeof(Places), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(Places));
	SpinLockInit(&shared->mutex);
	for (int i = 0; i < PROXY_PLACES; i++)
		SpinLockInit(&shared->places[i].mutex);
}

/* The oldest place is given out again, which only affects the order */
int
proxy_find_place(const char *conninfo)
{
	uint64		owner = hash_bytes_extended((const unsigned char *) conninfo,
											(int) strlen(conninfo), 0);
	int			number = 0;

	SpinLockAcquire(&shared->mutex);
	while (number < PROXY_PLACES && shared->owners[number] != owner)
		number++;
	if (number == PROXY_PLACES)
	{
		number = (int) (shared->given++ % PROXY_PLACES);
		shared->owners[number] = owner;
	}
	SpinLockRelease(&shared->mutex);
	return number;
}

static MemberPlace *
lock_place(int member)
{
	MemberPlace *place = &shared->places[proxy_member_place(member)];

	SpinLockAcquire(&place->mutex);
	return place;
}

static MemberPlace
read_place(int member)
{
	MemberPlace *place = lock_place(member);
	MemberPlace copy = *place;

	SpinLockRelease(&place->mutex);
	return copy;
}

/* ---------- what a session has seen ---------- */

static void
note_failure(int member, bool is_silent)
{
	ClockTime	now = clock_now();
	MemberPlace *place = lock_place(member);

	place->failed_at = now;
	place->retry_at = clock_plus_ms(now, AVOID_MS);
	if (is_silent)
		place->silent_at = now;
	SpinLockRelease(&place->mutex);
}

void
proxy_note_unreachable(int member)
{
	note_failure(member, false);
}

void
proxy_note_silent(int member)
{
	note_failure(member, true);
}

void
proxy_note_alive(int member, ClockTime asked_at)
{
	MemberPlace *place = lock_place(member);

	/* an answer that was on its way says nothing about a later failure */
	if (asked_at > place->failed_at)
		place->failed_at = place->silent_at = 0;
	SpinLockRelease(&place->mutex);
}

void
proxy_note_served(int member, ClockTime asked_at)
{
	ClockTime	now = clock_now();
	MemberPlace *place = lock_place(member);

	place->served_at = now;
	place->usual_us += (now - asked_at - place->usual_us) / AVERAGE_OVER;
	SpinLockRelease(&place->mutex);
	proxy_note_alive(member, asked_at);
}

/* ---------- what a session should do ---------- */

ClockTime
proxy_avoided_since(int member)
{
	ClockTime	now = clock_now();
	MemberPlace *place = lock_place(member);
	ClockTime	since = place->failed_at;

	if (since != 0 && now >= place->retry_at)
	{
		/* the other sessions need not wait for the outcome */
		place->retry_at = clock_plus_ms(now, PROXY_SHORT_MS);
		since = 0;
	}
	SpinLockRelease(&place->mutex);
	return since;
}

bool
proxy_has_failed(int member)
{
	return read_place(member).failed_at != 0;
}

bool
proxy_should_leave(int member, ClockTime connected_at)
{
	if (likely(read_place(member).silent_at < connected_at))
		return false;
	for (int other = 0; other < list_length(proxy_members()); other++)
	{
		if (read_place(other).failed_at == 0)
			return true;
	}
	return false;
}

bool
proxy_is_late(int member, ClockTime since)
{
	MemberPlace place = read_place(member);
	int64		patience_ms = 2 * place.usual_us / 1000 + PROXY_SLACK_MS;

	return clock_exceeds(Max(since, place.served_at), clock_now(), patience_ms);
}

bool
proxy_claim_comparison(int member, int for_ms)
{
	ClockTime	now = clock_now();
	MemberPlace *place = lock_place(member);
	bool		is_due = now >= place->compare_at;

	if (is_due)
		place->compare_at = clock_plus_ms(now, for_ms);
	SpinLockRelease(&place->mutex);
	return is_due;
}

void
proxy_defer_comparison(int member, ClockTime until)
{
	MemberPlace *place = lock_place(member);

	place->compare_at = until;
	SpinLockRelease(&place->mutex);
}
