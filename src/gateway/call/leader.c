/*-------------------------------------------------------------------------
 *
 * leader.c
 *	  Ends calls that require a leader (metadata "hasleader: true").
 *
 * If a member is cut off from the cluster, a stream on it goes on without new
 * data, and its client does not learn that it should use another member.  With
 * "hasleader" it does: the call fails when the member's service lapses
 * (src/member/reports/serving.c).
 *
 * etcd refuses a new call at once if no leader is known at that moment, as
 * happens during each election.  Its clients then end a watch for good.  Here a
 * new call waits for the leader until that lapse (run.c).
 *
 * Renewals of leases need no changes, so a member that is behind takes them.
 * They reach a leader also while the raft worker hangs, through the courier
 * (src/member/courier/).  Their streams stay while that works.  But then the
 * cluster goes on without this member, and a client that waits here for a lock
 * would get it without being told.  So all calls that wait for changes end, and
 * a client whose calls fail gets no more renewals here.
 *
 * A member that is quarantined or was removed will not find a leader again.  It
 * ends all calls that wait for changes, also without "hasleader".  An etcd that
 * was removed does so by exiting.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/leader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/call/errors.h"
#include "gateway/call/leader.h"
#include "gateway/transport/timer.h"
#include "member/courier/courier.h"
#include "member/member.h"
#include "member/state/timeouts.h"

static dlist_head needs = DLIST_STATIC_INIT(needs);
static Timer look_timer;

bool
leader_is_known(void)
{
	MemberStatus status;

	member_get_status(&status);
	return status.leader_id != 0;
}

static bool
courier_works(void)
{
	return courier_has_leader(LEADERLESS_MS);
}

/* What the member's service means for a call */
static Serving
serving_for(const Call *call, Serving serving)
{
	if (!call->method->renews_leases || serving == SERVING)
		return serving;
	if (courier_works() ||
		(serving_is_lapse(serving) && serving != LAPSE_LOW_VERSION &&
		 member_reaches_leader()))
		return SERVING;
	return serving;
}

bool
leader_is_out_of_reach(ClockTime unanswered_since)
{
	return !courier_works() && member_fails_renewals(unanswered_since);
}

bool
leader_check_renewal(Call *call)
{
	if (!courier_works() ||
		!courier_is_needed_since(call_connection_failed_at(call)))
		return true;
	errors_finish_with(call, &error_timeout);
	return false;
}

bool
leader_is_awaited(const Call *call)
{
	return call->has_leader &&
		serving_for(call, member_serving()) == SERVING_SOON;
}

bool
leader_check(Call *call)
{
	if (!call->has_leader || serving_for(call, member_serving()) == SERVING)
		return true;
	errors_finish_with(call, &error_no_leader);
	return false;
}

static void
set_timer(void (*fire) (Timer *timer))
{
	timer_set(&look_timer,
			  clock_plus_ms(gateway_now, Max(setting_election_timeout / 4, 10)),
			  fire);
}

static bool
needs_leader(const Call *call)
{
	return call->has_leader &&
		(call->method->client_streams || call->method->server_streams);
}

static bool
needs_changes(const Call *call)
{
	return call->method->follows_store || call->method->waits_for_others;
}

/*
 * The error for calls that were waiting when the member was quarantined; NULL
 * if it is not.  After UNAVAILABLE, clients continue a watch elsewhere from its
 * last revision.  They must not if the cluster has lost what they were told.
 */
static const CallError *
quarantine_error(void)
{
	MemberStatus status;

	member_get_status(&status);
	if (status.role != MEMBER_QUARANTINED && status.cause != CAUSE_DAMAGED)
		return NULL;
	return status.cause == CAUSE_DIVERGED ? &error_corrupt : &error_stopped;
}

/*
 * Timer: end the calls that would wait in vain.
 */
static void
look(Timer *timer)
{
	const CallError *quarantine = quarantine_error();
	Serving		serving = member_serving();
	bool		lost = serving_is_lapse(serving);
	dlist_mutable_iter iter;

	if (lost || quarantine != NULL)
	{
		dlist_foreach_modify(iter, &needs)
		{
			LeaderNeed *need = dlist_container(LeaderNeed, link, iter.cur);
			Call	   *call = need->call;
			const CallError *error;

			if (needs_leader(call) &&
				serving_is_lapse(serving_for(call, serving)))
				error = &error_no_leader;
			else if (quarantine != NULL && needs_changes(call))
				error = quarantine;
			else if (lost && courier_works() && needs_changes(call))
				error = &error_timeout;
			else
				continue;
			leader_need_end(need);
			errors_finish_with(call, error);
		}
	}
	if (!dlist_is_empty(&needs))
		set_timer(look);
}

void
leader_need_begin(LeaderNeed *need, Call *call)
{
	if (!needs_leader(call) && !needs_changes(call))
		return;
	if (needs_leader(call) &&
		serving_is_lapse(serving_for(call, member_serving())))
	{
		errors_finish_with(call, &error_no_leader);
		return;
	}
	if (needs_changes(call) &&
		(member_is_quarantined() || damage_ends_watches()))
	{
		errors_finish_with(call, &error_stopped);
		return;
	}
	Assert(need->call == NULL);
	if (dlist_is_empty(&needs))
		set_timer(look);
	need->call = call;
	dlist_push_tail(&needs, &need->link);
}

void
leader_need_end(LeaderNeed *need)
{
	if (need->call == NULL)
		return;
	dlist_delete(&need->link);
	need->call = NULL;
}
