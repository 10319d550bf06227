/*-------------------------------------------------------------------------
 *
 * broadcast.h
 *	  Asking several instances at once, without links to them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/broadcast.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_BROADCAST_H
#define PGQ_MEMBER_BROADCAST_H

#include "member/network/network.h"
#include "member/state/worker_state.h"

/* An instance that has not answered yet */
typedef struct Recipient
{
	uint64		member_id;
	Outgoing   *connection;
	bool		inquiry_sent;
} Recipient;

/* A struct of zeros is a broadcast that has ended */
typedef struct Broadcast
{
	ClockTime	began_at;
	uint64		nonce;			/* for the header of the inquiries */
	int			nrecipients;
	Recipient	recipients[RAFT_MAX_MEMBERS];
} Broadcast;

/* Is called with an answer, or with the error of a connection that has failed */
typedef void (*BroadcastCallback) (uint64 member_id, const PeerError *answer);

/*
 * All functions are for the raft worker.  None waits or raises an error.
 */

/* Cancel the broadcast, and begin a new one that has no recipients yet */
extern void broadcast_begin(Broadcast *broadcast, uint64 nonce);

/* Begin to connect to the address of this member */
extern void broadcast_add(Broadcast *broadcast, const Quorum__Member *member);

/*
 * Send the inquiries whose connections are ready, and pass on the answers that
 * have arrived.  Returns true when all have, or after a timeout.
 */
extern bool broadcast_poll(Broadcast *broadcast, char *own_address,
						   BroadcastCallback callback);

/* Close the connections to those that have not answered */
extern void broadcast_cancel(Broadcast *broadcast);

#endif							/* PGQ_MEMBER_BROADCAST_H */
