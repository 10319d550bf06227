/*-------------------------------------------------------------------------
 *
 * requests.c
 *	  The raft worker's side of client requests.
 *
 * Commands.  A command is proposed in one term, by this member or by the
 * leader that it was forwarded to.  A leader accepts forwarded commands only
 * if they carry its own term.  Terms never decrease along the log.  Therefore,
 * once this member has applied an entry of a later term without having met the
 * command, the command is not in the log and never will be, and it can safely
 * be proposed again.  A change of leader costs the client time, but causes no
 * error, and no command is carried out twice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/requests.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "utils/memutils.h"

#include "fault.h"
#include "member/links/peers.h"
#include "member/requests/generation.h"
#include "member/requests/pacing.h"
#include "member/requests/questions.h"
#include "member/requests/queue.h"
#include "member/requests/requests.h"
#include "member/shared/parking.h"
#include "member/shared/shared.h"
#include "member/shared/stats.h"
#include "member/shared/wakeup.h"
#include "settings/settings.h"
#include "store/pbmem.h"

/* Workers that may fail while they handle a request, before it is given up */
#define MAX_FAILURES			2

static bool gateway_to_tell;	/* some of its slots have been answered */
/* the backends that have an answer but are not woken yet, and their groups */
static uint32 backends_to_wake[WAKE_GROUPS];
static uint64 groups_to_wake;
static ClockTime taken_at;	/* when the queue last held anything */

/*
 * Commands that the leader of this term could not take at that moment.  They
 * are QUEUED, but put into the queue only when the term has changed or a tick
 * has passed: if they were tried again at once, each of them would be sent to
 * a busy leader over and over.
 */
static uint64 aside_term;
static ClockTime aside_since;	/* 0: there are none */

/*
 * Set in the term of a slot whose command a snapshot may include.  No term is
 * later, so only a refusal can prove that the command was not carried out.
 */
#define TERM_OVERTAKEN	(UINT64CONST(1) << 63)

static RequestSlot *
slot_of(uint64 number)
{
	uint32		index = SLOT_INDEX(number);

	return index < (uint32) member_requests->slot_count ?
		&member_slots[index] : NULL;
}

/*
 * Note that requests_wake_clients() has to wake the owner of a slot that is
 * DONE.  A backend that was woken at once would take the processor from the
 * worker, which has more requests to answer.
 */
static void
tell_owner(RequestSlot *slot)
{
	uint32		index = slot - member_slots;

	if (slot_is_of_gateway(slot))
	{
		answered_push(index);
		gateway_to_tell = true;
	}
	else
	{
		backends_to_wake[WAKE_GROUP(index)] |= WAKE_BIT(index);
		groups_to_wake |= UINT64CONST(1) << WAKE_GROUP(index);
	}
}

/*
 * Wake the backends and the gateway if their requests were answered.  Must be
 * called before the worker waits for anything.
 */
void
requests_wake_clients(void)
{
	while (groups_to_wake != 0)
	{
		int			group = pg_rightmost_one_pos64(groups_to_wake);

		pg_atomic_fetch_add_u32(&member_requests->wakeups[group], 1);
		unpark(&member_requests->wakeups[group], backends_to_wake[group]);
		backends_to_wake[group] = 0;
		groups_to_wake &= groups_to_wake - 1;
	}
	if (!gateway_to_tell)
		return;
	gateway_to_tell = false;
	wake_procno(member_shared->caller_procno);
}

/*
 * Take a slot in order to write into it.  Returns NULL if the client has
 * stopped waiting for this request.  Until the slot has left SLOT_FILLING, the
 * caller must not do anything that can fail, since the client may wait for it.
 */
static RequestSlot *
begin_filling(uint64 number)
{
	RequestSlot *slot = slot_of(number);

	if (slot == NULL || slot->number != number ||
		!slot_move(slot, SLOT_PROPOSED, SLOT_FILLING))
		return NULL;
	if (slot->number != number)
	{
		/* the slot was reused after the first check: leave it as it was */
		pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
		return NULL;
	}
	return slot;
}

/*
 * The answer is in the slot: hand it to the client.
 */
