/*-------------------------------------------------------------------------
 *
 * streams.h
 *	  Connections from other members (network.h).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/streams.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STREAMS_H
#define PGQ_MEMBER_STREAMS_H

#include "storage/spin.h"

#include "lockfree/gauge.h"
#include "member/links/peer_head.h"
#include "member/network/wire.h"

/*
 * A connection from another member (serve.c, streams.c).  Each backend has one
 * slot.
 *
 * The backend changes the state from NONE to OFFERED, and back to NONE when it
 * ends.  The worker changes it from OFFERED to ADOPTED, and then to CLOSED or
 * REFUSED.  It does so only if the cookie is still the one of the offer,
 * because the slot may belong to a new connection.
 */
typedef enum StreamState
{
	STREAM_NONE,
	STREAM_OFFERED,
	STREAM_ADOPTED,
	STREAM_CLOSED,				/* the worker has closed it; the backend must
								 * end the session */
	STREAM_REFUSED				/* the same, but the backend must tell the
								 * client why */
} StreamState;

typedef struct StreamSlot
{
	slock_t		mutex;
	StreamState state;
	uint64		cookie;

	/* if REFUSED: a PeerError */
	char		sqlstate[6];
	char		message[PEER_ERROR_MESSAGE_LEN];
	char		detail[160];
	char		hint[96];
	char		proof[PEER_PROOF_LEN];
	bool		quiet;
} StreamSlot;

typedef struct StreamsShared
{
	Gauge		offered;		/* number of offers so far */
	StreamSlot	slots[FLEXIBLE_ARRAY_MEMBER];
} StreamsShared;

typedef struct StreamId
{
	int			procno;
	uint64		cookie;
} StreamId;

/* Sent to the worker with a descriptor.  It must not be in shared memory. */
typedef struct StreamOffer
{
	StreamId	id;
	bool		has_key;		/* must the worker begin a TLS session? */
	bool		is_removed;		/* see confine_is_removed() */
	WireKey		key;
} StreamOffer;

extern StreamsShared *member_streams;

/*
 * The socket pair that passes descriptors to the worker.  Backends write to
 * [0], and the worker reads from [1].  The postmaster creates it and all
 * processes inherit it.
 */
extern int	member_stream_sockets[2];

extern void streams_preload(void);

/* For the worker: has network_receive() something to do? */
extern bool streams_have_input(void);

#endif							/* PGQ_MEMBER_STREAMS_H */
