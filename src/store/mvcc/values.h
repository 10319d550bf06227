/*-------------------------------------------------------------------------
 *
 * values.h
 *	  Values that are stored apart from their versions.
 *
 * Such a value is cut into pieces, each of which is an item of SPACE_VALUE.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/values.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_VALUES_H
#define PGQ_STORE_VALUES_H

#include "store/mvcc/encoding.h"

/* Longer values are stored apart, if the cluster version allows it */
#define VALUE_MAX_INLINE	64

/* Eight pieces and a high key fill a page of 8 kB */
#define VALUE_PIECE_BYTES	990

/* A value that would need more is a single item */
#define VALUE_MAX_PIECES	64

/* The number of its pieces; 0 if the value is not stored apart */
extern int	value_pieces(const KeyVersion *version);

/* The change that writes a piece, or removes it if version->value is NULL */
extern void value_piece(const KeyVersion *version, int number,
						TreeChange *change);

/* The key of a piece in the tree.  They are numbered from 0. */
extern TreeKey value_piece_key(const KeyVersion *version, int number);

/* Fill version->value, up to max_bytes.  False if the version has vanished. */
extern bool value_read(Relation tree, KeyVersion *version, uint32 max_bytes);

/* A shortcut for a short value near the scan.  False: use value_read(). */
extern bool value_read_near(TreeScan *scan, KeyVersion *version);

#endif							/* PGQ_STORE_VALUES_H */
