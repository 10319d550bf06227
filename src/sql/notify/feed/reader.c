/*-------------------------------------------------------------------------
 *
 * reader.c
 *	  A reader: some watches of this process, and its position in the history.
 *
 * A reader takes its events from the feed, or from the history if the feed does
 * not have them.  It reads a bounded part at a time, and only when its user
 * asks.  So a slow client costs the other processes nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/reader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/reader.h"
#include "sql/notify/feed/relay.h"
#include "storage/open.h"
#include "transaction/open_commits.h"
#include "util/fault.h"

/* What is read at a time; more than the longest record of the feed */
#define PART_BYTES				(4 * RECORD_MAX_VALUE)

/* A search in the history is interrupted after this time */
#define SLICE_MS				10

/* Pause while the history cannot be read, and the longest while it is locked */
#define FAILED_MS				1000
#define PAUSE_MS				100

/* A notifier that gets answers publishes more often, also without news */
#define RELAY_SILENT_MS			(2 * WATCH_LOOK_MS)

/* After so long without the history, the watches that need it end */
#define PATIENCE_MS				20000

/* A read of the history, up to a limit */
typedef struct HistoryRead
{
	Reader	   *reader;
	const FeedHead *head;
	StorePosition limit;
	StorePosition position;
	ClockTime	deadline;
	int64		compacted;		/* not 0: the position is before it */
	bool		is_done;		/* false: the history is not there just now */
} HistoryRead;

/* One record, while it is told to the watches of its key */
typedef struct Telling
{
	Reader	   *reader;
	Change		change;
	List	   *commits;		/* of OpenCommit */
	long		wait_ms;		/* if it is stopped */
	bool		is_stopped;
} Telling;

static int
follower(const Reader *reader)
{
	return follower_of(reader->kind);
}

static void
begin_records(Reader *reader)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	initStringInfo(&reader->records);
	MemoryContextSwitchTo(old);
}

/* They can always be read again. */
static void
drop_records(Reader *reader)
{
	if (reader_has_records(reader))
		pfree(reader->records.data);
	reader->records.data = NULL;
}

/* All before a place has been told. */
static void
advance(Reader *reader, FeedPlace place)
{
	reader->next = position_max(reader->next, place.position);
	follower_advance(follower(reader), reader->next,
					 place.offset != 0 ? &place : NULL);
}

static bool
has_unread(const FollowerState *state, const FeedHead *head)
{
	return state->unread_end != 0 && state->unread.offset < head->end.offset;
}

/* Pass the changes that concern no watch; a compaction may have taken them. */
static void
skip_quiet(Reader *reader, const FollowerState *state, const FeedHead *head)
{
	if (state->nfresh > 0 || position_precedes(reader->next, state->since))
		return;
	if (has_unread(state, head) &&
		position_precedes(reader->next, head->end.position))
		advance(reader, (FeedPlace) {state->unread.position, 0});
	else
		advance(reader, head->end);
}

StorePosition
reader_skip_quiet(const Watch *watch, StorePosition from)
{
	FeedHead	head = feed_head();
	SharedWatch shared = registry_copy(watch->shared);

	if (shared.stage != WATCH_FOLLOWED ||
		position_precedes(from, position_max(shared.start, shared.quiet_from)))
		return from;
	return position_max(from, head.end.position);
}

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 */

/* Go back for a new watch.  The others keep their positions. */
static void
go_back(Reader *reader, StorePosition position)
{
	dlist_iter	iter;

	dlist_foreach(iter, &reader->watches)
	{
		Watch	   *watch = dlist_container(Watch, link, iter.cur);

		watch->next = reader_position(reader, watch);
	}
	reader->next = position;
	follower_advance(follower(reader), position, NULL);
}

bool
reader_add(Reader *reader, Watch *watch, const WatchSpec *spec,
		   const WatchOrder *order)
{
	FeedHead	head = feed_head();
	FollowerState state = follower_state(follower(reader));
	const WatchNode *shared;

	if (reader_is_empty(reader))
		follower_advance(follower(reader), reader->next, &head.end);
	else if (history_is_same(head.history, feed_head().history))
		skip_quiet(reader, &state, &head);

	watch->shared = registry_add(reader->kind, spec, order, watch);
	if (watch->shared == NULL)
		return false;
	watch->next = watch->shared->start;
	watch->is_counted = order->queue != NULL;
	shared = &watch->shared->node;
	range_node_set(&watch->node.range, shared->range.key, shared->range.key_len,
				   shared->range.end, shared->range.end_len);
	watch->node.kinds = shared->kinds;
	watch->node.value = shared->value;
	watch->node.prev_value = shared->prev_value;

	drop_records(reader);		/* they lack its events */
	reader->is_current = false;
	if (reader_is_empty(reader) || position_precedes(watch->next, reader->next))
		go_back(reader, watch->next);
	dlist_push_tail(&reader->watches, &watch->link);
	range_index_insert(&reader->index, &watch->node.range);
	return true;
}

