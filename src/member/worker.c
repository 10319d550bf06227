/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  The raft worker: its start and its main loop.
 *
 * The loop waits for its latch, for sockets and for the next tick.  Then it
 * runs one iteration, called a turn: receive messages and requests, run the
 * consensus core, send, write, flush, apply, answer.  A turn runs in a short
 * transaction that holds RowExclusiveLock on the extension's two relations.
 * The transaction has no xid, no snapshot and no commit record.  Turns that
 * follow each other at once share a transaction, since starting and ending it
 * takes as long as the rest of a small turn.
 *
 * The worker is crash-only.  Everything that it needs to continue is in the
 * relations or can be requested from the peers.  So an ERROR simply ends the
 * worker, and the postmaster starts it again.  The worker restarts only after
 * an error.  When the extension is dropped or created again, when the member
 * gives up its identity, or when timeouts are changed, it closes everything
 * and starts over within the same process (start_over()).
 *
 * The relation locks are conditional: the worker does not wait for them.
 * While another session holds a conflicting lock the member cannot write, so
 * it cannot promise anything to its peers either.  A leader then hands
 * leadership over before the other members miss it.  The member continues when
 * the lock is released.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/wait_event.h"

#include "fault.h"
#include "member/applydelay.h"
#include "member/batch.h"
#include "member/boot.h"
#include "member/entries.h"
#include "member/leave.h"
#include "member/leases/keywait.h"
#include "member/leases/lessor.h"
#include "member/leases/released.h"
#include "member/leases/session_keeper.h"
#include "member/links/certificates.h"
#include "member/links/inbox.h"
#include "member/links/peers.h"
#include "member/links/pieces.h"
#include "member/links/reach.h"
#include "member/links/staleness.h"
#include "member/links/streams.h"
#include "member/links/token_key.h"
#include "member/membership/catchup.h"
#include "member/membership/founding.h"
#include "member/membership/identity.h"
#include "member/membership/joining.h"
#include "member/membership/membership.h"
#include "member/membership/powerloss.h"
#include "member/membership/reconfigure.h"
#include "member/publish.h"
#include "member/ready.h"
#include "member/requests/queue.h"
#include "member/requests/requests.h"
#include "member/requests/rounds.h"
#include "member/shared/failure.h"
#include "member/shared/linger.h"
#include "member/shared/wakeup.h"
#include "member/shared/shared.h"
#include "member/upkeep/autocompact.h"
#include "member/upkeep/compaction.h"
#include "member/upkeep/corrupt.h"
#include "member/upkeep/space.h"
#include "member/upkeep/suspend.h"
#include "member/worker.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "compat.h"

#define IDLE_POLL_MS			250		/* in ms, while there is no extension */
#define BUSY_RETRY_MS			10		/* in ms, while a relation is locked */
#define LEAVE_POLL_MS			10		/* in ms, before the worker ends */
#define INBOX_BATCHES_PER_TURN	512

#define GARBAGE_PAGES_PER_TURN	64
#define READY_ROUNDS_PER_TURN	8
/* No further round begins after this time, since new requests may wait */
#define ROUNDS_MAX_MS			10
#define SLICES_EVERY_MS			20

/*
 * A worker that ends within this time, in ms, has failed.  After so many
 * failures in a row, the next worker looks for a request to leave the cluster
 * before it does anything that could fail again.  It then cannot check whether
 * the member may leave.  So a single failure must not be enough: the member may
 * be healthy, and rejoin() gives up its id.
 */
#define SETTLED_MS				30000
#define FAILURES_TO_LEAVE		3

/*
 * A leader without a valid certificate hands over at most this often, in ms.
 * The certificates of the others may have expired, too.
 */
#define YIELD_EVERY_MS			60000

