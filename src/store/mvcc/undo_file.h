/*-------------------------------------------------------------------------
 *
 * undo_file.h
 *	  A temporary file with the versions that changes have replaced.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/undo_file.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_UNDO_FILE_H
#define PGQ_STORE_UNDO_FILE_H

#include "store/mvcc/encoding.h"

/* The end of a record in the file; 0: no record */
typedef int64 UndoPosition;

typedef struct UndoRecord
{
	int64		changed_at;		/* the revision of the change */
	/* revision 0: the change was the first of this key */
	KeyVersion	replaced;
	UndoPosition older;			/* has what that version has replaced */
} UndoRecord;

typedef struct UndoFile UndoFile;

/* The file is removed with the current memory context */
extern UndoFile *undo_file_create(void);

/*
 * Write a record after a position, and return its own.  Consecutive records can
 * be read only after undo_file_flush().
 */
extern UndoPosition undo_file_write(UndoFile *file, UndoPosition after,
									const UndoRecord *record);
extern void undo_file_flush(UndoFile *file);

/* Read a record without its key and value.  Returns the position before it. */
extern UndoPosition undo_file_read(UndoFile *file, UndoPosition position,
								   UndoRecord *record);

/* Add these two.  They are valid until the next call of this function. */
extern void undo_file_read_bytes(UndoFile *file, UndoPosition position,
								 UndoRecord *record);

#endif							/* PGQ_STORE_UNDO_FILE_H */
