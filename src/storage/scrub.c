/*-------------------------------------------------------------------------
 *
 * scrub.c
 *	  Verifying pages on the disk while the writer works.
 *
 * Each block is read twice: through a small ring of shared buffers, and past
 * all caches.  The two must agree if the buffer was clean and did not change
 * while the disk was read.  So no lock is held during a read, and a concurrent
 * write raises no alarm.  If only the disk is wrong, the page is written again.
 *
 * Then the structure of the page is verified.  Without data checksums that is
 * all that shows damage in a page which no cache has.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/scrub.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xloginsert.h"
#include "miscadmin.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "storage/checksum.h"
#include "storage/fd.h"
#include "storage/smgr.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "storage/check.h"
#include "storage/scrub.h"
#include "util/compat.h"

/* What direct I/O requires of an address */
#define DIRECT_ALIGNMENT	4096

typedef struct Scrub
{
	Relation	rel;
	bool		checksums;
	BufferAccessStrategy ring;
} Scrub;

/* Read blocks of one segment of the file.  Returns how many could be read. */
static uint32
read_disk(Relation rel, BlockNumber first, uint32 count, char *pages)
{
	char	   *base = pgq_relation_path(rel);
	char		path[MAXPGPATH];
	ssize_t		bytes = -1;

	if (first < RELSEG_SIZE)
		strlcpy(path, base, sizeof(path));
	else
		snprintf(path, sizeof(path), "%s.%u", base, first / RELSEG_SIZE);
	pfree(base);

	/* not each file system has direct I/O */
	for (int direct = 1; direct >= 0; direct--)
	{
		int			fd = OpenTransientFile(path, O_RDONLY | PG_BINARY |
										   (direct ? PG_O_DIRECT : 0));
		int			error = errno;

		if (fd >= 0)
		{
			bytes = pread(fd, pages, (size_t) count * BLCKSZ,
						  (off_t) (first % RELSEG_SIZE) * BLCKSZ);
			error = errno;
			CloseTransientFile(fd);
		}
		else if (error != EINVAL)
			ereport(ERROR,
					(error == ENOENT ? errdamage_at(rel, first, DAMAGE_PAGE) :
					 errcode_for_file_access(),
					 errmsg("could not open file \"%s\": %m", path)));
		if (bytes >= 0 || error == EIO)
			break;
	}
	return bytes < 0 ? 0 : (uint32) (bytes / BLCKSZ);
}

/* Copy a page.  Returns whether the disk must have the same. */
static bool
copy_buffer(Buffer buffer, char *page)
{
	bool		clean;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	memcpy(page, BufferGetPage(buffer), BLCKSZ);
	clean = (GetBufferDescriptor(buffer - 1)->state.value & BM_DIRTY) == 0;
	LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
	return clean;
}

static bool
is_same(const Scrub *scrub, BlockNumber block, char *disk, const char *page)
{
	const Size	rest = offsetof(PageHeaderData, pd_flags);

	if (scrub->checksums && !PageIsNew(disk) &&
		pg_checksum_page(disk, block) != ((PageHeader) disk)->pd_checksum)
		return false;

	/* an error can leave zeroes in the buffer of a free page */
	if (((const PageHeaderData *) page)->pd_upper == 0 && !PageIsNew(disk))
		return true;
	return memcmp(disk, page, offsetof(PageHeaderData, pd_checksum)) == 0 &&
		memcmp(disk + rest, page + rest, BLCKSZ - rest) == 0;
}

/* Have the next checkpoint write a page, which does not change */
static void
write_again(Relation rel, Buffer buffer)
{
	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	START_CRIT_SECTION();
	MarkBufferDirty(buffer);
	if (RelationNeedsWAL(rel))
		(void) log_newpage_buffer(buffer, false);
	END_CRIT_SECTION();
	LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
}

/*
 * Compare the disk with shared buffers, and copy the page.  If was_read, disk
 * has what was there a moment ago.
 */
