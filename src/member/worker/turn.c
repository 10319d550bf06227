/*-------------------------------------------------------------------------
 *
 * turn.c
 *	  What a member that takes part does in a turn.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/turn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/damage/repair.h"
#include "member/rows/row_lock_keeper.h"
#include "util/fault.h"
#include "member/worker/apply.h"
#include "member/worker/applydelay.h"
#include "member/worker/dispatch.h"
#include "member/worker/flush.h"
#include "member/leases/lessor.h"
#include "member/leases/session_keeper.h"
#include "member/trust/certificates.h"
#include "member/lineage/search.h"
#include "member/lineage/supersede.h"
#include "member/lineage/yield.h"
#include "member/links/peers.h"
#include "member/reports/reach.h"
#include "member/reports/staleness.h"
#include "member/tokens/token_key.h"
#include "member/membership/catchup.h"
#include "member/membership/founding.h"
#include "member/membership/handover.h"
#include "member/membership/joining.h"
#include "member/membership/membership.h"
#include "member/membership/takeover.h"
#include "member/worker/ready.h"
#include "member/requests/requests.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/worker/turn.h"
#include "member/upkeep/autocompact.h"
#include "member/upkeep/compaction.h"
#include "member/upkeep/corrupt.h"
#include "member/logins/logins_worker.h"
#include "member/upkeep/shrink.h"
#include "member/upkeep/space.h"
#include "member/upkeep/suspend.h"
#include "member/upkeep/trim.h"
#include "member/volume/throttle.h"

#define GARBAGE_PAGES_PER_TURN	64
#define READY_ROUNDS_PER_TURN	8

/* Why another member should lead, if this one does; the gravest reason */
static HandoverReason
why_unfit(void)
{
	if (worker->leaving)
		return HANDOVER_SHUTDOWN;
	if (worker->disk == DISK_FULL)
		return HANDOVER_DISK_FULL;
	if (flush_hangs_alone())
		return HANDOVER_DISK_HANGS;
	if (damage_is_noted())
		return HANDOVER_DAMAGE;

	/*
	 * A leader without a valid certificate keeps its quorum through the links
	 * that are open.  But a healthy member that restarts could not reach it.
	 */
	if (certificates_problem()[0] != '\0')
		return HANDOVER_CERTIFICATE;
	return worker->disk == DISK_LOW || throttle_lasts() ?
		HANDOVER_DISK_LOW : HANDOVER_NONE;
}

/*
 * Process one tick if it is due.  After a pause, missed ticks are not made up
 * for.
 */
void
turn_tick(ClockTime now)
{
	if (now < worker->next_tick)
		return;
	if (now >= worker->settled_at)
		member_shared->worker_failures = 0;
	worker->next_tick = clock_plus_ms(worker->next_tick,
									  worker->heartbeat_interval);
	if (worker->next_tick < now)
	{
		worker->next_tick = clock_plus_ms(now, worker->heartbeat_interval);
		if (worker->role == MEMBER_LEADER)
			stats_add(STAT_LATE_HEARTBEATS, worker->npeers);
	}
	if (worker->phase == PHASE_ASKING)
		joining_ask();
	peers_tick();
	search_tick();
	repair_tick();
	if (!phase_takes_part())
		return;
	staleness_tick();
	if (worker->phase == PHASE_FOUNDING)
		founding_tick();
	else
	{
		yield_tick();
		worker->may_campaign = supersede_tick();
		if (worker->may_campaign)
			(void) ready_check_core(raft_tick(worker->raft));
		reach_tick();
	}
	membership_tick();
	certificates_tick();
	if (worker->handicap >= HANDICAP_NO_APPLY)
		return;
	takeover_tick();
	autocompact_tick();
	corrupt_tick();
	logins_tick();
}