static void
end_filling(RequestSlot *slot)
{
	if (pg_atomic_exchange_u32(&slot->undo, 0) == 1)
	{
		/* the client has stopped waiting and wants the command reverted */
		slot_begin_undo(slot);
		return;
	}
	pg_write_barrier();
	pg_atomic_write_u32(&slot->state, SLOT_DONE);
	tell_owner(slot);
}

/*
 * The address to which a result of len bytes is to be written, or NULL if there
 * is not enough shared memory.
 */
static char *
result_room(RequestSlot *slot, size_t len)
{
	if (DsaPointerIsValid(slot->result))
		dsa_free(member_dsa(), slot->result);
	slot->result = InvalidDsaPointer;
	slot->result_len = len;
	if (len <= SLOT_INLINE_BYTES)
		return slot->result_data;
	if (AllocSizeIsValid(len))
		slot->result = dsa_allocate_extended(member_dsa(), len,
											 DSA_ALLOC_NO_OOM);
	return DsaPointerIsValid(slot->result) ?
		dsa_get_address(member_dsa(), slot->result) : NULL;
}

/*
 * Answer a request.  Does nothing if its client has stopped waiting.
 */
void
requests_complete(uint64 number, SlotOutcome outcome, const char *result,
				  uint32 len)
{
	RequestSlot *slot = begin_filling(number);
	char	   *room;

	if (slot == NULL)
		return;
	room = result_room(slot, len);
	slot->outcome = room != NULL ? outcome : OUTCOME_NO_MEMORY;
	if (room != NULL && len > 0)
		memcpy(room, result, len);
	end_filling(slot);
}

/*
 * requests_result_wanted() -- is the result of this command to be built?
 *
 * Not if nobody waits for it, or if workers have failed while they built it.
 * The command itself must be applied in any case, since it is in the log.
 */
bool
requests_result_wanted(uint64 number)
{
	RequestSlot *slot = slot_of(number);

	if (slot == NULL || slot->number != number ||
		pg_atomic_read_u32(&slot->state) != SLOT_PROPOSED ||
		slot->detached || slot->failures >= MAX_FAILURES)
		return false;
	member_requests->building = number;
	return true;
}

/*
 * requests_note_result() -- write the result of a command into its slot.  NULL
 * if it was not wanted.  Returns its size.
 *
 * Called before the store is committed.  The client gets the result afterwards:
 * from requests_answer(), or from the next worker if this one fails before it
 * comes to that.
 */
Size
requests_note_result(uint64 number, uint64 index, const Quorum__Result *result)
{
	RequestSlot *slot;
	Size		len = 0;
	int64		history = 0;
	char	   *room;

	if (result != NULL)
	{
		FAULT_POINT("result");
		len = quorum__result__get_packed_size(result);
	}
	member_requests->building = 0;
	slot = begin_filling(number);
	if (slot == NULL)
		return 0;
	room = result_room(slot, len);
	slot->outcome = OUTCOME_NO_RESULT;
	if (result != NULL && room != NULL)
	{
		quorum__result__pack(result, (uint8_t *) room);
		slot->outcome = OUTCOME_RESULT;
		history = result->deferred_history;
	}
	pg_atomic_write_u64(&slot->history, history);
	slot->applied_index = index;
	pg_write_barrier();
	pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
	return len;
}

/*
 * requests_answer() -- the store has published the effects of this command:
 * hand the noted result to its client.
 */
void
requests_answer(uint64 number)
{
	RequestSlot *slot = begin_filling(number);

	if (slot != NULL)
		end_filling(slot);
}

/*
 * Put a request back into the queue, so that it is tried again.
 */
static void
requeue(RequestSlot *slot, SlotState from)
{
	if (slot_move(slot, from, SLOT_QUEUED))
		queue_push(slot - member_slots);
}

/*
 * Try a command again in the next term, or after a tick.
 */
static void
set_aside(RequestSlot *slot, SlotState from)
{
	uint64		term = slot->term;

	if (!slot_move(slot, from, SLOT_QUEUED))
		return;
	aside_term = term;
	if (aside_since == 0)
		aside_since = clock_now();
}

/*
 * Put the commands that were set aside back into the queue, if it is time.
 */
