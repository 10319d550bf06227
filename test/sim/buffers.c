/*-------------------------------------------------------------------------
 *
 * buffers.c
 *	  Relations and their pages, in the place of PostgreSQL's buffer manager.
 *
 * Each page has a buffer of its own.  They are numbered like local buffers,
 * for which BufferGetPage() looks into an array of pointers.
 *
 * Reading takes time, so other processes run meanwhile.  That is how readers
 * meet the writer, and how a crash comes between two WAL records.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/buffers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "storage/bufmgr.h"
#include "utils/builtins.h"

#include "util/compat.h"
#include "bad_pages.h"
#include "disk.h"
#include "storage/extend.h"
#include "storage/open.h"
#include "storage/pagelog.h"
#include "storage/recent.h"
#include "storage/tree/tree.h"
#include "store/copy/export_lock.h"

#define MAX_BUFFERS		65536

typedef struct Tag
{
	SimFile    *file;
	BlockNumber block;
} Tag;

static Block pages[MAX_BUFFERS];
static Tag	tags[MAX_BUFFERS];
static int	free_buffers[MAX_BUFFERS];
static int	nfree;
static int	nused;

/* Content locks.  A process that holds one is not interrupted. */
static int	locks_held;

/* Nor is one with unlocked pages in its record: all share the working copies */
static bool record_is_open;

int			NLocBuffer = MAX_BUFFERS;
Block	   *LocalBufferBlockPointers = pages;

/* ---------- files ---------- */

/* Each has a new number, so that no cache of src/ takes it for another one */
SimFile *
file_create(SimServer *server, StorageKind kind)
{
	static Oid	next_oid = 100000;
	SimFile    *file = MemoryContextAllocZero(sim.memory, sizeof(SimFile));

	file->server = server;
	file->kind = kind;
	file->buffers = MemoryContextAlloc(sim.memory, sizeof(Buffer));
	namestrcpy(&file->class.relname, kind == STORAGE_LOG ? "raft_log" : "mvcc");
	file->class.relpersistence = RELPERSISTENCE_PERMANENT;
	file->relation.rd_rel = &file->class;
	file->relation.rd_id = next_oid++;
#if PG_VERSION_NUM >= 160000
	file->relation.rd_locator.relNumber = file->relation.rd_id;
#else
	file->relation.rd_node.relNode = file->relation.rd_id;
#endif
	return file;
}

void
file_truncate(SimFile *file, BlockNumber nblocks)
{
	for (BlockNumber block = nblocks; block < file->nblocks; block++)
	{
		int			i = -file->buffers[block] - 1;

		if (file->buffers[block] == InvalidBuffer)
			continue;
		free(pages[i]);
		pages[i] = NULL;
		free_buffers[nfree++] = i;
	}
	file->nblocks = Min(file->nblocks, nblocks);
}

static void
extend(SimFile *file, BlockNumber nblocks)
{
	if (nblocks <= file->nblocks)
		return;
	file->buffers = repalloc(file->buffers, nblocks * sizeof(Buffer));
	while (file->nblocks < nblocks)
		file->buffers[file->nblocks++] = InvalidBuffer;
}

static Buffer
buffer_of(SimFile *file, BlockNumber block)
{
	int			i;

	sim_check(block < file->nblocks, "block %u is beyond the end of \"%s\"",
			  block, NameStr(file->class.relname));
	if (file->buffers[block] != InvalidBuffer)
		return file->buffers[block];
	sim_check(nfree > 0 || nused < MAX_BUFFERS, "the relations are too large");
	i = nfree > 0 ? free_buffers[--nfree] : nused++;
	pages[i] = calloc(1, BLCKSZ);
	tags[i].file = file;
	tags[i].block = block;
	return file->buffers[block] = -i - 1;
}

char *
file_page(SimFile *file, BlockNumber block)
{
	extend(file, block + 1);
	return pages[-buffer_of(file, block) - 1];
}

SimFile *
buffer_file(Buffer buffer)
{
	return tags[-buffer - 1].file;
}

void
buffers_unlock_all(void)
{
	locks_held = 0;
	record_is_open = false;
}

/* ---------- time ---------- */

