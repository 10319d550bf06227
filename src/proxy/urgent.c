/*-------------------------------------------------------------------------
 *
 * urgent.c
 *	  Calls that cannot wait for the usual timeouts.
 *
 * A poll may renew a lock of a few seconds.  So as soon as its member is later
 * than usual, the session has it compared with the others (compare.c).  If that or
 * any other session finds the member silent, the call is repeated on another.
 *
 * Other brief calls have that done when they are overdue.  A member that is cut
 * off answers every probe, so each session of a pool would otherwise wait for its
 * own timeout there.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/urgent.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"

#include "proxy/internal.h"
#include "proxy/proxy.h"

/* Longest sleeps of an urgent call in ms: at all, and during a comparison */
#define LOOK_MS					50
#define STEP_MS					5

/* Time in ms for which a call that was not served awaits a member that would */
#define AWAIT_LEAD_MS			400

/* Silence in ms after which a brief call is overdue; an election is shorter */
#define OVERDUE_MS				3000

static bool is_urgent = false;
static bool is_comparing = false;

/* ---------- within the waits of a call ---------- */

long
proxy_urgent_sleep_ms(long sleep_ms)
{
	if (is_comparing)
		return Min(sleep_ms, STEP_MS);
	return is_urgent ? Min(sleep_ms, LOOK_MS) : sleep_ms;
}

bool
proxy_urgent_gives_up(ClockTime silent_since)
{
	/* a call that is being cancelled has its own limits */
	if (!is_urgent || InterruptHoldoffCount > 0)
		return false;
	if (proxy_member_is_given_up())
		return true;
	if (proxy_is_late(proxy_connection.member, silent_since))
		proxy_begin_comparison();
	is_comparing = proxy_step_comparison() != COMPARISON_NONE;
	return proxy_member_is_given_up();
}

bool
proxy_overdue_gives_up(ClockTime silent_since, bool may_leave)
{
	if (is_urgent || InterruptHoldoffCount > 0)
		return false;
	if (proxy_member_is_given_up())
	{
		proxy_end_overdue();
		return may_leave;
	}
	if (clock_now() >= clock_plus_ms(silent_since, OVERDUE_MS))
		proxy_begin_comparison();
	is_comparing = proxy_step_comparison() != COMPARISON_NONE;
	return may_leave && proxy_member_is_given_up();
}

void
proxy_end_overdue(void)
{
	if (is_urgent)
		return;
	is_comparing = false;
	proxy_end_comparison();
}

/* ---------- an urgent call ---------- */

/*
 * The member has answered that it hears no leader.  Is it the only one?  If the
 * call has not waited long enough to find that out, do so now.
 */
static bool
finds_better_member(ClockTime began)
{
	ClockTime	deadline = clock_plus_ms(began, AWAIT_LEAD_MS);

	if (clock_now() < deadline && proxy_is_late(proxy_connection.member, 0))
		proxy_begin_comparison();
	for (;;)
	{
		ComparisonState state = proxy_step_comparison();

		if (state == COMPARISON_NONE ||
			(state == COMPARISON_OPEN && clock_now() >= deadline))
			return proxy_member_is_given_up();
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, STEP_MS,
						 proxy_wait_event());
		CHECK_FOR_INTERRUPTS();
	}
}

/* Returns whether the call was served. */
static bool
try_call(FunctionCallInfo fcinfo, ProxyIsServed is_served, void *arg,
		 Datum *result)
{
	ClockTime	began = clock_now();

	*result = proxy_call(fcinfo, true);
	if (!is_served(*result, arg))
		return false;
	/* not the time that it has lost with another member */
	proxy_note_served(proxy_connection.member,
					  Max(began, proxy_connection.dialed_at));
	return true;
}

static Datum
call_until_served(FunctionCallInfo fcinfo, ProxyIsServed is_served, void *arg)
{
	ClockTime	began = clock_now();
	Datum		result;

	if (!try_call(fcinfo, is_served, arg, &result) && is_urgent &&
		finds_better_member(began))
		(void) try_call(fcinfo, is_served, arg, &result);
	return result;
}

static void
end_urgency(void)
{
	is_urgent = false;
	is_comparing = false;
	proxy_end_comparison();
}

/*
 * proxy_call_urgently() -- see proxy.h.
 */
Datum
proxy_call_urgently(FunctionCallInfo fcinfo, ProxyIsServed is_served, void *arg)
{
	volatile Datum result;

	PG_TRY();
	{
		is_urgent = proxy_can_move();
		result = call_until_served(fcinfo, is_served, arg);
	}
	PG_CATCH();
	{
		end_urgency();
		PG_RE_THROW();
	}
	PG_END_TRY();
	end_urgency();
	return result;
}