static void
take_back(void)
{
	struct raft_status status;
	int			i;

	if (aside_since == 0)
		return;
	if (worker->raft != NULL)
	{
		raft_status(worker->raft, &status);
		if (status.term == aside_term &&
			!clock_exceeds(aside_since, clock_now(),
						   setting_heartbeat_interval))
			return;
	}
	aside_since = 0;
	for (i = 0; i < member_requests->slot_count; i++)
		if (pg_atomic_read_u32(&member_slots[i].state) == SLOT_QUEUED)
			queue_push(i);
}

/*
 * requests_adopt() -- take over the requests of an earlier worker of this
 * server run.
 *
 * applied and applied_term are those of the store.  Commands that the earlier
 * worker applied are answered now, with the result that it noted.  Others that
 * it had proposed are answered when they are applied, or are proposed again if
 * they can no longer be in the log.  Reads and questions start again.
 */
void
requests_adopt(uint64 applied, uint64 applied_term)
{
	int			i;

	(void) member_dsa();		/* attach now: it must not fail later */
	aside_since = 0;
	member_requests->building = 0;
	pg_atomic_write_u32(&member_requests->reads_wanted, 0);
	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		switch ((SlotState) pg_atomic_read_u32(&slot->state))
		{
			case SLOT_PROPOSED:
				if (slot->kind == SLOT_READ || slot->kind == SLOT_QUESTION)
					requeue(slot, SLOT_PROPOSED);
				else if (slot->applied_index != 0 &&
						 slot->applied_index <= applied)
					requests_answer(slot->number);
				break;
			case SLOT_QUEUED:
				queue_push(i);
				break;
			default:
				break;
		}
	}
	requests_lost_before(applied_term);
	requests_wake_clients();
}

/*
 * requests_worker_leaves() -- resolve the request that this worker was handling
 * when it failed.  Called when the worker exits; cannot fail.
 *
 * The request may be the cause of the failure, so it is not tried for ever.  If
 * the worker was taking it, it is neither in the log nor on its way to the
 * leader.  It is put back into the queue, and refused after some failures.  If
 * the worker was building its result, it has to be applied again.  After some
 * failures it is applied without a result.
 */
void
requests_worker_leaves(void)
{
	RequestSlot *slot;
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		slot = &member_slots[i];
		if (pg_atomic_read_u32(&slot->state) != SLOT_TAKING)
			continue;
		if (++slot->failures < MAX_FAILURES)
		{
			pg_atomic_write_u32(&slot->state, SLOT_QUEUED);
			queue_push(i);
		}
		else
		{
			slot->outcome = OUTCOME_POISON;
			end_filling(slot);
		}
	}
	if (member_requests->building != 0 &&
		(slot = begin_filling(member_requests->building)) != NULL)
	{
		slot->failures++;
		pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
	}
	requests_wake_clients();
}

/* ---------- commands ---------- */

/*
 * Copy a request from its slot into the turn's memory context.  A command can
 * get longer: *len is the length of the copy.
 */
static char *
copy_request(RequestSlot *slot, uint32 *len)
{
	char	   *copy = palloc(slot->len + GENERATION_STAMP_BYTES);

	memcpy(copy, slot_request(slot), slot->len);
	*len = slot->len + generation_stamp(slot, copy + slot->len);
	return copy;
}

/*
 * May this packed command enter the log, in this term and at this index?  If
 * not, *reason says why.  An entry that cannot be decoded, or has an unknown
 * part, would stop every member for ever.  What only leaders decide is refused
 * too.
 */
static bool
may_propose(const void *data, size_t len, uint64 term, uint64 index,
			Quorum__Refusal__Reason *reason)
{
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, data, len);
	bool		admitted = false;

	*reason = QUORUM__REFUSAL__REASON__UNKNOWN_KIND;
	if (command == NULL)
		return false;
	if (store_command_is_known(command) &&
		command->op_case != QUORUM__COMMAND__OP__NOT_SET &&
		command->op_case != QUORUM__COMMAND__OP_MEMBER_CHANGE &&
		command->op_case != QUORUM__COMMAND__OP_CLUSTER_VERSION)
	{
		*reason = QUORUM__REFUSAL__REASON__NOT_NOW;
		admitted = generation_admits(command, term, index);
	}
	quorum__command__free_unpacked(command, &pb_allocator);
	return admitted;
}

/*
 * Propose the commands that were taken in this turn: all together if the core
 * accepts that, else one by one.  A command that the core cannot accept at
 * present is tried again later.
 */
