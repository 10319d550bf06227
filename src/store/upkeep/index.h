/*-------------------------------------------------------------------------
 *
 * index.h
 *	  The writer's upkeep of the archive and the tallies.
 *
 * A step is short, runs between two batches, and allocates in the current
 * memory context.  A crash may interrupt it anywhere.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/index.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_INDEX_H
#define PGQ_STORE_INDEX_H

#include "store/mvcc/tallies.h"
#include "store/store_int.h"

/*
 * These do not affect any result.  They are variables so that tests can lower
 * them.
 */
typedef struct IndexSizes
{
	int			changes;		/* the index lags by less than this */
	int			deletions;		/* and the archive by less than this */
	int			versions;		/* so many old ones of a key are archived */
	int			tally;			/* keys in a new tally of the lowest level */
	int			fanout;			/* the factor from one level to the next */
} IndexSizes;

extern IndexSizes store_index_sizes;

/* What is left to do.  After a start it is found again. */
struct IndexWork
{
	bool		archive_behind;
	bool		count_behind;
	int64		spared;			/* see store_index_spare() */
	int64		passed_over;	/* the first revision that the archive has
								 * left for later because of that; 0: none */
	List	   *visits[TALLY_LEVELS];	/* see balance.c */
};

/* index.c */
extern void store_index_open(Store *store);
extern void store_index_reset(Store *store);
extern bool store_index_count_until(Store *store, Relation tree,
									int64 revision);

/* archive.c and recount.c: these return true while there is more to do */
extern bool archive_step(Store *store, Relation tree);
extern bool recount_begin(Store *store, Relation tree);
extern bool recount_step(Store *store, Relation tree);

/* balance.c */
extern bool balance_is_needed(int level, const Tally *tally);
extern void balance_later(Store *store, int level, Bound lower, Bound upper);
extern void balance_step(Store *store, Relation tree, int level);

#endif							/* PGQ_STORE_INDEX_H */
