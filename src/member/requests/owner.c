/*-------------------------------------------------------------------------
 *
 * owner.c
 *	  The owner's side of a request slot, without blocking.
 *
 * An owner checks a request, submits it, and releases the slot when it has read
 * the answer or gives up.  How it waits in between is its own affair: a backend
 * sleeps (client.c), the gateway goes on with its loop (calls.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/owner.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fairness/share.h"
#include "util/fault.h"
#include "member/admission/window.h"
#include "member/requests/owner.h"
#include "settings/settings.h"
#include "util/pbmem.h"

/* The most that origin and number add to a packed command */
#define NUMBER_BYTES			24

/* A chunk of an import has so much besides its longest item */
#define CHUNK_BYTES				(256 * 1024)

SlotRequest
owner_command(Quorum__Command *command)
{
	SlotRequest request = {.head.kind = SLOT_COMMAND, .command = command};

	command->origin = command->request = 0;
	request.len = quorum__command__get_packed_size(command);
	request.head.cost = store_command_cost(command, request.len);
	return request;
}

bool
owner_is_refused(MemberStatus *status)
{
	/* a single word, read without the lock: the common case costs no more */
	MemberRole	role = member_shared->status.role;

	if (!member_is_quarantined() && role != MEMBER_SUSPENDED &&
		role != MEMBER_JOINING)
		return false;
	member_get_status(status);
	return status->role == MEMBER_QUARANTINED ||
		status->role == MEMBER_SUSPENDED || status->cause == CAUSE_DAMAGED ||
		(status->role == MEMBER_JOINING && status->cluster_id == 0);
}

MemberCallOutcome
owner_check(const SlotRequest *request)
{
	SlotKind	kind = request->head.kind;
	bool		chunk = request->command != NULL &&
		request->command->op_case == QUORUM__COMMAND__OP_IMPORT;
	MemberStatus status;

	if (kind != SLOT_REJOIN && kind != SLOT_NEW_CLUSTER &&
		owner_is_refused(&status))
		return MEMBER_CALL_STATE;
	if (request->len > (kind == SLOT_QUESTION ? QUESTION_MAX_BYTES :
						(Size) setting_max_request_bytes +
						(chunk ? CHUNK_BYTES : 0) +
						COMMAND_BYTES_OVERHEAD - NUMBER_BYTES))
		return MEMBER_CALL_TOO_BIG;
	return MEMBER_CALL_DONE;
}

/*
 * A command that is packed already gets its origin and number as a message of
 * their own in front of it: protobuf merges concatenated messages into one.
 */
static Size
pack_command(const SlotRequest *request, uint64 number, char *room)
{
	static const Quorum__Command empty = QUORUM__COMMAND__INIT;
	Quorum__Command command = request->command ? *request->command : empty;
	Size		len;

	command.origin = member_shared->run_id;
	command.request = number;
	len = quorum__command__pack(&command, (uint8_t *) room);
	if (FAULT_WANTED("garble"))
		room[0] = 0;
	return len;
}

/* Long requests wait on their slots, and must leave memory for the others */
static bool
has_share(const SlotRequest *request)
{
	RequestsShared *shared = member_shared->requests;

	return share_has_room(gauge_get(&shared->long_bytes_of[request->head.application]),
						  gauge_get(&shared->long_bytes), request->len,
						  slots_memory());
}

static void
count_long_bytes(const RequestSlot *slot, int64 bytes)
{
	RequestsShared *shared = member_shared->requests;

	if (bytes == 0)
		return;
	(void) gauge_add(&shared->long_bytes, bytes);
	(void) gauge_add(&shared->long_bytes_of[slot->head.application], bytes);
}

static void
free_contents(RequestSlot *slot)
{
	count_long_bytes(slot, -(int64) slot->long_bytes);
	slot->long_bytes = 0;
	slot_bytes_free(&slot->request);
	slot_bytes_free(&slot->result);
}

bool
owner_submit(RequestSlot *slot, const SlotRequest *request, bool *wake)
{
	SlotKind	kind = request->head.kind;
	Work		work = work_of_request(&request->head);
	bool		is_long = work_length(&work) == WORK_LONG;
	Size		len = 0;
	char	   *room;

	Assert(slot_state(slot) == SLOT_FREE);
	if (is_long && !has_share(request))
		return false;
	room = slot_bytes_reserve(&slot->request, request->len + NUMBER_BYTES);
	if (room == NULL)
		return false;
	slot->number = slot_new_number(slot->index);
	if (kind == SLOT_COMMAND)
		len = pack_command(request, slot->number, room);
	if (request->bytes != NULL)
	{
		memcpy(room + len, request->bytes, request->len);
		len += request->len;
	}
	Assert(len <= slot->request.len);
	slot->request.len = len;
	slot->head = request->head;
	slot->long_bytes = is_long ? request->len : 0;
	count_long_bytes(slot, slot->long_bytes);
	slot->failures = 0;
	slot->term = 0;
	slot->sent_at = 0;
	slot->is_barrier = false;
	slot->attempt = 0;
	slot->applied_index = 0;
	slot_set(slot, SLOT_QUEUED);
	if (kind == SLOT_READ)
		*wake |= queue_push_read(slot);
	else
	{
		queue_push(QUEUE_TO_WORKER, slot);
		*wake = true;
	}
	return true;
}

Quorum__Result *
owner_result(RequestSlot *slot)
{
	ProtobufCMessage *result = slot_bytes_unpack(&slot->result,
												 &quorum__result__descriptor);

	Assert(owner_has_answer(slot) && slot->outcome == MEMBER_CALL_DONE);
	if (result == NULL)
		elog(ERROR, "could not decode the result of a command");
	return (Quorum__Result *) result;
}

bool
owner_release(RequestSlot *slot, bool *sent)
{
	SlotState	state;

	*sent = true;
	SpinLockAcquire(&slot->mutex);
	state = slot_state(slot);
	slot->given_up = state == SLOT_TAKING || state == SLOT_FILLING;
	if (!slot->given_up)
	{
		gauge_set(&slot->state, SLOT_FREE);
		slot->history = 0;
	}
	SpinLockRelease(&slot->mutex);
	if (slot->given_up)
		return false;

	/* a command is queued again only if it is in no log; a question always */
	if (state == SLOT_QUEUED)
		*sent = slot->head.kind == SLOT_QUESTION && slot->sent_at != 0;
	free_contents(slot);
	return true;
}

bool
owner_withdraw(RequestSlot *slot)
{
	Assert(slot->head.kind == SLOT_COMMAND);
	if (!slot_move(slot, SLOT_QUEUED, SLOT_FREE))
		return false;
	free_contents(slot);
	return true;
}

MemberCallOutcome
owner_give_up(const RequestHead *head, bool sent)
{
	MemberStatus status;

	if (sent && request_has_effect(head))
		return MEMBER_CALL_TIMEOUT;
	member_get_status(&status);
	return status.role == MEMBER_STOPPED || status.role == MEMBER_IDLE ||
		status.impaired ? MEMBER_CALL_STATE : MEMBER_CALL_NO_LEADER;
}
