/*-------------------------------------------------------------------------
 *
 * ready.c
 *	  Processing the output of the consensus core; flushing and applying.
 *
 * The order is required by the core (raft.h): send the messages that may be
 * sent at once, write to the log without flushing, flush, and then tell the
 * core that the write is durable.  After that the core releases the messages
 * that it held back until the flush.  One flush covers all writes before it.
 *
 * Messages are sent first, since none of them depends on this write, and a
 * commit has to wait for the followers' writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/ready.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "portability/instr_time.h"
#include "utils/memutils.h"

#include "fault.h"
#include "member/entries.h"
#include "member/leases/keywait.h"
#include "member/leases/lessor.h"
#include "member/leases/released.h"
#include "member/links/codec.h"
#include "member/membership/catchup.h"
#include "member/membership/fence.h"
#include "member/membership/membership.h"
#include "member/publish.h"
#include "member/ready.h"
#include "member/requests/generation.h"
#include "member/requests/queue.h"
#include "member/requests/requests.h"
#include "member/requests/rounds.h"
#include "member/shared/shared.h"
#include "member/shared/stats.h"
#include "member/worker.h"
#include "settings/settings.h"
#include "store/pbmem.h"

/* Limits for one batch, and so for one call of apply_run() */
#define APPLY_MAX_ENTRIES		512
#define APPLY_MAX_BYTES			((Size) 4 * 1024 * 1024)

/*
 * The flusher takes over when a flush took longer than FLUSH_SLOW_USEC.  The
 * worker flushes itself again after FLUSH_FAST_COUNT flushes that took less
 * than FLUSH_FAST_USEC.  The flusher also does each flush that has more than
 * FLUSH_MUCH_WAL, or reaches the next segment.
 */
#define FLUSH_SLOW_USEC			20000
#define FLUSH_MUCH_WAL			((uint64) 8 * 1024 * 1024)
#define FLUSH_FAST_USEC			5000
#define FLUSH_FAST_COUNT		10

/*
 * The status calls the disk slow after SLOW_DISK_COUNT flushes in a row of more
 * than SLOW_DISK_MS.  A faster flush ends that, and so does SLOW_DISK_SHOWN_MS
 * without any flush.
 */
#define SLOW_DISK_MS			200
#define SLOW_DISK_COUNT			10
#define SLOW_DISK_SHOWN_MS		10000

/* How long a new commit index waits for entries to be sent with, in ms */
#define HOLD_MS					1

/* For slow followers the log may keep this many times catchup_entries */
#define TRIM_FOLLOWER_FACTOR	20

/*
 * Limits in bytes for the entries that the log keeps behind the applied index,
 * and for those kept for slow followers.  With MAX_UNAPPLIED_BYTES (boot.c) in
 * addition, the log stays below the 32 GB that it can hold.
 */
#define TRIM_BYTES				(UINT64CONST(4) << 30)
#define TRIM_FOLLOWER_BYTES		(UINT64CONST(8) << 30)
/* Remove entries at the latest when there are so many bytes to remove */
#define TRIM_STEP_BYTES			(UINT64CONST(256) << 20)

static raft_seq delegated_seq;
static XLogRecPtr delegated_lsn;
static ClockTime delegated_at;
static bool hang_logged;
static int	slow_flushes;		/* in a row, up to SLOW_DISK_COUNT */
static int	fast_flushes = FLUSH_FAST_COUNT;

/*
 * ready_check_core() -- end the worker if the core has found its own state to
 * be inconsistent.  Returns all other results.
 *
 * The postmaster starts the worker again, and the core then begins with the
 * durable state.  PANIC would take down the whole server.
 *
 * Calls whose result does not matter need not be checked: a core that has
 * found a fault has output, and ready_run() comes here.
 */
enum raft_rc
ready_check_core(enum raft_rc rc)
{
	if (rc == RAFT_FATAL)
	{
		struct raft_status status;

		raft_status(worker->raft, &status);
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("consensus invariant broken at %s:%d",
						status.fault_file ? status.fault_file : "?",
						status.fault_line)));
	}
	return rc;
}

