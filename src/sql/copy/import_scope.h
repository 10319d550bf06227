/*-------------------------------------------------------------------------
 *
 * import_scope.h
 *	  Whether an import takes all of a copy, or only its keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_scope.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_IMPORT_SCOPE_H
#define PGQ_SQL_IMPORT_SCOPE_H

#include "sql/copy/import.h"

/* Set run->keys_only.  ERROR if the members cannot do what is needed. */
extern void import_choose_scope(ImportRun *run);

/* Note what a chunk has besides keys */
extern void import_note_parts(ImportRun *run, const Quorum__CopyChunk *chunk);

/* ERROR if a part that was noted would be left out, and must not be */
extern void import_check_parts(const ImportRun *run);

/* After an import of keys only, tell the caller what was left out */
extern void import_report_parts(const ImportRun *run);

#endif							/* PGQ_SQL_IMPORT_SCOPE_H */
