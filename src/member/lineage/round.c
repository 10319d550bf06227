/*-------------------------------------------------------------------------
 *
 * round.c
 *	  Asking several instances at once, without links to them.
 *
 * Each gets an inquiry without claims, on a connection of its own.  The answer
 * is the error that ends this connection (trust/admission.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/round.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/inquiry.h"
#include "member/lineage/round.h"
#include "member/links/peer_head.h"
#include "member/state/timeouts.h"

void
round_hang_up(Round *round)
{
	while (round->n > 0)
		network_close(round->asked[--round->n].out);
}

void
round_begin(Round *round, uint64 nonce)
{
	round_hang_up(round);
	round->began_at = clock_now();
	round->nonce = nonce;
}

void
round_ask(Round *round, const Quorum__Member *member)
{
	if (round->n == RAFT_MAX_MEMBERS)
		return;
	round->asked[round->n].id = member->id;
	round->asked[round->n].out = network_open(member->name, member->conninfo);
	round->asked[round->n++].sent = false;
}

static bool
send_inquiry(Outgoing *out, uint64 nonce, char *address)
{
	uint8		challenge[CHALLENGE_BYTES] = {0};
	StringInfo	message = inquiry_make(NIL, challenge, address);
	PeerHead   *head = (PeerHead *) message->data;

	head->from = worker->meta.member_id;
	head->nonce = nonce;
	return network_put(out, message->data, message->len);
}

bool
round_poll(Round *round, char *address, RoundAnswer take)
{
	for (int i = round->n - 1; i >= 0; i--)
	{
		Outgoing   *out = round->asked[i].out;
		OutgoingState state = network_poll(out);

		if (state == OUTGOING_UP && !round->asked[i].sent)
			round->asked[i].sent = send_inquiry(out, round->nonce, address);
		if (state != OUTGOING_FAILED)
			continue;
		take(round->asked[i].id, network_error(out));
		network_close(out);
		round->asked[i] = round->asked[--round->n];
	}
	if (clock_exceeds(round->began_at, clock_now(), LINK_TIMEOUT_MS))
		round_hang_up(round);
	return round->n == 0;
}