/* The same for a call that must succeed */
static void
check_core(enum raft_rc rc)
{
	if (ready_check_core(rc) != RAFT_OK)
		elog(ERROR, "consensus core: %s", raft_rc_name(rc));
}

/* ---------- writing ---------- */

/*
 * Put new entries into the cache; they are sent and applied from there.
 */
static void
remember_entries(const struct raft_ready *rd)
{
	size_t		i;

	for (i = 0; i < rd->n_append; i++)
	{
		const struct raft_entry *e = &rd->append[i];

		entries_append(rd->append_first + i, e->term, e->type, e->data,
					   e->size);
	}
}

static void
write_log(const struct raft_ready *rd)
{
	bool		new_meta = rd->term != worker->meta.term ||
		rd->vote != worker->meta.vote;
	XLogRecPtr	lsn = InvalidXLogRecPtr;

	worker->meta.term = rd->term;
	worker->meta.vote = rd->vote;

	if (rd->install != NULL)
	{
		catchup_install(rd->install);
		entries_clear();
		lsn = worker->lsn_written;
	}
	else if (rd->n_append > 0)
	{
		LogEntry   *entries = palloc(rd->n_append * sizeof(LogEntry));
		size_t		i;

		for (i = 0; i < rd->n_append; i++)
		{
			const struct raft_entry *e = &rd->append[i];

			entries[i].index = rd->append_first + i;
			entries[i].term = e->term;
			entries[i].type = e->type;
			entries[i].size = e->size;
			entries[i].data = e->data;
		}
		lsn = logring_append(worker->log_rel, worker->ring, entries,
							 rd->n_append,
							 new_meta ? &worker->meta : NULL,
							 sizeof(MemberMeta));
		pfree(entries);
	}
	else if (new_meta)
		lsn = logring_write_meta(worker->log_rel, &worker->meta,
								 sizeof(MemberMeta));

	if (lsn != InvalidXLogRecPtr)
		worker->lsn_written = lsn;
	worker->seq_written = rd->seq;
}

/* ---------- sending ---------- */

/*
 * Add the entries from lo to hi to an append message.
 */
static void
attach_entries(Quorum__PeerMessage *out, uint64 lo, uint64 hi)
{
	Quorum__PeerEntry *array;
	uint64		index = lo;
	int			n = 0;

	array = palloc((hi - lo + 1) * sizeof(Quorum__PeerEntry));
	out->entries = palloc((hi - lo + 1) * sizeof(Quorum__PeerEntry *));
	while (index <= hi)
	{
		const LogEntry *entry = entries_get(index);
		LogEntry   *read;
		int			count = 1;
		int			i;

		if (entry == NULL)
		{
			count = logring_read(worker->log_rel, index, hi, UINT64_MAX, &read);
			if (count == 0)
				elog(ERROR, "log entry " UINT64_FORMAT " is missing", index);
			entry = read;
		}
		for (i = 0; i < count; i++)
		{
			Quorum__PeerEntry *e = &array[n];

			quorum__peer_entry__init(e);
			e->term = entry[i].term;
			e->type = entry[i].type;
			e->data.data = (uint8_t *) entry[i].data;
			e->data.len = entry[i].size;
			out->entries[n++] = e;
		}
		index += count;
	}
	out->n_entries = n;
}

/*
 * Delay an append message that has no entries and only tells the follower a
 * new commit index?  Under load the next entries are sent within a moment,
 * with the same commit index.  That saves a message and its answer for each
 * follower and write.
 *
 * Only for voters that are up to date.  Returns true if the message was
 * delayed.
 */
