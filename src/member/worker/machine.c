/*-------------------------------------------------------------------------
 *
 * machine.c
 *	  The member, as a state machine that its world drives.
 *
 * Each step is called a turn: receive messages and requests, run the consensus
 * core, send, write, flush, apply, answer.  A turn never waits, but for a fast
 * flush.  What it leaves for later has a timer.
 *
 * The member is crash-only.  All that it needs to continue is in the relations,
 * or can be requested from the peers.  So an ERROR simply ends the raft worker.
 * To start over without an error is the same, except that the process stays.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/machine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/rel.h"

#include "member/damage/repair.h"
#include "member/rows/row_lock_keeper.h"
#include "member/rows/row_lock_queue.h"
#include "member/worker/apply.h"
#include "member/worker/batch.h"
#include "member/worker/boot.h"
#include "member/worker/entries.h"
#include "member/reports/disk_meter.h"
#include "member/worker/flush.h"
#include "member/leases/keywait.h"
#include "member/shmem/recent_changes.h"
#include "member/leases/lessor.h"
#include "member/leases/released.h"
#include "member/leases/renewals.h"
#include "member/leases/session_keeper.h"
#include "member/leases/unchanged.h"
#include "member/network/network.h"
#include "member/lineage/search.h"
#include "member/links/peers.h"
#include "member/trust/proof.h"
#include "member/worker/machine.h"
#include "member/membership/catchup.h"
#include "member/membership/founding.h"
#include "member/membership/handover.h"
#include "member/membership/identity.h"
#include "member/membership/joining.h"
#include "member/membership/membership.h"
#include "member/membership/new_cluster.h"
#include "member/membership/reconfigure.h"
#include "member/worker/publish.h"
#include "member/worker/ready.h"
#include "member/reports/tenures.h"
#include "member/requests/requests.h"
#include "member/requests/roll_call.h"
#include "member/shmem/shared.h"
#include "member/start/auto_rejoin.h"
#include "member/start/start.h"
#include "member/start/stopped_copy.h"
#include "member/start/vacancy.h"
#include "member/state/timeouts.h"
#include "member/worker/turn.h"
#include "member/upkeep/compaction.h"
#include "member/upkeep/shrink.h"
#include "member/upkeep/space.h"
#include "member/upkeep/suspend.h"
#include "member/upkeep/trim.h"
#include "member/volume/throttle.h"
#include "store/read/meta.h"

/*
 * After so many workers have failed in a row, the next one looks for a request
 * to leave the cluster before it does anything that could fail again.  It then
 * cannot check whether the member may leave.  So a single failure must not be
 * enough: the member may be healthy, and rejoin() gives up its id.
 */
#define FAILURES_TO_LEAVE		3

/* Handlers for the kinds of questions to the leader */
static const QuestionType question_types[QUESTION_KINDS] = {
	[QUESTION_LEASE_KEEPALIVE] = {
		.confirm = true,
		.handler = lessor_keepalive,
		.exempt = lessor_is_certain
	},
	[QUESTION_LEASE_TTL] = {.confirm = true, .handler = lessor_ttl},
	[QUESTION_LEASE_EXPIRE] = {.confirm = true, .handler = lessor_expire},
	[QUESTION_MOVE_LEADER] = {.handler = reconfigure_answer},
	[QUESTION_MEMBER_CHANGE] = {
		.handler = reconfigure_answer,
		.unled = reconfigure_unled
	},
	[QUESTION_UNLOCK_ROWS] = {.handler = row_lock_queue_leave},
	[QUESTION_ROLL_CALL] = {.handler = roll_call_answer},
	[QUESTION_HOLD_ROWS] = {
		.confirm = true,
		.handler = row_lock_queue_enter,
		.exempt = row_lock_queue_is_certain,
		.asked = row_lock_keeper_note
	},
	[QUESTION_RENEW_ROWS] = {.handler = row_lock_queue_renew},
	[QUESTION_RECLAIM_ROWS] = {.handler = row_lock_queue_reclaim},
	[QUESTION_UNCHANGED] = {.confirm = true, .handler = unchanged_answer}
};

