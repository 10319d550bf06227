/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of this folder share.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/internal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_READS_INTERNAL_H
#define PGQ_READS_INTERNAL_H

#include "reads.pb-c.h"
#include "transaction/reads.h"

/* reads.c */
extern MemoryContext reads_context(void);
extern void reads_reset(void);
extern Read *reads_append(const Read *read);
extern void reads_add_own(int64 revision);
extern void reads_note_span(Quorum__Span span, int64 revision);

/* exchange.c: tell the proxy of an event; "read" is NULL if it has none */
extern void reads_report(Quorum__ReadReport__EventCase event, const Read *read,
						 int64 revision);

/* serializable.c: call it when the keys of a transaction are settled */
extern void serializable_warn_of_cycle(void);

#endif							/* PGQ_READS_INTERNAL_H */
