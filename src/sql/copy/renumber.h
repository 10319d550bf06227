/*-------------------------------------------------------------------------
 *
 * renumber.h
 *	  Closing the gaps between the revisions of a copy.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/renumber.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_RENUMBER_H
#define PGQ_SQL_RENUMBER_H

#include "store/copy/copy.h"

typedef struct Renumbering Renumbering;

/* Allocates in the current memory context, up to 4 MB later on */
extern Renumbering *renumber_create(void);

/* Note the revisions of each chunk, once copy_admit() has checked it */
extern void renumber_note(Renumbering *map, const Quorum__CopyChunk *chunk);

/* After the last chunk.  Returns false if the copy cannot be renumbered. */
extern bool renumber_finish(Renumbering *map);

/* Return the new number of a revision; ERROR if the copy did not have it */
extern int64 renumber_revision(const Renumbering *map, int64 revision);

/* Give all revisions of a chunk their new numbers */
extern void renumber_chunk(const Renumbering *map, Quorum__CopyChunk *chunk);

#endif							/* PGQ_SQL_RENUMBER_H */
