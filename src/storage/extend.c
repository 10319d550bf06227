/*-------------------------------------------------------------------------
 *
 * extend.c
 *	  Making the file of a relation longer.
 *
 * If possible the space is reserved, not written.  Pages of zeroes reach the
 * disk before their contents do, so each new page is written twice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/extend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include "storage/bufmgr.h"
#include "storage/fd.h"
#include "storage/smgr.h"
#include "utils/guc.h"
#include "utils/rel.h"
#include "utils/wait_event.h"

#include "extend.h"
#include "util/compat.h"

/* A file grows by an eighth of its size, within these limits (in pages) */
#define EXTEND_MIN_PAGES	4
#define EXTEND_MAX_PAGES	128

#if PG_VERSION_NUM < 160000
#define PGIOAlignedBlock	PGAlignedBlock
#endif

/*
 * btrfs no longer compresses a file that has had reserved space.  The setting
 * is PostgreSQL's, and exists from some minor release of version 16 on.
 */
static bool
may_reserve(int fd)
{
	const char *method = GetConfigOption("file_extend_method", true, false);
	struct statfs fs;

	return (method == NULL || strcmp(method, "posix_fallocate") == 0) &&
		fstatfs(fd, &fs) == 0 && (uint32) fs.f_type != BTRFS_SUPER_MAGIC;
}

/* Reserve blocks in a segment that exists.  False if that fails. */
static bool
reserve_blocks(Relation rel, BlockNumber first, BlockNumber end)
{
	char	   *base = pgq_relation_path(rel);
	char		path[MAXPGPATH];
	bool		reserved;
	int			fd;

	if (first < RELSEG_SIZE)
		strlcpy(path, base, sizeof(path));
	else
		snprintf(path, sizeof(path), "%s.%u", base, first / RELSEG_SIZE);
	pfree(base);

	fd = OpenTransientFile(path, O_RDWR | PG_BINARY);
	if (fd < 0)
		return false;
	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_EXTEND);
	reserved = may_reserve(fd) &&
		posix_fallocate(fd, (off_t) (first % RELSEG_SIZE) * BLCKSZ,
						(off_t) (end - first) * BLCKSZ) == 0;
	pgstat_report_wait_end();
	CloseTransientFile(fd);
	return reserved;
}

/*
 * smgrextend() creates the segment, has it synced at the next checkpoint, and
 * reports a full disk.  smgrzeroextend() would not fall back on writing, but
 * XFS can refuse to reserve space that it has.
 */
static void
add_blocks(Relation rel, BlockNumber first, BlockNumber end)
{
	static PGIOAlignedBlock zeroes;
	BlockNumber block = first;
	bool		reserves = true;

	while (block < end)
	{
		BlockNumber stop = Min(end, (block / RELSEG_SIZE + 1) * RELSEG_SIZE);

		smgrextend(RelationGetSmgr(rel), MAIN_FORKNUM, block++, zeroes.data,
				   false);
		if (reserves && block < stop)
			reserves = reserve_blocks(rel, block, stop);
		if (reserves)
			block = stop;
	}
}

/*
 * Extend the file to at least need blocks.  It gets a few more, so that this
 * is rarely necessary.  The new pages contain zeroes.  Returns the new length
 * of the file.
 *
 * PostgreSQL's lock for extending a relation is not needed, since there is only
 * one writer.  It would need an entry in the shared lock table, which every
 * session can fill.
 */
BlockNumber
extend_relation(Relation rel, BlockNumber need)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(rel);
	BlockNumber target;

	if (nblocks >= need)
		return nblocks;
	target = Max(nblocks / 8, EXTEND_MIN_PAGES);
	target = need - 1 + Min(target, EXTEND_MAX_PAGES);
	if (target < need)
		target = need;
	add_blocks(rel, nblocks, target);
	return target;
}

/*
 * Create the file of a relation if it is lost, as the replay of a record would.
 * Returns its length.
 */
BlockNumber
extend_ensure_file(Relation rel)
{
	if (!smgrexists(RelationGetSmgr(rel), MAIN_FORKNUM))
		smgrcreate(RelationGetSmgr(rel), MAIN_FORKNUM, false);
	return RelationGetNumberOfBlocks(rel);
}