static bool
hold_commit_news(Peer *peer, const struct raft_msg *msg)
{
	struct raft_peer_status progress[RAFT_MAX_PEERS];
	size_t		n;
	size_t		i;

	if (msg->n_entries > 0 || msg->commit <= peer->sent_commit)
		return false;
	n = raft_peers(worker->raft, progress, RAFT_MAX_PEERS);
	for (i = 0; i < n; i++)
	{
		if (progress[i].id != peer->id)
			continue;
		if (progress[i].state != RAFT_REPLICATE || progress[i].learner)
			return false;
		peer->held = *msg;
		peer->holding = true;
		if (!worker->holding)
		{
			worker->holding = true;
			worker->held_since = clock_now();
		}
		return true;
	}
	return false;
}

/*
 * ready_release_held() -- send the delayed commit indexes, because somebody
 * waits for them or the delay is over.
 */
void
ready_release_held(void)
{
	int			i;

	if (!worker->holding)
		return;
	worker->holding = false;
	for (i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (!peer->holding)
			continue;
		peer->holding = false;
		peer->sent_commit = peer->held.commit;
		peers_queue_message(peer, encode_message(&peer->held));
	}
}

bool
ready_held_is_due(void)
{
	return worker->holding &&
		clock_exceeds(worker->held_since, clock_now(), HOLD_MS);
}

/*
 * Is the round-trip time to a peer being measured?  A heartbeat without an
 * answer after a second counts as lost.
 */
static bool
heartbeat_under_way(const Peer *peer)
{
	return peer->heartbeat_at != 0 &&
		!clock_exceeds(peer->heartbeat_at, clock_now(), 1000);
}

static void
send_messages(const struct raft_ready *rd)
{
	size_t		i;

	for (i = 0; i < rd->n_msgs; i++)
	{
		const struct raft_msg *msg = &rd->msgs[i];
		Peer	   *peer = peers_find(msg->to);
		Quorum__PeerMessage *out;

		if (peer == NULL)
		{
			if (msg->type == RAFT_MSG_SNAP)
				(void) raft_report_snapshot(worker->raft, msg->to,
											RAFT_SNAP_FAILED);
			continue;
		}
		if (peer->awaited)
		{
			/* the member has not joined yet, so it cannot answer */
			if (msg->type == RAFT_MSG_SNAP)
				(void) raft_report_snapshot(worker->raft, msg->to,
											RAFT_SNAP_FAILED);
			continue;
		}
		if (msg->type == RAFT_MSG_SNAP)
		{
			catchup_start(peer, msg);
			continue;
		}
		if (msg->type == RAFT_MSG_HEARTBEAT && !heartbeat_under_way(peer))
			peer->heartbeat_at = clock_now();
		if (msg->type == RAFT_MSG_READ_INDEX_RESP)
			ready_release_held();	/* the reader waits for that commit index */
		if (msg->type == RAFT_MSG_APP)
		{
			if (hold_commit_news(peer, msg))
				continue;
			peer->holding = false;
			peer->sent_commit = msg->commit;
		}
		out = encode_message(msg);
		if (msg->type == RAFT_MSG_APP && msg->n_entries > 0)
		{
			raft_index	lo;
			raft_index	hi;

			if (raft_send_range(worker->raft, msg, &lo, &hi) != RAFT_OK)
				continue;
			if (lo <= hi)
				attach_entries(out, lo, hi);
		}
		peers_queue_message(peer, out);
	}
}

/* ---------- state changes ---------- */

