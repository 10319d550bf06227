/*-------------------------------------------------------------------------
 *
 * broadcast.c
 *	  Asking several instances at once, without links to them.
 *
 * A member that takes no part in its cluster has no links, but may need to ask
 * the others something.  It opens a connection to each, and sends an inquiry
 * (inquiry.c) that names no cluster.  The receiver ends that connection with
 * an error, which is the answer (trust/admission.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/broadcast.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/broadcast.h"
#include "member/lineage/inquiry.h"
#include "member/links/peer_head.h"
#include "member/state/timeouts.h"

void
broadcast_cancel(Broadcast *broadcast)
{
	for (int i = 0; i < broadcast->nrecipients; i++)
		network_close(broadcast->recipients[i].connection);
	broadcast->nrecipients = 0;
}

void
broadcast_begin(Broadcast *broadcast, uint64 nonce)
{
	broadcast_cancel(broadcast);
	broadcast->began_at = clock_now();
	broadcast->nonce = nonce;
}

void
broadcast_add(Broadcast *broadcast, const Quorum__Member *member)
{
	Recipient  *recipient;

	/* a setting can list more members than a cluster can have */
	if (broadcast->nrecipients == RAFT_MAX_MEMBERS)
		return;
	recipient = &broadcast->recipients[broadcast->nrecipients];
	recipient->member_id = member->id;
	recipient->connection = network_open(member->name, member->conninfo);
	recipient->inquiry_sent = false;
	broadcast->nrecipients++;
}

/* Returns false if the connection has failed */
static bool
send_inquiry(Outgoing *connection, uint64 nonce, char *own_address)
{
	uint8		challenge[CHALLENGE_BYTES] = {0};
	StringInfo	message = inquiry_make(NIL, challenge, own_address);
	PeerHead   *head = (PeerHead *) message->data;

	head->from = worker->meta.member_id;
	head->nonce = nonce;
	return network_put(connection, message->data, message->len);
}

/* Close its connection.  The last recipient takes its place in the array. */
static void
remove_recipient(Broadcast *broadcast, Recipient *recipient)
{
	Assert(broadcast->nrecipients > 0);
	network_close(recipient->connection);
	broadcast->nrecipients--;
	*recipient = broadcast->recipients[broadcast->nrecipients];
}

bool
broadcast_poll(Broadcast *broadcast, char *own_address,
			   BroadcastCallback callback)
{
	/* backwards, because recipients are removed on the way */
	for (int i = broadcast->nrecipients - 1; i >= 0; i--)
	{
		Recipient  *recipient = &broadcast->recipients[i];
		OutgoingState state = network_poll(recipient->connection);

		if (state == OUTGOING_FAILED)
		{
			callback(recipient->member_id, network_error(recipient->connection));
			remove_recipient(broadcast, recipient);
		}
		else if (state == OUTGOING_UP && !recipient->inquiry_sent)
			recipient->inquiry_sent = send_inquiry(recipient->connection,
												   broadcast->nonce,
												   own_address);
	}
	if (clock_exceeds(broadcast->began_at, clock_now(), LINK_TIMEOUT_MS))
		broadcast_cancel(broadcast);
	return broadcast->nrecipients == 0;
}
