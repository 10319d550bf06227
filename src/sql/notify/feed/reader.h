/*-------------------------------------------------------------------------
 *
 * reader.h
 *	  A reader: some watches of this process, and its position in the history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/reader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_READER_H
#define PGQ_FEED_READER_H

#include "sql/notify/feed/record.h"
#include "sql/notify/feed/registry.h"

/* Results of reader_read(), beside a number of milliseconds */
#define READ_AGAIN				0
#define READ_WHEN_WOKEN			(-1)

/* Users embed it in a struct of their own. */
typedef struct Watch
{
	WatchNode	node;			/* must be first */
	dlist_node	link;
	SharedWatch *shared;
	StorePosition next;			/* counts if it is after the reader's */
	bool		is_counted;
} Watch;

typedef struct ReaderListener
{
	/*
	 * Takes an event, or returns false to get it again at the next read. Must
	 * not add or remove a watch.
	 */
	bool		(*event) (Watch *watch, const Change *change);

	/*
	 * The watch cannot go on, or see registry_take_alert().  The listener
	 * removes it; only after CURSOR_OK and after a halt it may keep it.
	 */
	void		(*alert) (Watch *watch, CursorStatus why, int64 compacted);

	bool		needs_values;	/* it cannot do with one that was left out */
} ReaderListener;

typedef struct Reader
{
	FollowerKind kind;
	const ReaderListener *listener;

	/* The rest is zero at first, and private */
	dlist_head	watches;
	RangeIndex	index;
	StorePosition next;			/* all before it has been told */
	bool		is_current;
	bool		skips_feed;		/* since that lacks the next value */
	ClockTime	failing_since;	/* 0 unless the history cannot be read */
	ClockTime	retry_at;

	/* What was read but not told; with that, it has all before "until" */
	StringInfoData records;
	FeedPlace	until;			/* offset 0: that is no place in the feed */
	ClockTime	read_at;
} Reader;

/* See registry_add(), whose NULL is false here */
extern bool reader_add(Reader *reader, Watch *watch, const WatchSpec *spec,
					   const WatchOrder *order);
extern void reader_remove(Reader *reader, Watch *watch);
extern void reader_remove_all(Reader *reader);

static inline bool
reader_is_empty(const Reader *reader)
{
	return reader->index.root == NULL;
}

/*
 * Takes one step, and returns when to call again.  A step either fetches some
 * events, or tells them to the listener, in the order of the history.  Outside
 * of a transaction it raises no error of its own; within one, it leaves no lock
 * and no snapshot.
 */
extern long reader_read(Reader *reader);

/* Will the next step tell events? */
static inline bool
reader_has_records(const Reader *reader)
{
	return reader->records.data != NULL;
}

/* Did the last step find that all published events have been told? */
static inline bool
reader_is_current(const Reader *reader)
{
	return reader->is_current;
}

static inline StorePosition
reader_position(const Reader *reader, const Watch *watch)
{
	return position_max(reader->next, watch->next);
}

/* A position, at least this one, before which the watch has no further event */
extern StorePosition reader_skip_quiet(const Watch *watch, StorePosition from);

#endif							/* PGQ_FEED_READER_H */
