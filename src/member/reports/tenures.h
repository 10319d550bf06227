/*-------------------------------------------------------------------------
 *
 * tenures.h
 *	  For how long leaders have taken renewals of leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/tenures.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TENURES_H
#define PGQ_MEMBER_TENURES_H

#include "member/links/peers.h"

/* The state for worker->tenures, in the current memory context */
extern struct Tenures *tenures_create(void);

/*
 * This leader begins to take renewals.  It must record in the log the first one
 * of each lease that was last changed before first_index.
 */
extern void tenures_begin(uint64 first_index);

/* This leader has taken renewals until now.  In each turn of its tenure. */
extern void tenures_advance(ClockTime now);

/*
 * For how many microseconds has a lease that was last changed at this index
 * gone without a renewal, at least?  Time without a leader does not count.
 */
extern int64 tenures_time_after(uint64 index);

/* Add the list to a batch for this link, if it is due */
extern void tenures_attach(Link *link, Quorum__PeerBatch *batch);

/* Take the list in a batch, if it is newer than this member's */
extern void tenures_receive(const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_TENURES_H */
