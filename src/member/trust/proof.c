/*-------------------------------------------------------------------------
 *
 * proof.c
 *	  The secret of the cluster, and proving that a refusal is a member's.
 *
 * A member that was removed, or whose place another instance has taken, learns
 * this from the error with which a peer ends its connection.  It then stops for
 * good.  But whatever answers at a peer's address can send such an error.  So
 * the error contains a proof: an HMAC of its SQLSTATE and of the header that
 * was refused.  The key is a random secret of the cluster.  The first leader
 * draws it, and each member has it in its store.  The header contains a random
 * number of the current start, so a proof cannot be used a second time.
 *
 * The first 8 bytes of the secret's SHA-256 identify the cluster in the header
 * of each batch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/proof.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "utils/builtins.h"

#include "member/trust/proof.h"
#include "member/shmem/shared.h"
#include "member/state/worker_state.h"

uint64
proof_uid(const Quorum__StoreMeta *meta)
{
	const ProtobufCBinaryData *secret = &meta->secret;
	uint8		digest[SHA256_DIGEST_LENGTH];
	uint64		uid;

	if (secret->len != CLUSTER_SECRET_LEN)
		return 0;
	if (SHA256(secret->data, secret->len, digest) == NULL)
		elog(ERROR, "could not compute the number of the cluster");
	memcpy(&uid, digest, sizeof(uint64));
	return uid;
}

void
proof_take_secret(const Quorum__StoreMeta *meta)
{
	worker->cluster_uid = proof_uid(meta);
}

/*
 * PostgreSQL's functions for hashes would need a transaction, and errors arrive
 * outside of one.
 */
ProtobufCBinaryData
proof_sign(ProtobufCBinaryData key, const void *text, size_t len)
{
	ProtobufCBinaryData digest = {PROOF_BYTES, palloc(PROOF_BYTES)};

	if (HMAC(EVP_sha256(), key.data, key.len, text, len, digest.data,
			 NULL) == NULL)
		elog(ERROR, "could not compute a proof");
	return digest;
}

const char *
proof_make(const char *sqlstate, const PeerHead *head)
{
	uint64		sender[] = {head->from, head->from_instance, head->nonce};
	uint8		text[5 + sizeof(sender)];
	char	   *proof = palloc0(2 * PROOF_BYTES + 1);
	ProtobufCBinaryData digest;

	if (worker->cluster_uid == 0 || worker->store == NULL)
		return proof;
	memcpy(text, sqlstate, 5);
	memcpy(text + 5, sender, sizeof(sender));
	digest = proof_sign(store_meta(worker->store)->secret, text, sizeof(text));
	hex_encode((char *) digest.data, digest.len, proof);
	return proof;
}

bool
proof_is_valid(const PeerError *error)
{
	PeerHead	head = {0};

	head.from = worker->meta.member_id;
	head.from_instance = worker->meta.instance;
	head.nonce = worker->nonce;
	return error->proof[0] != '\0' &&
		strcmp(error->proof, proof_make(error->sqlstate, &head)) == 0;
}
