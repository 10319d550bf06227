/*-------------------------------------------------------------------------
 *
 * batch.c
 *	  Handling a batch of messages from another member.
 *
 * A batch contains messages of the consensus core and of other parts of the
 * member.  Each is passed to the part that it belongs to.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/worker/apply.h"
#include "member/worker/batch.h"
#include "member/trust/admission.h"
#include "member/links/arrivals.h"
#include "member/links/codec.h"
#include "member/network/network.h"
#include "member/trust/instances.h"
#include "member/reports/reports.h"
#include "member/reports/staleness.h"
#include "member/reports/tenures.h"
#include "member/reports/time_of_day.h"
#include "member/tokens/token_key.h"
#include "member/tokens/token_uses.h"
#include "member/membership/catchup.h"
#include "member/membership/cluster_version.h"
#include "member/membership/founding.h"
#include "member/membership/joining.h"
#include "member/membership/membership.h"
#include "member/membership/reconfigure.h"
#include "member/membership/takeover.h"
#include "member/worker/ready.h"
#include "member/requests/questions.h"
#include "member/requests/requests.h"
#include "member/shmem/stats.h"
#include "member/upkeep/suspend.h"
#include "member/volume/throttle.h"
#include "util/pbmem.h"

/*
 * No member sends a batch with more fields.  A field can have two bytes, and
 * take fifty times as much memory when it is decoded.
 */
#define BATCH_MAX_FIELDS		(4 * 1024 * 1024)

static Quorum__PeerBatch *
unpack_batch(const char *bytes, size_t len)
{
	if (pb_fields_exceed(&quorum__peer_batch__descriptor, bytes, len,
						 BATCH_MAX_FIELDS))
		return NULL;
	return (Quorum__PeerBatch *) pb_unpack(&quorum__peer_batch__descriptor,
										   bytes, len);
}

static void
report_malformed(uint64 from)
{
	if (worker_may_log(&worker->malformed_at))
		ereport(LOG,
				(errmsg("could not decode a message from member %016llx",
						(unsigned long long) from)));
}

/*
 * Can this entry be decoded?  Otherwise it would end the worker when it is
 * applied, and each later worker too, since it stays in the log.
 */
static bool
entry_is_valid(const struct raft_entry *entry)
{
	Quorum__Command *command;
	struct raft_conf_change change;
	bool		valid;

	if (entry->size == 0)
		return true;
	command = (Quorum__Command *) pb_unpack(&quorum__command__descriptor,
											entry->data, entry->size);
	if (command == NULL)
		return false;
	valid = entry->type != RAFT_ENTRY_CONF ||
		(command->op_case == QUORUM__COMMAND__OP_MEMBER_CHANGE &&
		 decode_change(command->member_change, &change));
	quorum__command__free_unpacked(command, &pb_allocator);
	return valid;
}

static bool
entries_are_valid(const struct raft_entry *entries, size_t n)
{
	size_t		i;

	for (i = 0; i < n; i++)
		if (!entry_is_valid(&entries[i]))
			return false;
	return true;
}

/*
 * Record the round-trip time of an answered heartbeat.
 */
static void
note_round_trip(uint64 from)
{
	Peer	   *peer = peers_find(from);

	if (peer == NULL || peer->heartbeat_at == 0)
		return;
	stats_peer_rtt(from, clock_now() - peer->heartbeat_at);
	peer->heartbeat_at = 0;
}

/*
 * The leader contradicts a committed entry of this member.  Its answer leaves
 * in this turn; in the next one the member is quarantined.
 */
static void
stop_diverged(uint64 from)
{
	struct raft_status status;
	Peer	   *leader = peers_find(from);
	char		reason[MEMBER_REASON_LEN];

	raft_status(worker->raft, &status);
	snprintf(reason, sizeof(reason),
			 "Log entry " UINT64_FORMAT " is committed here in term " UINT64_FORMAT
			 ", but leader \"%s\" has one of term " UINT64_FORMAT
			 ": members have lost acknowledged writes.",
			 status.diverged_index, status.diverged_ours,
			 leader ? leader->name : "?", status.diverged_theirs);
	phase_quarantine(CAUSE_DIVERGED, reason);
}

/*
 * A follower has stopped because this leader contradicts it.
 */
