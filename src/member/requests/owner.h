/*-------------------------------------------------------------------------
 *
 * owner.h
 *	  The owner's side of a request slot, without blocking.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/owner.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_OWNER_H
#define PGQ_MEMBER_OWNER_H

#include "member/requests/slots.h"

typedef struct SlotRequest
{
	RequestHead head;
	Quorum__Command *command;	/* NULL if it is packed, or no command */
	const char *bytes;			/* else; a command lacks origin and number */
	Size		len;
} SlotRequest;

/*
 * A request that points to the command.  Clears its origin and request number.
 */
extern SlotRequest owner_command(Quorum__Command *command);

/*
 * Is this member in a state in which it refuses requests, and waiting would not
 * help?  *status is valid only if so.
 */
extern bool owner_is_refused(MemberStatus *status);

/* MEMBER_CALL_DONE, or why the request need not be submitted */
extern MemberCallOutcome owner_check(const SlotRequest *request);

/*
 * Hand a request to the worker in a free slot.  Returns false if shared memory
 * is used up.  Sets *wake if the worker must be woken.
 */
extern bool owner_submit(RequestSlot *slot, const SlotRequest *request,
						 bool *wake);

/* If so, slot->outcome and slot->result are valid until the slot is released */
static inline bool
owner_has_answer(RequestSlot *slot)
{
	return slot_state(slot) == SLOT_DONE && slot_is(slot, SLOT_DONE);
}

/* The result of a command with MEMBER_CALL_DONE, palloc'd */
extern Quorum__Result *owner_result(RequestSlot *slot);

/*
 * Take a slot back, with or without its answer.  Returns false if the worker is
 * just using it; then the owner must try again.  In either case the request is
 * not sent again, and *sent says whether it may have left this member.
 */
extern bool owner_release(RequestSlot *slot, bool *sent);

/* Take the slot of a command back, but only if the command is in no log */
extern bool owner_withdraw(RequestSlot *slot);

/* The outcome of a request that has had no answer */
extern MemberCallOutcome owner_give_up(const RequestHead *head, bool sent);

#endif							/* PGQ_MEMBER_OWNER_H */
