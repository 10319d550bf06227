/*-------------------------------------------------------------------------
 *
 * network.h
 *	  The network, as the member sees it.
 *
 * A connection carries messages in one direction and in order.  When it breaks,
 * the last ones may be lost.  Nothing comes back but the error that ends it.
 * No function waits.
 *
 * outgoing.c and streams.c implement this with libpq and sockets.  The
 * simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/network.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_NETWORK_H
#define PGQ_MEMBER_NETWORK_H

#include "nodes/pg_list.h"

#include "member/links/peer_head.h"

/* Why a connection has ended.  No string is NULL; those that lack are empty. */
typedef struct PeerError
{
	const char *sqlstate;		/* only if the other side has refused */
	const char *message;
	const char *detail;
	const char *hint;
	const char *proof;			/* that a member has refused (proof.c) */
	bool		quiet;			/* the refusing server must not log it */
} PeerError;

/* ---------- to another member ---------- */

typedef struct Outgoing Outgoing;

typedef enum OutgoingState
{
	OUTGOING_OPENING,
	OUTGOING_UP,
	OUTGOING_FAILED				/* for good; the caller must close it */
} OutgoingState;

/* Begin to connect to the address of the member with this name */
extern Outgoing *network_open(const char *member, const char *conninfo);

/* Look each host name up again before its next use */
extern void network_expire_names(void);

/*
 * Go on as far as possible.  Called at least once in a tick.  A connection
 * fails if it does not come up, or if TCP delivers nothing for LINK_DEAD_MS.
 * It may be as slow as it likes.  One that is up may still end in a proxy.
 */
extern OutgoingState network_poll(Outgoing *out);

/*
 * It is up: keep it also while the other machine answers, but has no room
 * because the receiver does not read.
 */
extern void network_allow_pauses(Outgoing *out);

/* Send a copy of a message, if it is up.  False: it has failed now. */
extern bool network_put(Outgoing *out, const char *bytes, uint32 len);

/*
 * 0, unless it is blocked: then the bytes that were put since it last was not
 */
extern uint64 network_waiting(const Outgoing *out);

/* It has failed: why?  Valid until it is closed. */
extern const PeerError *network_error(const Outgoing *out);

/* Close the connection in any state, and free it */
extern void network_close(Outgoing *out);

/* ---------- from the other members ---------- */

/*
 * Takes a message, which may be the first of its connection.  Returns NULL, or
 * the error with which the connection must be ended.
 */
typedef const PeerError *(*NetworkDeliver) (const char *bytes, uint32 len,
											bool first);

/* Deliver what has arrived, or a good part of it.  In a turn. */
extern void network_receive(NetworkDeliver deliver);

/*
 * Read no more from the connection whose message is being delivered, until
 * network_resume().  What was read already is still delivered.
 */
extern void network_pause(void);
extern void network_resume(void);

/* What has come on a connection, including a message that is being delivered */
typedef struct Incoming
{
	uint64		from;			/* the sender of its last message to a member */
	uint64		nonce;			/* these two are from its first header */
	uint32		first_batch;
	uint64		messages;

	/*
	 * from its last byte to the last network_receive(); 0 while it is paused,
	 * since then the sender may have more
	 */
	long		silent_ms;
} Incoming;

/* Count a message before it is delivered */
static inline void
incoming_count(Incoming *incoming, const char *bytes, uint32 len)
{
	PeerHead	head = {0};

	memcpy(&head, bytes, Min(len, sizeof(head)));
	if (incoming->messages++ == 0)
	{
		incoming->nonce = head.nonce;
		incoming->first_batch = head.batch;
	}
	if (head.to != 0)
		incoming->from = head.from;
}

/* The Incomings from a member, valid until the next network_receive() */
extern List *network_incoming(uint64 from);

/* End such a connection, because its sender has given it up */
extern void network_discard(Incoming *incoming);

/*
 * Make the others connect again, because the member stops taking messages.
 * Safe in an exit callback.
 */
extern void network_hang_up(void);

/* Shared memory in which backends hand connections to the worker */
extern Size network_shmem_size(void);
extern void network_shmem_init(void);

#endif							/* PGQ_MEMBER_NETWORK_H */
