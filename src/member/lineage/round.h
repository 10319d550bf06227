/*-------------------------------------------------------------------------
 *
 * round.h
 *	  Asking several instances at once, without links to them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/round.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROUND_H
#define PGQ_MEMBER_ROUND_H

#include "member/network/network.h"
#include "member/state/worker_state.h"

/* Zeros are a round that is over */
typedef struct Round
{
	ClockTime	began_at;
	uint64		nonce;			/* for the header of the inquiries */
	int			n;				/* of those that have not answered */
	struct
	{
		uint64		id;
		Outgoing   *out;
		bool		sent;
	}			asked[RAFT_MAX_MEMBERS];
} Round;

/* Gets an answer, or the error of the connection */
typedef void (*RoundAnswer) (uint64 id, const PeerError *answer);

extern void round_begin(Round *round, uint64 nonce);
extern void round_ask(Round *round, const Quorum__Member *member);

/* Go on; address is that of this instance.  Returns true if it is over. */
extern bool round_poll(Round *round, char *address, RoundAnswer take);

/* End it now */
extern void round_hang_up(Round *round);

#endif							/* PGQ_MEMBER_ROUND_H */
