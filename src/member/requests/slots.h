/*-------------------------------------------------------------------------
 *
 * slots.h
 *	  Request slots.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/slots.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SLOTS_H
#define PGQ_MEMBER_SLOTS_H

#include "miscadmin.h"
#include "port/atomics.h"
#include "utils/dsa.h"

#include "member/shared/status.h"
#include "member/requests/client.h"

/* Number of requests that the gateway can have in progress */
#define CALL_SLOTS				1024

/* Requests and results up to this size are stored in the slot, not the DSA */
#define SLOT_INLINE_BYTES		1024
#define SLOT_UNDO_BYTES			512

/*
 * States of a slot.
 *
 * The owner, a backend or the gateway, moves it from FREE to QUEUED, and from
 * QUEUED, PROPOSED or DONE back to FREE.  The worker moves it QUEUED -> TAKING
 * -> PROPOSED -> FILLING -> DONE, or back to QUEUED.  When it has applied a
 * command, it writes the result into the slot before the store publishes the
 * command's effects, and moves the slot back from FILLING to PROPOSED until
 * then.  Each move that could race with another process is a compare-and-swap.
 *
 * TAKING and FILLING last microseconds; an owner that wants the slot back waits
 * until they are over.  Nothing can fail in FILLING.  A worker that fails in
 * TAKING resolves the slot before it exits (requests_worker_leaves()).
 */
typedef enum SlotState
{
	SLOT_FREE,
	SLOT_QUEUED,				/* the worker is to take it (again) */
	SLOT_TAKING,				/* the worker is reading the request */
	/* proposed or forwarded, or a read or question in progress */
	SLOT_PROPOSED,
	SLOT_FILLING,				/* the worker is writing the answer */
	SLOT_DONE
} SlotState;

typedef enum SlotKind
{
	SLOT_COMMAND,				/* a packed Quorum__Command */
	SLOT_READ,					/* a linearizable read */
	/* a question to the leader, without a log entry */
	SLOT_QUESTION,
	SLOT_REJOIN,				/* leave quarantine as a fresh member */
	SLOT_NEW_CLUSTER			/* found a new cluster with this data */
} SlotKind;

typedef enum SlotOutcome
{
	/* success; a command or question has a result */
	OUTCOME_RESULT,
	OUTCOME_TOO_BIG,			/* the core refuses an entry of this size */
	/* not carried out: the worker failed repeatedly while taking the request */
	OUTCOME_POISON,
	OUTCOME_REMOVED,			/* this member was removed from the cluster */
	/* the extension was dropped, or the store was given up */
	OUTCOME_STORE_GONE,
	/* the leader does not know this kind of question */
	OUTCOME_UNKNOWN_KIND,
	OUTCOME_STATE,				/* not possible in the member's present state */
	/* a question was answered, but there is no shared memory for the answer */
	OUTCOME_NO_MEMORY,

	/*
	 * A command was carried out, but its result is lost: there is no shared
	 * memory for it, or the worker failed repeatedly while it built it.
	 */
	OUTCOME_NO_RESULT
} SlotOutcome;

/* The proxy's session for which a backend works; see generation.c */
typedef struct SlotSender
{
	uint64		session;		/* 0: none */
	uint64		generation;
	bool		supersedes;		/* earlier generations can still write */
	bool		superseded;		/* a later one may have written */
} SlotSender;

typedef struct RequestSlot
{
	/*
	 * SlotState; a backend waits for a change of this word (shared/parking.c).
	 */
	pg_atomic_uint32 state;
	pg_atomic_uint32 queued;	/* is it in the queue? */
	/* gateway's slots: is it in the ring of answered slots? */
	pg_atomic_uint32 announced;
	/* never reused; its low bits are the slot's index */
	uint64		number;
	SlotKind	kind;
	QuestionKind question;		/* if SLOT_QUESTION */
	bool		may_be_long;	/* of a command; see pacing.c */
	int			cost;			/* as the worker estimates it; -1: not yet */
	uint32		len;			/* length of the request */
	uint32		result_len;
	/* the request if too long for data; freed by the owner */
	dsa_pointer payload;
	dsa_pointer result;			/* the result if too long for result_data */
	SlotOutcome outcome;

	/*
	 * If not 0, the answer is in the slot.  It is valid as soon as the store
	 * has applied the log up to this index.  Set by the worker.
	 */
	uint64		applied_index;

	/*
	 * If not 0, the result lacks some ranges, and their owner reads them with
	 * what is visible at this revision (history.c).  Set by the worker.
	 */
	pg_atomic_uint64 history;
	/* number of workers that failed while they handled this request */
	uint32		failures;
	/* term in which it was proposed or asked; set by the worker */
	uint64		term;
	SlotSender	sender;			/* lasts from one request to the next */
	char		data[SLOT_INLINE_BYTES];
	char		result_data[SLOT_INLINE_BYTES];

	/*
	 * The undo of the command in this slot (client.c).  undo is 1 while the
	 * worker is to carry it out as soon as the outcome of the command is known.
	 */
	pg_atomic_uint32 undo;
	/* no client waits, and carrying it out twice is harmless */
	bool		detached;
	uint64		undo_number;
	uint32		undo_len;
	dsa_pointer undo_payload;	/* if too long for undo_data */
	char		undo_data[SLOT_UNDO_BYTES];
} RequestSlot;

#define SLOT_INDEX_BITS			20
#define SLOT_INDEX(number) \
	((uint32) ((number) & ((1U << SLOT_INDEX_BITS) - 1)))

extern RequestSlot *member_slots;

extern bool slot_member_refuses(MemberStatus *status);
extern uint64 slot_new_number(const RequestSlot *slot);
extern size_t slot_command_size(Quorum__Command *command, uint64 number);
extern char *slot_room(RequestSlot *slot, uint32 len);
extern bool slot_submit(RequestSlot *slot, SlotKind kind, QuestionKind question,
						uint64 number, uint32 len);
extern const char *slot_request(const RequestSlot *slot);
extern const char *slot_result(const RequestSlot *slot);
extern void slot_free_payloads(RequestSlot *slot);

/*
 * Replace the request of a slot by its undo and queue it.  No other process
 * may be using the slot.
 */
extern void slot_begin_undo(RequestSlot *slot);

/*
 * Longest packed command: the longest request, and room for the other fields.
 */
#define COMMAND_BYTES_OVERHEAD	1024
#define COMMAND_MAX_BYTES \
	((size_t) setting_max_request_bytes + COMMAND_BYTES_OVERHEAD)

static inline bool
slot_move(RequestSlot *slot, SlotState from, SlotState to)
{
	uint32		expected = from;

	return pg_atomic_compare_exchange_u32(&slot->state, &expected, to);
}

static inline bool
slot_is_of_gateway(const RequestSlot *slot)
{
	return slot - member_slots >= MaxBackends;
}

#endif							/* PGQ_MEMBER_SLOTS_H */
