/*-------------------------------------------------------------------------
 *
 * witness.c
 *	  Telling a copy of a member which start of it was the last one.
 *
 * The witness signs what it knows with the secret of the cluster.  The copy
 * (membership/moved.c) signs what it expects, and compares.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/witness.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "member/state/worker_state.h"
#include "member/trust/instances.h"
#include "member/trust/proof.h"
#include "member/trust/witness.h"
#include "store/read/meta.h"

static char *
sign(uint64 witness, const char *message, uint64 nonce, uint64 last_nonce)
{
	char	   *proof = palloc0(2 * PROOF_BYTES + 1);
	ProtobufCBinaryData digest;
	StringInfoData text;
	ListCell   *lc;

	initStringInfo(&text);
	appendStringInfo(&text,
					 "%s " UINT64_FORMAT " " UINT64_FORMAT " " UINT64_FORMAT,
					 message, witness, nonce, last_nonce);
	foreach(lc, store_read_members(worker->tree_rel))
	{
		const Quorum__Member *member = lfirst(lc);

		if (!member->awaited)
			appendStringInfo(&text, " " UINT64_FORMAT, (uint64) member->id);
	}
	digest = proof_sign(store_read_meta(worker->tree_rel)->secret, text.data,
						text.len);
	hex_encode((char *) digest.data, digest.len, proof);
	return proof;
}

static const char *
own_state(void)
{
	if (worker->moved != NULL)
		return worker->moved_is_latest ? WITNESS_CONFIRMED :
			WITNESS_UNCONFIRMED;
	if (worker->phase != PHASE_RUNNING || worker->cluster_uid == 0)
		return NULL;
	return WITNESS_RUNNING;
}

PeerError *
witness_answer(const PeerHead *head)
{
	const char *state = own_state();
	PeerError  *answer;

	if (state == NULL || worker->next_phase != PHASE_NEW)
		return NULL;
	answer = palloc(sizeof(PeerError));
	*answer = (PeerError) {PEER_WITNESS, state, "", "", "", true};
	answer->proof = sign(worker->meta.member_id, state, head->nonce,
						 instances_last_nonce(head->from));
	return answer;
}

bool
witness_confirms(uint64 id, uint64 nonce, const PeerError *answer)
{
	return strcmp(answer->proof, sign(id, answer->message, nonce,
									  worker->meta.last_nonce)) == 0;
}