static void
follow_role(const struct raft_ready *rd)
{
	static raft_id known_leader;
	struct raft_status status;
	MemberRole	role;
	Peer	   *leader;

	raft_status(worker->raft, &status);
	switch (rd->role)
	{
		case RAFT_LEADER:
			role = MEMBER_LEADER;
			break;
		case RAFT_CANDIDATE:
		case RAFT_PRE_CANDIDATE:
			role = MEMBER_CANDIDATE;
			break;
		default:
			role = status.learner ? MEMBER_LEARNER : MEMBER_FOLLOWER;
			break;
	}
	if (role == MEMBER_LEADER && worker->role != MEMBER_LEADER)
		ereport(LOG,
				(errmsg("became leader in term " UINT64_FORMAT, rd->term)));
	else if (worker->role == MEMBER_LEADER && role != MEMBER_LEADER)
		ereport(LOG,
				(errmsg("no longer leader, term " UINT64_FORMAT, rd->term)));
	else if (rd->leader != 0 && rd->leader != known_leader &&
			 role != MEMBER_LEADER)
	{
		leader = peers_find(rd->leader);
		ereport(LOG, (errmsg("following member \"%s\" in term " UINT64_FORMAT,
							 leader ? leader->name : "?", rd->term)));
	}
	if (rd->leader != 0 && rd->leader != known_leader)
		stats_add(STAT_LEADER_CHANGES, 1);
	if (rd->leader != 0)
		known_leader = rd->leader;
	worker_set_role(role, "");
}

/*
 * ready_run() -- process all output of the core: send messages, write the log,
 * and note what is to be applied.  Does not flush or apply.
 */
void
ready_run(void)
{
	while (raft_has_ready(worker->raft))
	{
		struct raft_ready rd;
		size_t		i;

		check_core(raft_ready(worker->raft, &rd));
		remember_entries(&rd);
		send_messages(&rd);
		peers_flush();
		for (i = 0; i < rd.n_reads; i++)
			rounds_take_answer(&rd.reads[i]);
		/* a write can take some time, and these reads do not depend on it */
		if (rd.n_reads > 0 && rd.install == NULL)
		{
			reads_answer();
			requests_wake_clients();
		}
		if (rd.has_write)
		{
			write_log(&rd);
			entries_trim();
		}
		if (rd.apply_hi != 0)
		{
			if (rd.apply_hi > worker->apply_to)
				stats_add(STAT_COMMITS, rd.apply_hi - worker->apply_to);
			worker->apply_to = rd.apply_hi;
		}
		if (rd.soft_changed)
			follow_role(&rd);
	}
}

/*
 * ready_hand_over() -- this leader cannot run its loop for a while: tell the
 * most up-to-date voter to campaign at once.
 *
 * This is called outside of a turn, so nothing can be written.  That is no
 * problem: the core has no other output pending, and handing over takes a
 * single message if that voter has the whole log.  If it has not, nothing is
 * sent, and the other members elect a leader after the election timeout.
 */
void
ready_hand_over(void)
{
	MemoryContext old;
	struct raft_ready rd;
	size_t		i;

	if (raft_has_ready(worker->raft) ||
		raft_transfer(worker->raft, peers_successor()) != RAFT_OK ||
		!raft_has_ready(worker->raft))
		return;
	check_core(raft_ready(worker->raft, &rd));
	if (rd.has_write)
		elog(ERROR, "unexpected write of the consensus core");
	old = MemoryContextSwitchTo(worker->turn);
	for (i = 0; i < rd.n_msgs; i++)
	{
		Peer	   *peer = peers_find(rd.msgs[i].to);

		if (rd.msgs[i].type == RAFT_MSG_TIMEOUT_NOW && peer != NULL)
			peers_queue_message(peer, encode_message(&rd.msgs[i]));
	}
	peers_flush();
	MemoryContextSwitchTo(old);
	MemoryContextReset(worker->turn);
}

/* ---------- flushing ---------- */

static void
persisted(raft_seq seq)
{
	worker->seq_durable = seq;
	check_core(raft_persisted(worker->raft, seq));
}

/*
 * Note how long a flush took, and report a disk that stays slow.
 */
