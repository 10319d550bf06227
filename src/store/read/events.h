/*-------------------------------------------------------------------------
 *
 * events.h
 *	  The changes after a revision, for readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/events.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_EVENTS_H
#define PGQ_STORE_EVENTS_H

#include "store/store.h"

/*
 * Report the events of the keys in [key, range_end) with after < mod_revision
 * <= until, in the order of revisions.  until 0 means the current revision.
 * The range follows etcd's conventions; key_len 0 with range_end "\0" means
 * all keys.
 *
 * Returns STORE_COMPACTED if after + 1 is below the compacted revision.  As in
 * etcd, the events of the compacted revision itself are still available, older
 * ones are not.
 *
 * prev_kv is set only if want_prev is true, and is NULL if the previous
 * version is compacted or does not exist.
 *
 * The function stops after max_events events (0: no limit), but always reports
 * all events of a revision together.  *next_after is set to the last revision
 * that was reported completely.
 */
typedef bool (*StoreEventVisit) (const Mvccpb__Event *event, void *arg);
extern StoreError store_events(Relation tree, const StoreCaller *caller,
							   const char *key, uint32 key_len,
							   const char *range_end, uint32 range_end_len,
							   int64 after, int64 until, bool want_prev,
							   int64 max_events,
							   StoreEventVisit visit, void *arg,
							   int64 *next_after);

/*
 * The same for callers that read in slices.  A slice may end after any event,
 * also within a revision, since one revision can contain as many changes as
 * the store has keys.  Reading begins with the change at *position.
 * On return *position is the next change to read, or (until + 1, 0) if
 * everything up to until has been reported.  The caller must check permissions
 * itself.
 */
typedef enum StoreWant
{
	STORE_SKIP,
	STORE_EVENT,
	STORE_EVENT_WITH_PREV
} StoreWant;

typedef struct StoreChangeReader
{
	/* Is an event for this key wanted?  Called before the event is read. */
	StoreWant	(*want) (const char *key, uint32 key_len, void *arg);

	/*
	 * Receives an event.  Returns false to stop before this event; the next
	 * call then begins with it.
	 */
	bool		(*visit) (const Mvccpb__Event *event, int64 sub, void *arg);

	/*
	 * Returns true to stop here.  Called from time to time, also while there
	 * is nothing to report.  May be NULL.
	 */
	bool		(*enough) (void *arg);
} StoreChangeReader;

extern StoreError store_changes(Relation tree, const char *key, uint32 key_len,
								const char *range_end, uint32 range_end_len,
								StorePosition *position, int64 until,
								const StoreChangeReader *reader, void *arg);

#endif							/* PGQ_STORE_EVENTS_H */
