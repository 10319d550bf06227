/*-------------------------------------------------------------------------
 *
 * admission.h
 *	  Deciding whether unknown senders and joining instances are accepted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/admission.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ADMISSION_H
#define PGQ_MEMBER_ADMISSION_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "peer.pb-c.h"
#include "member/links/peer_head.h"

extern Quorum__Member *admission_find_place(List *members,
											const Quorum__Member *instance);
extern bool admission_is_peer(uint64 id);
extern void admission_refuse_claim(uint64 claim);
extern char *admission_refusal(Relation store, const PeerHead *head,
							   const char *bytes, uint32 len);
/* Raise a refusal of a batch with this header as an ERROR */
extern void admission_raise(const char *refusal, const PeerHead *head);
/* The refusal of a message of release 0836451, or NULL */
extern const char *admission_too_old(const char *message, uint32 len);
/* Within ereport(): prove that the refusal comes from a member */
extern int	admission_prove(const char *sqlstate, const PeerHead *head);

#endif							/* PGQ_MEMBER_ADMISSION_H */