void
reader_remove(Reader *reader, Watch *watch)
{
	range_index_delete(&reader->index, &watch->node.range);
	dlist_delete(&watch->link);
	registry_remove(watch->shared);
	watch->shared = NULL;
	if (reader_is_empty(reader))
	{
		drop_records(reader);
		reader->failing_since = reader->retry_at = 0;
	}
}

void
reader_remove_all(Reader *reader)
{
	while (!reader_is_empty(reader))
		reader_remove(reader,
					  dlist_head_element(Watch, link, &reader->watches));
}

static void
tell_alerts(Reader *reader)
{
	CursorStatus why;
	Watch	   *watch;

	while ((watch = registry_take_alert(follower(reader), &why)) != NULL)
		reader->listener->alert(watch, why, feed_head().compacted);
}

/*
 * The history before a position cannot be had.  Ends the watches that may have
 * events there, and goes on with the others.
 */
static void
lose_history(Reader *reader, StorePosition until, CursorStatus why,
			 int64 compacted)
{
	List	   *lost = NIL;
	dlist_iter	iter;
	ListCell   *lc;

	dlist_foreach(iter, &reader->watches)
	{
		Watch	   *watch = dlist_container(Watch, link, iter.cur);

		watch->next = reader_skip_quiet(watch, reader_position(reader, watch));
		if (position_precedes(watch->next, until))
			lost = lappend(lost, watch);
	}
	advance(reader, (FeedPlace) {until, 0});
	foreach(lc, lost)
		reader->listener->alert(lfirst(lc), why, compacted);
	list_free(lost);
}

/* ----------------------------------------------------------------
 *	Reading the history
 * ----------------------------------------------------------------
 */

/* StoreChangeReader.want */
static StoreWant
want_change(const char *key, uint32 key_len, void *arg)
{
	StoreWant	want = STORE_SKIP;

	range_index_search(&((HistoryRead *) arg)->reader->index, key, key_len,
					   watch_node_wants, &want);
	return want;
}

static bool
add_record(HistoryRead *read, const Mvccpb__Event *event, int64 sub)
{
	Reader	   *reader = read->reader;

	if (!position_precedes((StorePosition) {event->kv->mod_revision, sub},
						   read->limit))
		return false;
	record_append(&reader->records, event, sub, reader->listener->needs_values);
	return true;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	HistoryRead *read = arg;

	return read->reader->records.len < PART_BYTES &&
		add_record(read, event, sub);
}

/* StoreChangeReader.enough */
static bool
time_is_up(void *arg)
{
	return clock_now() >= ((HistoryRead *) arg)->deadline;
}

static void
read_store(HistoryRead *read)
{
	static const StoreChangeReader reader = {want_change, take_event,
	time_is_up};
	Relation	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	WatchSource source;

	if (tree == NULL)
		return;
	if (member_store_is_formatted(tree))
	{
		watch_source_look(&source, tree);

		/* of another history the notifier will tell */
		read->is_done = history_is_same(source.history, read->head->history) &&
			source.revision >= read->position.revision;
	}
	if (read->is_done)
	{
		source.revision = Min(source.revision, read->limit.revision);
		read->deadline = clock_plus_ms(clock_now(), SLICE_MS);
		if (source.read(&source, &read->reader->index, &read->position, &reader,
						read) == STORE_COMPACTED)
			read->compacted = source.compacted;
	}
	relation_close(tree, AccessShareLock);
}

