/*-------------------------------------------------------------------------
 *
 * space.c
 *	  Monitoring the size of the store.
 *
 * Each member monitors its own store.  It raises the alarm NOSPACE if the pages
 * in use reach pg_quorum.quota_bytes.  Then all members refuse commands that
 * would make the store grow (store/upkeep/alarms.c).  The size is also checked before
 * a client's command is proposed (requests/admission.c).
 *
 * If the alarm is disarmed while its cause remains, the next put raises it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/space.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/relpath.h"
#include "utils/rel.h"

#include "member/requests/admission.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/upkeep/space.h"
#include "store/read/meta.h"
#include "util/compat.h"

#define NOSPACE					ETCDSERVERPB__ALARM_TYPE__NOSPACE
#define CORRUPT					ETCDSERVERPB__ALARM_TYPE__CORRUPT

/* Space is short this far above the reserve: the log may take so much */
#define SHORT_BYTES				(UINT64CONST(16) << 20)

typedef struct Space
{
	ClockTime	looked_at;
	PgqRelNode	file;			/* as the flusher knows it */
	bool		nospace;		/* the alarms as they were logged */
	bool		corrupt;
} Space;

Space *
space_create(void)
{
	return palloc0(sizeof(Space));
}

/*
 * Tell the flusher the path of the store's file, which may be in a tablespace.
 */
static void
publish_place(Space *space)
{
	PgqRelNode	node = PgqRelationNode(worker->tree_rel);
	char	   *path;

	if (PgqRelNodeEquals(space->file, node))
		return;
	space->file = node;
	path = pgq_relation_path(worker->tree_rel);
	SpinLockAcquire(&member_shared->mutex);
	strlcpy(member_shared->store_path, path, sizeof(member_shared->store_path));
	SpinLockRelease(&member_shared->mutex);
}

/*
 * Log when an alarm has been raised or disarmed, by any member.
 */
static void
log_alarm(bool *logged, bool active, const char *on, const char *off)
{
	if (active != *logged)
		ereport(LOG, (errmsg("%s", active ? on : off)));
	*logged = active;
}

/*
 * space_watch_store() -- measure the store, and raise the alarm if necessary.
 * In a turn.
 */
void
space_watch_store(void)
{
	Space	   *space = worker->space;
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	ClockTime	now = clock_now();
	TreeStat	stat;

	if (!clock_exceeds(space->looked_at, now, UPKEEP_MS))
		return;
	space->looked_at = now;
	publish_place(space);
	log_alarm(&space->nospace, store_alarm_active(meta, NOSPACE),
			  "alarm NOSPACE is on: writes are refused",
			  "alarm NOSPACE is off");
	log_alarm(&space->corrupt, store_alarm_active(meta, CORRUPT),
			  "alarm CORRUPT is on: reads and writes are refused",
			  "alarm CORRUPT is off");

	tree_stat(worker->tree_rel, &stat);
	gauge_set(&member_shared->space_in_use,
			  (uint64) (stat.pages - stat.free_pages) * BLCKSZ);
	admission_watch_quota();
}

bool
space_is_short(void)
{
	return gauge_get(&member_shared->disk_free) <
		gauge_get(&member_shared->disk_reserve) + SHORT_BYTES;
}

uint64
space_size_limit(uint64 in_use, uint64 unused)
{
	uint64		disk_free = gauge_get(&member_shared->disk_free);
	uint64		reserve = gauge_get(&member_shared->disk_reserve);

	if (setting_quota_bytes > 0)
		return (uint64) setting_quota_bytes;
	if (disk_free == PG_UINT64_MAX)
		return 0;
	return disk_free <= reserve ?
		in_use : in_use + unused + disk_free - reserve;
}