/* Handlers for the kinds of questions to the leader */
static const QuestionType question_types[QUESTION_KINDS] = {
	[QUESTION_LEASE_KEEPALIVE] = {true, lessor_keepalive, lessor_is_certain},
	[QUESTION_LEASE_TTL] = {true, lessor_ttl, NULL},
	[QUESTION_LEASE_EXPIRE] = {true, lessor_expire, NULL},
	[QUESTION_MOVE_LEADER] = {false, reconfigure_answer, NULL},
	[QUESTION_MEMBER_CHANGE] = {false, reconfigure_answer, NULL}
};

static const PeerCallbacks link_callbacks = {
	.refused = requests_refused,
	.state_lost = catchup_peer_lost,
	.not_admitted = joining_not_admitted,
	.not_replaced = joining_not_replaced
};

static WaitEventSet *wait_set;
static int	streams_from;		/* position of the first stream in wait_set */
static ClockTime next_tick;
static int	tick_ms;
static int	started_heartbeat;
static int	started_election;
static Linger linger;
/* since when our relations are locked; 0 if they are not */
static ClockTime locked_since;

/* Do the workers of this member fail again and again? */
static bool keeps_failing;
static ClockTime settled_at;	/* when this one counts as working */

/* ---------- life ---------- */

static void
worker_leaves(int code, Datum arg)
{
	SpinLockAcquire(&member_shared->mutex);
	if (member_shared->status.role != MEMBER_QUARANTINED)
		member_shared->status.role = MEMBER_STOPPED;
	if (member_shared->status.leader_id != 0)
		member_shared->status.leader_lost_at = clock_now();
	member_shared->status.leader_id = 0;
	SpinLockRelease(&member_shared->mutex);
	member_shared->worker_procno = -1;
	pg_memory_barrier();
	requests_worker_leaves();
	streams_close_all();
}

/*
 * End the transaction in which the relations were opened.  Outside of a turn.
 */
static void
close_relations(void)
{
	if (worker->tree_rel == NULL)
		return;
	relation_close(worker->log_rel, RowExclusiveLock);
	relation_close(worker->tree_rel, RowExclusiveLock);
	worker->log_rel = worker->tree_rel = NULL;
	CommitTransactionCommand();
	MemoryContextSwitchTo(worker->context);
}

/*
 * Start a transaction and open our relations.  Returns false, without an open
 * transaction, if that is not possible now.
 */
static bool
open_relations(void)
{
	StartTransactionCommand();
	worker->tree_rel = storage_open(STORAGE_TREE, RowExclusiveLock, true);
	worker->log_rel = worker->tree_rel == NULL ? NULL :
		storage_open(STORAGE_LOG, RowExclusiveLock, true);
	if (worker->log_rel == NULL)
	{
		if (worker->tree_rel != NULL)
			relation_close(worker->tree_rel, RowExclusiveLock);
		worker->tree_rel = NULL;
		CommitTransactionCommand();
		return false;
	}
	linger_note_open(&linger);
	if (OidIsValid(worker->tree_oid) &&
		(RelationGetRelid(worker->tree_rel) != worker->tree_oid ||
		 RelationGetRelid(worker->log_rel) != worker->log_oid))
	{
		ereport(LOG, (errmsg("the extension was created anew")));
		worker->start_over = START_OVER_OTHER;
		close_relations();
		return false;
	}
	return true;
}

/*
 * turn_begin() -- begin a turn, with our relations open.  Returns false if that
 * is not possible now.
 */
static bool
turn_begin(void)
{
	if (!linger_begin_turn(&linger))
		close_relations();
	if (worker->tree_rel == NULL && !open_relations())
		return false;
	MemoryContextSwitchTo(worker->turn);
	return true;
}

static void
turn_end(void)
{
	MemoryContextSwitchTo(worker->context);
	MemoryContextReset(worker->turn);
}

/*
 * Do our relations exist?
 */
static bool
extension_exists(void)
{
	Oid			namespace;
	bool		exists;

	StartTransactionCommand();
	namespace = get_namespace_oid("quorum", true);
	exists = OidIsValid(namespace) &&
		OidIsValid(get_relname_relid("raft_log", namespace));
	CommitTransactionCommand();
	MemoryContextSwitchTo(worker->context);
	return exists;
}