static void
report_diverged(const struct raft_msg *msg)
{
	struct raft_status status;
	Peer	   *peer = peers_find(msg->from);

	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.term != msg->term)
		return;
	ereport(LOG,
			(errmsg("member \"%s\" has another committed log entry at index " UINT64_FORMAT,
					peer ? peer->name : "?", msg->index),
			 errdetail("It does not take part any more.  Members of the cluster have lost acknowledged writes, which that member may still have."),
			 errhint("Compare its data, which serializable reads and quorum.export() still return, before you call quorum.rejoin() there.")));
}

/*
 * Must this member take the list of members from a sender that has not proved
 * that it is at the member's address?
 *
 * All other members may have moved to new addresses while this one was down.
 * Then it reaches none of them, and they can prove nothing until it knows their
 * addresses.
 */
static bool
needs_addresses(uint64 from)
{
	struct raft_status status;
	Peer	   *peer = peers_find(from);

	raft_status(worker->raft, &status);
	return status.leader == 0 && (peer == NULL || !peers_connected(peer));
}

/*
 * Take the commands that a member has forwarded, unless later ones or a request
 * for a receipt have overtaken them.  That happens if the rest of an old
 * connection arrives after a new one has begun.  The late commands then count
 * as lost.
 */
static void
take_forwards(const PeerHead *head, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(head->from);
	size_t		i;

	if (peer != NULL)
	{
		int32		ahead = (int32) (head->batch - peer->forward_batch);

		/*
		 * The numbers wrap around, so the mark must not stay far behind.  Two
		 * followers may not talk at all, so it is valid in one term only.
		 */
		if (peer->forward_nonce != head->nonce ||
			peer->forward_term != worker->meta.term || ahead > PG_INT32_MAX / 2)
		{
			peer->forward_nonce = head->nonce;
			peer->forward_term = worker->meta.term;
			peer->forward_batch = head->batch - PG_INT32_MAX / 4;
		}
		else if (ahead < 0)
			return;
		if (batch->n_forwards > 0 || batch->receipt_request != 0)
			peer->forward_batch = head->batch;
	}
	for (i = 0; i < batch->n_forwards; i++)
		requests_take_forward(head->from, batch->forwards[i]);
	if (batch->receipt_request != 0)
		requests_give_receipt(head->from, batch->receipt_request);
}

/*
 * While the WAL has no room or the apply is behind, whatever must be stored
 * waits at its sender.  Heartbeats and answers have a link of their own.
 */
static void
throttle_sender(const Quorum__PeerBatch *batch, uint32 len)
{
	bool		is_stored = batch->n_forwards > 0 || batch->chunk != NULL;

	for (size_t i = 0; i < batch->n_messages; i++)
		is_stored |= batch->messages[i]->n_entries > 0;
	if (!is_stored)
		return;
	throttle_took(len);
	if (!apply_may_take_more())
		network_pause();
}

/*
 * batch_take() -- decode a batch, which begins with a PeerHead, and handle all
 * of its messages.
 */
