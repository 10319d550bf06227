/*-------------------------------------------------------------------------
 *
 * claim.h
 *	  Claims: the right of an answer to memory, and to the time for building it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/claim.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CLAIM_H
#define PGQ_GATEWAY_CLAIM_H

#include "lib/ilist.h"

#include "gateway/memory/budget.h"
#include "gateway/transport/protocol.h"
#include "member/shmem/usage.h"
#include "util/clock.h"

typedef enum ClaimState
{
	CLAIM_NONE,
	CLAIM_QUEUED,
	CLAIM_BUILDING,
	CLAIM_BUILT					/* lasts until the answer has been sent */
} ClaimState;

/* A connection has a queue for the memory of each class, and one for places */
#define PLACE_QUEUE			SIZE_CLASSES
#define CLAIM_QUEUES		(PLACE_QUEUE + 1)

/* The claim of a stream */
typedef struct Claim
{
	ClaimState	state;
	Application application;
	int			queue;			/* in which it waits */
	size_t		size;
	size_t		unused;			/* part of that which is not allocated yet */
	size_t		wanted;			/* the memory for which it waits */
	int64		slices;			/* that it has had in its place */
	bool		is_long;		/* it has had a place, and will need one again */
	bool		has_place;
	bool		has_waited;		/* for memory */
	ClockTime	queued_at;		/* for the first time; 0: never */
	dlist_node	node;			/* in its queue, or among those with a place */
} Claim;

/* The claims on a connection */
typedef struct ConnClaims
{
	size_t		held[SIZE_CLASSES]; /* by those that do not wait */
	size_t		paused;			/* by those that wait for a place */
	dlist_head	queues[CLAIM_QUEUES];	/* the oldest first */
	int64		slices;			/* since it last joined the line */
	uint64		ticket;			/* its rank in the line; 0: it is not in it */
	dlist_node	node;
} ConnClaims;

typedef enum ClaimResult
{
	CLAIM_GRANTED,
	CLAIM_LATER,				/* free the answer; the handler's granted() is
								 * called when it may be built anew */
	CLAIM_PAUSED,				/* keep the answer; granted() is called when
								 * it may go on */
	CLAIM_NEVER					/* waiting would not help */
} ClaimResult;

/* An answer is about to grow to this size */
extern ClaimResult claim_grow(Stream *stream, size_t size);

/* Could it grow by so much more than it needs, at nobody's expense? */
extern bool claims_have_plenty(size_t more);

/* It needs another slice of time.  Does not return CLAIM_NEVER. */
extern ClaimResult claim_slice(Stream *stream);

/* Do so many answers of its connection wait that another should not begin? */
extern bool claim_is_crowded(const Stream *stream);

/* Does it wait for a place, while others of its application do so in vain? */
extern bool claim_is_surplus(const Stream *stream);

/* The answer is complete, and has this size */
extern void claim_finish(Stream *stream, size_t size);

/* The call has ended: give up its claim, unless that has an answer to send */
extern void claim_abandon(Stream *stream);

/* The protocol has finished with the stream */
extern void claim_release(Stream *stream);

/* A connection begins, and dies */
extern void claims_begin(Conn *conn);
extern void claims_end(Conn *conn);

/* Grant the waiting claims for which there is room now */
extern void claims_grant(void);

/* Bytes that are claimed on a connection, and on all of them */
extern size_t claims_held_by(const Conn *conn);
extern size_t claims_held(void);

/* How many claims wait?  Does one of this connection? */
extern int	claims_waiting(void);
extern bool claims_wait_on(Conn *conn);

/* Does the connection hold memory for which others wait? */
extern bool claims_hold_up_others(const Conn *conn);

/* Does a large answer need the memory that smaller ones and messages take? */
extern bool claims_need_all(void);

/* Is the memory beyond LEVEL_SHORT, or does an answer need more than is free? */
extern bool memory_is_short(void);

#endif							/* PGQ_GATEWAY_CLAIM_H */
