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

#include "transaction/snapshot.h"

/* reads.c */
extern MemoryContext reads_context(void);
extern void reads_reset(void);
extern Read *reads_append(const Read *read);
extern void reads_add_own(int64 revision);

/* exchange.c: tell the proxy of an event; "read" is NULL if it has none */
extern void reads_report(Quorum__ReadReport__EventCase event, const Read *read,
						 int64 revision);

/* exchange.c: a new message */
extern Quorum__Revisions *reads_revisions(int64 after, int64 until);

/* snapshot.c: a read was added to the set */
extern void snapshot_note_read(const Quorum__Span *span);

/* May a key that was read have changed after the snapshot of the tables? */
extern bool snapshot_may_be_ahead(void);

/* serializable.c: a SERIALIZABLE transaction uses its first table */
extern void serializable_watch_commit(void);

#endif							/* PGQ_READS_INTERNAL_H */
