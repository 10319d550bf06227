/*-------------------------------------------------------------------------
 *
 * recorder.h
 *	  Records the time and the author of each revision, in the writer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/recorder.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PROVENANCE_RECORDER_H
#define PGQ_STORE_PROVENANCE_RECORDER_H

#include "store/store_int.h"

/* After the meta is loaded.  Removes the blocks that were never published. */
extern void recorder_open(Store *store, Relation tree);

/* Around each entry of the log.  The command must last until the end. */
extern void recorder_begin_entry(Store *store, const Quorum__Command *command);
extern void recorder_end_entry(Store *store);

/* The current entry has made this revision */
extern void recorder_note(Store *store, int64 revision);

/*
 * The current entry ends an import.  If that raises the revisions, its own
 * revision is named after the entry.  Otherwise the import makes none.
 */
extern void recorder_begin_import(Store *store, bool keeps_revisions);

/* Then add each block of the copy, raised by shift, up to a raised revision */
extern void recorder_import(Store *store, ProtobufCBinaryData block, int64 shift,
							int64 until);

/* For store_write() */
extern void recorder_write(Store *store, ChangeSlice *slice);
extern void recorder_written(Store *store);

#endif							/* PGQ_STORE_PROVENANCE_RECORDER_H */
