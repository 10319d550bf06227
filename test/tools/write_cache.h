/*-------------------------------------------------------------------------
 *
 * write_cache.h
 *	  The volatile cache of a disk, in front of a file that is its medium.
 *
 * Each function ends the program if the medium fails.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/write_cache.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef WRITE_CACHE_H
#define WRITE_CACHE_H

#include <sys/types.h>

/* What has become of the cached sectors in a loss of power */
typedef struct Tally
{
	size_t		kept;
	size_t		lost;
} Tally;

/* Returns the size of the medium in bytes */
extern off_t cache_open(const char *path);

/* Shows the cached writes too.  Returns the count, which is less at the end. */
extern size_t cache_read(char *bytes, size_t len, off_t at);

extern void cache_write(const char *bytes, size_t len, off_t at);
extern void cache_flush(void);

/*
 * Empty the cache as a loss of power does.  Each sector of each write reaches
 * the medium with this chance in percent, and the writes do so in any order.
 */
extern Tally cache_tear(unsigned int seed, unsigned int percent,
						size_t sector_bytes);

#endif							/* WRITE_CACHE_H */
