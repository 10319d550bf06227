/*-------------------------------------------------------------------------
 *
 * unchanged.h
 *	  Asks the leader whether keys are as this member has them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/unchanged.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_UNCHANGED_H
#define PGQ_MEMBER_UNCHANGED_H

#include "member/requests/questions.h"

/*
 * In the place of a read barrier, for a caller that reads only these keys: true
 * if this member has their present versions.  It waits for no other changes.
 * Raises the errors of member_ask_leader().
 */
extern bool member_keys_are_current(const ProtobufCBinaryData *keys, int n);

/* The leader has applied a batch */
extern void unchanged_forget_ahead(void);

/* The leader's handler of QUESTION_UNCHANGED */
extern QuestionVerdict unchanged_answer(Question *question, char **answer,
										uint32 *len);

#endif							/* PGQ_MEMBER_UNCHANGED_H */
