/*-------------------------------------------------------------------------
 *
 * token_key.h
 *	  The key with which the members sign clients' tokens.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/tokens/token_key.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TOKEN_KEY_H
#define PGQ_MEMBER_TOKEN_KEY_H

#include "member/shmem/shared.h"
#include "peer.pb-c.h"

/*
 * For the gateway: the number of the key, which is random.  0: this member has
 * no key (yet).  Reads shared memory without a lock.
 */
extern uint64 member_token_key_number(void);

/* The same, and copy the key */
extern uint64 member_token_key(uint8 key[TOKEN_KEY_BYTES]);

/* For the raft worker */
struct Peer;

extern void token_key_turn(void);
extern void token_key_attach(struct Peer *peer, Quorum__PeerBatch *batch);
extern void token_key_receive(uint64 from, const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_TOKEN_KEY_H */