static void
compare_block(const Scrub *scrub, BlockNumber block, char *disk, bool was_read,
			  char *page)
{
	Buffer		buffer = storage_read_ring(scrub->rel, block, scrub->ring);
	PGAlignedBlock later;

	if (copy_buffer(buffer, page) &&
		!(was_read && is_same(scrub, block, disk, page)))
	{
		was_read = read_disk(scrub->rel, block, 1, disk) == 1;
		if (!(was_read && is_same(scrub, block, disk, page)) &&
			copy_buffer(buffer, later.data) &&
			memcmp(page, later.data, BLCKSZ) == 0)
		{
			/* with ignore_checksum_failure the buffer is no better */
			if (was_read && memcmp(page, disk, BLCKSZ) == 0)
				ereport(ERROR,
						(errdamage_at(scrub->rel, block, DAMAGE_CONTENTS),
						 errmsg("block %u of relation \"%s\" has a wrong checksum",
								block, RelationGetRelationName(scrub->rel))));
			storage_note_damage(scrub->rel, block,
								was_read ? DAMAGE_PAGE : DAMAGE_READ_ERROR);
			write_again(scrub->rel, buffer);
		}
	}
	ReleaseBuffer(buffer);
	if (PageIsNew(page) && was_read)
		memcpy(page, disk, BLCKSZ);
}

/* A StorageReport */
static void
raise_finding(const char *relation, BlockNumber block, const char *finding,
			  void *arg)
{
	ereport(ERROR,
			(errdamage_at(arg, block, DAMAGE_PAGE),
			 errmsg("block %u of relation \"%s\" %s", block, relation,
					finding)));
}

/* The file of a tree may have lost its end */
static BlockNumber
count_blocks(Relation rel, StorageKind kind, BlockNumber *of_tree)
{
	BlockNumber of_file;

	/* an open segment counts even if it has been cut off */
	smgrrelease(RelationGetSmgr(rel));
	of_file = storage_blocks(rel);
	*of_tree = kind == STORAGE_TREE ? tree_used_blocks(rel) : 0;
	return Max(of_file, *of_tree);
}

uint32
scrub_portions(Relation rel, StorageKind kind)
{
	BlockNumber of_tree;

	return count_blocks(rel, kind, &of_tree) / SCRUB_BLOCKS + 1;
}

void
scrub_portion(Relation rel, StorageKind kind, uint32 portion)
{
	static BufferAccessStrategy ring = NULL;
	char	   *memory = palloc(SCRUB_BLOCKS * BLCKSZ + DIRECT_ALIGNMENT);
	char	   *disk = (char *) TYPEALIGN(DIRECT_ALIGNMENT, memory);
	CheckState	check = {.rel = rel, .report = raise_finding, .arg = rel};
	Scrub		scrub = {.rel = rel};
	BlockNumber of_tree;
	BlockNumber first = portion * SCRUB_BLOCKS;
	BlockNumber end;
	uint32		nread;

	if (ring == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		ring = GetAccessStrategy(BAS_BULKREAD);
		MemoryContextSwitchTo(old);
	}
	scrub.ring = ring;
	scrub.checksums =
		strcmp(GetConfigOption("data_checksums", false, false), "on") == 0;
	CHECK_FOR_INTERRUPTS();
	end = count_blocks(rel, kind, &of_tree);
	end = Min(end, first + SCRUB_BLOCKS);
	nread = first < end ? read_disk(rel, first, end - first, disk) : 0;
	for (BlockNumber block = first; block < end; block++, disk += BLCKSZ)
	{
		PGAlignedBlock page;

		compare_block(&scrub, block, disk, block - first < nread, page.data);
		if (block < of_tree)
			tree_check_page(&check, block, page.data);

		/* a checksum shows a page in the wrong place */
		if (block < of_tree && !scrub.checksums)
			tree_check_link(rel, page.data, ring);
	}
	if (kind == STORAGE_LOG)
		logring_check_blocks(&check, first, end, ring);
	pfree(memory);
}
