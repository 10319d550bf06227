/*-------------------------------------------------------------------------
 *
 * propose.c
 *	  Proposing commands, or forwarding them to the leader.
 *
 * A command is proposed in one term, by this member or by the leader that it
 * was forwarded to.  A leader accepts forwarded commands only if they carry its
 * own term.  pending.c relies on that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/propose.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/reports/time_of_day.h"
#include "member/requests/generation.h"
#include "member/requests/requests_int.h"
#include "member/shmem/stats.h"
#include "util/bytes.h"
#include "util/fault.h"
#include "util/pbmem.h"

#define NOT_NOW					QUORUM__REFUSAL__REASON__NOT_NOW
#define TOO_LARGE				QUORUM__REFUSAL__REASON__TOO_LARGE
#define UNKNOWN_KIND			QUORUM__REFUSAL__REASON__UNKNOWN_KIND

/* Command.time on the wire: its tag, and eight bytes with the lowest first */
#define TIME_TAG				(62 << 3 | PROTOBUF_C_WIRE_TYPE_64BIT)
#define TIME_BYTES				10

/*
 * Give a packed command its time.  protobuf merges concatenated messages into
 * one.  Its own packing would look at all fields of a Command again.
 */
static size_t
append_time(char *end)
{
	uint64		time = (uint64) time_of_day_agreed();

	end += varint_put(end, TIME_TAG);
	for (size_t i = 0; i < sizeof(time); i++)
		end[i] = (char) (time >> (i * BITS_PER_BYTE));
	return TIME_BYTES;
}

static struct raft_entry
entry_of(const void *data, size_t len)
{
	return (struct raft_entry) {.type = RAFT_ENTRY_NORMAL, .data = data,
		.size = len};
}

/*
 * May this command enter the log, in this term and at this index?  If not,
 * *reason says why.  An entry that cannot be decoded, or has an unknown part,
 * would stop every member for ever.  What only leaders decide is refused too.
 */
static bool
may_propose(const struct raft_entry *entry, uint64 term, uint64 index,
			Quorum__Refusal__Reason *reason)
{
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, entry->data, entry->size);
	bool		admitted = false;

	*reason = UNKNOWN_KIND;
	if (command == NULL)
		return false;
	if (store_command_is_known(command) &&
		command->op_case != QUORUM__COMMAND__OP__NOT_SET &&
		command->op_case != QUORUM__COMMAND__OP_MEMBER_CHANGE &&
		command->op_case != QUORUM__COMMAND__OP_CLUSTER_VERSION)
	{
		*reason = NOT_NOW;
		admitted = generation_admits(command, term, index);
	}
	quorum__command__free_unpacked(command, &pb_allocator);
	return admitted;
}

static bool
propose_entry(const struct raft_entry *entry, Quorum__Refusal__Reason *reason)
{
	enum raft_rc rc = raft_propose(worker->raft, entry, 1, NULL);

	*reason = rc == RAFT_TOO_BIG || rc == RAFT_INVALID ? TOO_LARGE : NOT_NOW;
	return rc == RAFT_OK;
}

/*
 * The command of a slot that is TAKING or FILLING was not proposed.
 *
 * If it is to be tried again, it is QUEUED but not put into the queue yet.  It
 * would be sent to a busy leader over and over.
 */
static void
slot_refused(RequestSlot *slot, Quorum__Refusal__Reason reason)
{
	if (reason == TOO_LARGE)
		slot_answer(slot, MEMBER_CALL_TOO_BIG);
	else if (reason == UNKNOWN_KIND)
		slot_answer(slot, MEMBER_CALL_UNSUPPORTED);
	else
	{
		slot_set(slot, SLOT_QUEUED);
		pending_retry_later();
	}
}

/*
 * Add a command to the leader's batch, or forward it.  Without a leader it
 * stays in the queue.
 */
void
propose_slot(RequestSlot *slot, const struct raft_status *status)
{
	Requests   *requests = worker->requests;
	Peer	   *leader = NULL;
	uint64		number = slot->number;
	uint64		attempt;
	uint32		len = slot->request.len;
	char	   *copy;
	Quorum__Refusal__Reason reason;

	if (status->role != RAFT_LEADER &&
		(leader = peers_find(status->leader)) == NULL)
	{
		slot_put_back(slot);
		return;
	}
	copy = palloc(len + GENERATION_STAMP_BYTES + TIME_BYTES);
	memcpy(copy, slot_bytes(&slot->request), len);
	len += generation_stamp(slot, copy + len);
	if (leader == NULL)
	{
		len += append_time(copy + len);
		requests->entries[requests->nbatch] = entry_of(copy, len);
		if (may_propose(&requests->entries[requests->nbatch], status->term,
						status->last + requests->nbatch + 1, &reason))
			requests->batch[requests->nbatch++] = slot;
		else
			slot_refused(slot, reason);
		return;
	}

	attempt = slot_new_number(slot->index);
	slot->attempt = attempt;

	/* first, since a link that breaks now reports the command as refused */
	slot_sent(slot, status->term);
	if (peers_queue_forward(leader, status->term, attempt, copy, len))
	{
		stats_add(STAT_PROPOSALS, 1);
		stats_add(STAT_FORWARDED, 1);
	}
	else if (slot_begin_filling(number) != NULL)
		slot_put_back(slot);
}

