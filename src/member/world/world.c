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

void
world_flush(XLogRecPtr lsn)
{
	XLogFlush(lsn);
}

/*
 * Up to the end of the last record, not to the insert position.  That can be
 * behind the header of a page that is not written yet, and a flush would fail.
 */
void
world_flush_all(void)
{
	XLogFlush(XactLastRecEnd);
}

XLogRecPtr
world_wal_end(void)
{
	return GetXLogInsertRecPtr();
}

XLogRecPtr
world_flushed(void)
{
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
