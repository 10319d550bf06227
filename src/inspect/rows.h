/*-------------------------------------------------------------------------
 *
 * rows.h
 *	  Reads the rows of quorum.export() that psql has written.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/rows.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_INSPECT_ROWS_H
#define PGQ_INSPECT_ROWS_H

#include <protobuf-c/protobuf-c.h>

/* Are these the first bytes of a file with rows?  So many are enough. */
#define ROWS_HEAD_BYTES		13
extern bool rows_recognize(const void *bytes, size_t len);

/*
 * Read the next row of the standard input, which may be a pipe.  The row is
 * valid until the next call.  Returns false at the end, and ends the program if
 * the file is cut short or has something else than rows.
 */
extern bool rows_next(ProtobufCBinaryData *row);

/* Has rows_next() returned a last line without its end? */
extern bool rows_may_be_cut(void);

/* End the program, because the file ends too early */
extern void rows_quit_incomplete(void) __attribute__((noreturn));

/* Print a column of type bytea in COPY's text format */
extern void rows_print_bytea(ProtobufCBinaryData bytes);

#endif							/* PGQ_INSPECT_ROWS_H */