/*
 * start_over() -- close the store and everything that depends on it, and
 * return to the state of a new worker.  Outside of a turn.
 *
 * State that other files keep between turns is reset by their functions that
 * start_raft() calls.  worker->context is not reset, since it also contains
 * data that lives as long as the process.
 */
static void
start_over(void)
{
	bool		other = worker->start_over == START_OVER_OTHER;

	close_relations();
	peers_shutdown();
	streams_close_all();
	pieces_forget();
	catchup_forget();
	entries_forget();
	if (worker->raft != NULL)
		raft_free(worker->raft);
	if (worker->store != NULL)
		store_close(worker->store);
	if (worker->ring != NULL)
		logring_close(worker->ring);
	worker->raft = NULL;
	worker->store = NULL;
	worker->ring = NULL;
	worker->tree_oid = worker->log_oid = InvalidOid;
	worker->flush_delegated = worker->flush_hangs = false;
	timer_clear(&worker->again);
	worker->holding = worker->peers_changed = false;
	worker->role = MEMBER_STOPPED;
	worker->start_over = START_OVER_NOT;
	worker->quarantine[0] = '\0';

	if (other)
	{
		uint32		len;

		memset(&worker->meta, 0, sizeof(worker->meta));
		MemoryContextSwitchTo(worker->turn);
		while (inbox_take(&len) != NULL)
			;					/* discard messages for the old store */
		MemoryContextSwitchTo(worker->context);
		released_forget();
		requests_store_gone();
		requests_wake_clients();
		publish_revision(0, ALL_KEY_GROUPS);
		publish_status();
	}
	MemoryContextReset(worker->turn);
}

/*
 * No turn is possible, since another session has locked one of our relations.
 * If that lasts for half an election timeout, log it once and let another
 * member lead.
 */
static void
note_locked_out(void)
{
	ClockTime	now = clock_now();

	if (locked_since == 0)
		locked_since = now;
	if (worker->locked_out[0] != '\0' ||
		!clock_exceeds(locked_since, now, setting_election_timeout / 2))
		return;

	strlcpy(worker->locked_out,
			"Another session has locked \"quorum.mvcc\" or \"quorum.raft_log\" exclusively.",
			sizeof(worker->locked_out));
	ereport(LOG,
			(errmsg("member does nothing while its relations are locked"),
			 errdetail("%s", worker->locked_out),
			 errhint("pg_locks shows who it is.  The member goes on as soon as the lock is released.")));
	if (worker->role == MEMBER_LEADER)
		ready_hand_over();
	publish_status();
}

static void
note_not_locked(void)
{
	if (locked_since == 0)
		return;
	locked_since = 0;
	if (worker->locked_out[0] == '\0')
		return;
	worker->locked_out[0] = '\0';
	ereport(LOG, (errmsg("relations of the member are free again")));
}

/*
 * Create the consensus core, and start all parts of the member that depend on
 * it.  In a turn.
 */
static void
start_raft(void)
{
	bool		alone = false;

	started_heartbeat = setting_heartbeat_interval;
	started_election = setting_election_timeout;
	tick_ms = setting_heartbeat_interval;
	next_tick = clock_plus_ms(clock_now(), tick_ms);
	if (worker->meta.keeps_store)
		boot_empty_core(tick_ms);
	else
		alone = boot_core(tick_ms);
	rounds_create();
	reads_create();
	membership_start();
	founding_start();
	membership_set_peers();
	if (worker->meta.keeps_store)
	{
		requests_adopt(0, 0);
		return;
	}
	entries_init();
	apply_delay_begin();
	staleness_start();
	lessor_start();
	autocompact_start();
	/*
	 * Before clients are answered, as in apply_run().  The store of a joining
	 * instance is empty until the leader has sent its contents.
	 */
	publish_revision(worker->applied == 0 ? 0 :
					 store_meta(worker->store)->revision, ALL_KEY_GROUPS);
	requests_adopt(worker->applied, worker->applied_term);
	questions_start(question_types);
	keywait_start();
	suspend_start();

	/* a single voter need not wait for the election timeout */
	if (alone)
		(void) ready_check_core(raft_campaign(worker->raft));
}

