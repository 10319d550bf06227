/*-------------------------------------------------------------------------
 *
 * initial.h
 *	  The first members of the cluster, according to the settings.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/initial.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_INITIAL_H
#define PGQ_MEMBER_INITIAL_H

#include "nodes/pg_list.h"

#include "command.pb-c.h"

extern uint64 initial_hash(const char *a, const char *b);
extern Quorum__Member *initial_member(const char *name, const char *conninfo);
/* lists of Quorum__Member *; the first without ids */
extern List *initial_conninfos(void);
extern List *initial_members(void);
extern List *initial_use_configured(List *members);

/* The id of the cluster of initial_members() */
extern uint64 initial_id_by_names(void);

/* The same members with ids from their addresses; NIL unless these differ */
extern List *initial_members_by_address(void);
/* The id of the cluster of such members, in any order */
extern uint64 initial_id_by_members(List *members);

#endif							/* PGQ_MEMBER_INITIAL_H */
