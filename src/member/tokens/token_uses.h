/*-------------------------------------------------------------------------
 *
 * token_uses.h
 *	  When clients' tokens were last used, on any member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/tokens/token_uses.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TOKEN_USES_H
#define PGQ_MEMBER_TOKEN_USES_H

#include "datatype/timestamp.h"

#include "peer.pb-c.h"

/* A token is identified by this many bytes of its digest (SHA-256) */
#define TOKEN_USE_DIGEST	16

/* Tokens whose use is remembered */
#define TOKEN_USES_MAX		16384

extern Size token_uses_shmem_size(void);
extern void token_uses_shmem_init(void);

/*
 * For the gateway: record that a valid token is used now, and tell the other
 * members.  It is enough to do this several times in the lifetime of a token.
 */
extern void member_token_used(const uint8 *digest, TimestampTz now);

/* For the gateway: the last use that this member knows of; 0 if none */
extern TimestampTz member_token_last_use(const uint8 *digest);

/* For the gateway: end a valid token, and tell the other members */
extern void member_token_end(const uint8 *digest, TimestampTz now);
extern bool member_token_has_ended(const uint8 *digest);

/* Grows with each token that ends.  Reads shared memory without a lock. */
extern uint64 member_token_ends(void);

/* For the raft worker */
struct Peer;

extern bool token_uses_exist(void);
extern bool token_uses_due(struct Peer *peer);
extern void token_uses_attach(struct Peer *peer, Quorum__PeerBatch *batch);
extern void token_uses_receive(const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_TOKEN_USES_H */