/*
 * Carry out an operator's request to leave the cluster.  In a turn.  Returns
 * false if there is none.
 */
static bool
leave(WayOut way_out)
{
	switch (way_out)
	{
		case WAY_OUT_NONE:
			return false;
		case WAY_OUT_REJOIN:
			identity_begin_rejoin();
			break;
		case WAY_OUT_NEW_CLUSTER:
			requests_not_joined();
			identity_begin_new_cluster();
			break;
	}
	return true;
}

/*
 * Start the member from what is in its relations.  Returns false if that is
 * not possible yet.
 */
static bool
try_start(void)
{
	if (settings_member_obstacle()[0] != '\0')
	{
		worker->role = MEMBER_IDLE;
		strlcpy(worker->meta.reason, settings_member_obstacle(),
				sizeof(worker->meta.reason));
		publish_status();
		return false;
	}
	if (!turn_begin())
	{
		if (extension_exists())
		{
			note_locked_out();
			return false;
		}
		note_not_locked();
		worker->role = MEMBER_IDLE;
		snprintf(worker->meta.reason, sizeof(worker->meta.reason),
				 "The extension does not exist in database \"%s\".",
				 setting_database);
		publish_status();
		return false;
	}
	note_not_locked();
	worker->tree_oid = RelationGetRelid(worker->tree_rel);
	worker->log_oid = RelationGetRelid(worker->log_rel);
	worker->role = MEMBER_STOPPED;
	worker->meta.reason[0] = '\0';
	if (keeps_failing && identity_load() && leave(requests_take_way_out()))
	{
		turn_end();
		return false;
	}
	identity_start();
	if (worker->role != MEMBER_QUARANTINED)
		start_raft();
	else
	{
		uint64		applied = 0;

		if (tree_is_formatted(worker->tree_rel))
		{
			const Quorum__StoreMeta *meta = store_read_meta(worker->tree_rel);

			publish_revision(meta->revision, ALL_KEY_GROUPS);
			applied = meta->applied_index;
		}
		requests_adopt(applied, 0);
	}
	publish_status();
	turn_end();
	return true;
}

/* ---------- a turn ---------- */

/*
 * Let other processes see that this one is not frozen (shared/status.c).
 */
static void
note_alive(void)
{
	pg_atomic_write_u64(&member_shared->worker_seen, (uint64) clock_now());
}

static void
deliver(const char *bytes, uint32 len)
{
	const char *batch;

	if (worker->raft == NULL)
		return;
	batch = pieces_join(bytes, &len);
	if (batch == NULL)
		return;
	batch_take(batch, len);
	if (batch != bytes)
		pfree((char *) batch);
}

static void
take_inbox(void)
{
	char	   *bytes;
	uint32		len;
	int			n;

	for (n = 0; n < INBOX_BATCHES_PER_TURN &&
		 (bytes = inbox_take(&len)) != NULL; n++)
		deliver(bytes, len);
	streams_adopt();
	streams_take(deliver, worker->applying);
}

/*
 * A leader without a valid certificate keeps its quorum through the links that
 * are open.  But a healthy member that restarts could not reach it any more.
 * So let another member lead.
 */
static void
yield_without_certificate(ClockTime now)
{
	static ClockTime not_before;
	uint64		successor;

	if (certificates_problem()[0] == '\0')
	{
		not_before = 0;
		return;
	}
	if (worker->role != MEMBER_LEADER || now < not_before)
		return;
	successor = peers_successor();
	if (successor == 0)
		return;
	not_before = clock_plus_ms(now, YIELD_EVERY_MS);
	(void) ready_check_core(raft_transfer(worker->raft, successor));
}

/*
 * Process one tick if it is due.  After a pause, missed ticks are not made up
 * for.
 */
