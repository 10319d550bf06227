/*-------------------------------------------------------------------------
 *
 * admission.h
 *	  Deciding whether a message from another member is accepted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/admission.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TRUST_ADMISSION_H
#define PGQ_MEMBER_TRUST_ADMISSION_H

#include "nodes/pg_list.h"

#include "peer.pb-c.h"
#include "member/network/network.h"

extern Quorum__Member *admission_find_place(List *members,
											const Quorum__Member *instance);
extern void admission_refuse_claim(uint64 claim);
extern const PeerError *admission_refusal(const char *message, uint32 len,
										  bool first);
extern const PeerError *admission_refuse_removed(const char *message,
												 uint32 len);

#endif							/* PGQ_MEMBER_TRUST_ADMISSION_H */
