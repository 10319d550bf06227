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

extern void lessor_run(ClockTime turn_began);
extern void lessor_stop(void);

/* The apply shows the lessor each committed command, and then its effect */
extern bool lessor_wants_entries(uint64 *first, uint64 *last);
extern void lessor_note(uint64 index, const Quorum__Command *command);
extern void lessor_applied(void);

/* Handlers for questions to the leader */
extern bool lessor_is_certain(const Question *question);
extern QuestionVerdict lessor_keepalive(Question *question, char **answer,
										uint32 *len);
extern QuestionVerdict lessor_ttl(Question *question, char **answer,
								  uint32 *len);
extern QuestionVerdict lessor_expire(Question *question, char **answer,
									 uint32 *len);

#endif							/* PGQ_MEMBER_LESSOR_H */
