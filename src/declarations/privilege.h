/*-------------------------------------------------------------------------
 *
 * privilege.h
 *	  Checks the privilege on a function whose work another call does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/declarations/privilege.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_DECLARATIONS_PRIVILEGE_H
#define PGQ_DECLARATIONS_PRIVILEGE_H

/* May the role execute a form of this function of the extension? */
extern bool function_is_granted(const char *name, Oid role);

#endif							/* PGQ_DECLARATIONS_PRIVILEGE_H */
