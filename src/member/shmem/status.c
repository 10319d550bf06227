/*-------------------------------------------------------------------------
 *
 * status.c
 *	  The state and the revision of this member, for all processes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/status.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "member/shmem/shared.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "util/compat.h"
#include "util/reason.h"

void
member_require_preload(void)
{
	if (member_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_preloaded"),
				 errmsg("pg_quorum must be loaded via shared_preload_libraries"),
				 errhint("Add pg_quorum to shared_preload_libraries in postgresql.conf and restart the server.")));
}

long
member_turn_overdue(void)
{
	ClockTime	seen = (ClockTime) gauge_get(&member_shared->worker_seen);
	ClockTime	now = clock_now();

	return clock_exceeds(seen, now, ELECTION_OVER_MS) ?
		clock_ms_between(seen, now) : 0;
}

/*
 * The raft worker goes through its loop at least once in a heartbeat interval,
 * unless it is frozen or waits for the disk.
 */
long
member_worker_hangs(void)
{
	/* it is only read here, so the lock is not needed */
	if (!member_role_takes_part(member_shared->status.role))
		return 0;
	return member_turn_overdue();
}

void
member_get_status(MemberStatus *status)
{
	long		hangs;

	member_require_preload();
	hangs = member_worker_hangs();
	SpinLockAcquire(&member_shared->mutex);
	*status = member_shared->status;
	SpinLockRelease(&member_shared->mutex);
	if (hangs > 0)
	{
		/* the rest is what it was before */
		status->role = MEMBER_SUSPENDED;
		if (status->leader_id != 0)
			status->leader_lost_at = clock_plus_ms(clock_now(), -hangs);
		status->leader_id = 0;
		status->impaired = true;
		snprintf(status->reason, sizeof(status->reason),
				 "The raft worker has not responded for %ld ms.", hangs);
	}
}

bool
member_most_disks_low(void)
{
	return gauge_get(&member_shared->most_disks_low) != 0;
}

void
member_set_gateway_problem(const char *problem)
{
	SpinLockAcquire(&member_shared->mutex);
	strlcpy(member_shared->gateway_problem, problem, MEMBER_REASON_LEN);
	SpinLockRelease(&member_shared->mutex);
}

void
member_get_gateway_problem(char problem[MEMBER_REASON_LEN])
{
	SpinLockAcquire(&member_shared->mutex);
	memcpy(problem, member_shared->gateway_problem, MEMBER_REASON_LEN);
	SpinLockRelease(&member_shared->mutex);
}

/*
 * member_takes_part() -- is this instance the member with this id, in the
 * cluster with this number, and not quarantined?
 */
bool
member_takes_part(uint64 member_id, uint64 cluster_uid)
{
	MemberStatus status;

	member_get_status(&status);
	return status.role != MEMBER_QUARANTINED &&
		status.member_id == member_id && status.cluster_uid == cluster_uid;
}

bool
member_is_learner(void)
{
	return member_shared->status.stays_learner;
}

bool
member_is_quarantined(void)
{
	return member_shared->status.role == MEMBER_QUARANTINED ||
		member_shared->status.cause == CAUSE_DAMAGED;
}

bool
member_is_outside(void)
{
	return member_shared->status.cause == CAUSE_REMOVED ||
		member_shared->status.asks_to_rejoin;
}

bool
member_lacks_leader(int64 ms)
{
	MemberStatus status;

	member_get_status(&status);
	return status.leader_id == 0 &&
		clock_exceeds(Max(status.leader_lost_at, member_shared->first_began),
					  clock_now(), ms);
}

/*
 * member_is_starting() -- see status.h.
 *
 * A crash can take the store back to an earlier state, since what is applied is
 * not flushed.  The entries are in the log, but only the leader knows which of
 * them are committed.  The store has caught up when it contains everything that
 * was committed at some time after the start (reports/staleness.c).  etcd also
 * serves no client before that.
 */
bool
member_is_starting(void)
{
	MemberRole	role;

	if (likely(gauge_get(&member_shared->fresh_since) != 0))
		return false;
	role = member_shared->status.role;
	if (role == MEMBER_IDLE || role == MEMBER_QUARANTINED)
		return false;
	return member_shared->first_began == 0 ||
		!clock_exceeds(member_shared->first_began, clock_now(), START_MAX_MS);
}

/*
 * member_await_start() -- wait until this member has started.
 *
 * The wait has a limit of its own, since the server may have no background
 * workers at all.
 */
