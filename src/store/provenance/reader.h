/*-------------------------------------------------------------------------
 *
 * reader.h
 *	  The times and authors of revisions, for readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/reader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PROVENANCE_READER_H
#define PGQ_STORE_PROVENANCE_READER_H

#include "store/provenance/block.h"
#include "store/store.h"

/* If two times of day differ by so much, one of the clocks is wrong */
#define CLOCK_TOLERANCE			(10 * USECS_PER_SEC)

typedef struct ProvenanceReader ProvenanceReader;

/*
 * Read what a meta has published.  The reader is in the current memory context,
 * and does not keep the meta.  The relation may be closed between calls.
 */
extern ProvenanceReader *provenance_begin(const Quorum__StoreMeta *meta);

/* Who is meant, if a revision has come from a restore */
typedef enum ProvenanceOf
{
	PROVENANCE_OF_VALUE,		/* the author in the cluster that was saved */
	PROVENANCE_OF_CHANGE		/* the restore */
} ProvenanceOf;

/*
 * The record of a revision, which is valid until the next call; NULL if its
 * author is not known.  The revision must be published, and may be newer than
 * the reader.  The caller must have the right to read a version that it made.
 */
extern const Provenance *provenance_find(ProvenanceReader *reader, Relation tree,
										 int64 revision, ProvenanceOf of);

/* What the store was at a time */
typedef struct RevisionAt
{
	int64		revision;		/* 0: the history does not reach back so far */
	TimestampTz next_time;		/* of the first later record; DT_NOEND: none */

	/* That time is in the future, so the record may be older than it says. */
	bool		is_doubtful;
} RevisionAt;

extern RevisionAt provenance_revision_at(ProvenanceReader *reader, Relation tree,
										 TimestampTz time);

/*
 * For a scan of all blocks: fill *block with the records of one, from the
 * revision *from on, and advance *from to its end.  Returns false after the
 * last block.  A block can be empty.
 */
extern bool provenance_next_block(ProvenanceReader *reader, Relation tree,
								  int64 *from, ProvenanceBlock *block);

#endif							/* PGQ_STORE_PROVENANCE_READER_H */