/*
 * Propose the leader's batch: all together if the core accepts that, else one
 * by one.
 */
void
propose_batch(uint64 term)
{
	Requests   *requests = worker->requests;
	int			n = requests->nbatch;
	Quorum__Refusal__Reason reason;
	bool		all;

	if (n == 0)
		return;
	requests->nbatch = 0;
	all = raft_propose(worker->raft, requests->entries, n, NULL) == RAFT_OK;
	for (int i = 0; i < n; i++)
		if (all || propose_entry(&requests->entries[i], &reason))
			slot_sent(requests->batch[i], term);
		else
			slot_refused(requests->batch[i], reason);
	stats_add(STAT_PROPOSALS, n);
}

/*
 * requests_propose() -- propose a command of the worker itself, or forward it
 * to the leader.  In a turn.
 *
 * There is no answer, and the command may get lost.  Returns false if it is
 * certain that it was not proposed.
 */
bool
requests_propose(Quorum__Command *command)
{
	size_t		size;
	char	   *packed;
	struct raft_entry entry;
	struct raft_status status;
	Peer	   *leader;

	raft_status(worker->raft, &status);
	command->time = status.role == RAFT_LEADER ? time_of_day_agreed() : 0;
	packed = pb_pack(&command->base, &size);
	entry = entry_of(packed, size);
	if (status.role == RAFT_LEADER)
		return raft_propose(worker->raft, &entry, 1, NULL) == RAFT_OK;
	leader = peers_find(status.leader);
	return leader != NULL &&
		peers_queue_forward(leader, status.term, 0, packed, size);
}

/*
 * Will this follower receive the next entry of the log?  If it needs a snapshot
 * first, the snapshot may include the entry, and the follower would never learn
 * the result.
 */
static bool
receives_next_entry(uint64 follower, const struct raft_status *status)
{
	struct raft_peer_status peers[RAFT_MAX_PEERS];
	size_t		n = raft_peers(worker->raft, peers, lengthof(peers));

	for (size_t i = 0; i < n; i++)
		if (peers[i].id == follower)
			return peers[i].state != RAFT_SNAPSHOT &&
				(peers[i].match == 0 || /* not known yet in this term */
				 peers[i].match + 1 >= status->first);
	return false;
}

/*
 * Propose a command that a follower has forwarded, or tell it why not.
 */
void
requests_take_forward(uint64 from, const Quorum__Forward *forward)
{
	size_t		len = forward->command.len;
	char	   *copy = memcpy(palloc(len + TIME_BYTES), forward->command.data, len);
	struct raft_entry entry = entry_of(copy, len + append_time(copy + len));
	Quorum__Refusal__Reason reason = NOT_NOW;
	struct raft_status status;
	Peer	   *peer;

	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER && status.term == forward->term &&
		receives_next_entry(from, &status) &&
		may_propose(&entry, status.term, status.last + 1, &reason) &&
		propose_entry(&entry, &reason))
		return;
	if ((peer = peers_find(from)) != NULL)
		peers_queue_refusal(peer, forward, reason);
}

/*
 * Tell a follower how far the log reaches.  The caller must drop the commands
 * that the follower has sent before its request, if they still arrive.
 */
void
requests_give_receipt(uint64 to, uint64 number)
{
	Peer	   *peer = peers_find(to);
	struct raft_status status;

	if (FAULT_WANTED("no_receipts"))
		return;
	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER && peer != NULL)
		peers_queue_receipt(peer, number, status.term, status.last);
}

/*
 * A forwarded command was not proposed.
 *
 * The refusal may be late.  That of an earlier attempt must be ignored, or the
 * command could be carried out twice.  The worker's own commands have no slot,
 * and the attempt 0.
 */
void
requests_refused(uint64 attempt, Quorum__Refusal__Reason reason)
{
	int			index = SLOT_INDEX(attempt);
	RequestSlot *slot;

	if (attempt == 0 || index >= member_shared->requests->slot_count)
		return;
	slot = slot_at(index);
	if (slot_take_pending(slot, slot->attempt == attempt))
		slot_refused(slot, reason);
}