static void
read_member(HistoryRead *read)
{
	Reader	   *reader = read->reader;
	const Quorum__PullResponse *page;
	WatchSource source;
	List	   *ranges = NIL;
	dlist_iter	iter;

	page = relay_read(&source, reader->index.version, NIL, read->position, 0);
	if (page->unknown_ranges)
	{
		dlist_foreach(iter, &reader->watches)
			ranges = lappend(ranges,
							 relay_range(&dlist_container(Watch, link,
														  iter.cur)->node));
		page = relay_read(&source, reader->index.version, ranges,
						  read->position, 0);
	}
	if (page->unknown_ranges || source.revision < read->position.revision ||
		(!proxy_loopback &&
		 !history_is_same(source.history, read->head->history)))
		return;
	if (page->error == STORE_COMPACTED)
		read->compacted = source.compacted;
	else if (page->error != STORE_OK)
		return;					/* the notifier will find the denied watch */
	else
	{
		for (size_t i = 0; i < page->n_events; i++)
			(void) add_record(read, page->events[i]->event,
							  page->events[i]->sub);
		read->position = (StorePosition) {page->next_revision, page->next_sub};
	}
	read->is_done = true;
}

static void
read_source(HistoryRead *read)
{
	FAULT_POINT("reader_history");
	if (proxy_is_on())
		read_member(read);
	else
		read_store(read);
}

/* Between two statements an error must reach neither the client nor its end. */
static void
read_in_transaction(HistoryRead *read)
{
	MemoryContext context = CurrentMemoryContext;
	bool		exit_on_error = ExitOnAnyError;
	uint32		holdoff = InterruptHoldoffCount;
	uint32		cancel_holdoff = QueryCancelHoldoffCount;

	ExitOnAnyError = false;
	PG_TRY();
	{
		StartTransactionCommand();
		read_source(read);
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		AbortCurrentTransaction();
		InterruptHoldoffCount = holdoff;
		QueryCancelHoldoffCount = cancel_holdoff;
		if (read->reader->failing_since == 0)
			ereport(LOG_SERVER_ONLY,
					(errmsg("could not read the history for the watches of this session: %s",
							error->message)));
		read->reader->retry_at = clock_plus_ms(clock_now(), FAILED_MS);
		read->is_done = false;
	}
	PG_END_TRY();
	ExitOnAnyError = exit_on_error;
	MemoryContextSwitchTo(context);
}

static long
fill_from_history(Reader *reader, const FeedHead *head, StorePosition limit)
{
	HistoryRead read = {.reader = reader, .head = head, .limit = limit,
	.position = reader->next};
	ClockTime	now = clock_now();

	if (now < reader->retry_at)
		return Max(clock_ms_between(now, reader->retry_at), 1);
	begin_records(reader);
	if (IsTransactionState())
		read_source(&read);
	else
		read_in_transaction(&read);

	/* a wait in there may have taken the wake-up of another reader */
	SetLatch(MyLatch);

	if (!read.is_done)
	{
		drop_records(reader);
		reader->retry_at = Max(reader->retry_at, clock_plus_ms(now, PAUSE_MS));
		if (reader->failing_since == 0)
			reader->failing_since = now;
		if (!clock_exceeds(reader->failing_since, now, PATIENCE_MS))
			return PAUSE_MS;
		reader->failing_since = 0;
		lose_history(reader, limit, CURSOR_UNREADABLE, head->compacted);
		return READ_AGAIN;
	}
	reader->failing_since = reader->retry_at = 0;
	reader->skips_feed = false;
	reader->until = (FeedPlace) {position_min(read.position, limit), 0};

	/* back to the feed, though steady writes have moved its head meanwhile */
	if (!position_precedes(reader->until.position, head->end.position))
		reader->until = head->end;

	/* what was read before a compaction is told first */
	if (read.compacted != 0 && reader->records.len == 0)
	{
		drop_records(reader);
		advance(reader, reader->until);
		lose_history(reader,
					 position_min((StorePosition) {read.compacted, 0}, limit),
					 CURSOR_COMPACTED, read.compacted);
	}
	return READ_AGAIN;
}

/* ----------------------------------------------------------------
 *	Reading the feed
 * ----------------------------------------------------------------
 */

/* Returns false if the feed no longer has the events. */
static bool
fill_from_feed(Reader *reader, const FollowerState *state, const FeedHead *head)
{
	StringInfo	records = &reader->records;
	uint64		first = state->unread.offset;
	Size		unread = Min(state->unread_end, head->end.offset) - first;
	Size		len = Min(unread, PART_BYTES);
	Change		change;

	if (reader->skips_feed || !feed_has(first))
		return false;
	begin_records(reader);
	enlargeStringInfo(records, (int) len);
	if (!feed_read(first, records->data, len))
	{
		drop_records(reader);
		return false;
	}
	records->len = (int) len;
	reader->until = head->end;
	if (len == unread)
		return true;

	/* the part ends with its last complete record */
	records->len = 0;
	for (Size n; (n = record_read(records->data + records->len,
								  len - records->len, &change)) > 0;)
	{
		records->len += (int) n;
		reader->until = (FeedPlace) {position_after(change.position),
		first + records->len};
	}
	return true;
}

