/*-------------------------------------------------------------------------
 *
 * claim.h
 *	  Claims: the right of an answer to its memory.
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
#include "lib/pairingheap.h"

#include "gateway/memory/budget.h"
#include "gateway/transport/protocol.h"

typedef enum ClaimState
{
	CLAIM_NONE,
	CLAIM_QUEUED,				/* waits for its turn */
	CLAIM_BUILDING,
	CLAIM_OUTGROWN,				/* a large answer that keeps its turn, and
								 * waits until the others have been sent */
	CLAIM_BUILT					/* lasts until the answer has been sent */
} ClaimState;

/* The claim of a stream */
typedef struct Claim
{
	ClaimState	state;
	SizeClass	size_class;
	size_t		size;
	bool		last_try;		/* it has been CLAIM_OUTGROWN */
	dlist_node	node;			/* in ConnClaims.queue */
} Claim;

/* The claims of one class on a connection */
typedef struct ConnClaims
{
	Conn	   *conn;
	size_t		held;
	dlist_head	queue;			/* those that wait, the oldest first */
	uint64		ticket;			/* place in the line of the class; 0: none */
	pairingheap_node node;
} ConnClaims;

typedef enum ClaimResult
{
	CLAIM_GRANTED,
	CLAIM_LATER,				/* free the answer; the handler's granted() is
								 * called when it may be built anew */
	CLAIM_NEVER					/* waiting would not help */
} ClaimResult;

/* An answer is about to grow to this size */
extern ClaimResult claim_grow(Stream *stream, size_t size);

/* The answer is complete, and has this size */
extern void claim_finish(Stream *stream, size_t size);

/* The call has ended: give up its claim, unless that has an answer to send */
extern void claim_abandon(Stream *stream);

/* The protocol has finished with the stream */
extern void claim_release(Stream *stream);

/* A connection begins, and dies */
extern void claims_begin(Conn *conn);
extern void claims_end(Conn *conn);

/* Grant the waiting claims for which there is memory now */
extern void claims_grant(void);

/* Bytes that are claimed on a connection, and on all of them */
extern size_t claims_held_by(const Conn *conn);
extern size_t claims_held(void);

/* How many claims wait?  Does one of this connection? */
extern int	claims_waiting(void);
extern bool claims_wait_on(Conn *conn);

/* Does a class, of which the connection holds a part, keep others waiting? */
extern bool claims_hold_up_others(const Conn *conn);

/* Does a large answer need the memory that smaller ones and messages take? */
extern bool claims_need_all(void);

/* Is the memory beyond LEVEL_SHORT, or does an answer need more than is free? */
extern bool memory_is_short(void);

#endif							/* PGQ_GATEWAY_CLAIM_H */
