/*-------------------------------------------------------------------------
 *
 * tallies.h
 *	  The items that say how many keys there are between two bounds.
 *
 * README.md has their invariants.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/tallies.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_TALLIES_H
#define PGQ_STORE_TALLIES_H

#include "store/mvcc/changes.h"

#define TALLY_LEVELS	4

/* A place in the order of keys: before this key, or after all keys */
typedef ProtobufCBinaryData Bound;

#define BOUND_FIRST		bytes_of("", 0)
#define BOUND_END		bytes_of(NULL, 0)

static inline bool
bound_is_end(Bound bound)
{
	return bound.data == NULL;
}

static inline int
bound_order(Bound a, Bound b)
{
	if (bound_is_end(a) || bound_is_end(b))
		return bound_is_end(a) - bound_is_end(b);
	return bytes_order(a, b);
}

static inline Bound
bound_copy(Bound bound)
{
	return bound_is_end(bound) ? bound : bytes_copy(bound.data, bound.len);
}

static inline KeyRange
bounds_range(Bound lower, Bound upper)
{
	return (KeyRange) {
		.kind = bound_is_end(upper) ? KEY_RANGE_OPEN : KEY_RANGE_INTERVAL,
		.start = (const char *) lower.data, .start_len = lower.len,
		.end = (const char *) upper.data, .end_len = upper.len};
}

typedef struct Tally
{
	Bound		lower;
	Bound		upper;
	int64		count;
	StorePosition written;		/* the first change that is not counted */
} Tally;

typedef struct TallyScan
{
	TreeScan   *scan;
	uint8		space;
	uint8		level;
} TallyScan;

/* The first tally is that which contains "from", or else the next one */
extern void tallies_begin(TallyScan *tallies, Relation tree, KeySet set,
						  int level, Bound from);
extern void tallies_skip(TallyScan *tallies, Bound to);
extern bool tallies_next(TallyScan *tallies, Tally *tally);
extern void tallies_end(TallyScan *tallies);

/* The change of the tree that writes a tally at the scan's level; palloc'd */
extern TreeChange tally_change(const TallyScan *tallies, const Tally *tally);

#endif							/* PGQ_STORE_TALLIES_H */
