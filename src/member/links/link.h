/*-------------------------------------------------------------------------
 *
 * link.h
 *	  One connection to another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/link.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINK_H
#define PGQ_MEMBER_LINK_H

#include "libpq-fe.h"

#include "connect/dial.h"
#include "member/links/peers.h"

typedef enum LinkState
{
	LINK_DOWN,
	LINK_CONNECTING,
	LINK_CHECKING,				/* has sent LINK_CHECK_QUERY */
	LINK_ENTERING,				/* has called quorum.raft_stream(), but is not
								 * in COPY mode yet */
	LINK_READY
} LinkState;

struct Link
{
	Peer	   *peer;
	LinkKind	kind;
	LinkState	state;
	Dial	   *dial;			/* while connecting */
	PGconn	   *conn;			/* after that */
	bool		withheld;		/* see PeerConnection */
	bool		too_old;		/* the last attempt found release 0836451 */
	ClockTime	since;			/* not ready: start of this step; blocked:
								 * since when */
	ClockTime	retry_at;
	int			retry_ms;
	ClockTime	ready_at;		/* ready: since when */
	bool		wanted;			/* keep it open?  LINK_STATE is opened only
								 * when it is needed */
	bool		blocked;		/* the socket does not accept more output now */
	/* written to libpq since its buffer was last empty */
	uint64		bytes_waiting;
	uint64		acked;			/* bytes that the peer's TCP has acknowledged */
	ClockTime	acked_at;		/* when TCP last was seen to deliver */
	bool		stalled;
	bool		has_input;		/* the wait event set reported input */
	char	   *last_error;		/* kept to log a repeated failure only once */

	int			event_pos;		/* position in the wait event set; -1: none */
	uint32		event_mask;

	/* collected during a turn of the worker, sent by peers_flush() */
	Quorum__PeerBatch batch;
	size_t		messages_size;
	size_t		forwards_size;
	size_t		refused_size;
	size_t		questions_size;
	size_t		answers_size;
	size_t		batch_bytes;	/* approximate size of its payload */
};

extern const PeerCallbacks *peer_callbacks;

/* Has a socket been opened or closed since the wait event set was built? */
extern bool links_changed;

extern Link *link_create(Peer *peer, LinkKind kind);
extern void link_free(Link *link);
extern void link_close(Link *link, const char *why);
extern void link_retry_now(Link *link);
extern void link_poll(Link *link, ClockTime now);
extern uint32 link_batches_sent(void);
extern void link_put_to(Link *link, uint64 to, Quorum__PeerBatch *batch);
extern pgsocket link_socket(const Link *link);
extern bool link_is_stalled(Link *link);
extern uint32 link_events(const Link *link);

#endif							/* PGQ_MEMBER_LINK_H */
