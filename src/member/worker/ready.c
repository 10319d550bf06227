/*-------------------------------------------------------------------------
 *
 * ready.c
 *	  Processing the output of the consensus core.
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
 *	  src/member/worker/ready.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/worker/dispatch.h"
#include "member/worker/entries.h"
#include "member/links/codec.h"
#include "member/membership/catchup.h"
#include "member/worker/ready.h"
#include "member/requests/requests.h"
#include "member/requests/rounds.h"
#include "member/shmem/stats.h"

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
void
ready_require(enum raft_rc rc)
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

	if (rd->term != worker->meta.term)
		worker_again();			/* requests are tried again in a new term */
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

/* ---------- state changes ---------- */

static void
follow_role(const struct raft_ready *rd)
{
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
	else if (rd->leader != 0 && rd->leader != worker->last_leader &&
			 role != MEMBER_LEADER)
	{
		leader = peers_find(rd->leader);
		ereport(LOG, (errmsg("following member \"%s\" in term " UINT64_FORMAT,
							 leader ? leader->name : "?", rd->term)));
	}
	if (rd->leader != 0 && rd->leader != worker->last_leader)
		stats_add(STAT_LEADER_CHANGES, 1);
	if (rd->leader != 0)
	{
		worker->last_leader = rd->leader;
		rounds_note_leader();
	}
	worker->role = role;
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

		ready_require(raft_ready(worker->raft, &rd));
		remember_entries(&rd);
		dispatch_ready(&rd);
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
 * ready_hand_over() -- hand_over() for a leader that will run no further turn
 * for a while.
 *
 * The relations need not be open, so nothing can be written.  That is no
 * problem: the core has no other output pending, and handing over takes a
 * single message if the successor has the whole log.  If it has not, nothing
 * is sent, and the other members elect a leader after the election timeout.
 */
void
ready_hand_over(HandoverReason reason)
{
	struct raft_ready rd;
	size_t		i;

	if (raft_has_ready(worker->raft) || !hand_over(reason) ||
		!raft_has_ready(worker->raft))
		return;
	ready_require(raft_ready(worker->raft, &rd));
	if (rd.has_write)
		elog(ERROR, "unexpected write of the consensus core");
	for (i = 0; i < rd.n_msgs; i++)
	{
		Peer	   *peer = peers_find(rd.msgs[i].to);

		if (rd.msgs[i].type == RAFT_MSG_TIMEOUT_NOW && peer != NULL)
			peers_queue_message(peer, encode_message(&rd.msgs[i]));
	}
	peers_flush();
}
