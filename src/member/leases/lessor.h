/*-------------------------------------------------------------------------
 *
 * lessor.h
 *	  The lessor: the leader expires, renews and checkpoints leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lessor.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LESSOR_H
#define PGQ_MEMBER_LESSOR_H

#include "member/requests/questions.h"
#include "store/store.h"

extern void lessor_start(void);
extern void lessor_requests_taken(void);
/* in a turn, but not while a batch is applied */
extern void lessor_run(void);
extern void lessor_apply_begins(void);
extern void lessor_applied(const Quorum__Command *command, StoreError error);
extern void lessor_committed(void);

/* Handlers for questions to the leader */
extern bool lessor_is_certain(const Question *question);
extern QuestionVerdict lessor_keepalive(Question *question, char **answer,
										uint32 *len);
extern QuestionVerdict lessor_ttl(Question *question, char **answer,
								  uint32 *len);
extern QuestionVerdict lessor_expire(Question *question, char **answer,
									 uint32 *len);

#endif							/* PGQ_MEMBER_LESSOR_H */