static const PeerCallbacks link_callbacks = {
	.take = batch_take,
	.refused = requests_refused,
	.state_lost = catchup_peer_lost,
	.not_admitted = joining_not_admitted,
	.not_replaced = joining_not_replaced
};

/* ---------- beginning and end ---------- */

/*
 * Give the worker the state in which a member begins.
 */
static void
begin(MemoryContext context, MemoryContext turn)
{
	MemoryContext old = MemoryContextSwitchTo(context);

	memset(worker, 0, sizeof(Worker));
	worker->context = context;
	worker->turn = turn;
	worker->settled_at = clock_plus_ms(clock_now(), SETTLED_WORKER_MS);

	worker->apply = apply_create();
	worker->entries = entries_create();
	worker->flush = flush_create();
	worker->disk_meter = disk_meter_create();

	/* upkeep/ */
	worker->compaction = compaction_create();
	worker->shrink = shrink_create();
	worker->space = space_create();
	worker->suspension = suspend_create();
	worker->trim = trim_create();

	/* volume/ */
	worker->throttle = throttle_create();

	/* membership/ */
	membership_create();
	reconfigure_create();
	catchup_create();
	worker->handover = handover_create();

	/* leases/ */
	worker->gone_keys = keywait_create();

	/* requests/ */
	requests_create(question_types);

	/* links/ */
	peers_create(&link_callbacks);
	worker->search = palloc0(sizeof(Search));
	worker->tenures = tenures_create();

	MemoryContextSwitchTo(old);
	worker_again();
}

void
machine_create(MemoryContext context)
{
	MemoryContext own = AllocSetContextCreate(context, "pg_quorum worker",
											  ALLOCSET_DEFAULT_SIZES);
	MemoryContext turn = AllocSetContextCreate(context, "pg_quorum turn",
											   ALLOCSET_DEFAULT_SIZES);

	worker = MemoryContextAlloc(context, sizeof(Worker));
	begin(own, turn);

	/* this worker counts as failed until it has settled */
	member_shared->worker_failures++;
}

void
machine_exit(void)
{
	SpinLockAcquire(&member_shared->mutex);
	if (member_shared->status.role != MEMBER_QUARANTINED)
		member_shared->status.role = MEMBER_STOPPED;
	if (member_shared->status.leader_id != 0)
		member_shared->status.leader_lost_at = clock_now();
	member_shared->status.leader_id = 0;
	member_shared->worker_procno = -1;
	SpinLockRelease(&member_shared->mutex);
	requests_worker_leaves();
	network_hang_up();
}

/* A member that takes no part still serves what it has */
static void
serve_old_state(void)
{
	uint64		applied = 0;

	if (!worker->store_lost && tree_is_formatted(worker->tree_rel))
	{
		const Quorum__StoreMeta *meta = store_read_meta(worker->tree_rel);

		publish_revision(meta->revision, ALL_KEY_GROUPS);
		applied = meta->applied_index;
		proof_take_secret(meta);
	}
	requests_adopt(applied, 0);
}

/* Ask to join with a new id, and leave the old log and store alone */
static void
start_asking(void)
{
	joining_start();
	phase_enter(PHASE_ASKING);
	boot_empty_core();
	membership_set_peers();
	requests_adopt(0, 0);
}

/* Only exchange reports, until the leader permits a repair */
static void
start_damaged(void)
{
	if (worker->meta.joining)
		joining_start();
	phase_enter(PHASE_DAMAGED);
	worker->cause = CAUSE_DAMAGED;
	boot_empty_core();
	membership_set_peers();
	serve_old_state();
}

/*
 * Create the consensus core from the log and the store, and start all parts of
 * the member that depend on it.
 */
