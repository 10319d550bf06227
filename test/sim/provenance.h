/*-------------------------------------------------------------------------
 *
 * provenance.h
 *	  The time and the author of each revision of the history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/provenance.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_PROVENANCE_H
#define PGQ_SIM_PROVENANCE_H

#include "sim.h"

/* A workload knows who has made the revision that the history has just got */
extern void provenance_expect(int64 revision, const char *author);

/*
 * With sim.checking: compare the records of the present server from a revision
 * on.  After a sweep, or with all_keys, also those of all its keys.
 */
extern void provenance_look(int64 from, bool all_keys);

#endif							/* PGQ_SIM_PROVENANCE_H */
