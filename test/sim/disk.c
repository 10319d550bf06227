/*-------------------------------------------------------------------------
 *
 * disk.c
 *	  The WAL of a server, in the place of PostgreSQL's.
 *
 * It is the only thing that is durable.  A crash cuts it off after any record
 * that is not before the last flush, and the next start makes all pages anew
 * from what is left.  So a backup is just a copy of the WAL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/disk.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "storage/bufmgr.h"

#include "disk.h"
#include "storage/pagelog.h"

/* The position of the first record; 0 would be invalid */
#define WAL_START		((XLogRecPtr) 4096)

/* So much WAL can be written before a disk has to take some of it */
#define WAL_BUFFERS		MB

/* The change of one page, followed by an image of it or by fragments */
typedef struct PageChange
{
	BlockNumber block;
	uint16		size;			/* of what follows */
	uint8		kind;			/* StorageKind */
	bool		image;
	bool		truncates;		/* no change, but the new end of the file */
	bool		last;			/* of its record */
} PageChange;

/* The record that is being made */
static struct
{
	const char *fragments;		/* NULL: an image */
	Buffer		buffer;
	uint16		size;
}			registered[PAGELOG_MAX_PAGES];
static int	nregistered;

SimDisk *
disk_create(void)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	SimDisk    *disk = palloc0(sizeof(SimDisk));

	initStringInfo(&disk->wal);
	disk->flushed = WAL_START;
	disk->flush_time = sim_spread(100, 8 * MS);
	disk->free_bytes = PG_INT64_MAX;
	MemoryContextSwitchTo(old);
	return disk;
}

SimDisk *
disk_copy(const SimDisk *disk)
{
	SimDisk    *copy = disk_create();

	appendBinaryStringInfo(&copy->wal, disk->wal.data, disk->wal.len);
	copy->flushed = disk_wal_end(copy);
	copy->fence = disk->fence;
	copy->is_copy = true;
	copy->closed = disk->closed;
	return copy;
}

XLogRecPtr
disk_wal_end(const SimDisk *disk)
{
	return WAL_START + disk->wal.len;
}

static ClockTime
flush_duration(const SimDisk *disk, XLogRecPtr lsn)
{
	ClockTime	duration = disk->flush_time;

	if (!disk->is_even)
		duration = sim_between(duration / 2, duration * 3 / 2);
	if (disk->bandwidth > 0)
		duration += (int64) (lsn - disk->flushed) * SECOND / disk->bandwidth;
	return duration;
}

/* The hang may be cut short */
static void
await_end_of_hang(const SimDisk *disk)
{
	while (sim.now < disk->hangs_until)
		sim_sleep(Min(disk->hangs_until - sim.now, SECOND));
}

void
disk_flush(XLogRecPtr lsn)
{
	SimDisk    *disk = sim.server->disk;

	Assert(lsn <= disk_wal_end(disk));
	if (lsn <= disk->flushed)
		return;
	sim_sleep(flush_duration(disk, lsn));
	await_end_of_hang(disk);
	disk->flushed = Max(disk->flushed, lsn);
}

void
disk_await_writes(void)
{
	SimDisk    *disk = sim.server->disk;
	XLogRecPtr	end = disk_wal_end(disk);

	if (disk->writes_hang && end > disk->flushed)
		await_end_of_hang(disk);
	if (disk->bandwidth > 0 && end > disk->flushed + WAL_BUFFERS)
		disk_flush(end);
}

/* ---------- writing a record ---------- */

bool
RecoveryInProgress(void)
{
	return false;
}

bool
XLogCheckBufferNeedsBackup(Buffer buffer)
{
	return false;
}

void
XLogBeginInsert(void)
{
	nregistered = 0;
}

void
XLogRegisterBuffer(uint8 block_id, Buffer buffer, uint8 flags)
{
	Assert(block_id == nregistered);
	registered[nregistered].buffer = buffer;
	registered[nregistered++].fragments = NULL;
}

void
#if PG_VERSION_NUM >= 180000
XLogRegisterBufData(uint8 block_id, const void *data, uint32 len)
#elif PG_VERSION_NUM >= 160000
XLogRegisterBufData(uint8 block_id, char *data, uint32 len)
#else
XLogRegisterBufData(uint8 block_id, char *data, int len)
#endif
{
	registered[block_id].fragments = data;
	registered[block_id].size = (uint16) len;
}

