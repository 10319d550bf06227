/*-------------------------------------------------------------------------
 *
 * health.h
 *	  The diagnosis: does the cluster work, and what is wrong with it?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/health.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HEALTH_H
#define PGQ_HEALTH_H

#include "utils/relcache.h"

/*
 * The diagnosis as JSON in the database encoding, palloc'd.  It waits for
 * nothing.  store is NULL if it does not exist or is locked.  with_setup: also
 * look at the settings and files of this server.  In a transaction.
 */
extern char *health_diagnose(Relation store, bool with_setup);

#endif							/* PGQ_HEALTH_H */
