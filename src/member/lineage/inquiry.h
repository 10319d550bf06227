/*-------------------------------------------------------------------------
 *
 * inquiry.h
 *	  Proving that two clusters share a past.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/inquiry.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_INQUIRY_H
#define PGQ_MEMBER_LINEAGE_INQUIRY_H

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

#include "peer.pb-c.h"

#define CHALLENGE_BYTES			16

/*
 * A "past" is a list of Quorum__Ancestor *: this cluster, and then those from
 * which it was recovered.  All results are in the current memory context.
 */

/* NULL if the past has no such cluster */
extern const Quorum__Ancestor *past_find(List *past, uint64 uid);

/* A whole message for network_put().  address is the sender's. */
extern StringInfo inquiry_make(List *past, uint8 challenge[CHALLENGE_BYTES],
							   char *address);

/* The proved claim for the latest cluster in both pasts, or NULL */
extern const Quorum__Inquiry__Claim *inquiry_check(List *past,
												   const Quorum__Inquiry *inquiry);

/* The answer with its proof, as text for PeerError.proof */
extern const char *inquiry_seal(List *past, const Quorum__Inquiry *inquiry,
								const Quorum__InquiryAnswer *answer);

/* NULL unless a relative has made this text for this challenge */
extern Quorum__InquiryAnswer *inquiry_unseal(List *past,
											 const uint8 challenge[CHALLENGE_BYTES],
											 const char *text);

#endif							/* PGQ_MEMBER_LINEAGE_INQUIRY_H */