static void
propose(RequestSlot **slots, struct raft_entry *entries, int n, uint64 term)
{
	int			i;

	if (raft_propose(worker->raft, entries, n, NULL) == RAFT_OK)
	{
		for (i = 0; i < n; i++)
		{
			slots[i]->term = term;
			pg_atomic_write_u32(&slots[i]->state, SLOT_PROPOSED);
		}
		return;
	}
	for (i = 0; i < n; i++)
	{
		enum raft_rc rc = raft_propose(worker->raft, &entries[i], 1, NULL);

		slots[i]->term = term;
		if (rc == RAFT_OK)
			pg_atomic_write_u32(&slots[i]->state, SLOT_PROPOSED);
		else if (rc == RAFT_TOO_BIG || rc == RAFT_INVALID)
		{
			pg_atomic_write_u32(&slots[i]->state, SLOT_PROPOSED);
			requests_complete(slots[i]->number, OUTCOME_TOO_BIG, NULL, 0);
		}
		else
			set_aside(slots[i], SLOT_TAKING);
	}
}

static WayOut
way_out_of(const RequestSlot *slot)
{
	return slot->kind == SLOT_REJOIN ? WAY_OUT_REJOIN : WAY_OUT_NEW_CLUSTER;
}

/*
 * May this member give up its place in its cluster?  A quarantined member may,
 * and a founding member whose cluster exists already (founding.c).
 * A member without a leader may found a new cluster, because the majority of
 * its own may be lost.
 */
static bool
may_leave(SlotKind kind, const struct raft_status *status)
{
	/* the data has been given up already */
	if (kind == SLOT_NEW_CLUSTER && worker->meta.joining &&
		(!worker->meta.keeps_store ||
		 store_read_meta(worker->tree_rel)->applied_index == 0))
		return false;
	if (worker->phase == PHASE_QUARANTINED ||
		worker->cause == CAUSE_CLUSTER_EXISTS)
		return true;
	return kind == SLOT_NEW_CLUSTER && worker->raft != NULL &&
		status->leader == 0;
}

/*
 * requests_take_way_out() -- take only an operator's request to leave the
 * cluster, from the slots instead of the queue.
 *
 * For a worker whose predecessors have failed.  It calls this before it
 * creates the consensus core, where it might fail again.
 */
WayOut
requests_take_way_out(void)
{
	WayOut		way_out = WAY_OUT_NONE;
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if ((slot->kind == SLOT_REJOIN || slot->kind == SLOT_NEW_CLUSTER) &&
			slot_move(slot, SLOT_QUEUED, SLOT_PROPOSED))
		{
			/* left over from an earlier command in this slot */
			slot->applied_index = 0;
			if (way_out == WAY_OUT_NONE)
				way_out = way_out_of(slot);
		}
	}
	return way_out;
}

/*
 * requests_take() -- take the requests in the queue.  In a turn.
 *
 * A leader proposes commands, a follower forwards them.  Without a leader they
 * stay in the queue and are tried again in the next turn.
 *
 * Returns what an operator has requested for this member; the caller carries it
 * out.  If there are several such requests the first one counts.
 * requests_joined() answers them.
 */
