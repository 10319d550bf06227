/*-------------------------------------------------------------------------
 *
 * pieces.c
 *	  Joining batches that were sent in pieces.
 *
 * A message between members has a limited size, which bounds the receiver's
 * buffer for a connection.  A log entry can be larger than that, and the
 * receiver must be able to take every entry that the cluster has committed,
 * whatever its own settings are.  So the sender divides a long batch (link.c),
 * and the raft worker joins the pieces here.
 *
 * A link sends the pieces of a batch one after the other.  If a connection
 * breaks, the rest of a batch never comes.  Its pieces are forgotten when the
 * next long batch of that link begins.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/pieces.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/pieces.h"

/* A batch of which some pieces are missing */
typedef struct Partial
{
	uint32		have;			/* bytes of the pieces so far */
	uint32		room;			/* bytes of pieces that fit */
	PeerHead	head;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} Partial;

StaticAssertDecl(offsetof(Partial, bytes) ==
				 offsetof(Partial, head) + sizeof(PeerHead),
				 "a batch must follow its header");

void
pieces_take(Link *link, const PeerHead *head, const char *piece, uint32 size)
{
	Partial    *partial = link->partial;
	bool		same_start = partial != NULL &&
		partial->head.nonce == head->nonce;

	if (head->length > PEER_BATCH_MAX || head->offset > head->length ||
		size > head->length - head->offset)
		return;
	if (head->offset == 0)
	{
		/* a broken connection and its successor can be read at the same time */
		if (same_start && (int32) (partial->head.batch - head->batch) > 0)
			return;
		if (partial != NULL)
			pfree(partial);
		partial = MemoryContextAllocZero(worker->context, sizeof(Partial));
	}
	else if (!same_start || partial->head.batch != head->batch ||
			 partial->head.length != head->length ||
			 partial->have != head->offset)
		return;

	/* the memory grows with the pieces that have come */
	if (size > partial->room - partial->have)
	{
		partial->room = Min(2 * (partial->have + size), head->length);
		partial = repalloc(partial, sizeof(Partial) + partial->room);
	}
	/* the header of the last piece is the one that was checked last */
	partial->head = *head;
	memcpy(partial->bytes + partial->have, piece, size);
	partial->have += size;
	link->partial = partial->have < head->length ? partial : NULL;
	if (link->partial != NULL)
		return;
	worker->links->callbacks->take((char *) &partial->head,
								   sizeof(PeerHead) + head->length);
	pfree(partial);
}
