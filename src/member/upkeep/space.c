/*-------------------------------------------------------------------------
 *
 * space.c
 *	  Monitoring the size of the store.
 *
 * Each member monitors its own store.  It raises the alarm NOSPACE if the pages
 * in use reach pg_quorum.quota_bytes.  Then all members refuse commands that
 * would make the store grow (store/upkeep/alarms.c).  The size is also checked before
 * a client's command is proposed (admission/space_check.c).
 *
 * The alarm stops the writes of all members, so space that only this member
 * needs for a while does not count: see exempt_bytes().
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

#include "member/links/peers.h"
#include "member/membership/catchup.h"
#include "member/admission/space_check.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/upkeep/space.h"
#include "member/volume/sizes.h"
#include "store/read/meta.h"
#include "store/upkeep/census.h"
#include "util/compat.h"

#define NOSPACE					ETCDSERVERPB__ALARM_TYPE__NOSPACE
#define CORRUPT					ETCDSERVERPB__ALARM_TYPE__CORRUPT

typedef struct Space
{
	ClockTime	looked_at;
	PgqRelNode	file;			/* as the flusher knows it */
	bool		nospace;		/* the alarms as they were logged */
	bool		corrupt;
	int64		compacted;		/* the newest compaction, */
	uint64		compacted_size; /* and the bytes in use when it came */
	int64		late;			/* the newest one that may be late here */
	uint64		leader_commit;	/* at the last look */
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
 * The bytes in use that do not count against the quota.
 *
 * A member that receives a snapshot has two stores, and the others have
 * measured both.  Physical compaction may be later here than on the others: if
 * a snapshot or an export holds it back, and on a follower, which may be slow
 * or catch up.  How much it will free is not known.  So until it is done, only
 * what was written after the newest compaction counts.
 */
static uint64
exempt_bytes(Space *space, uint64 in_use, bool has_two_stores)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);

	if (has_two_stores || space->compacted != meta->compacted_revision)
		space->compacted_size = in_use;
	space->compacted = meta->compacted_revision;
	if (worker->role != MEMBER_LEADER || worker->history_held ||
		catchup_active())
		space->late = meta->compacted_revision;
	if (has_two_stores || meta->compact_done_revision <
		Min(space->late, meta->compacted_revision))
		return Min(space->compacted_size, in_use);
	return 0;
}

/*
 * Is the store as recent as the leader's was at the last look?  A follower that
 * is behind may pass through states whose alarm has long been disarmed.
 */
static bool
is_recent(Space *space)
{
	uint64		commit = space->leader_commit;

	space->leader_commit = worker->leader_commit;
	return worker->role == MEMBER_LEADER ||
		(commit != 0 && worker->applied >= commit);
}

/* A report can be a second old, and the store has grown there as it has here */
static uint64
left_on(const Peer *peer, uint64 size)
{
	uint64		fits = peer != NULL ? peer->report.size_that_fits : 0;

	if (fits == 0)
		return ROOM_UNLIMITED;
	return fits - Min(Max(size, peer->report.size), fits);
}

/* With the most room that a majority has: the cluster can do without the rest */
static Margin
margin_of_most_disks(uint64 size)
{
	Room		room = sizes_room();
	struct raft_conf conf;
	uint64		left[RAFT_MAX_MEMBERS];
	uint64		most;

	raft_current_conf(worker->raft, &conf);
	for (int i = 0; i < conf.n_voters; i++)
		left[i] = conf.voters[i] == worker->meta.member_id ? room.store_growth :
			left_on(peers_find(conf.voters[i]), size);
	most = conf.n_voters > 0 ? 0 : ROOM_UNLIMITED;
	for (int i = 0; i < conf.n_voters; i++)
	{
		int			as_roomy = 0;

		for (int k = 0; k < conf.n_voters; k++)
			as_roomy += left[k] >= left[i];
		if (as_roomy > conf.n_voters / 2)
			most = Max(most, left[i]);
	}
	return margin_of_disks(room.reserve, size, most);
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
	uint64		in_use;
	uint64		size;
	bool		has_two_stores;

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
	in_use = (uint64) (stat.pages - stat.free_pages) * BLCKSZ;
	has_two_stores = catchup_is_receiving() || stat.garbage_pages > 0;
	gauge_set(&member_shared->space_in_use, in_use);
	if (worker->handicap == HANDICAP_NONE)
		census_follow_logins(store_census(worker->store), worker->tree_rel);
	size = in_use - exempt_bytes(space, in_use, has_two_stores);
	space_check_set_size(size, margin_of_most_disks(size));
	if (is_recent(space))
		space_check_watch_quota();
}

uint64
space_size_limit(uint64 in_use, uint64 unused)
{
	Sizes		sizes = sizes_get();
	uint64		limit;

	/* the caller shows the limit beside these, which are newer */
	sizes.member.store_used = in_use;
	sizes.member.store_unused = unused;
	limit = room_plan(&sizes).store;
	return limit == ROOM_UNLIMITED ? 0 : limit;
}