static void
take_tick(void)
{
	ClockTime	now = clock_now();

	if (now < next_tick)
		return;
	if (now >= settled_at)
	{
		member_shared->worker_failures = 0;
		keeps_failing = false;
	}
	next_tick = clock_plus_ms(next_tick, tick_ms);
	if (next_tick < now)
		next_tick = clock_plus_ms(now, tick_ms);
	if (worker->raft != NULL && worker->meta.keeps_store)
	{
		joining_ask();
		return;
	}
	if (worker->raft == NULL || worker->suspended)
		return;
	staleness_tick();
	if (worker->unfounded)
		founding_tick();
	else
	{
		(void) ready_check_core(raft_tick(worker->raft));
		reach_tick();
	}
	if (!worker->applying)
	{
		membership_tick();
		autocompact_tick();
		corrupt_tick();
		certificates_tick();
		yield_without_certificate(now);
		requests_repeat_detached();
	}
	questions_tick();
}

/*
 * worker_service() -- keep communicating while a long command is applied.
 */
void
worker_service(void)
{
	MemoryContext old = MemoryContextSwitchTo(worker->turn);

	CHECK_FOR_INTERRUPTS();
	note_alive();
	leave_if_overdue();
	worker->applying = true;
	peers_poll();
	take_inbox();
	take_tick();
	ready_run();
	ready_flush();
	ready_run();
	peers_flush();
	requests_wake_clients();
	worker->applying = false;
	MemoryContextSwitchTo(old);
}

/*
 * Background tasks: do a part of each from time to time, or at once if the last
 * turn has left more to do.
 */
static void
background_slices(bool at_once)
{
	static ClockTime last;
	ClockTime	now = clock_now();

	catchup_run();
	compaction_run(false);
	if (!at_once && !clock_exceeds(last, now, SLICES_EVERY_MS))
		return;
	last = now;
	compaction_run(true);
	if (tree_collect_garbage(worker->tree_rel, GARBAGE_PAGES_PER_TURN))
		worker_again();
	log_trim();
}

static void
stop_for_quarantine(void)
{
	identity_quarantine(worker->quarantine);

	/* publish first: the gateway reads the reason there when it is notified */
	publish_status();
	if (strcmp(worker->quarantine, MEMBER_REASON_REMOVED) == 0)
		requests_abandon();
	requests_not_joined();
	worker->quarantine[0] = '\0';
	raft_free(worker->raft);
	worker->raft = NULL;
	peers_shutdown();
	streams_close_all();
}

/*
 * The rest of a turn of an instance that asks to join, and keeps its old data
 * meanwhile.
 */
static void
asking_turn(void)
{
	if (joining_has_leader())
		identity_discard_store();
	else if (worker->peers_changed)
	{
		worker->peers_changed = false;
		membership_set_peers();
	}
}

