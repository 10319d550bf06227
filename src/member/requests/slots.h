/*-------------------------------------------------------------------------
 *
 * slots.h
 *	  Request slots in shared memory, and their queues.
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

#include "utils/dsa.h"

#include "lockfree/parking.h"
#include "member/requests/client.h"
#include "member/requests/outcome.h"
#include "member/shmem/shared.h"
#include "member/shmem/usage.h"
#include "store/command.h"

/* Number of requests that the gateway can have in progress */
#define CALL_SLOTS				1024

/* Requests and results up to this size are stored in the slot, not the DSA */
#define SLOT_INLINE_BYTES		1024

/* What a packed command may have in addition to the longest request */
#define COMMAND_BYTES_OVERHEAD	1024

/* The low bits of a request's number are the index of its slot */
#define SLOT_INDEX_BITS			20
#define SLOT_INDEX(number) \
	((uint32) ((number) & ((1U << SLOT_INDEX_BITS) - 1)))

/*
 * Backends that wait for an answer sleep in groups of 32, each for its own bit
 * (parking.c).  If there are more backends than bits, some share a bit and are
 * sometimes woken in vain.
 */
#define WAKE_GROUPS				64
#define WAKE_GROUP(index)		((index) / 32 % WAKE_GROUPS)
#define WAKE_BIT(index)			((uint32) 1 << (index) % 32)

/*
 * The owner of a slot, a backend or the gateway, moves it from FREE to QUEUED,
 * and from QUEUED, PROPOSED or DONE back to FREE.  The worker moves it QUEUED
 * -> TAKING -> PROPOSED -> FILLING -> DONE, or back to QUEUED.  When it has
 * applied a command, it writes the result into the slot before the store
 * publishes the command's effects, and moves the slot back from FILLING to
 * PROPOSED until then.  Each move is made under the slot's mutex.
 *
 * The contents belong to the owner in FREE and DONE, and to the worker in
 * TAKING and FILLING.  In between, the owner can take them back at any time,
 * so the worker must not even read them.
 *
 * TAKING and FILLING last microseconds; an owner that wants the slot back waits
 * until they are over.  The courier also uses FILLING, for questions
 * (borrow.c).  Nothing can fail in FILLING.  A worker that fails in TAKING
 * resolves the slot before it exits (requests_worker_leaves()).
 */
typedef enum SlotState
{
	SLOT_FREE,
	SLOT_QUEUED,				/* the worker is to take it (again) */
	SLOT_TAKING,				/* the worker is reading the request */
	SLOT_PROPOSED,				/* or forwarded; a read or question goes on */
	SLOT_FILLING,				/* the worker is writing the answer */
	SLOT_DONE
} SlotState;

typedef enum SlotKind
{
	SLOT_COMMAND,				/* a packed Quorum__Command */
	SLOT_READ,					/* a linearizable read */
	SLOT_QUESTION,				/* to the leader, without a log entry */
	SLOT_REJOIN,				/* leave quarantine as a fresh member */
	SLOT_NEW_CLUSTER			/* found a new cluster with this data */
} SlotKind;

/* What the worker must know of a request without decoding it */
typedef struct RequestHead
{
	SlotKind	kind;
	QuestionKind question;		/* if SLOT_QUESTION */
	bool		detached;		/* see member_execute_detached() */
	bool		any_cluster;	/* if SLOT_REJOIN */
	StoreCost	cost;			/* if SLOT_COMMAND */
	Application application;	/* these four are for admission */
	uint64		connection;		/* only compared; see request_is_own() */
	ClockTime	began;
	ClockTime	deadline;		/* when its client gives up */
	int64		skip_revisions; /* if SLOT_NEW_CLUSTER */
} RequestHead;

typedef struct SlotBytes
{
	uint32		len;
	dsa_pointer outside;		/* if they are too many for "inside" */
	dsa_pointer pieces;			/* or the first piece; see slot_bytes_pack() */
	char		inside[SLOT_INLINE_BYTES];
} SlotBytes;

/* The proxy's session for which a backend works; see generation.c */
typedef struct SlotSender
{
	uint64		session;		/* 0: none */
	uint64		generation;
	bool		supersedes;		/* earlier generations can still write */
	bool		superseded;		/* a later one may have written */
} SlotSender;

/* Each queue has one reader, which must check the state of what it finds */
typedef enum SlotQueue
{
	QUEUE_TO_WORKER,			/* requests */
	QUEUE_TO_GATEWAY,			/* its answered slots */
	SLOT_QUEUES
} SlotQueue;

