/*-------------------------------------------------------------------------
 *
 * extend.c
 *	  Test of making a file longer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/storage/extend.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include "access/relation.h"
#include "fmgr.h"
#include "utils/guc.h"

#include "storage/extend.h"
#include "test_util.h"

PG_FUNCTION_INFO_V1(test_tree_extend);

/* The Makefile has the linker put these between the module and libc */
extern int	real_fallocate(int fd, off_t offset, off_t len)
			__asm__("__real_posix_fallocate");
extern int	test_fallocate(int fd, off_t offset, off_t len)
			__asm__("__wrap_posix_fallocate");
extern int	real_fstatfs(int fd, struct statfs *fs) __asm__("__real_fstatfs");
extern int	test_fstatfs(int fd, struct statfs *fs) __asm__("__wrap_fstatfs");

static bool
plays(const char *file_system)
{
	const char *set = GetConfigOption("test.file_system", true, false);

	return set != NULL && strcmp(set, file_system) == 0;
}

int
test_fallocate(int fd, off_t offset, off_t len)
{
	return plays("xfs") ? ENOSPC : real_fallocate(fd, offset, len);
}

int
test_fstatfs(int fd, struct statfs *fs)
{
	int			result = real_fstatfs(fd, fs);

	fs->f_type = plays("btrfs") ? BTRFS_SUPER_MAGIC : EXT4_SUPER_MAGIC;
	return result;
}

Datum
test_tree_extend(PG_FUNCTION_ARGS)
{
	Relation	rel = open_relation(STORAGE_TREE, RowExclusiveLock);
	BlockNumber nblocks = extend_relation(rel, PG_GETARG_INT32(0));

	relation_close(rel, RowExclusiveLock);
	PG_RETURN_INT64(nblocks);
}