static void
note_flush(uint64 usec)
{
	static ClockTime logged;

	worker->flush_usec = usec;
	if (usec <= SLOW_DISK_MS * 1000)
	{
		slow_flushes = 0;
		worker->disk_slow_until = 0;
		return;
	}
	if (slow_flushes < SLOW_DISK_COUNT && ++slow_flushes < SLOW_DISK_COUNT)
		return;
	if (worker->disk_slow_until == 0 && worker_may_log(&logged))
		ereport(LOG,
				(errmsg("disk is slow"),
				 errdetail("Each of the last %d flushes of the WAL took more than %d ms.",
						   SLOW_DISK_COUNT, SLOW_DISK_MS),
				 errhint("Check the disk that holds the WAL.")));
	worker->disk_slow_until = clock_plus_ms(clock_now(), SLOW_DISK_SHOWN_MS);
}

static void
delegate_flush(void)
{
	worker->flush_delegated = true;
	delegated_seq = worker->seq_written;
	delegated_lsn = worker->lsn_written;
	delegated_at = clock_now();
	pg_atomic_write_u64(&member_shared->flush_wanted, delegated_lsn);
	wake_procno(member_shared->flusher_procno);
}

/*
 * If the flusher has finished its flush, tell the core.
 */
static void
poll_flusher(void)
{
	if (!worker->flush_delegated ||
		pg_atomic_read_u64(&member_shared->flush_done) < delegated_lsn)
		return;
	worker->flush_delegated = false;
	note_flush(pg_atomic_read_u64(&member_shared->flush_usec));
	if (worker->flush_usec < FLUSH_FAST_USEC)
		fast_flushes++;
	else
		fast_flushes = 0;
	if (worker->flush_hangs)
	{
		worker->flush_hangs = false;
		if (hang_logged)
			ereport(LOG,
					(errmsg("flush of the WAL has ended after %ld ms",
							clock_ms_between(delegated_at, clock_now()))));
	}
	persisted(delegated_seq);
}

/*
 * The flusher does not finish.  If this member leads, another one must lead in
 * its place.
 *
 * Heartbeats go on while the flusher waits for the disk, so the followers would
 * not notice.  They commit new entries without this member, but it can apply
 * nothing: its clients wait, and it answers no renewal of a lease.
 *
 * After half an election timeout leadership is handed over; after another
 * quarter the leader steps down if nobody has taken over.  This is done only if
 * the others have committed entries that are not durable here: if their disks
 * are as slow, or if there are no others, a change of leader would not help.
 */
static void
watch_flusher(void)
{
	ClockTime	now = clock_now();
	struct raft_status status;

	if (!worker->flush_delegated ||
		!clock_exceeds(delegated_at, now, setting_election_timeout / 2))
		return;
	raft_status(worker->raft, &status);
	if (!worker->flush_hangs)
	{
		static ClockTime logged;

		worker->flush_hangs = true;
		hang_logged = worker_may_log(&logged);
		if (hang_logged)
			ereport(LOG,
					(errmsg("flush of the WAL takes too long"),
					 errdetail("It has not ended after half an election timeout (%d ms).",
							   setting_election_timeout / 2),
					 errhint("Check the disk that holds the WAL.")));
	}
	if (status.role != RAFT_LEADER || status.commit <= status.durable)
		return;
	if (clock_exceeds(delegated_at, now, setting_election_timeout * 3 / 4))
		check_core(raft_persist_failed(worker->raft, delegated_seq));
	else if (status.transferee == 0)
		(void) raft_transfer(worker->raft, peers_successor());
}

/*
 * Is a flush of the WAL after this position likely to take long?  One that
 * reaches the next segment may have to create it, and to fill it with zeros.
 */
static bool
flush_may_be_slow(XLogRecPtr flushed)
{
	XLogRecPtr	end = GetXLogInsertRecPtr();

	return fast_flushes < FLUSH_FAST_COUNT || end - flushed > FLUSH_MUCH_WAL ||
		end / wal_segment_size != (flushed - 1) / wal_segment_size;
}

/*
 * ready_flush() -- make everything written so far durable, here or by the
 * flusher.
 */
