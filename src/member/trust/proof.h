/*-------------------------------------------------------------------------
 *
 * proof.h
 *	  The secret of the cluster, and proving that a refusal is a member's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/proof.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PROOF_H
#define PGQ_MEMBER_PROOF_H

#include "member/network/network.h"
#include "member/links/peer_head.h"

#define PROOF_BYTES				32

/* The number of the cluster with this store; 0 if it has no secret yet */
extern uint64 proof_uid(const Quorum__StoreMeta *meta);

/* The HMAC of a text, of PROOF_BYTES; palloc'd */
extern ProtobufCBinaryData proof_sign(ProtobufCBinaryData key, const void *text,
									  size_t len);

/* Compute the number of the cluster from the secret in the store */
extern void proof_take_secret(const Quorum__StoreMeta *meta);

/* Has a member refused this start of ours with this error? */
extern bool proof_is_valid(const PeerError *error);

/*
 * The proof for refusing the sender of this head with this SQLSTATE, as
 * hexadecimal digits; empty if the secret is not known.
 */
extern const char *proof_make(const char *sqlstate, const PeerHead *head);

#endif							/* PGQ_MEMBER_PROOF_H */
