/*-------------------------------------------------------------------------
 *
 * dismissal.h
 *	  Refusals that tell an instance to give up a member's place.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/dismissal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DISMISSAL_H
#define PGQ_MEMBER_DISMISSAL_H

#include "member/links/peers.h"
#include "member/network/network.h"
#include "member/trust/history.h"

/*
 * All functions are for the raft worker.
 */

/*
 * Why this member refuses the sender of a batch, in the current memory context;
 * NULL if it does not.  introduction is NULL if the batch has none.  In a turn.
 */
extern PeerError *dismissal_judge_sender(const PeerHead *head,
										 const Quorum__Introduction *introduction);

/* Does this error of a link tell this instance to give up its place? */
extern bool error_is_dismissal(const PeerError *error);

/*
 * Act on such an error from the link to this peer.  Returns whether the member
 * will be quarantined at the end of the turn.
 */
extern bool dismissal_receive(Peer *peer, const PeerError *error);

/* The dismissal of a sender whose id was removed; else NULL */
extern PeerError *dismissal_if_removed(const PeerHead *head);

#endif							/* PGQ_MEMBER_DISMISSAL_H */