void
member_await_start(void)
{
	ClockTime	began;

	member_require_preload();
	if (likely(!member_is_starting()))
		return;
	began = clock_now();
	while (member_is_starting() &&
		   !clock_exceeds(began, clock_now(), START_MAX_MS))
		(void) member_wait_revision(PG_INT64_MAX, POLL_MS);
}

void
member_get_identity(uint64 *cluster_id, uint64 *member_id, uint64 *term)
{
	member_require_preload();
	SpinLockAcquire(&member_shared->mutex);
	*cluster_id = member_shared->status.cluster_id;
	*member_id = member_shared->status.member_id;
	*term = member_shared->status.term;
	SpinLockRelease(&member_shared->mutex);
}

void
member_set_identity(uint64 cluster_id, uint64 member_id)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->status.cluster_id = cluster_id;
	member_shared->status.member_id = member_id;
	SpinLockRelease(&member_shared->mutex);
}

int
member_get_peers(MemberPeer *peers, int max)
{
	int			n;

	member_require_preload();
	SpinLockAcquire(&member_shared->mutex);
	n = Min(member_shared->npeers, max);
	memcpy(peers, member_shared->peers, n * sizeof(MemberPeer));
	SpinLockRelease(&member_shared->mutex);
	return n;
}

void
member_get_report(MemberReport *report)
{
	SpinLockAcquire(&member_shared->mutex);
	*report = member_shared->report;
	SpinLockRelease(&member_shared->mutex);
}

int
member_get_leader_changes(LeaderChange *changes)
{
	MemberShared *s = member_shared;
	int			n;

	SpinLockAcquire(&s->mutex);
	n = s->nleader_changes;
	memcpy(changes, s->leader_changes, n * sizeof(LeaderChange));
	SpinLockRelease(&s->mutex);
	return n;
}

const char *
member_role_name(MemberRole role)
{
	switch (role)
	{
		case MEMBER_STOPPED:
			return "stopped";
		case MEMBER_IDLE:
			return "idle";
		case MEMBER_FOLLOWER:
			return "follower";
		case MEMBER_CANDIDATE:
			return "candidate";
		case MEMBER_LEADER:
			return "leader";
		case MEMBER_LEARNER:
			return "learner";
		case MEMBER_SUSPENDED:
			return "suspended";
		case MEMBER_QUARANTINED:
			return "quarantined";
		case MEMBER_JOINING:
			return "joining";
	}
	return "unknown";
}

bool
member_store_went_back(uint32 *seen, int64 *kept)
{
	MemberShared *s = member_shared;

	if (gauge_get(&s->went_back) == *seen)
		return false;
	SpinLockAcquire(&s->mutex);
	*seen = gauge_get(&s->went_back);
	*kept = s->kept_revision;
	SpinLockRelease(&s->mutex);
	return true;
}

/*
 * publish_store_left() -- quorum.rejoin() gives up the store.  diverged: the
 * cluster may have other changes under the same revisions.
 */
void
publish_store_left(bool diverged)
{
	MemberShared *s = member_shared;
	int64		revision = member_published_revision();

	SpinLockAcquire(&s->mutex);
	s->left_revision = Max(s->left_revision, revision);
	s->left_diverged |= diverged;
	SpinLockRelease(&s->mutex);
}

/*
 * publish_store_replaced() -- the leader has sent another store, which has this
 * revision.
 */
void
publish_store_replaced(int64 revision)
{
	MemberShared *s = member_shared;

	SpinLockAcquire(&s->mutex);
	if (s->left_diverged || s->left_revision > revision)
	{
		s->kept_revision = s->left_diverged ? 0 : revision;
		gauge_add(&s->went_back, 1);
		publish_replacement();
	}
	s->left_revision = 0;
	s->left_diverged = false;
	SpinLockRelease(&s->mutex);
}

uint64
member_replacements(void)
{
	return gauge_get(&member_shared->replacements);
}

void
publish_replacement(void)
{
	gauge_add(&member_shared->replacements, 1);
}

void
publish_history(uint64 cluster_id, int64 imported_revision)
{
	MemberShared *s = member_shared;

	if (s->history_cluster == cluster_id &&
		s->history_import == imported_revision)
		return;
	if (s->history_cluster != 0)
		publish_replacement();
	s->history_cluster = cluster_id;
	s->history_import = imported_revision;
}