XLogRecPtr
XLogInsert(RmgrId rmid, uint8 info)
{
	SimDisk    *disk = sim.server->disk;

	for (int i = 0; i < nregistered; i++)
	{
		Buffer		buffer = registered[i].buffer;
		PageChange	change = {0};

		Assert(buffer_file(buffer)->server == sim.server);
		change.block = BufferGetBlockNumber(buffer);
		change.kind = buffer_file(buffer)->kind;
		change.image = registered[i].fragments == NULL;
		change.size = change.image ? BLCKSZ : registered[i].size;
		change.last = i == nregistered - 1;
		appendBinaryStringInfoNT(&disk->wal, (char *) &change, sizeof(change));
		appendBinaryStringInfoNT(&disk->wal,
								 change.image ? BufferGetPage(buffer) :
								 registered[i].fragments, change.size);
	}
	return disk_wal_end(disk);
}

void
disk_truncate(SimFile *file, BlockNumber nblocks)
{
	SimDisk    *disk = sim.server->disk;
	PageChange	change = {.block = nblocks, .kind = file->kind,
		.truncates = true, .last = true};

	appendBinaryStringInfoNT(&disk->wal, (char *) &change, sizeof(change));
	if (!sim.checking)
		disk_flush(disk_wal_end(disk));
	file_truncate(file, nblocks);
	sim_count("files truncated");
}

/* ---------- crash and recovery ---------- */

void
disk_zero_page(SimDisk *disk, StorageKind kind, BlockNumber block)
{
	static const char zeroes[BLCKSZ];
	PageChange	change = {.block = block, .size = BLCKSZ, .kind = kind,
	.image = true, .last = true};

	appendBinaryStringInfoNT(&disk->wal, (char *) &change, sizeof(change));
	appendBinaryStringInfoNT(&disk->wal, zeroes, BLCKSZ);
	disk->flushed = disk_wal_end(disk);
}

void
disk_crash(SimServer *server)
{
	SimDisk    *disk = server->disk;
	int			kept = (int) (disk->flushed - WAL_START);
	int			at_least = sim_one_in(2) ? kept :
		(int) sim_between(kept, disk->wal.len);
	PageChange	change = {.last = true};

	while (kept < at_least || !change.last)
	{
		memcpy(&change, disk->wal.data + kept, sizeof(change));
		kept += (int) sizeof(change) + change.size;
	}
	if (kept < disk->wal.len)
		sim_count("crashes that lose WAL");
	disk->wal.len = kept;
	disk->closed = false;
	disk->flushed = disk_wal_end(disk);
	file_truncate(disk->files[STORAGE_LOG], 0);
	file_truncate(disk->files[STORAGE_TREE], 0);
}

/* As generic_redo() does */
static void
apply_fragments(char *page, const char *from, const char *end)
{
	PageHeader	header = (PageHeader) page;

	while (from < end)
	{
		uint16		place[2];

		memcpy(place, from, sizeof(place));
		memcpy(page + place[0], from + sizeof(place), place[1]);
		from += sizeof(place) + place[1];
	}
	memset(page + header->pd_lower, 0, header->pd_upper - header->pd_lower);
}

void
disk_recover(SimServer *server)
{
	SimDisk    *disk = server->disk;
	char	   *pages[PAGELOG_MAX_PAGES];
	int			npages = 0;

	disk->files[STORAGE_LOG] = file_create(server, STORAGE_LOG);
	disk->files[STORAGE_TREE] = file_create(server, STORAGE_TREE);
	for (int at = 0; at < disk->wal.len;)
	{
		const char *data = disk->wal.data + at + sizeof(PageChange);
		PageChange	change;
		char	   *page;

		memcpy(&change, disk->wal.data + at, sizeof(change));
		at += (int) sizeof(change) + change.size;
		if (change.truncates)
		{
			file_truncate(disk->files[change.kind], change.block);
			continue;
		}
		page = pages[npages++] = file_page(disk->files[change.kind],
										   change.block);
		if (change.image)
			memcpy(page, data, BLCKSZ);
		else
			apply_fragments(page, data, data + change.size);
		while (change.last && npages > 0)
		{
			page = pages[--npages];
			PageSetLSN(page, WAL_START + at);
		}
	}
}
