/*-------------------------------------------------------------------------
 *
 * hooks.h
 *	  The hooks that every session passes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/hooks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HOOKS_H
#define PGQ_HOOKS_H

/* Called once, from _PG_init(), and only if the library is preloaded */
extern void hooks_install(void);

#endif							/* PGQ_HOOKS_H */
