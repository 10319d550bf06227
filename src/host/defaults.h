/*-------------------------------------------------------------------------
 *
 * defaults.h
 *	  The defaults of PostgreSQL that pg_quorum changes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/defaults.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_DEFAULTS_H
#define PGQ_DEFAULTS_H

/* Must be called while the library is preloaded, before it creates a file. */
extern void defaults_change(void);

#endif							/* PGQ_DEFAULTS_H */
