/*-------------------------------------------------------------------------
 *
 * changes.h
 *	  Prints the changes that a backup has below a prefix.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/changes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_INSPECT_CHANGES_H
#define PGQ_INSPECT_CHANGES_H

#include "backup/load.h"

/*
 * Print the rows of a snapshot file that has just been opened, or of the copy
 * in the standard input.  Both end the program if they find damage, but neither
 * checks a digest.
 */
extern void changes_of_snapshot(Load *load, ProtobufCBinaryData prefix);
extern void changes_of_copy(ProtobufCBinaryData prefix);

#endif							/* PGQ_INSPECT_CHANGES_H */