WayOut
requests_take(void)
{
	WayOut		way_out = WAY_OUT_NONE;
	struct raft_status status;
	RequestSlot **slots;
	struct raft_entry *entries;
	Peer	   *leader;
	int			n = 0;
	int			max;
	uint32		index;
	uint32	   *later;
	int			nlater = 0;
	int			nforwarded = 0;
	int			i;

	take_back();
	if (queue_is_empty())
	{
		if (phase_takes_part())
			reads_start_round();
		return way_out;
	}

	taken_at = clock_now();
	pacing_begin();
	pg_atomic_write_u32(&member_requests->reads_queued, 0);
	max = queue_length();
	slots = palloc(max * sizeof(RequestSlot *));
	entries = palloc0(max * sizeof(struct raft_entry));
	later = palloc(max * sizeof(uint32));
	memset(&status, 0, sizeof(status));
	if (worker->raft != NULL)
		raft_status(worker->raft, &status);
	leader = status.leader != 0 &&
		status.role != RAFT_LEADER ? peers_find(status.leader) : NULL;

	for (i = 0; i < max && queue_pop(&index); i++)
	{
		RequestSlot *slot = &member_slots[index];
		uint32		len = 0;

		if (!slot_move(slot, SLOT_QUEUED, SLOT_TAKING))
			continue;
		slot->applied_index = 0;
		FAULT_POINT("taking");

		if (slot->kind == SLOT_REJOIN || slot->kind == SLOT_NEW_CLUSTER)
		{
			pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
			/* a repeated rejoin() waits for the end of the first one */
			if (slot->kind == SLOT_REJOIN && worker->raft != NULL &&
				worker->meta.joining && worker->meta.replaces != 0)
				continue;
			if (!may_leave(slot->kind, &status))
				requests_complete(slot->number, OUTCOME_STATE, NULL, 0);
			else if (way_out == WAY_OUT_NONE)
				way_out = way_out_of(slot);
		}
		else if (worker->phase == PHASE_QUARANTINED ||
				 worker->phase == PHASE_SUSPENDED || generation_refuses(slot))
		{
			/* this member may have been removed by that very change */
			bool		unknown = slot->kind == SLOT_QUESTION &&
				slot->question == QUESTION_MEMBER_CHANGE &&
				worker->cause == CAUSE_REMOVED;

			pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
			requests_complete(slot->number, unknown ? OUTCOME_REMOVED :
							  OUTCOME_STATE, NULL, 0);
		}
		else if (worker->raft == NULL ||
				 generation_must_wait(slot, status.term) ||
				 !pacing_admits(slot))
		{
			pg_atomic_write_u32(&slot->state, SLOT_QUEUED);
			later[nlater++] = index;
		}
		else if (slot->kind == SLOT_READ)
		{
			uint64		number = slot->number;

			pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
			reads_add(number);
		}
		else if (slot->kind == SLOT_QUESTION)
			questions_ask_slot(slot, copy_request(slot, &len), &status);
		else if (status.role == RAFT_LEADER)
		{
			Quorum__Refusal__Reason reason;

			slots[n] = slot;
			entries[n].type = RAFT_ENTRY_NORMAL;
			entries[n].data = copy_request(slot, &len);
			entries[n].size = len;
			if (may_propose(entries[n].data, len, status.term,
							status.last + n + 1, &reason))
				n++;
			else
			{
				uint64		number = slot->number;

				slot->term = status.term;
				pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
				requests_refused(number, status.term, reason);
			}
		}
		else
		{
			uint64		number = slot->number;
			char	   *copy = leader != NULL ? copy_request(slot, &len) : NULL;
			bool		sent;

			/*
			 * Set PROPOSED first, since a link that breaks now moves the slot
			 * back to QUEUED itself.  From then on the slot's owner may reuse
			 * it.
			 */
			slot->term = status.term;
			pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
			sent = leader != NULL &&
				peers_queue_forward(leader, status.term, number, copy, len);
			if (sent)
				nforwarded++;
			else if (slot_move(slot, SLOT_PROPOSED, SLOT_QUEUED))
				later[nlater++] = index;
		}
	}

	if (n > 0)
		propose(slots, entries, n, status.term);
	FAULT_POINT("proposed");
	stats_add(STAT_PROPOSALS, n + nforwarded);
	stats_add(STAT_FORWARDED, nforwarded);
	for (i = 0; i < nlater; i++)
		queue_push(later[i]);
	if (phase_takes_part())
		reads_start_round();
	return way_out;
}

ClockTime
requests_taken_at(void)
{
	return taken_at;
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
	struct raft_status status;
	struct raft_entry entry;
	size_t		size;
	char	   *packed = pb_pack(&command->base, &size);
	Peer	   *leader;

	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER)
	{
		memset(&entry, 0, sizeof(entry));
		entry.type = RAFT_ENTRY_NORMAL;
		entry.size = size;
		entry.data = packed;
		return raft_propose(worker->raft, &entry, 1, NULL) == RAFT_OK;
	}
	leader = status.leader != 0 ? peers_find(status.leader) : NULL;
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
	size_t		i;

	for (i = 0; i < n; i++)
		if (peers[i].id == follower)
			return peers[i].state != RAFT_SNAPSHOT &&
				(peers[i].match == 0 ||	/* not known yet in this term */
				 peers[i].match + 1 >= status->first);
	return false;
}