static void
start_core(bool joins)
{
	bool		alone;

	Assert(joins == worker->meta.joining);
	if (joins)
		joining_start();
	alone = boot_core();

	/* learners that were taken over from etcd are founding members too */
	if (alone && founding_pending() &&
		store_meta(worker->store)->configuration->n_learners > 0)
		alone = false;
	if (joins)
		phase_enter(PHASE_JOINING);
	else if (!alone && founding_pending())
		phase_enter(PHASE_FOUNDING);
	else
		phase_enter(PHASE_RUNNING);
	membership_set_peers();

	/*
	 * Before clients are answered, as in apply_run().  The store of a joining
	 * instance is empty until the leader has sent its contents.
	 */
	publish_revision(worker->applied == 0 ? 0 :
					 store_meta(worker->store)->revision, ALL_KEY_GROUPS);
	requests_adopt(worker->applied, worker->applied_term);
	keywait_start();
	recent_changes_start(worker->store);
	suspend_start();

	/* a single voter need not wait for the election timeout */
	if (alone)
		(void) ready_check_core(raft_campaign(worker->raft));
}

static void
stop_core(void)
{
	Assert(!worker->applying);
	lessor_stop();
	peers_shutdown();
	if (worker->raft != NULL)
		raft_free(worker->raft);
	worker->raft = NULL;
	worker->role = MEMBER_STOPPED;
}

/*
 * Carry out an operator's request to leave the cluster.  Returns false if
 * there is none.
 */
static bool
leave(WayOut way_out)
{
	if (way_out != WAY_OUT_NONE)
		apply_finish();
	switch (way_out)
	{
		case WAY_OUT_NONE:
			return false;
		case WAY_OUT_REJOIN:
		case WAY_OUT_JOIN_ANY:
			identity_begin_rejoin(way_out == WAY_OUT_JOIN_ANY);
			break;
		case WAY_OUT_NEW_CLUSTER:
			requests_not_joined();
			requests_overtaken();	/* the old cluster may carry them out */
			damage_set_handicap(HANDICAP_NONE);
			new_cluster_request(worker->skip_requested);
			break;
	}
	return true;
}

static void
adopt_timeouts(void)
{
	worker->heartbeat_interval = setting_heartbeat_interval;
	worker->election_timeout = setting_election_timeout;
}

/*
 * The first turn: start the member from what is in its relations.
 */
static void
start(void)
{
	worker->tree_oid = RelationGetRelid(worker->tree_rel);
	worker->log_oid = RelationGetRelid(worker->log_rel);
	adopt_timeouts();
	worker->next_tick = clock_plus_ms(clock_now(), setting_heartbeat_interval);
	worker_again();
	boot_examine();
	if (worker->handicap == HANDICAP_NONE &&
		member_shared->worker_failures > FAILURES_TO_LEAVE && identity_load() &&
		leave(requests_take_way_out()))
		return;

	switch (start_member())
	{
		case START_IDLE:
			break;
		case START_WITHOUT_IDENTITY:
		case START_ASK_WITNESSES:
		case START_STAY_QUARANTINED:
		case START_QUARANTINE:
		case START_AWAIT_SAFE_SETTING:
			serve_old_state();
			break;
		case START_ASK_TO_REJOIN:
			start_asking();
			break;
		case START_AWAIT_REPAIR:
			start_damaged();
			break;
		case START_JOIN:
			start_core(true);
			break;
		case START_GO_ON:
			start_core(false);
			break;
	}
}

static void
quarantine(void)
{
	worker->cause = worker->next_cause;
	strlcpy(worker->reason, worker->next_reason, sizeof(worker->reason));
	identity_quarantine();

	/* publish first: the gateway reads the cause there when it is notified */
	publish_status();
	if (worker->raft == NULL)
		return;
	if (worker->cause == CAUSE_REMOVED)
		requests_abandon();
	requests_not_joined();
	stop_core();
	worker_again();
}

/*
 * Forget everything, as a restart of the raft worker would.
 */
