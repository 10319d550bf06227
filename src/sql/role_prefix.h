/*-------------------------------------------------------------------------
 *
 * role_prefix.h
 *	  Gives a role of the cluster one prefix and the same settings on all members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/role_prefix.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_ROLE_PREFIX_H
#define PGQ_SQL_ROLE_PREFIX_H

#include "nodes/parsenodes.h"

/* Register the callback for subtransactions */
extern void role_prefix_init(void);

/*
 * Before ALTER ... SET or RESET: replicate a role's setting at commit, or
 * refuse it.  Returns true for a prefix that belongs to this instance; warn if
 * that has succeeded.
 */
extern bool role_prefix_note_set(const Node *statement);
extern void role_prefix_warn_local(void);

/*
 * Before any other statement: a new database may have prefixes waiting, and a
 * role that is handed over may bring some
 */
extern void role_prefix_note_other(const Node *statement);

/* Let the logins worker run when this transaction has committed */
extern void role_prefix_recheck_at_commit(void);

/*
 * End the session with FATAL 57P03 if it began with another prefix than its
 * role has in the cluster.  A session's first call
 * needs a quorum, unless this member's state is good enough for the caller.
 */
extern void role_prefix_require(bool serializable);

#endif							/* PGQ_SQL_ROLE_PREFIX_H */