/* Reads the next part, if there is one. */
static long
fill(Reader *reader, const FollowerState *state, const FeedHead *head)
{
	StorePosition limit = head->end.position;

	skip_quiet(reader, state, head);
	if (!position_precedes(reader->next, limit))
		return READ_WHEN_WOKEN;
	reader->read_at = clock_now();
	if (position_precedes(reader->next, state->since))
		limit = position_min(limit, state->since);
	else if (fill_from_feed(reader, state, head))
		return READ_AGAIN;

	/* while the relay reaches no member, a try would only delay statements */
	if (proxy_is_on() &&
		clock_exceeds(head->published_at, reader->read_at, RELAY_SILENT_MS))
		return PAUSE_MS;
	return fill_from_history(reader, head, limit);
}

/* ----------------------------------------------------------------
 *	Telling
 * ----------------------------------------------------------------
 */

/* Must the event wait for the rows that are being committed with it? */
static bool
awaits_rows(Telling *telling)
{
	int64		revision = telling->change.position.revision;
	const OpenCommit *commit;

	if (telling->commits == NIL)
		return false;
	commit = open_commit_of(telling->commits, revision, revision);
	if (commit == NULL)
		return false;

	/* a commit that hangs must not keep a thousand sessions busy */
	telling->wait_ms = Min(1 + clock_ms_between(commit->began, clock_now()) / 8,
						   PAUSE_MS);
	return true;
}

/* RangeIndexHit */
static bool
tell_watch(RangeNode *node, void *arg)
{
	Telling    *telling = arg;
	Reader	   *reader = telling->reader;
	const Change *change = &telling->change;
	Watch	   *watch = (Watch *) node;

	if ((watch->node.kinds & watch_kind_of(&change->event)) == 0 ||
		position_precedes(change->position, watch->next))
		return true;
	if (watch->is_counted)
		registry_count(watch->shared, change);
	else if (reader->listener->needs_values &&
			 change_lacks_value(change, watch->node.prev_value))
		telling->is_stopped = reader->skips_feed = true;
	else
		telling->is_stopped = awaits_rows(telling) ||
			!reader->listener->event(watch, change);
	if (!telling->is_stopped)
		watch->next = position_after(change->position);
	return !telling->is_stopped;
}

static long
tell_records(Reader *reader)
{
	StringInfo	records = &reader->records;
	Telling		telling = {.reader = reader, .wait_ms = READ_AGAIN};
	const Change *change = &telling.change;

	telling.commits = open_commits(reader->read_at);
	while (records->cursor < records->len && !telling.is_stopped)
	{
		Size		len = record_read(records->data + records->cursor,
									  records->len - records->cursor,
									  &telling.change);

		if (!position_precedes(change->position, reader->next))
		{
			reader->next = change->position;
			range_index_search(&reader->index,
							   (const char *) change->kv.key.data,
							   (uint32) change->kv.key.len, tell_watch,
							   &telling);
		}
		if (!telling.is_stopped)
			records->cursor += (int) len;
	}
	list_free_deep(telling.commits);
	if (!telling.is_stopped || reader->skips_feed)
		drop_records(reader);
	if (!telling.is_stopped)
		advance(reader, reader->until);
	return telling.wait_ms;
}

static long
read_part(Reader *reader)
{
	FeedHead	head;
	FollowerState state;
	long		wait_ms;

	follower_await(follower(reader));
	head = feed_head();
	state = follower_state(follower(reader));
	if (state.is_alerted)
	{
		tell_alerts(reader);
		return READ_AGAIN;
	}
	if (reader_is_empty(reader) || state.nfresh > 0)
		return READ_WHEN_WOKEN;

	if (reader_has_records(reader))
		return tell_records(reader);

	/* a watch of a new history may have been taken up between the two looks */
	if (!history_is_same(head.history, feed_head().history))
		return READ_AGAIN;
	wait_ms = fill(reader, &state, &head);
	reader->is_current = wait_ms == READ_WHEN_WOKEN &&
		!position_precedes(reader->next, state.since);
	return wait_ms;
}

long
reader_read(Reader *reader)
{
	long		wait_ms;

	reader->is_current = false;
	wait_ms = read_part(reader);
	InvalidateCatalogSnapshot();
	return wait_ms;
}
