/*-------------------------------------------------------------------------
 *
 * relay.c
 *	  Asks a member for events: the history, where there is no store.
 *
 * pull.c serves the requests on the member.  Each names the position, and all
 * members number their changes alike.  So a failure only delays the events.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/relay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/notify/feed/relay.h"
#include "util/bytes.h"

/* WatchHistory.id on a proxy, where only the epoch tells histories apart */
#define PROXY_HISTORY_ID		1

/* Which cluster a proxy follows, and how far that has come at least */
typedef struct ClusterMark
{
	uint32		epoch;			/* see WatchHistory */
	int64		kept;			/* see WatchSource */
	uint64		id;				/* 0: none has been seen */
	uint64		applied_index;
	int64		revision;
} ClusterMark;

typedef struct SharedMark
{
	slock_t		mutex;
	ClusterMark mark;
} SharedMark;

static SharedMark *shared = NULL;

/* The epoch of the last response to this process */
static uint32 heard_epoch = 0;

/* The encoding that it has named */
static int	heard_encoding = PG_SQL_ASCII;

Size
relay_shmem_size(void)
{
	return sizeof(SharedMark);
}

void
relay_shmem_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum relay", sizeof(SharedMark), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(SharedMark));
	SpinLockInit(&shared->mutex);
}

static ClusterMark
read_mark(void)
{
	ClusterMark mark;

	SpinLockAcquire(&shared->mutex);
	mark = shared->mark;
	SpinLockRelease(&shared->mutex);
	return mark;
}

/*
 * Can the member's cluster be the one that was seen before its read barrier?
 * The id is not sufficient: a cluster that is founded again with the same
 * settings has the same one.
 */
static bool
is_same_cluster(const ClusterMark *seen, const Quorum__PullResponse *now)
{
	return (seen->id == 0 || seen->id == now->cluster_id) &&
		seen->applied_index <= now->applied_index &&
		seen->revision <= now->revision;
}

/*
 * Compare a response with the mark from before the request, and update the
 * shared one.  Another cluster, or a store that went back, begins another
 * epoch.  Returns false if another process has begun one meanwhile.
 */
static bool
note_cluster(ClusterMark *seen, const Quorum__PullResponse *now)
{
	ClusterMark *mark = &shared->mark;
	bool		current;

	SpinLockAcquire(&shared->mutex);
	current = mark->epoch == seen->epoch;
	if (current)
	{
		/* each session hears of it, but it must count once */
		if (now->went_back && MyBackendType == B_BG_WORKER &&
			heard_epoch == seen->epoch)
			*mark = (ClusterMark) {.epoch = seen->epoch + 1, .kept = now->kept};
		else if (now->barrier && !is_same_cluster(seen, now))
			*mark = (ClusterMark) {.epoch = seen->epoch + 1};
		mark->id = now->cluster_id;
		mark->applied_index = Max(mark->applied_index, now->applied_index);
		mark->revision = Max(mark->revision, now->revision);
		*seen = *mark;
	}
	SpinLockRelease(&shared->mutex);
	return current;
}

/* Call quorum.pull(), and note in the source what it says about the store. */
static Quorum__PullResponse *
ask(Quorum__PullRequest *request, WatchSource *source)
{
	Quorum__PullResponse *response;
	ClusterMark mark;

	do
	{
		mark = read_mark();
		request->barrier |= mark.epoch != heard_epoch;
		response = proxy_pull(request);
	} while (!note_cluster(&mark, response));
	heard_epoch = mark.epoch;
	heard_encoding = pg_char_to_encoding(response->encoding);

	/* in a member's other databases, only the notifier knows the history */
	*source = (WatchSource) {
		.history = {proxy_loopback ? 0 : PROXY_HISTORY_ID, mark.epoch},
		.kept = mark.kept,
		.revision = response->revision,
		.compacted = response->compacted_revision
	};
	return response;
}

void
relay_look(WatchSource *source)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;

	request.barrier = true;
	(void) ask(&request, source);
}

static Quorum__PullRange *
pull_range(const WatchRange *from)
{
	Quorum__PullRange *range = palloc(sizeof(Quorum__PullRange));

	quorum__pull_range__init(range);
	range->key = bytes_copy(from->key, from->key_len);
	range->range_end = bytes_copy(from->end, from->end_len);
	return range;
}

StoreError
relay_check(WatchSource *source, const WatchRange *range)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;

	request.barrier = true;
	request.check = pull_range(range);
	return (StoreError) ask(&request, source)->error;
}

bool
relay_is_outdated(const WatchSource *source)
{
	return source->history.epoch != read_mark().epoch;
}

int
relay_encoding(void)
{
	return heard_encoding;
}

Quorum__PullRange *
relay_range(const WatchNode *watch)
{
	WatchRange	keys = watch_node_range(watch);
	Quorum__PullRange *range = pull_range(&keys);

	range->puts = (watch->kinds & WATCH_PUT) != 0;
	range->deletes = (watch->kinds & WATCH_DELETE) != 0;
	range->values = watch->value;
	range->prev_values = watch->prev_value;
	return range;
}

Quorum__PullResponse *
relay_read(WatchSource *source, uint64 version, List *ranges,
		   StorePosition position, int wait_ms)
{
	Quorum__PullRequest request = QUORUM__PULL_REQUEST__INIT;
	ListCell   *lc;

	request.wait_after = position.revision - 1;
	request.wait_ms = wait_ms;
	request.version = version;
	request.revision = position.revision;
	request.sub = position.sub;
	request.ranges = palloc(list_length(ranges) * sizeof(void *));
	foreach(lc, ranges)
		request.ranges[request.n_ranges++] = lfirst(lc);
	return ask(&request, source);
}
