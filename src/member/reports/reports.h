/*-------------------------------------------------------------------------
 *
 * reports.h
 *	  What the members tell each other about their health.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/reports.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REPORTS_H
#define PGQ_MEMBER_REPORTS_H

#include "member/links/peers.h"

/* Add the reports to a batch for the peer, if they are due */
extern void reports_attach(Peer *peer, Quorum__PeerBatch *batch);
extern void reports_receive(uint64 from, const Quorum__PeerBatch *batch);

/* The report about a peer, or with NULL about this member */
extern void reports_get(Peer *peer, MemberReport *report);

/* May this member, if it is damaged, give up its id and its data now? */
extern Repair reports_own_repair(void);

#endif							/* PGQ_MEMBER_REPORTS_H */
