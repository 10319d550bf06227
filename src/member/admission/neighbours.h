/*-------------------------------------------------------------------------
 *
 * neighbours.h
 *	  Which applications have commands in the log, and what these cost.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/neighbours.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_NEIGHBOURS_H
#define PGQ_MEMBER_NEIGHBOURS_H

#include "member/shmem/usage.h"
#include "store/command.h"

extern void neighbours_create(void);

/* The command of a client of this member goes to the log */
extern void neighbours_note_admitted(uint64 number, Application application);

/* A batch comes to this command.  NULL: to an empty entry, or to its end. */
extern void neighbours_note_applying(const Quorum__Command *command);

/* The batch has taken so long in all: charge its applications with that */
extern void neighbours_charge(int64 usec);

/* Have several applications written lately, through any member? */
extern bool neighbours_exist(void);

#endif							/* PGQ_MEMBER_NEIGHBOURS_H */