void
batch_take(const char *bytes, uint32 len)
{
	PeerHead	head;
	Quorum__PeerBatch *batch;
	SenderTrust trust = SENDER_ACCEPTED;
	size_t		i;

	memcpy(&head, bytes, sizeof(head));
	if (head.to != 0)
		trust = instances_judge(&head);
	/* an old directory of etcd may lack the address of the leader */
	if (trust == SENDER_IGNORED && worker->takeover != NULL)
		trust = SENDER_UNPROVED;
	if (trust == SENDER_IGNORED ||
		(trust == SENDER_UNPROVED && !needs_addresses(head.from)))
		return;
	batch = unpack_batch(bytes + sizeof(head), len - sizeof(head));
	if (batch == NULL)
	{
		report_malformed(head.from);
		return;
	}
	if (trust == SENDER_ACCEPTED)
		arrivals_receive(&head, batch);
	if (trust == SENDER_UNPROVED ||
		(worker->phase == PHASE_ASKING && head.to != 0))
	{
		if (batch->n_members > 0)
			membership_take_members(batch);
		if (trust == SENDER_ACCEPTED)
			joining_take_batch(batch);
		return;
	}
	if (worker->phase == PHASE_DAMAGED)
	{
		if (head.to == 0)
			return;
		reports_receive(head.from, batch);
		if (batch->n_members > 0)
			membership_take_members(batch);
		if (batch->removed)
			phase_quarantine(CAUSE_REMOVED, NULL);
		return;
	}
	cluster_version_receive(head.from, batch);
	if (head.to != 0)
	{
		suspend_receive(head.from, batch);
		if (worker->phase == PHASE_SUSPENDED)
			return;
	}
	stats_add(STAT_MESSAGES_RECEIVED, batch->n_messages);
	stats_add(STAT_BYTES_RECEIVED, len);
	if (peers_find(head.from) != NULL)
	{
		stats_add_peer(head.from, PEER_STAT_MESSAGES_RECEIVED,
					   batch->n_messages);
		stats_add_peer(head.from, PEER_STAT_BYTES_RECEIVED, len);
	}
	if (head.to == 0)
	{
		if (batch->sought != NULL && head.cluster_uid == worker->cluster_uid)
			reconfigure_take_scout(batch->sought);
		if (batch->join != NULL)
			membership_take_join(batch->join, &head);
		if (batch->welcome != NULL)
			joining_take_welcome(head.cluster_id, batch->welcome);
		return;
	}
	takeover_receive(head.from, batch);
	if (!founding_take(head.from, batch))
		return;
	throttle_sender(batch, len);
	/* before a vote makes this member the leader */
	tenures_receive(batch);
	time_of_day_receive(head.from, batch);
	for (i = 0; i < batch->n_messages; i++)
	{
		struct raft_msg msg;
		struct raft_entry *entries;

		/* snapshots are streamed as chunks, proposals arrive as forwards */
		if (batch->messages[i]->type == RAFT_MSG_SNAP ||
			batch->messages[i]->type == RAFT_MSG_PROP ||
			!decode_message(batch->messages[i], head.from, head.to, &msg,
							&entries))
			continue;
		if (!entries_are_valid(entries, msg.n_entries))
		{
			report_malformed(head.from);
			continue;
		}
		if (msg.type == RAFT_MSG_HEARTBEAT_RESP)
			note_round_trip(head.from);
		if (msg.type == RAFT_MSG_APP)
			worker->leader_commit = msg.commit;
		switch (ready_check_core(raft_step(worker->raft, &msg, entries)))
		{
			case RAFT_LOG_LOST:
				phase_quarantine(CAUSE_LOST_STATE,
								 "The leader holds acknowledgements of log entries that this member does not have: its data went back in time.");
				break;
			case RAFT_DIVERGED:
				stop_diverged(head.from);
				break;
			case RAFT_OK:
				if (msg.type == RAFT_MSG_DIVERGED)
					report_diverged(&msg);
				break;
			default:
				/* the sender repeats what matters */
				break;
		}
	}
	staleness_receive(head.from, batch);
	reports_receive(head.from, batch);
	/* before the key, with which the gateway begins to accept tokens */
	token_uses_receive(batch);
	token_key_receive(head.from, batch);
	take_forwards(&head, batch);
	for (i = 0; i < batch->n_refused; i++)
		requests_refused(batch->refused[i]->request, batch->refused[i]->reason);
	if (batch->receipt != NULL)
		requests_take_receipt(batch->receipt);
	for (i = 0; i < batch->n_questions; i++)
		questions_take(head.from, batch->questions[i]);
	for (i = 0; i < batch->n_answers; i++)
		questions_take_answer(head.from, batch->answers[i]);
	if (batch->n_members > 0)
		membership_take_members(batch);
	if (batch->refused_claim != 0)
		admission_refuse_claim(batch->refused_claim);
	if (batch->removed)
		phase_quarantine(CAUSE_REMOVED, NULL);
	if (batch->report != NULL)
		catchup_report(head.from, batch->report);
	/* the store cannot be replaced while a command is being applied */
	if (batch->chunk != NULL && !worker->applying &&
		worker->handicap < HANDICAP_NO_APPLY &&
		catchup_receive(head.from, batch->chunk))
	{
		/*
		 * The core now either requests the state to be installed, or has
		 * rejected it.
		 */
		ready_run();
		catchup_discard();
	}
}