static void
run_turn(void)
{
	ClockTime	began = clock_now();
	int			rounds;
	bool		waits = false;
	bool		had_more;

	if (!turn_begin())
	{
		if (worker->start_over != START_OVER_NOT)
			return;
		if (extension_exists())
			note_locked_out();
		else
		{
			ereport(LOG, (errmsg("the extension was dropped")));
			worker->start_over = START_OVER_OTHER;
		}
		return;
	}
	note_not_locked();

	/* whoever has more to do in the next turn sets it again */
	had_more = timer_is_set(&worker->again);
	timers_fire(&worker->timers, clock_now());

	if (worker->quarantine[0] != '\0' && worker->raft != NULL)
		stop_for_quarantine();

	take_inbox();
	take_tick();
	if (worker->raft != NULL)
		leave_turn();
	if (leave(requests_take()))
	{
		turn_end();
		return;
	}
	if (worker->raft != NULL && (worker->meta.keeps_store || worker->suspended))
	{
		if (worker->meta.keeps_store)
			asking_turn();
		else
			suspend_turn();
		requests_wake_clients();
		publish_status();
		turn_end();
		return;
	}
	lessor_requests_taken();
	sessions_run();
	if (worker->raft != NULL)
	{
		questions_run();
		requests_wake_clients();
		space_watch_store();
		for (rounds = 0; rounds < READY_ROUNDS_PER_TURN; rounds++)
		{
			ready_run();
			ready_flush();
			ready_run();
			waits = apply_may_wait();
			if (!waits)
				apply_run();
			reads_answer();
			questions_run();
			lessor_run();
			reads_start_round();
			requests_wake_clients();
			if (!raft_has_ready(worker->raft) &&
				(waits || worker->applied >= worker->apply_to))
				break;
			if (clock_exceeds(began, clock_now(), ROUNDS_MAX_MS) ||
				FAULT_WANTED("one_round"))
				break;
		}

		/*
		 * The last round may have proposed entries.  The core does not copy
		 * their data, which is in the memory of this turn.
		 */
		if (raft_has_ready(worker->raft))
		{
			ready_run();
			worker_again();
		}
		staleness_turn();
		token_key_turn();
		if (ready_held_is_due())
			ready_release_held();
		background_slices(had_more);
		if (worker->peers_changed)
		{
			/* before the connections to members that leave are closed */
			peers_flush();
			worker->peers_changed = false;
			membership_set_peers();
		}
		peers_flush();
		suspend_turn();
		if (worker->suspended)
			timer_clear(&worker->again);
		else if ((worker->applied < worker->apply_to && !waits) ||
				 raft_has_ready(worker->raft))
			worker_again();
	}
	requests_wake_clients();
	publish_status();
	turn_end();
}

/* ---------- waiting ---------- */

static void
rebuild_wait_set(void)
{
	if (wait_set != NULL)
		FreeWaitEventSet(wait_set);
	wait_set = pgq_create_wait_event_set(3 + MEMBER_MAX_PEERS * LINK_COUNT +
										 STREAMS_MAX);
	AddWaitEventToSet(wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	AddWaitEventToSet(wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL,
					  NULL);
	streams_from = 2;
	if (wakeup_descriptor() >= 0)
	{
		AddWaitEventToSet(wait_set, WL_SOCKET_READABLE, wakeup_descriptor(),
						  NULL, wait_set);
		streams_from++;
	}
	streams_from += peers_add_events(wait_set);
	streams_add_events(wait_set);
}

static void
wait_for_work(void)
{
	static uint32 wait_event = 0;
	WaitEvent	events[16];
	long		timeout;
	int			n;
	int			i;

	if (worker->start_over != START_OVER_NOT)
		timeout = 0;
	else if (locked_since != 0)
		timeout = BUSY_RETRY_MS;
	else if (worker->raft == NULL)
		timeout = IDLE_POLL_MS;
	else if (worker->suspended || worker->meta.keeps_store)
		timeout = clock_ms_between(clock_now(), next_tick);
	else
	{
		timeout = clock_ms_between(clock_now(), next_tick);
		if (worker->holding)
			timeout = Min(timeout, 1);
		if (apply_delay_left() >= 0)
			timeout = Min(timeout, apply_delay_left());
		if (compaction_delay_left() >= 0)
			timeout = Min(timeout, compaction_delay_left());
	}
	if (locked_since == 0)
		timeout = Min(timeout, clock_ms_between(clock_now(),
												timers_next(&worker->timers)));
	if (ShutdownRequestPending)
		timeout = Min(timeout, LEAVE_POLL_MS);
	if (wait_set == NULL || peers_events_stale() || streams_events_stale())
		rebuild_wait_set();
	peers_prepare_wait(wait_set);

	/* the streams cannot be read now, and would end every wait at once */
	if (locked_since != 0 && streams_readable())
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
						 WL_EXIT_ON_PM_DEATH, BUSY_RETRY_MS,
						 pgq_wait_event(&wait_event, "QuorumWorkerMain"));
		ResetLatch(MyLatch);
		return;
	}

	if (timeout > 0 && !linger_may_wait(&linger, &timeout))
		close_relations();
	if (timeout > 0 && !wakeup_begin_sleep())
		timeout = 0;
	n = WaitEventSetWait(wait_set, timeout, events, lengthof(events),
						 pgq_wait_event(&wait_event, "QuorumWorkerMain"));
	wakeup_end_sleep();
	for (i = 0; i < n; i++)
	{
		if (events[i].events & WL_LATCH_SET)
			ResetLatch(MyLatch);
		else if (events[i].user_data == wait_set)
			wakeup_consume();
		else if (events[i].pos >= streams_from)
			streams_event(events[i].user_data);
		else
			peers_event(events[i].user_data, events[i].events);
	}
}

