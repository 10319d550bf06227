/*-------------------------------------------------------------------------
 *
 * world.c
 *	  What a member needs from its server, besides pages and the network.
 *
 * Each function here takes the place of one in src/, PostgreSQL or libc.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/world.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/dsa.h"
#include "utils/timestamp.h"

#include "disk.h"
#include "member/damage/damage_file.h"
#include "member/membership/fence.h"
#include "member/membership/powerloss.h"
#include "member/process/launcher.h"
#include "member/shmem/wakeup.h"
#include "member/volume/sizes.h"
#include "member/world/world.h"
#include "server.h"
#include "settings/settings.h"
#include "util/subxact.h"

/* ---------- time and chance ---------- */

#ifdef USE_FAULT_POINTS
static const int64 no_advance = 0;
const volatile int64 *clock_advance = &no_advance;
#endif

int
clock_gettime(clockid_t clock, struct timespec *time)
{
	ClockTime	now = sim.now +
		(sim.server == NULL ? 0 : sim.server->clock_offset);

	time->tv_sec = now / SECOND;
	time->tv_nsec = now % SECOND * 1000;
	return 0;
}

void
world_random(void *bytes, size_t len)
{
	for (size_t i = 0; i < len; i++)
		((uint8 *) bytes)[i] = (uint8) sim_random();
}

uint64
world_random_number(void)
{
	return sim_between(1, PG_INT64_MAX) | sim_random() << 63;
}

/* For the keys of hash functions */
bool
pg_strong_random(void *bytes, size_t len)
{
	world_random(bytes, len);
	return true;
}

/* ---------- memory for long requests and results ---------- */

void
world_dsa_create(void *place, Size size)
{
}

dsa_area *
world_dsa(void *place)
{
	return place;
}

dsa_pointer
dsa_allocate_extended(dsa_area *area, size_t size, int flags)
{
	Assert(flags & DSA_ALLOC_NO_OOM);
	if (!sim.calm && !sim.healed && sim_one_in(20))
		return InvalidDsaPointer;
	return (dsa_pointer) MemoryContextAlloc(sim.server->memory, size);
}

void *
dsa_get_address(dsa_area *area, dsa_pointer pointer)
{
	return (void *) pointer;
}

void
dsa_free(dsa_area *area, dsa_pointer pointer)
{
	pfree((void *) pointer);
}

/* ---------- errors ---------- */

/* There are no transactions, so an error leaves only content locks behind */
ErrorData *
subxact_try(void (*function) (void *), void *arg,
			bool (*expected) (const ErrorData *))
{
	MemoryContext context = CurrentMemoryContext;
	ErrorData  *volatile error = NULL;

	PG_TRY();
	{
		function(arg);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		buffers_unlock_all();
	}
	PG_END_TRY();
	if (error != NULL && expected != NULL && !expected(error))
		ReThrowError(error);
	return error;
}

/* ---------- the WAL ---------- */

void
world_flush(XLogRecPtr lsn)
{
	disk_flush(lsn);
}

void
world_flush_all(void)
{
	disk_flush(disk_wal_end(sim.server->disk));
}

XLogRecPtr
world_wal_end(void)
{
	return disk_wal_end(sim.server->disk);
}

XLogRecPtr
world_flushed(void)
{
	return sim.server->disk->flushed;
}

/* Now and then somebody else has written much */
uint64
world_bytes_to_flush(void)
{
	return sim_one_in(30) ? 1024 * 1024 : 0;
}

/* As src/member/upkeep/flusher.c */
static void
flusher_main(void *arg)
{
	member_shared->flusher_procno = server_procno(sim.process);
	for (;;)
	{
		XLogRecPtr	wanted = gauge_get(&member_shared->flush_wanted);
		ClockTime	began = sim.now;
		DiskSizes	disks = {.reserve = (int64) setting_disk_reserve << 20};

		disks.volumes[VOLUME_DATA].size = PG_INT64_MAX;
		disks.volumes[VOLUME_DATA].free = sim.server->disk->free_bytes;
		sizes_set_disks(&disks);
		gauge_set(&member_shared->wal_limit,
				  sim.server->disk->wal_is_full ? 0 : PG_UINT64_MAX);
		damage_file_update();
		if (wanted <= member_shared->flush_done)
		{
			(void) sim_wait(SECOND);
			continue;
		}
		disk_flush(wanted);
		member_shared->flush_usec = sim.now - began;
		member_shared->flush_done = wanted;
		wake_worker();
	}
}

void
flusher_start(SimServer *server)
{
	(void) sim_spawn(server, "flusher", flusher_main, NULL);
}

/* ---------- the ages of revisions ---------- */

bool
ages_file_read(Ages *ages)
{
	*ages = sim.server->disk->ages;
	return ages->step != 0;
}

void
ages_file_write(const Ages *ages)
{
	sim.server->disk->ages = *ages;
	sim.server->disk->ages_writes++;
}

/* ---------- the identity of the server ---------- */

uint64
world_system_identifier(void)
{
	return (uint64) sim.server->name[1];	/* a clone has the same */
}

uint32
world_timeline(void)
{
	return 1;
}

void
fence_create(uint64 fence)
{
	sim.server->disk->fence = fence;
	sim.server->disk->is_copy = false;
	sim.server->disk->closed = false;
	sim_sleep(sim.server->disk->flush_time);
}

void
fence_advance(XLogRecPtr lsn)
{
}

bool
fence_was_closed(void)
{
	return sim.server->disk->closed;
}

FenceState
fence_check(uint64 fence, uint64 fence_before, uint64 *found,
			const char **reason)
{
	const SimDisk *disk = sim.server->disk;

	if (disk->fence != fence && disk->fence != fence_before)
	{
		*reason = "The file pg_quorum.identity has another number.";
		return FENCE_BROKEN;
	}
	if (disk->is_copy)
	{
		*reason = "This data directory is a copy.";
		return FENCE_COPIED;
	}
	*found = disk->fence;
	return FENCE_INTACT;
}

const char *
powerloss_unsafe_setting(void)
{
	return NULL;
}

const char *
powerloss_check(void)
{
	return NULL;
}

void
powerloss_forgive(void)
{
}

/* ---------- the launcher ---------- */

bool
launcher_is_present(void)
{
	return sim.launcher;
}

bool
launcher_may_replace(void)
{
	return false;
}

void
launcher_tell(const char *word, const char *cause)
{
	sim_trace("tells the launcher: %s", word);
}

TimestampTz
launcher_start_time(void)
{
	return sim.server->starts;
}

pid_t
launcher_supervisor(void)
{
	return -1;
}
