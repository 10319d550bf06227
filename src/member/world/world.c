/*-------------------------------------------------------------------------
 *
 * world.c
 *	  What a member needs from the server in which it runs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/world/world.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "member/world/world.h"
#include "util/compat.h"

void
world_random(void *bytes, size_t len)
{
	if (!pg_strong_random(bytes, len))
		elog(ERROR, "could not generate a random number");
}

uint64
world_random_number(void)
{
	uint64		number = 0;

	while (number == 0)
		world_random(&number, sizeof(number));
	return number;
}

/*
 * A stray signal makes the checkpointer write a shutdown checkpoint while the
 * other processes work on.  The next start discards all WAL after that, flushed
 * or not.  The state changes before the checkpoint takes the WAL's insertion
 * locks, so whoever has inserted a later record sees it without a lock.
 */
static void
check_wal_is_open(void)
{
	static const volatile ControlFileData *control = NULL;
	bool		found = true;
	DBState		state;

	if (control == NULL)
		control = ShmemInitStruct("Control File", sizeof(*control), &found);
	if (!found)
		elog(FATAL, "could not find the control file in shared memory");
	state = control->state;
	if (state == DB_SHUTDOWNING || state == DB_SHUTDOWNED)
		elog(FATAL, "the checkpointer has shut the WAL down unexpectedly");
}

void
world_flush(XLogRecPtr lsn)
{
	XLogFlush(lsn);
	check_wal_is_open();
}

/*
 * Up to the end of the last record, not to the insert position.  That can be
 * behind the header of a page that is not written yet, and a flush would fail.
 */
void
world_flush_all(void)
{
	world_flush(XactLastRecEnd);
}

XLogRecPtr
world_wal_end(void)
{
	return GetXLogInsertRecPtr();
}

XLogRecPtr
world_flushed(void)
{
	check_wal_is_open();
	return GetFlushRecPtr(NULL);
}

/*
 * A flush that reaches the next segment may have to create it, and to fill it
 * with zeros.
 */
uint64
world_bytes_to_flush(void)
{
	XLogRecPtr	flushed = world_flushed();
	XLogRecPtr	end = GetXLogInsertRecPtr();
	uint64		segments = end / wal_segment_size -
		(flushed - 1) / wal_segment_size;

	return end - flushed + segments * wal_segment_size;
}

uint64
world_system_identifier(void)
{
	return GetSystemIdentifier();
}

uint32
world_timeline(void)
{
	return GetWALInsertionTimeLine();
}

void
world_dsa_create(void *place, Size size)
{
	int			tranche = pgq_new_lock_tranche("pg_quorum requests");
	dsa_area   *area = dsa_create_in_place(place, size, tranche, NULL);

	dsa_pin(area);
	dsa_set_size_limit(area, size);
	dsa_detach(area);
}

dsa_area *
world_dsa(void *place)
{
	static dsa_area *area = NULL;

	if (area == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		area = dsa_attach_in_place(place, NULL);
		dsa_pin_mapping(area);
		MemoryContextSwitchTo(old);
	}
	return area;
}