/*
 * Propose a command that a follower has forwarded.  Returns false, and the
 * reason, if it was not proposed.
 *
 * It is accepted only in the term in which it was sent.
 */
static bool
propose_forward(uint64 from, const Quorum__Forward *forward,
				Quorum__Refusal__Reason *reason)
{
	struct raft_status status;
	struct raft_entry entry;

	*reason = QUORUM__REFUSAL__REASON__NOT_NOW;
	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.term != forward->term ||
		!receives_next_entry(from, &status))
		return false;
	if (!may_propose(forward->command.data, forward->command.len, status.term,
					 status.last + 1, reason))
		return false;

	memset(&entry, 0, sizeof(entry));
	entry.type = RAFT_ENTRY_NORMAL;
	entry.size = forward->command.len;
	entry.data = forward->command.data;
	switch (raft_propose(worker->raft, &entry, 1, NULL))
	{
		case RAFT_OK:
			return true;
		case RAFT_TOO_BIG:
		case RAFT_INVALID:
			*reason = QUORUM__REFUSAL__REASON__TOO_LARGE;
			return false;
		default:
			return false;
	}
}

/*
 * Receive a command that a follower has forwarded.
 */
void
requests_take_forward(uint64 from, const Quorum__Forward *forward)
{
	Peer	   *peer = peers_find(from);
	Quorum__Refusal__Reason reason;

	if (!propose_forward(from, forward, &reason) && peer != NULL)
		peers_queue_refusal(peer, forward, reason);
}

/*
 * A forwarded command was not proposed in this term: try again, unless the
 * leader will never take it.
 *
 * The refusal may be late.  If the command has been forwarded again in a later
 * term it must be ignored, or the command could be carried out twice.
 */
void
requests_refused(uint64 number, uint64 term, Quorum__Refusal__Reason reason)
{
	RequestSlot *slot = slot_of(number);

	if (slot == NULL || slot->number != number || slot->kind != SLOT_COMMAND ||
		(slot->term & ~TERM_OVERTAKEN) != term)
		return;
	slot->term = term;
	switch (reason)
	{
		case QUORUM__REFUSAL__REASON__TOO_LARGE:
			requests_complete(number, OUTCOME_TOO_BIG, NULL, 0);
			break;
		case QUORUM__REFUSAL__REASON__UNKNOWN_KIND:
			requests_complete(number, OUTCOME_UNKNOWN_KIND, NULL, 0);
			break;
		default:
			set_aside(slot, SLOT_PROPOSED);
			break;
	}
}

/*
 * An entry of this term was applied.  Commands that were proposed in an
 * earlier term and have not been applied never will be: propose them again.
 */
void
requests_lost_before(uint64 term)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if (pg_atomic_read_u32(&slot->state) == SLOT_PROPOSED &&
			slot->kind == SLOT_COMMAND && slot->term < term)
			requeue(slot, SLOT_PROPOSED);
	}
}

/*
 * requests_repeat_detached() -- send commands again for which no client waits,
 * and which have had no answer for an election timeout or two.
 *
 * A forwarded command is lost if its connection breaks.  Other commands end at
 * the timeout of their client.  These would keep their slot until the term
 * ends, and their session could make no further request.
 *
 * The leader never takes a command after one that was sent later (batch.c).  So
 * an undo need not wait for the outcome of its command, and no copy of it can
 * hit what the session does next.
 */
void
requests_repeat_detached(void)
{
	static ClockTime looked_at;
	static uint64 *seen;		/* for each backend, at the last look */
	int			i;

	if (!clock_exceeds(looked_at, clock_now(), setting_election_timeout))
		return;
	looked_at = clock_now();
	if (seen == NULL)
		seen = MemoryContextAllocZero(worker->context,
									  MaxBackends * sizeof(uint64));
	for (i = 0; i < MaxBackends; i++)
	{
		RequestSlot *slot = begin_filling(member_slots[i].number);
		bool		overdue;

		if (slot == NULL)
			continue;
		overdue = seen[i] == slot->number;
		seen[i] = slot->number;
		if (overdue && slot->detached)
			requeue(slot, SLOT_FILLING);
		else if (overdue && pg_atomic_exchange_u32(&slot->undo, 0) == 1)
			slot_begin_undo(slot);
		else
			pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
	}
}

