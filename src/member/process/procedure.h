/*-------------------------------------------------------------------------
 *
 * procedure.h
 *	  Procedures that wait for a long time, outside of a transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/procedure.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PROCEDURE_H
#define PGQ_MEMBER_PROCEDURE_H

#include "fmgr.h"

extern bool procedure_is_called(FunctionCallInfo fcinfo);
extern void procedure_require_nonatomic(FunctionCallInfo fcinfo);
extern void procedure_commit(void);
extern void procedure_resume(void);
extern void procedure_give_way(const char *what);

#endif							/* PGQ_MEMBER_PROCEDURE_H */
