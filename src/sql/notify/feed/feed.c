/*-------------------------------------------------------------------------
 *
 * feed.c
 *	  The feed: the latest events that any watch wants, in shared memory.
 *
 * The feed is a cache of the history.  The notifier overwrites its oldest
 * events without asking who has read them; a reader that comes too late finds
 * them in the history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/feed.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/memutils.h"

#include "lockfree/ring.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/record.h"

typedef struct Feed
{
	slock_t		mutex;			/* for the head */
	FeedHead	head;
} Feed;

/* What the notifier has for one follower, and has not published yet */
typedef struct News
{
	bool		is_listed;
	bool		has_events;
	FeedPlace	first;
	uint64		last;			/* offset of its last event */
} News;

typedef struct FeedWriter
{
	uint64		published;
	uint64		end;
	StringInfoData record;
	News	   *news;			/* by follower */
	int		   *listed;			/* the followers with news */
	int			nlisted;
} FeedWriter;

static Feed *feed = NULL;
static Ring *ring = NULL;
static FeedWriter writer;

Size
feed_shmem_size(void)
{
	return sizeof(Feed) + sizeof(Ring) + FEED_BYTES;
}

void
feed_shmem_init(void)
{
	bool		found;

	feed = ShmemInitStruct("pg_quorum feed head", sizeof(Feed), &found);
	ring = ShmemInitStruct("pg_quorum feed", sizeof(Ring) + FEED_BYTES, &found);
	if (found)
		return;
	memset(feed, 0, sizeof(Feed));
	SpinLockInit(&feed->mutex);
	ring_init(ring, FEED_BYTES);
}

FeedHead
feed_head(void)
{
	FeedHead	head;

	SpinLockAcquire(&feed->mutex);
	head = feed->head;
	SpinLockRelease(&feed->mutex);
	return head;
}

bool
feed_has(uint64 offset)
{
	return ring_has(ring, offset);
}

bool
feed_read(uint64 offset, char *records, Size len)
{
	return ring_read(ring, offset, records, len);
}

/* ---------- for the notifier ---------- */

void
feed_begin(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	writer.end = writer.published = feed_head().end.offset;
	initStringInfo(&writer.record);
	writer.news = palloc0(follower_count() * sizeof(News));
	writer.listed = palloc(follower_count() * sizeof(int));
	MemoryContextSwitchTo(old);

	/* the earlier notifier may have owed them that */
	for (int i = 0; i < follower_count(); i++)
		feed_wake_later(i);
}

void
feed_wake_later(int follower)
{
	if (!writer.news[follower].is_listed)
		writer.listed[writer.nlisted++] = follower;
	writer.news[follower].is_listed = true;
}

void
feed_address(int follower, StorePosition position)
{
	News	   *news = &writer.news[follower];

	feed_wake_later(follower);
	if (!news->has_events)
		news->first = (FeedPlace) {position, writer.end};
	news->has_events = true;
	news->last = writer.end;
}

void
feed_append(const Mvccpb__Event *event, int64 sub)
{
	resetStringInfo(&writer.record);
	record_append(&writer.record, event, sub, false);
	ring_write(ring, writer.end, writer.record.data, writer.record.len);
	writer.end += writer.record.len;
}

Size
feed_unpublished_bytes(void)
{
	return writer.end - writer.published;
}

/* The offset behind the record at this one */
static uint64
end_of_record(uint64 offset)
{
	uint32		len;

	(void) ring_read(ring, offset, (char *) &len, sizeof(len));
	return offset + len;
}

void
feed_publish(StorePosition position, const WatchSource *source, int encoding)
{
	FeedHead	head = {
		.end = {position, writer.end},
		.history = source->history,
		.revision = source->revision,
		.compacted = source->compacted,
		.encoding = encoding,
		.notifier_pid = MyProcPid,
		.published_at = clock_now()
	};

	/* first, since a reader without unread events skips to the head */
	for (int i = 0; i < writer.nlisted; i++)
	{
		const News *news = &writer.news[writer.listed[i]];

		if (news->has_events)
			follower_add_unread(writer.listed[i], news->first,
								end_of_record(news->last));
	}
	SpinLockAcquire(&feed->mutex);
	feed->head = head;
	SpinLockRelease(&feed->mutex);

	for (int i = 0; i < writer.nlisted; i++)
	{
		writer.news[writer.listed[i]] = (News) {0};
		follower_wake(writer.listed[i]);
	}
	writer.nlisted = 0;
	writer.published = writer.end;
}

void
feed_note_source(const WatchSource *source)
{
	SpinLockAcquire(&feed->mutex);
	feed->head.revision = source->revision;
	feed->head.compacted = source->compacted;
	SpinLockRelease(&feed->mutex);
}

void
feed_discard(void)
{
	for (int i = 0; i < follower_count(); i++)
	{
		writer.news[i].has_events = false;
		follower_forget_unread(i);
	}
}
