/*-------------------------------------------------------------------------
 *
 * pieces.h
 *	  Joining batches that were sent in pieces.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/pieces.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PIECES_H
#define PGQ_MEMBER_PIECES_H

#include "member/links/link.h"

/* Take a piece that has come on the peer's counterpart of this link */
extern void pieces_take(Link *link, const PeerHead *head, const char *piece,
						uint32 size);

#endif							/* PGQ_MEMBER_PIECES_H */