static void
take_time(void)
{
	if (sim.process == NULL || locks_held != 0 || record_is_open ||
		sim.checking || InterruptHoldoffCount != 0)
		return;
	sim_work(sim.server->work_time);

	/* a write cannot wait where it is made, with its pages locked */
	if (sim.process == sim.server->worker_process)
		disk_await_writes();
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern bool __real_tree_next(TreeScan *scan, TreeItem *item);
extern bool __wrap_tree_next(TreeScan *scan, TreeItem *item);
extern void __real_pagelog_admit_readers(PageLog *log);
extern void __wrap_pagelog_admit_readers(PageLog *log);
extern XLogRecPtr __real_pagelog_finish(PageLog *log);
extern XLogRecPtr __wrap_pagelog_finish(PageLog *log);

/* NOLINTEND(bugprone-reserved-identifier) */

bool
__wrap_tree_next(TreeScan *scan, TreeItem *item)
{
	take_time();
	return __real_tree_next(scan, item);
}

void
__wrap_pagelog_admit_readers(PageLog *log)
{
	record_is_open = true;
	__real_pagelog_admit_readers(log);
}

XLogRecPtr
__wrap_pagelog_finish(PageLog *log)
{
	record_is_open = false;
	return __real_pagelog_finish(log);
}

/* ---------- what src/storage calls ---------- */

Relation
storage_open(StorageKind kind, LOCKMODE lockmode, bool nowait)
{
	return &sim.server->disk->files[kind]->relation;
}

void
relation_close(Relation relation, LOCKMODE lockmode)
{
}

BlockNumber
RelationGetNumberOfBlocksInFork(Relation relation, ForkNumber fork)
{
	return ((SimFile *) relation)->nblocks;
}

BlockNumber
extend_relation(Relation relation, BlockNumber need)
{
	extend((SimFile *) relation, need);
	return ((SimFile *) relation)->nblocks;
}

BlockNumber
extend_ensure_file(Relation relation)
{
	return ((SimFile *) relation)->nblocks;
}

/*
 * The meta page takes no time: read_head() keeps what it finds there in static
 * variables, which all simulated processes share.
 */
Buffer
ReadBufferExtended(Relation relation, ForkNumber fork, BlockNumber block,
				   ReadBufferMode mode, BufferAccessStrategy strategy)
{
	if (block != 0)
		take_time();
	if (mode == RBM_ZERO_AND_LOCK)
		locks_held++;
	else
		bad_pages_read((SimFile *) relation, block);
	return buffer_of((SimFile *) relation, block);
}

Buffer
ReadBuffer(Relation relation, BlockNumber block)
{
	return ReadBufferExtended(relation, MAIN_FORKNUM, block, RBM_NORMAL, NULL);
}

Buffer
recent_read(Relation relation, BlockNumber block)
{
	return ReadBuffer(relation, block);
}

Buffer
storage_read_used(Relation relation, BlockNumber block, StorageEnd end,
				  BufferAccessStrategy ring)
{
	SimFile    *file = (SimFile *) relation;

	take_time();
	if (block < end(file_page(file, 0)))
	{
		bad_pages_read(file, block);
		return buffer_of(file, block);
	}
	sim_count("links beyond the end");
	return InvalidBuffer;
}

bool
storage_prefetch_used(Relation relation, BlockNumber block, StorageEnd end)
{
	return false;
}

ShrinkStep
storage_truncate(Relation relation, StorageKind kind, BlockNumber nblocks)
{
	if (nblocks < ((SimFile *) relation)->nblocks)
		disk_truncate((SimFile *) relation, nblocks);
	return SHRINK_STEP_DONE;
}

Buffer
recent_read_used(Relation relation, BlockNumber block, StorageEnd end)
{
	return storage_read_used(relation, block, end, NULL);
}

/* A hint to the processor, with no effect that a simulation could see */
void
recent_prefetch(BlockNumber block)
{
}

BufferAccessStrategy
GetAccessStrategy(BufferAccessStrategyType type)
{
	return NULL;
}

PrefetchBufferResult
PrefetchBuffer(Relation relation, ForkNumber fork, BlockNumber block)
{
	return (PrefetchBufferResult) {InvalidBuffer, false};
}

#if PG_VERSION_NUM >= 190000
void
LockBufferInternal(Buffer buffer, BufferLockMode mode)
{
	locks_held++;
}

void
UnlockBuffer(Buffer buffer)
{
	locks_held--;
}
#else
void
LockBuffer(Buffer buffer, int mode)
{
	locks_held += mode == BUFFER_LOCK_UNLOCK ? -1 : 1;
}
#endif

void
UnlockReleaseBuffer(Buffer buffer)
{
	locks_held--;
}

void
ReleaseBuffer(Buffer buffer)
{
}

void
MarkBufferDirty(Buffer buffer)
{
	bad_pages_written(buffer_file(buffer), BufferGetBlockNumber(buffer));
}

BlockNumber
BufferGetBlockNumber(Buffer buffer)
{
	return tags[-buffer - 1].block;
}

/* Nothing exports the store, so its compaction needs no lock */
bool
store_block_exports(Relation tree)
{
	return true;
}

void
store_unblock_exports(Relation tree)
{
}
