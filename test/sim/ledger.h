/*-------------------------------------------------------------------------
 *
 * ledger.h
 *	  What each cluster has applied, by log index.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/ledger.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_LEDGER_H
#define PGQ_SIM_LEDGER_H

#include "sim.h"

/* The model follows the puts of the keys "m0" to "m7", whose value is an int */
#define LEDGER_KEYS		8

/*
 * In a raft worker, between two batches: compare the store with the model, and
 * with what other members had at its index.
 */
extern void ledger_look(void);

/* Has the put of this value been done? */
extern bool ledger_has_put(int value);

/* This put must never be done */
extern void ledger_refuse_put(int value);

/* Has the present server all that any member of its cluster has applied? */
extern bool ledger_is_current(void);

/* The present server asks for a new cluster: note what that must keep */
extern void ledger_expect_recovery(int64 skip_revisions);

/* Was the first cluster recovered from the second, in any steps?  0: any */
extern bool ledger_descends(uint64 id, uint64 ancestor);

/* The chunks of an export of the present server, as Quorum__CopyChunk */
extern List *ledger_export(void);

#endif							/* PGQ_SIM_LEDGER_H */
