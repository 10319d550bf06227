/*-------------------------------------------------------------------------
 *
 * backlog.c
 *	  On the leader: what each follower still lacks.
 *
 * This file takes the samples, and pace.c makes figures of them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/backlog.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/link.h"
#include "member/reports/backlog.h"
#include "member/reports/pace.h"
#include "member/reports/standing.h"
#include "member/shmem/damage.h"
#include "storage/tree/tree_shrink.h"

/* The paths through the store from which the size of a snapshot is estimated */
#define PATHS				128
#define PATHS_PER_SAMPLE	16

typedef struct Backlog
{
	uint64		peer_id;
	Pace		pace;
	uint64		snapshot_index; /* of the snapshot that these are about: */
	uint64		store_bytes;	/* of the pages in use when it began */
	int			paths;
	double		slack;			/* the sum of their estimates */
} Backlog;

typedef struct Backlogs
{
	uint64		term;
	ClockTime	sampled_at;
	Backlog		of[MEMBER_MAX_PEERS];	/* in the order of worker->peers */
} Backlogs;

static bool
is_leading(void)
{
	return worker->role == MEMBER_LEADER && worker->raft != NULL;
}

/* NULL if there is none yet */
static Backlog *
backlog_of(const Peer *peer)
{
	ptrdiff_t	i = peer - worker->peers;

	if (!is_leading() || worker->backlogs == NULL || i >= MEMBER_MAX_PEERS ||
		worker->backlogs->of[i].peer_id != peer->id)
		return NULL;
	return &worker->backlogs->of[i];
}

/* A snapshot has the items of the store, without the room between them */
static uint64
estimate_snapshot(Backlog *backlog, uint64 index)
{
	if (backlog->snapshot_index != index)
	{
		backlog->snapshot_index = index;
		backlog->store_bytes = gauge_get(&member_shared->space_in_use);
		backlog->paths = 0;
		backlog->slack = 0;
	}
	for (int i = 0; i < PATHS_PER_SAMPLE && backlog->paths < PATHS; i++)
		backlog->slack += tree_sample_slack(worker->tree_rel, backlog->paths++);
	return (uint64) Max(backlog->store_bytes - backlog->slack / backlog->paths,
						0);
}

static void
sample_snapshot(PaceSample *sample, Backlog *backlog, Peer *peer,
				SnapshotProgress snapshot)
{
	const Link *link = peer->links[LINK_STATE];

	sample->by_snapshot = true;
	sample->position = raft_log_offset(worker->raft, snapshot.index != 0 ?
									   snapshot.index : worker->applied);
	sample->snapshot_sent = snapshot.bytes_sent;
	if (snapshot.index == 0 || damage_is_noted())
		sample->snapshot_size = gauge_get(&member_shared->space_in_use);
	else if (!snapshot.all_sent)
		sample->snapshot_size = estimate_snapshot(backlog, snapshot.index);
	sample->link_is_busy = snapshot.all_sent ||
		(link->ready && network_waiting(link->current.out) > 0);
}

static void
sample_log(PaceSample *sample, raft_index has, raft_index sent)
{
	sample->position = raft_log_offset(worker->raft, has);
	sample->in_flight = raft_log_offset(worker->raft, Max(sent, has)) -
		sample->position;

	/* the core sends to a follower that lacks entries, if only a probe */
	sample->link_is_busy = sample->position < sample->written;
}

static void
take_sample(Backlog *backlog, Peer *peer, const struct raft_status *status,
			SnapshotProgress snapshot)
{
	struct raft_peer_status progress;
	Standing	standing = standing_by_answers(peer);
	PaceSample	sample = {
		.at = worker->backlogs->sampled_at,
		.written = raft_log_offset(worker->raft, status->last),
		.committed = raft_log_offset(worker->raft, status->commit),
		.answers = standing >= STANDING_BEHIND,
		.effort = peer->report.effort
	};
	raft_index	has;

	if (!peers_progress(peer->id, &progress))
		return;
	sample.connected = peers_connected(peer) &&
		(sample.answers || standing == STANDING_SILENT);

	/*
	 * until it has accepted entries in this term, there is only the probe's
	 * guess
	 */
	has = progress.match != 0 ? progress.match : progress.next - 1;
	if (snapshot.index <= progress.match)
		snapshot = (SnapshotProgress) {0};
	if (snapshot.index != 0 || has + 1 < status->first ||
		progress.state == RAFT_SNAPSHOT)
		sample_snapshot(&sample, backlog, peer, snapshot);
	else
		sample_log(&sample, has, progress.next - 1);
	pace_add(&backlog->pace, &sample);
}

/* Offsets in the log compare only within one term of leadership */
static void
follow_role(void)
{
	if (worker->backlogs != NULL &&
		(!is_leading() || worker->backlogs->term != worker->meta.term))
	{
		pfree(worker->backlogs);
		worker->backlogs = NULL;
	}
	if (worker->backlogs == NULL && is_leading())
	{
		worker->backlogs = MemoryContextAllocZero(worker->context,
												  sizeof(Backlogs));
		worker->backlogs->term = worker->meta.term;
	}
}

void
backlog_note_turn(ClockTime now, SnapshotSource snapshot_for)
{
	struct raft_status status;

	follow_role();
	if (worker->backlogs == NULL || worker->tree_rel == NULL ||
		!clock_exceeds(worker->backlogs->sampled_at, now, PACE_SAMPLE_MS))
		return;
	worker->backlogs->sampled_at = now;
	raft_status(worker->raft, &status);
	for (int i = 0; i < Min(worker->npeers, MEMBER_MAX_PEERS); i++)
	{
		Peer	   *peer = &worker->peers[i];
		Backlog    *backlog = &worker->backlogs->of[i];

		if (backlog->peer_id != peer->id)
			*backlog = (Backlog) {.peer_id = peer->id};
		take_sample(backlog, peer, &status, snapshot_for(peer->id));
	}
}

CatchUpReport
backlog_report(const Peer *peer)
{
	Backlog    *backlog = backlog_of(peer);
	struct raft_peer_status progress;
	struct raft_status status;
	CatchUpReport report = {0};

	if (backlog == NULL || pace_figures(&backlog->pace) == NULL)
		return report;
	raft_status(worker->raft, &status);
	if (!peers_progress(peer->id, &progress) || progress.match >= status.commit)
	{
		pace_caught_up(&backlog->pace);
		return report;
	}
	report = *pace_figures(&backlog->pace);
	report.term = status.term;
	return report;
}

bool
backlog_is_moving(const Peer *peer)
{
	const Backlog *backlog = backlog_of(peer);

	return backlog != NULL && pace_is_moving(&backlog->pace);
}
