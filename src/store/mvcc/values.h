/*-------------------------------------------------------------------------
 *
 * values.h
 *	  Values that are stored apart from their versions.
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

#define VALUE_MAX_PIECES	64

extern int	value_pieces(const KeyVersion *version);
extern void value_piece(const KeyVersion *version, int number,
						TreeChange *change);
extern TreeKey value_piece_key(const KeyVersion *version, int number);
extern bool value_read(Relation tree, KeyVersion *version, uint32 max_bytes);
extern bool value_read_near(TreeScan *scan, KeyVersion *version);

#endif							/* PGQ_STORE_VALUES_H */
