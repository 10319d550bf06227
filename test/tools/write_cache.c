/*-------------------------------------------------------------------------
 *
 * write_cache.c
 *	  The volatile cache of a disk, in front of a file that is its medium.
 *
 * The cache is a list of the writes since the last flush.  Its size is fixed:
 * like a real disk, it writes to the medium unasked when it is full.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/write_cache.c
 *
 *-------------------------------------------------------------------------
 */
#include <err.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "write_cache.h"

/* A whole file of the WAL fits, with what is written beside it */
#define CACHE_BYTES		(24 << 20)
#define MAX_WRITES		(CACHE_BYTES / 4096)

typedef struct CachedWrite
{
	const char *bytes;
	size_t		len;
	off_t		at;
} CachedWrite;

static int	medium;
static char contents[CACHE_BYTES];
static size_t used_bytes;
static CachedWrite writes[MAX_WRITES];
static size_t nwrites;

static void
write_medium(const char *bytes, size_t len, off_t at)
{
	if (pwrite(medium, bytes, len, at) != (ssize_t) len)
		err(1, "could not write to the medium");
}

static void
forget_writes(void)
{
	nwrites = 0;
	used_bytes = 0;
}

off_t
cache_open(const char *path)
{
	medium = open(path, O_RDWR);
	if (medium < 0)
		err(1, "could not open \"%s\"", path);
	return lseek(medium, 0, SEEK_END);
}

size_t
cache_read(char *bytes, size_t len, off_t at)
{
	ssize_t		count = pread(medium, bytes, len, at);

	if (count < 0)
		err(1, "could not read the medium");
	for (size_t i = 0; i < nwrites; i++)
	{
		const CachedWrite *cached = &writes[i];
		off_t		from = MAX(at, cached->at);
		off_t		to = MIN(at + count, cached->at + (off_t) cached->len);

		if (from < to)
			memcpy(bytes + (from - at), cached->bytes + (from - cached->at),
				   to - from);
	}
	return count;
}

void
cache_write(const char *bytes, size_t len, off_t at)
{
	if (nwrites == MAX_WRITES || used_bytes + len > CACHE_BYTES)
		cache_flush();
	memcpy(contents + used_bytes, bytes, len);
	writes[nwrites].bytes = contents + used_bytes;
	writes[nwrites].len = len;
	writes[nwrites].at = at;
	nwrites++;
	used_bytes += len;
}

void
cache_flush(void)
{
	for (size_t i = 0; i < nwrites; i++)
		write_medium(writes[i].bytes, writes[i].len, writes[i].at);
	forget_writes();
}

static void
shuffle_writes(void)
{
	for (size_t left = nwrites; left > 1; left--)
	{
		size_t		drawn = random() % left;
		CachedWrite last = writes[left - 1];

		writes[left - 1] = writes[drawn];
		writes[drawn] = last;
	}
}

Tally
cache_tear(unsigned int seed, unsigned int percent, size_t sector_bytes)
{
	Tally		tally = {0, 0};

	srandom(seed);
	shuffle_writes();
	for (size_t i = 0; i < nwrites; i++)
	{
		const CachedWrite *cached = &writes[i];

		for (size_t done = 0; done < cached->len; done += sector_bytes)
		{
			if (random() % 100 >= percent)
			{
				tally.lost++;
				continue;
			}
			write_medium(cached->bytes + done,
						 MIN(sector_bytes, cached->len - done),
						 cached->at + (off_t) done);
			tally.kept++;
		}
	}
	forget_writes();
	return tally;
}
