/*-------------------------------------------------------------------------
 *
 * inquiry.c
 *	  Proving that two clusters share a past.
 *
 * An inquiry names each cluster in the sender's past, with an HMAC under that
 * cluster's key.  The answer has an HMAC under the key of the latest one that
 * both know.  That covers the random challenge, so it is good only once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/inquiry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/crypto.h>

#include "utils/builtins.h"

#include "member/lineage/ancestry.h"
#include "member/lineage/inquiry.h"
#include "member/trust/proof.h"
#include "util/pbmem.h"

/* What is signed begins with one of these, so that no claim is an answer */
#define OF_CLAIM				'?'
#define OF_ANSWER				'!'

const Quorum__Ancestor *
past_find(List *past, uint64 uid)
{
	ListCell   *lc;

	foreach(lc, past)
		if (((const Quorum__Ancestor *) lfirst(lc))->uid == uid)
			return lfirst(lc);
	return NULL;
}

static ProtobufCBinaryData
sign(const Quorum__Ancestor *cluster, char kind, const uint8 *challenge,
	 const char *bytes, size_t len)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoChar(&text, kind);
	appendBinaryStringInfo(&text, (const char *) challenge, CHALLENGE_BYTES);
	appendBinaryStringInfo(&text, bytes, (int) len);
	return proof_sign(cluster->key, text.data, text.len);
}

static ProtobufCBinaryData
sign_claim(const Quorum__Ancestor *cluster, const Quorum__Inquiry *inquiry,
		   const Quorum__Inquiry__Claim *claim)
{
	char	   *text = psprintf("%d " UINT64_FORMAT " %s", claim->copied,
								(uint64) claim->founder, inquiry->address);

	return sign(cluster, OF_CLAIM, inquiry->challenge.data, text, strlen(text));
}

/* The header names no cluster, so that older releases ignore it in silence */
static StringInfo
pack(Quorum__Inquiry *inquiry)
{
	Quorum__PeerBatch batch = QUORUM__PEER_BATCH__INIT;
	PeerHead	head = {.magic = PEER_MAGIC,
						.version = PEER_VERSION(CLUSTER_VERSION_OLDEST)};
	StringInfo	message = makeStringInfo();
	char	   *packed;
	size_t		len;

	batch.inquiry = inquiry;
	packed = pb_pack(&batch.base, &len);
	head.length = len;
	appendBinaryStringInfo(message, (char *) &head, sizeof(head));
	appendBinaryStringInfo(message, packed, (int) len);
	return message;
}

StringInfo
inquiry_make(List *past, uint8 challenge[CHALLENGE_BYTES], char *address)
{
	Quorum__Inquiry inquiry = QUORUM__INQUIRY__INIT;
	ListCell   *lc;

	inquiry.challenge.data = challenge;
	inquiry.challenge.len = CHALLENGE_BYTES;
	inquiry.address = address;
	inquiry.claims = palloc(list_length(past) * sizeof(void *));
	foreach(lc, past)
	{
		const Quorum__Ancestor *cluster = lfirst(lc);
		Quorum__Inquiry__Claim *claim = palloc(sizeof(*claim));

		quorum__inquiry__claim__init(claim);
		claim->uid = cluster->uid;
		claim->copied = cluster->copied;
		claim->founder = ancestry_founder(cluster);
		claim->proof = sign_claim(cluster, &inquiry, claim);
		inquiry.claims[inquiry.n_claims++] = claim;
	}
	return pack(&inquiry);
}

const Quorum__Inquiry__Claim *
inquiry_check(List *past, const Quorum__Inquiry *inquiry)
{
	if (inquiry->challenge.len != CHALLENGE_BYTES)
		return NULL;
	for (size_t i = 0; i < inquiry->n_claims; i++)
	{
		const Quorum__Inquiry__Claim *claim = inquiry->claims[i];
		const Quorum__Ancestor *common = past_find(past, claim->uid);

		if (common == NULL)
			continue;
		return claim->proof.len == PROOF_BYTES &&
			CRYPTO_memcmp(sign_claim(common, inquiry, claim).data,
						  claim->proof.data, PROOF_BYTES) == 0 ? claim : NULL;
	}
	return NULL;
}

const char *
inquiry_seal(List *past, const Quorum__Inquiry *inquiry,
			 const Quorum__InquiryAnswer *answer)
{
	size_t		len;
	char	   *packed = pb_pack(&answer->base, &len);
	char	   *text = palloc0(2 * (len + PROOF_BYTES) + 1);
	ProtobufCBinaryData proof = sign(past_find(past, answer->common), OF_ANSWER,
									 inquiry->challenge.data, packed, len);

	hex_encode(packed, len, text);
	hex_encode((char *) proof.data, proof.len, text + 2 * len);
	Assert(strlen(text) < PEER_PROOF_LEN);
	return text;
}

Quorum__InquiryAnswer *
inquiry_unseal(List *past, const uint8 challenge[CHALLENGE_BYTES],
			   const char *text)
{
	char		bytes[PEER_PROOF_LEN / 2];
	size_t		len = strlen(text);
	Quorum__InquiryAnswer *answer;
	const Quorum__Ancestor *common;

	/* hex_decode() would raise an error */
	if (len % 2 != 0 || len / 2 < PROOF_BYTES || len >= PEER_PROOF_LEN ||
		strspn(text, "0123456789abcdef") != len)
		return NULL;
	len = hex_decode(text, len, bytes) - PROOF_BYTES;
	answer = (Quorum__InquiryAnswer *)
		pb_unpack(&quorum__inquiry_answer__descriptor, bytes, len);
	common = answer != NULL ? past_find(past, answer->common) : NULL;
	if (common == NULL ||
		CRYPTO_memcmp(sign(common, OF_ANSWER, challenge, bytes, len).data,
					  bytes + len, PROOF_BYTES) != 0)
		return NULL;
	return answer;
}