void
ready_flush(void)
{
	XLogRecPtr	flushed;

	poll_flusher();
	watch_flusher();
	if (worker->seq_written == worker->seq_durable || worker->flush_delegated)
		return;

	flushed = GetFlushRecPtr(NULL);
	if (worker->lsn_written > flushed)
	{
		instr_time	start;
		instr_time	end;

		if (member_shared->flusher_procno >= 0 && flush_may_be_slow(flushed))
		{
			delegate_flush();
			return;
		}
		INSTR_TIME_SET_CURRENT(start);
		XLogFlush(worker->lsn_written);
		INSTR_TIME_SET_CURRENT(end);
		INSTR_TIME_SUBTRACT(end, start);
		stats_add(STAT_FSYNCS, 1);
		stats_add(STAT_FSYNC_USEC, INSTR_TIME_GET_MICROSEC(end));
		stats_observe(HISTOGRAM_FSYNC, INSTR_TIME_GET_MICROSEC(end));
		note_flush(INSTR_TIME_GET_MICROSEC(end));
		if (worker->flush_usec > FLUSH_SLOW_USEC)
			fast_flushes = 0;
	}
	fence_advance(worker->lsn_written);
	persisted(worker->seq_written);
}

/* ---------- applying ---------- */

/*
 * Callback of the store: keep communicating while a long command is applied.
 */
static void
apply_poll(void *arg)
{
	worker_service();
}

/*
 * Count an applied batch in the statistics.
 */
static void
note_apply(uint64 entries, instr_time start)
{
	instr_time	end;

	INSTR_TIME_SET_CURRENT(end);
	INSTR_TIME_SUBTRACT(end, start);
	stats_add(STAT_APPLIES, entries);
	stats_add(STAT_APPLY_USEC, INSTR_TIME_GET_MICROSEC(end));
	stats_observe(HISTOGRAM_APPLY, INSTR_TIME_GET_MICROSEC(end));
	if (INSTR_TIME_GET_MILLISEC(end) > STATS_SLOW_APPLY_MS)
		stats_add(STAT_SLOW_APPLIES, 1);
}

/*
 * apply_run() -- apply a limited number of committed entries, and answer the
 * clients that wait for them.  In a turn.
 *
 * The results are noted in shared memory before the batch is committed.  So if
 * this worker fails after that, the next one can answer the clients.
 */
