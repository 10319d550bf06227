/*-------------------------------------------------------------------------
 *
 * answer.h
 *	  Answering a member that looks for related clusters.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/answer.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_ANSWER_H
#define PGQ_MEMBER_LINEAGE_ANSWER_H

#include "peer.pb-c.h"

/*
 * The signed answer to an inquiry, as text for PeerError.proof.  It is empty for
 * an unrelated cluster, and for another member of this one.  For the raft
 * worker, in a turn.
 */
extern const char *lineage_answer(const Quorum__Inquiry *inquiry);

#endif							/* PGQ_MEMBER_LINEAGE_ANSWER_H */
