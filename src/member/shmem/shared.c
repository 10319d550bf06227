/*-------------------------------------------------------------------------
 *
 * shared.c
 *	  Shared memory that several parts of the member use.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/shared.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/world/world.h"

MemberShared *member_shared;

Size
shared_shmem_size(void)
{
	return sizeof(MemberShared);
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
shared_shmem_init(void)
{
	bool		found;

	member_shared = ShmemInitStruct("pg_quorum member", sizeof(MemberShared),
									&found);
	if (found)
		return;
	memset(member_shared, 0, sizeof(MemberShared));
	SpinLockInit(&member_shared->mutex);
	member_shared->worker_procno = -1;
	member_shared->flusher_procno = -1;
	member_shared->caller_procno = -1;
	gauge_init(&member_shared->fresh_since, 0);
	gauge_init(&member_shared->token_key_number, 0);
	gauge_init(&member_shared->went_back, 0);
	gauge_init(&member_shared->replacements, 0);
	SpinLockInit(&member_shared->sleep_mutex);
	gauge_init(&member_shared->shutting_down, 0);
	gauge_init(&member_shared->sessions, 0);
	gauge_init(&member_shared->peer_sessions, 0);
	gauge_init(&member_shared->peers_dismissed, 0);
	gauge_init(&member_shared->flush_wanted, 0);
	gauge_init(&member_shared->writeback_asked, 0);
	gauge_init(&member_shared->database_asked, 0);
	gauge_init(&member_shared->space_in_use, 0);
	gauge_init(&member_shared->wal_limit, PG_UINT64_MAX);
	gauge_init(&member_shared->disks_asked, false);
	gauge_init(&member_shared->most_disks_low, 0);
	gauge_init(&member_shared->worker_seen, 0);
	gauge_init(&member_shared->courier_answered, 0);
	gauge_init(&member_shared->stalled_workers, 0);
	gauge_init(&member_shared->checker_runs, 0);
	gauge_init(&member_shared->history_holds, 0);
	gauge_init(&member_shared->shrink_asked, 0);
	gauge_init(&member_shared->shrink_done, 0);
	gauge_init(&member_shared->shrink_put_off, 0);
	member_shared->run_id = world_random_number();
	/* request numbers must not repeat those of an earlier run of the server */
	gauge_init(&member_shared->next_number, (uint64) GetCurrentTimestamp());
	revision_init(&member_shared->revision);
	member_shared->status.role = MEMBER_STOPPED;
}

void
flusher_ask(uint64 lsn)
{
	if (lsn > gauge_get(&member_shared->flush_wanted))
		gauge_set(&member_shared->flush_wanted, lsn);
	wake_procno(member_shared->flusher_procno);
}
