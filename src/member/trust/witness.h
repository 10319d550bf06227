/*-------------------------------------------------------------------------
 *
 * witness.h
 *	  Telling a copy of a member which start of it was the last one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/witness.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WITNESS_H
#define PGQ_MEMBER_WITNESS_H

#include "member/links/peer_head.h"
#include "member/network/network.h"

/* The message of PEER_WITNESS says what the witness is itself */
#define WITNESS_UNCONFIRMED	"member is a copy that is not confirmed"
#define WITNESS_CONFIRMED	"member is a copy that is confirmed"
#define WITNESS_RUNNING		"member takes part"

/* The answer to an inquiry with a nonce; NULL if this member cannot tell */
extern PeerError *witness_answer(const PeerHead *head);

/* Does this member's answer to this nonce confirm what is stored here? */
extern bool witness_confirms(uint64 id, uint64 nonce, const PeerError *answer);

#endif							/* PGQ_MEMBER_WITNESS_H */