/*
 * A question could not be answered: ask again at the next tick, as if the term
 * had changed.
 */
void
requests_ask_again(uint64 number)
{
	RequestSlot *slot = slot_of(number);

	if (slot != NULL && slot->number == number && slot->kind == SLOT_QUESTION)
		slot->term = 0;
}

/*
 * Put questions back into the queue: those that were asked in another term, or
 * all if overdue.  Returns whether any slot contains an unanswered question.
 */
bool
requests_retry_questions(uint64 term, bool overdue)
{
	bool		found = false;
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if (pg_atomic_read_u32(&slot->state) != SLOT_PROPOSED ||
			slot->kind != SLOT_QUESTION)
			continue;
		found = true;
		if (overdue || slot->term != term)
			requeue(slot, SLOT_PROPOSED);
	}
	return found;
}

/*
 * The store was replaced by a snapshot.  It is unknown whether the snapshot
 * includes the commands that are still unanswered.  They must not be proposed
 * again, so their clients get "outcome unknown" at the timeout, unless the
 * leader's refusal is still on its way.  Commands that are harmless if carried
 * out twice (undos, detached commands) are proposed again.
 */
void
requests_overtaken(void)
{
	int			i;

	generation_skipped_log();
	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if (pg_atomic_read_u32(&slot->state) != SLOT_PROPOSED)
			continue;
		if (slot->kind == SLOT_COMMAND &&
			(slot->detached || pg_atomic_read_u32(&slot->undo) == 1))
			requeue(slot, SLOT_PROPOSED);
		else
			slot->term |= TERM_OVERTAKEN;
	}
}

/*
 * This member was removed from the cluster, so it will never learn the outcome
 * of the requests in progress.
 */
void
requests_abandon(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
		if (pg_atomic_read_u32(&member_slots[i].state) == SLOT_PROPOSED)
			requests_complete(member_slots[i].number, OUTCOME_REMOVED, NULL, 0);
}

/*
 * Is any request in progress that a client waits for?
 */
bool
requests_under_way(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
		if (pg_atomic_read_u32(&member_slots[i].state) == SLOT_PROPOSED)
			return true;
	return false;
}

/*
 * This member is suspended: refuse the reads and questions in progress.  The
 * outcome of commands is unknown until the member continues.
 */
void
requests_suspended(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
		if (pg_atomic_read_u32(&member_slots[i].state) == SLOT_PROPOSED &&
			(member_slots[i].kind == SLOT_READ ||
			 (member_slots[i].kind == SLOT_QUESTION &&
			  member_slots[i].question != QUESTION_MEMBER_CHANGE)))
			requests_complete(member_slots[i].number, OUTCOME_STATE, NULL, 0);
}

/*
 * The store was dropped.  Other members may have carried out the commands that
 * were proposed, but this one will not learn it.  Reads and questions wait for
 * the next store.
 */
void
requests_store_gone(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if (pg_atomic_read_u32(&slot->state) != SLOT_PROPOSED)
			continue;
		if (slot->kind == SLOT_COMMAND)
			requests_complete(slot->number, OUTCOME_STORE_GONE, NULL, 0);
		else if (slot->kind == SLOT_READ || slot->kind == SLOT_QUESTION)
			requeue(slot, SLOT_PROPOSED);
	}
}

/*
 * This member belongs to a cluster: answer the requests to join one, and if it
 * leads, those to found one.
 */
void
requests_joined(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
	{
		RequestSlot *slot = &member_slots[i];

		if (pg_atomic_read_u32(&slot->state) == SLOT_PROPOSED &&
			(slot->kind == SLOT_REJOIN ||
			 (slot->kind == SLOT_NEW_CLUSTER && worker->role == MEMBER_LEADER)))
			requests_complete(slot->number, OUTCOME_RESULT, NULL, 0);
	}
}

/*
 * This member is quarantined: the requests to join a cluster have failed.
 */
void
requests_not_joined(void)
{
	int			i;

	for (i = 0; i < member_requests->slot_count; i++)
		if (pg_atomic_read_u32(&member_slots[i].state) == SLOT_PROPOSED &&
			member_slots[i].kind == SLOT_REJOIN)
			requests_complete(member_slots[i].number, OUTCOME_STATE, NULL, 0);
}