static void
start_over(void)
{
	bool		store_gone = worker->phase == PHASE_STORE_GONE;

	stop_core();
	search_hang_up();
	vacancy_hang_up();
	stopped_copy_hang_up();
	if (store_gone)
	{
		released_forget();
		requests_store_gone();
		publish_revision(0, ALL_KEY_GROUPS);
	}
	requests_wake_clients();
	MemoryContextReset(worker->context);
	begin(worker->context, worker->turn);
	if (store_gone)
		publish_status();
}

/* ---------- turns ---------- */

static void
run_phase(ClockTime began)
{
	throttle_turn();
	if (apply_may_take_more() || !phase_takes_part())
		network_resume();
	peers_receive();
	if (worker->phase == PHASE_FOUNDING && worker->founded_otherwise)
	{
		identity_await_store();
		return;
	}
	if (founding_change_ids())
		return;
	turn_notice_crash();
	turn_tick(clock_now());
	if (leave(requests_take()))
		return;
	if ((auto_rejoin_is_due() || repair_is_due()) && leave(WAY_OUT_REJOIN))
		return;
	switch (worker->phase)
	{
		case PHASE_ASKING:
			if (worker->join_has_leader)
				identity_discard_store();
			else
				turn_update_peers();
			break;
		case PHASE_DAMAGED:
			sessions_run();
			turn_update_peers();
			peers_flush();
			break;
		case PHASE_SUSPENDED:
			lessor_stop();		/* nobody can renew a lease now */
			catchup_discard();
			turn_upkeep();
			handover_note_trouble(HANDOVER_DISK_FULL, began);
			suspend_turn();
			break;
		case PHASE_QUARANTINED:
			sessions_run();
			break;
		default:
			Assert(phase_takes_part());
			turn_take_part(began);
			break;
	}
}

/*
 * What is true between any two turns.
 */
static void
check_invariants(void)
{
#ifdef USE_ASSERT_CHECKING
	struct raft_status status;

	Assert((worker->raft != NULL) ==
		   (worker->phase >= PHASE_ASKING && worker->phase <= PHASE_SUSPENDED));
	Assert((worker->raft != NULL) == (worker->role != MEMBER_STOPPED));
	Assert(worker->phase != PHASE_QUARANTINED || worker->cause != CAUSE_NONE);
	Assert(!worker->applying || phase_takes_part());
	if (!phase_takes_part())
		return;
	raft_status(worker->raft, &status);
	Assert(worker->meta.joining == (worker->phase == PHASE_JOINING));
	Assert(!worker->meta.keeps_store && worker->meta.cause == CAUSE_NONE);
	Assert(worker->phase != PHASE_FOUNDING || status.role != RAFT_LEADER);
	Assert(worker->seq_durable <= worker->seq_written);
	Assert(worker->meta.term <= status.term);
	Assert(worker->applied == store_meta(worker->store)->applied_index);
	Assert(worker->applied <= worker->apply_to);
	Assert(worker->apply_to <= status.commit && status.commit <= status.last);
#endif
}

static MemoryContext
begin_turn(ClockTime now)
{
	/* other processes see that this one is not frozen (shmem/status.c) */
	gauge_set(&member_shared->worker_seen, (uint64) now);
	renewals_take();
	timers_fire(&worker->timers, now);
	return MemoryContextSwitchTo(worker->turn);
}

static void
end_turn(MemoryContext old)
{
	Phase		next;

	Assert(!worker->applying || worker->log_rel != NULL);
	if (worker->next_phase != PHASE_NEW)
		apply_finish();
	next = worker->next_phase;

	/* the quarantine must be stored, so it waits for the relations */
	if (next > PHASE_QUARANTINED ||
		(next == PHASE_QUARANTINED && worker->log_rel != NULL))
	{
		worker->next_phase = PHASE_NEW;
		phase_enter(next);
		if (next == PHASE_QUARANTINED)
			quarantine();
		else
			start_over();
	}
	requests_wake_clients();
	if (worker->phase != PHASE_NEW || worker->locked_out)
		publish_status();
	check_invariants();
	renewals_allow();
	worker->log_rel = worker->tree_rel = NULL;
	MemoryContextSwitchTo(old);
	MemoryContextReset(worker->turn);
}