static bool
has_work(void)
{
	if (timers_next(&worker->timers) <= clock_now() ||
		!inbox_empty() || streams_offered() ||
		streams_readable() || worker->quarantine[0] != '\0' || sessions_due() ||
		!queue_is_empty())
		return true;
	if (worker->raft == NULL)
		/* quarantined: check whether the store is still the same */
		return true;
	return clock_now() >= next_tick || leave_has_begun() ||
		raft_has_ready(worker->raft) || worker->flush_delegated ||
		catchup_active() || ready_held_is_due() ||
		apply_delay_left() == 0 || compaction_delay_left() == 0;
}

/* In memory that is freed at the end of the next turn */
static void
note_unsafe_setting(void)
{
	MemoryContextSwitchTo(worker->turn);
	powerloss_note();
	MemoryContextSwitchTo(worker->context);
}

static void
reload_settings(void)
{
	ConfigReloadPending = false;
	ProcessConfigFile(PGC_SIGHUP);
	settings_audit(true);
	note_unsafe_setting();
	if (worker->raft != NULL &&
		(setting_heartbeat_interval != started_heartbeat ||
		 setting_election_timeout != started_election))
	{
		ereport(LOG, (errmsg("member starts over to use its new timeouts")));
		worker->start_over = START_OVER_SAME;
	}

	/* identity_start() then decides whether the member may take part */
	if ((worker->raft != NULL || worker->role == MEMBER_QUARANTINED) &&
		identity_unsafe_setting() != worker->unsafe_setting)
	{
		if (worker->role == MEMBER_LEADER)
			ready_hand_over();
		worker->start_over = START_OVER_SAME;
	}
}

/*
 * member_worker_main() -- entry point of the raft worker.
 */
void
member_worker_main(Datum arg)
{
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	BackgroundWorkerUnblockSignals();
	failure_show_in_status();
	member_connect_worker();

	worker = MemoryContextAllocZero(TopMemoryContext, sizeof(Worker));
	worker->context = AllocSetContextCreate(TopMemoryContext,
											"pg_quorum worker",
											ALLOCSET_DEFAULT_SIZES);
	worker->turn = AllocSetContextCreate(TopMemoryContext, "pg_quorum turn",
										 ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(worker->context);
	worker->role = MEMBER_STOPPED;
	peers_init(&link_callbacks);

	/* this worker counts as failed until it has settled */
	keeps_failing = member_shared->worker_failures >= FAILURES_TO_LEAVE;
	member_shared->worker_failures++;
	settled_at = clock_plus_ms(clock_now(), SETTLED_MS);

	before_shmem_exit(worker_leaves, (Datum) 0);
	member_shared->worker_procno = pgq_my_procno();
	pgstat_report_appname("pg_quorum raft");
	settings_audit(true);
	note_unsafe_setting();

	for (;;)
	{
		CHECK_FOR_INTERRUPTS();
		note_alive();
		if (ConfigReloadPending)
			reload_settings();
		leave_if_done();
		if (worker->start_over != START_OVER_NOT)
			start_over();

		if (worker->raft == NULL && worker->role != MEMBER_QUARANTINED)
			(void) try_start();
		else
		{
			/* memory that it allocates is freed at the end of the next turn */
			MemoryContextSwitchTo(worker->turn);
			peers_poll();
			MemoryContextSwitchTo(worker->context);
			if (has_work())
				run_turn();
		}
		wait_for_work();
	}
}
