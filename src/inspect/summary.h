/*-------------------------------------------------------------------------
 *
 * summary.h
 *	  Prints what a backup contains.
 *
 * README.md lists the lines.  All functions end the program if they find damage.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/summary.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_INSPECT_SUMMARY_H
#define PGQ_INSPECT_SUMMARY_H

#include "backup/load.h"

/*
 * Print the header, or the users and roles, that a chunk has.  Returns false if
 * it has neither; then no later chunk of the copy has any.
 */
extern bool summarize_chunk(const Quorum__CopyChunk *chunk);

/*
 * Print all about a snapshot file that has just been opened.  If it does not say
 * how many keys it has, only counts_keys finds that out, with memory for them all.
 */
extern void summarize_snapshot(Load *load, bool counts_keys);

#endif							/* PGQ_INSPECT_SUMMARY_H */