typedef struct RequestSlot
{
	uint32		index;

	/* under the mutex of RequestsShared */
	bool		queued[SLOT_QUEUES];
	struct RequestSlot *next[SLOT_QUEUES];

	slock_t		mutex;			/* for changes of the next three */
	Gauge		state;			/* SlotState */
	bool		given_up;		/* it could not be released yet */
	SlotSender	sender;			/* lasts from one request to the next */

	/* set by the owner */
	uint64		number;			/* never reused */
	RequestHead head;
	uint32		long_bytes;		/* its part of RequestsShared.long_bytes */

	/* set by the worker */
	MemberCallOutcome outcome;
	uint32		failures;		/* of workers while they handled the request */
	uint64		term;			/* in which it was proposed or asked, */
	ClockTime	sent_at;		/* and when; 0: never */
	bool		is_barrier;		/* the read index of its answer is applied */

	/*
	 * Each attempt to forward a command has a new number; 0: it is not
	 * forwarded.  If receipt_index is not 0, that attempt is in the log up to
	 * this index, or is lost.
	 */
	uint64		attempt;
	uint64		receipt_index;

	/*
	 * If not 0, the answer is in the slot.  It is valid as soon as the store
	 * has applied the log up to this index.
	 */
	uint64		applied_index;

	/*
	 * If not 0, the revision at which the owner reads what the result lacks.
	 * The owner clears it under the mutex.
	 */
	int64		history;

	SlotBytes	request;
	SlotBytes	result;
} RequestSlot;

typedef struct SlotList
{
	RequestSlot *first;
	RequestSlot *last;
	int			length;
} SlotList;

typedef struct RequestsShared
{
	slock_t		mutex;			/* for the next four */
	SlotList	queues[SLOT_QUEUES];

	/*
	 * A reader wakes the worker only if at least reads_wanted reads were queued
	 * since the worker last looked (reads.c).
	 */
	int			reads_queued;
	int			reads_wanted;

	/* see member_calls_hold_history() */
	int64		calls_history;

	Parking		groups[WAKE_GROUPS];

	/* what the long requests on slots take of the DSA (owner.c) */
	Gauge		long_bytes;
	Gauge		long_bytes_of[MAX_APPLICATIONS];

	/* the command whose result is being built, in case the worker fails */
	uint64		building;

	/* one for each backend, followed by those of the gateway, and the DSA */
	int			slot_count;
	RequestSlot slots[FLEXIBLE_ARRAY_MEMBER];
} RequestsShared;

#define foreach_slot(slot) \
	for (RequestSlot *(slot) = slot_at(0); \
		 (slot) < slot_at(member_shared->requests->slot_count); (slot)++)

static inline RequestSlot *
slot_at(int index)
{
	return &member_shared->requests->slots[index];
}

/* A glance without the mutex, which gives no right to the contents */
static inline SlotState
slot_state(RequestSlot *slot)
{
	return (SlotState) gauge_get(&slot->state);
}

/* Does it matter to the client whether the request was carried out? */
static inline bool
request_has_effect(const RequestHead *head)
{
	return head->kind == SLOT_QUESTION ?
		head->question == QUESTION_MEMBER_CHANGE : head->kind != SLOT_READ;
}

/* The member itself takes something back for a client, and waits for no turn */
static inline bool
request_is_own(const RequestHead *head)
{
	return head->connection == 0;
}

extern Size requests_shmem_size(void);
extern void requests_shmem_init(void);

/* The size of the DSA */
extern Size slots_memory(void);

/* After this, no function of this file can fail in this process */
extern void slots_attach(void);

/* Returns false if the slot is in another state than "from" */
extern bool slot_move(RequestSlot *slot, SlotState from, SlotState to);

/* For the process that has the slot to itself: hand it on with its contents */
extern void slot_set(RequestSlot *slot, SlotState to);

extern bool slot_is(RequestSlot *slot, SlotState state);
extern bool slot_is_given_up(RequestSlot *slot);

/* Does nothing if the slot is in the queue already */
extern void queue_push(SlotQueue queue, RequestSlot *slot);

/* Only the reader of the queue can rely on the answer "no" */
extern bool queue_is_empty(SlotQueue queue);

/* For the reader: how many slots it can now take with queue_pop() */
extern int	queue_collect(SlotQueue queue);
extern RequestSlot *queue_pop(SlotQueue queue);

/* Both return whether the worker's queue has as many new reads as it wants */
extern bool queue_push_read(RequestSlot *slot);
extern bool queue_want_reads(int wanted);

/* Room for len bytes in place of the present ones; NULL if there is none */
extern char *slot_bytes_reserve(SlotBytes *bytes, Size len);
extern char *slot_bytes(SlotBytes *bytes);

/*
 * Store a message of this packed size, in pieces if no room is large enough.
 * Returns false if there is too little.  Only slot_bytes_unpack() can read it.
 */
extern bool slot_bytes_pack(SlotBytes *bytes, const ProtobufCMessage *message,
							Size len);
extern ProtobufCMessage *slot_bytes_unpack(SlotBytes *bytes,
										   const ProtobufCMessageDescriptor *type);
extern void slot_bytes_free(SlotBytes *bytes);

/* A request number that this member has never used */
extern uint64 slot_new_number(uint32 index);

/* StoreHistoryNeeded: the lowest revision that a result still needs */
extern int64 history_needed(void);

#endif							/* PGQ_MEMBER_SLOTS_H */
