/*-------------------------------------------------------------------------
 *
 * batch.h
 *	  Handling a batch of messages from another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/batch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_BATCH_H
#define PGQ_MEMBER_BATCH_H

extern void batch_take(const char *bytes, uint32 len);

#endif							/* PGQ_MEMBER_BATCH_H */