static void
note_not_locked(void)
{
	if (worker->locked_out)
		ereport(LOG, (errmsg("relations of the member are free again")));
	worker->locked_out = false;
	worker->locked_since = 0;
}

void
machine_turn(Relation log, Relation tree)
{
	ClockTime	now = clock_now();
	MemoryContext old = begin_turn(now);

	note_not_locked();
	if (worker->phase == PHASE_IDLE)
	{
		phase_enter(PHASE_NEW);
		worker->reason[0] = '\0';
	}
	worker->log_rel = log;
	worker->tree_rel = tree;
	if (worker->phase == PHASE_NEW)
		start();
	else if (RelationGetRelid(tree) != worker->tree_oid ||
			 RelationGetRelid(log) != worker->log_oid)
	{
		ereport(LOG, (errmsg("the extension was created anew")));
		phase_enter_later(PHASE_STORE_GONE);
	}
	else
	{
		peers_poll();
		search_poll();
		vacancy_poll();
		stopped_copy_poll();
		if (worker->next_phase == PHASE_NEW)
			run_phase(now);
	}
	worker_wake_at(&worker->tick, worker->next_tick);
	end_turn(old);
}

/*
 * Nothing can be written, so nothing can be promised to the peers.  A leader
 * hands over before they miss it.
 */
void
machine_locked_out(void)
{
	ClockTime	now = clock_now();
	MemoryContext old = begin_turn(now);

	peers_poll();
	search_hang_up();
	vacancy_hang_up();
	stopped_copy_hang_up();
	if (worker->locked_since == 0)
		worker->locked_since = now;
	if (!worker->locked_out &&
		clock_exceeds(worker->locked_since, now, HAND_OVER_AFTER_MS))
	{
		worker->locked_out = true;
		ereport(LOG,
				(errmsg("member does nothing while its relations are locked"),
				 errdetail("%s", REASON_LOCKED_OUT),
				 errhint("Look in pg_locks for the session that holds the lock.  The member resumes as soon as the lock is released.")));
		if (worker->role == MEMBER_LEADER)
			ready_hand_over(HANDOVER_LOCKED_OUT);
	}
	worker_wake_at(&worker->again, clock_plus_ms(now, POLL_MS));
	end_turn(old);
}

void
machine_idle(const char *reason)
{
	ClockTime	now = clock_now();
	MemoryContext old = begin_turn(now);

	note_not_locked();
	if (worker->phase > PHASE_IDLE)
	{
		ereport(LOG, (errmsg("the extension was dropped")));
		phase_enter_later(PHASE_STORE_GONE);
	}
	else
	{
		phase_enter(PHASE_IDLE);
		strlcpy(worker->reason, reason, sizeof(worker->reason));
		worker_wake_at(&worker->again, clock_plus_ms(now, RETRY_MS));
	}
	end_turn(old);
}

ClockTime
machine_next_turn(void)
{
	Assert(timers_next(&worker->timers) != CLOCK_NEVER);
	return timers_next(&worker->timers);
}

void
machine_reload(void)
{
	MemoryContext old = begin_turn(clock_now());

	if (worker->raft != NULL &&
		(setting_heartbeat_interval != worker->heartbeat_interval ||
		 setting_election_timeout != worker->election_timeout))
	{
		adopt_timeouts();
		boot_change_timeouts();
		worker->next_tick = clock_now();
		ereport(LOG, (errmsg("member uses its new timeouts")));
	}

	/* start_member() then decides whether the member may take part */
	if (worker->phase > PHASE_IDLE &&
		identity_unsafe_setting() != worker->unsafe_setting)
	{
		if (worker->role == MEMBER_LEADER)
			ready_hand_over(HANDOVER_SETTING);
		phase_enter_later(PHASE_STARTING_OVER);
	}
	worker_again();
	end_turn(old);
}