void
apply_run(void)
{
	uint64		hi = Min(worker->apply_to, worker->applied + APPLY_MAX_ENTRIES);
	uint64		index = worker->applied + 1;
	uint64		term = worker->applied_term;
	uint64	   *answers;		/* numbers of the requests to be answered */
	int			nanswers = 0;
	MemoryContext results;
	Size		bytes = 0;			/* of entries and answers */
	bool		configured = false;
	instr_time	start;
	int			i;

	if (index > hi)
		return;

	INSTR_TIME_SET_CURRENT(start);
	answers = palloc(sizeof(uint64) * (hi - index + 1));
	results = AllocSetContextCreate(worker->turn, "quorum results",
									ALLOCSET_DEFAULT_SIZES);
	lessor_apply_begins();
	store_begin(worker->store, worker->tree_rel, apply_poll, NULL);
	while (index <= hi && bytes < APPLY_MAX_BYTES)
	{
		const LogEntry *entry = entries_get(index);
		LogEntry   *read = NULL;
		int			count = 1;

		if (entry == NULL)
		{
			count = logring_read(worker->log_rel, index, hi, APPLY_MAX_BYTES,
								 &read);
			if (count == 0)
				elog(ERROR, "log entry " UINT64_FORMAT " is missing", index);
			entry = read;
		}
		for (i = 0; i < count && bytes < APPLY_MAX_BYTES; i++, index++)
		{
			Quorum__Command *command = NULL;
			Quorum__Result *result = NULL;
			MemoryContext old;
			StoreError	error;
			bool		mine;
			bool		wanted;

			term = entry[i].term;
			bytes += entry[i].size;
			if (entry[i].size > 0)
			{
				command =
					(Quorum__Command *) pb_unpack(&quorum__command__descriptor,
												  entry[i].data, entry[i].size);
				if (command == NULL)
					ereport(ERROR,
							(errcode(ERRCODE_DATA_CORRUPTED),
							 errmsg("could not decode log entry " UINT64_FORMAT,
									index)));
			}
			if (entry[i].type == RAFT_ENTRY_CONF)
			{
				membership_apply(index, term, command);
				configured = true;
				continue;
			}
			mine = command != NULL && command->origin == member_shared->run_id;
			if (command != NULL && !mine)
				/* a client of another member waits for it */
				ready_release_held();
			wanted = mine && requests_result_wanted(command->request);
			old = MemoryContextSwitchTo(results);
			error = store_apply(worker->store, index, term, command, wanted,
								wanted ? &result : NULL);
			MemoryContextSwitchTo(old);
			lessor_applied(command, error);
			released_applied(command, error);
			generation_applied(command);
			if (result != NULL && result->n_deferred > 0)
				result->deferred_generation = store_generation(worker->tree_rel);
			if (mine)
			{
				bytes += requests_note_result(command->request, index, result);
				answers[nanswers++] = command->request;
				MemoryContextReset(results);
			}
		}
	}
	FAULT_POINT("applied");
	/* not flushed: after a crash the entries are applied again from the log */
	(void) store_commit(worker->store);
	FAULT_POINT("committed");
	note_apply(index - 1 - worker->applied, start);
	worker->applied = index - 1;
	lessor_committed();
	publish_applied();

	publish_revision(store_meta(worker->store)->revision,
					 store_take_changed_groups(worker->store));
	keywait_signal();
	FAULT_POINT("published");
	for (i = 0; i < nanswers; i++)
	{
		requests_answer(answers[i]);
		FAULT_POINT("answered");
	}
	/* a command in the queue may have waited for one of these, or this term */
	if ((nanswers > 0 || term > worker->applied_term) && !queue_is_empty())
		worker_again();
	if (term > worker->applied_term)
	{
		worker->applied_term = term;
		requests_lost_before(term);
	}
	check_core(raft_applied(worker->raft, worker->applied));
	if (configured)
		worker->peers_changed = true;
}

/*
 * log_trim() -- remove old entries from the head of the log.
 *
 * catchup_entries behind the applied index are kept, and also, up to
 * TRIM_FOLLOWER_FACTOR times as many, the entries that active followers still
 * need.  Both are limited by bytes, too.
 */
void
log_trim(void)
{
	uint64		keep = setting_catchup_entries;
	uint64		upto;
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (status.first == 0)
		return;
	upto = Max(worker->applied > keep ? worker->applied - keep : 0,
			   raft_tail_start(worker->raft, worker->applied, TRIM_BYTES));

	if (status.role == RAFT_LEADER)
	{
		struct raft_peer_status peers[RAFT_MAX_PEERS];
		size_t		n = raft_peers(worker->raft, peers, RAFT_MAX_PEERS);
		uint64		slack = keep * TRIM_FOLLOWER_FACTOR;
		uint64		least = worker->applied > slack ? worker->applied - slack :
			0;
		size_t		i;

		least = Max(least, raft_tail_start(worker->raft, worker->applied,
										   TRIM_FOLLOWER_BYTES));
		for (i = 0; i < n; i++)
			if (peers[i].recent_active && peers[i].state == RAFT_REPLICATE &&
				peers[i].id != status.id)
				upto = Min(upto, Max(peers[i].match, least));
	}
	upto = Min(upto, catchup_keeps_from() - 1);
	upto = Min(upto, status.durable);

	/* in steps, since each removal writes a WAL record */
	if (upto < status.first ||
		(upto < status.first + Max(keep / 4, 16) &&
		 raft_tail_start(worker->raft, upto, TRIM_STEP_BYTES) < status.first))
		return;
	if (raft_compact(worker->raft, upto) != RAFT_OK)
		return;
	(void) logring_truncate_head(worker->log_rel, worker->ring, upto);
}