/*
 * turn_notice_crash() -- campaign without waiting for the election timeout, if
 * the leader's server has ended the link and takes no new one.
 *
 * This is only a pre-vote, which members that still have the leader ignore.  So
 * it succeeds only if a majority of the voters has lost it.
 */
void
turn_notice_crash(void)
{
	struct raft_status status;

	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (!peer->has_gone)
			continue;
		peer->has_gone = false;
		if (worker->phase != PHASE_RUNNING || !worker->may_campaign)
			continue;
		raft_status(worker->raft, &status);
		if (status.leader != peer->id)
			continue;
		(void) ready_check_core(raft_forget_leader(worker->raft));
		(void) ready_check_core(raft_campaign(worker->raft));
	}
}

/*
 * Background tasks: do a part of each from time to time, or at once if the last
 * turn has left more to do.  They free space, so a suspended member does them
 * too.
 */
void
turn_upkeep(void)
{
	ClockTime	now = clock_now();

	if (worker->applying || worker->handicap >= HANDICAP_NO_APPLY ||
		!throttle_may_write())
		return;
	if (worker->handicap == HANDICAP_NONE)
	{
		compaction_run();
		shrink_run();
	}
	if (!worker->upkeep_behind &&
		!clock_exceeds(worker->upkeep_at, now, UPKEEP_MS))
		return;
	worker->upkeep_at = now;
	worker->upkeep_behind = worker->handicap == HANDICAP_NONE &&
		tree_collect_garbage(worker->tree_rel, GARBAGE_PAGES_PER_TURN);
	if (worker->upkeep_behind)
		worker_again();
	trim_entries();
}

void
turn_update_peers(void)
{
	if (!worker->peers_changed)
		return;
	/* before the connections to members that leave are closed */
	peers_flush();
	worker->peers_changed = false;
	membership_set_peers();
	worker_again();				/* requests may have waited for a new peer */
}

/*
 * Send, write, flush, apply and answer, for as long as that leads to more.
 *
 * A turn that continues a batch begins no other.  The log is trimmed, and the
 * member suspended, only in a turn that ends between two batches.  Otherwise a
 * backlog could put both off until the disk is full.
 */
static void
run_core(ClockTime began)
{
	bool		more = true;
	bool		continues_batch = worker->applying;
	bool		applies = worker->handicap < HANDICAP_NO_APPLY;

	for (int round = 0; more && round < READY_ROUNDS_PER_TURN; round++)
	{
		bool		waits;

		ready_run();
		flush_run();
		ready_run();
		waits = !applies || (!worker->applying && apply_may_wait());
		if (!waits)
			apply_run();
		reads_answer();
		questions_run();
		if (applies)
			lessor_run(began);
		reads_start_round();
		requests_wake_clients();
		more = raft_has_ready(worker->raft) || (!waits && apply_can_go_on());
		if (continues_batch || worker->applying ||
			clock_exceeds(began, clock_now(), TURN_MS) ||
			FAULT_WANTED("one_round"))
			break;
	}
	if (!more)
		return;

	/*
	 * The last round may have proposed entries.  The core does not copy their
	 * data, which is in the memory of this turn.
	 */
	ready_run();
	worker_again();
}

/*
 * The rest of a turn of a member that takes part.
 */
void
turn_take_part(ClockTime began)
{
	sessions_run();
	row_lock_keeper_run();
	questions_run();
	requests_wake_clients();
	space_watch_store();
	takeover_run();
	run_core(began);
	staleness_turn();
	publish_history(worker->meta.cluster_id,
					store_meta(worker->store)->imported_revision);
	token_key_turn();
	dispatch_flush();
	catchup_run(!compaction_is_alone());
	turn_upkeep();
	flush_write_back();
	flush_report_stretch();
	turn_update_peers();
	peers_flush();
	if (!worker->applying)
		suspend_turn();
	if (!phase_takes_part())
		return;
	(void) hand_over(why_unfit());
	if (raft_has_ready(worker->raft) || flush_is_due())
		worker_again();
}
