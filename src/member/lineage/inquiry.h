/*-------------------------------------------------------------------------
 *
 * inquiry.h
 *	  Proving that two clusters share an ancestor.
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
 * A "lineage" is a list of Quorum__Ancestor *: this cluster, and then those from
 * which it was recovered, the latest first.  All results are in the current
 * memory context.  No input from another member raises an error.
 */

/* The cluster with this uid; NULL if the lineage has none */
extern const Quorum__Ancestor *lineage_find(List *lineage, uint64 uid);

/*
 * An inquiry as a whole message for network_put(), with a claim for each cluster
 * of the lineage.  challenge should be random.
 */
extern StringInfo inquiry_make(List *lineage, uint8 challenge[CHALLENGE_BYTES],
							   char *own_address);

/*
 * The inquiry's claim for the latest cluster that this lineage has too.  NULL if
 * there is none, or its signature is wrong.
 */
extern const Quorum__Inquiry__Claim *inquiry_check(List *lineage,
												   const Quorum__Inquiry *inquiry);

/*
 * An answer and its signature, as text for PeerError.proof.  answer->common must
 * be in the lineage.
 */
extern const char *inquiry_seal(List *lineage, const Quorum__Inquiry *inquiry,
								const Quorum__InquiryAnswer *answer);

/* The answer in such a text; NULL unless a relative made it for this challenge */
extern Quorum__InquiryAnswer *inquiry_unseal(List *lineage,
											 const uint8 challenge[CHALLENGE_BYTES],
											 const char *text);

#endif							/* PGQ_MEMBER_LINEAGE_INQUIRY_H */
