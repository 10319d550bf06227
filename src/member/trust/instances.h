/*-------------------------------------------------------------------------
 *
 * instances.h
 *	  Which instance is which member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/instances.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_INSTANCES_H
#define PGQ_MEMBER_INSTANCES_H

#include "member/links/peer_head.h"
#include "member/links/peers.h"

/* The number of the instance that is this member; 0: not known yet */
extern uint64 instances_known(const Peer *peer);

/* The same, but only if it is durable or has been committed */
extern uint64 instances_pinned(const Peer *peer);

/* What may the worker take from a batch? */
typedef enum SenderTrust
{
	SENDER_IGNORED,				/* nothing */
	SENDER_UNPROVED,			/* nothing yet: it is not known whether this
								 * start is at the member's address */
	SENDER_ACCEPTED				/* everything */
} SenderTrust;

extern SenderTrust instances_judge(const PeerHead *head);

/*
 * Why the sender is not the member that it claims to be; NULL if it may be.
 * history_compare() must have found no difference.
 */
extern const char *instances_objection(const PeerHead *head);

/* The last start of this member that was accepted; NULL if there is none */
extern PeerPin *instances_find_pin(uint64 id);

#endif							/* PGQ_MEMBER_INSTANCES_H */
