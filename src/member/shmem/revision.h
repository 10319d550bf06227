/*-------------------------------------------------------------------------
 *
 * revision.h
 *	  The revision that readers of this member see, and waiting for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/revision.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REVISION_H
#define PGQ_MEMBER_REVISION_H

#include "storage/spin.h"

#include "lockfree/gauge.h"
#include "lockfree/parking.h"
#include "store/mvcc/key_groups.h"

/* Workers that wait for other events too */
typedef enum RevisionListener
{
	LISTENER_NOTIFIER,
	LISTENER_GATEWAY,
	REVISION_LISTENERS
} RevisionListener;

/* In shared memory; private to revision.c */
typedef struct RevisionState
{
	Parking		parking;
	slock_t		mutex;			/* for the rest */
	Gauge		published;
	int64		changed[KEY_GROUPS];	/* when a key of it last changed */
	int			sleepers;		/* sessions that are parked, or about to be */
	int			listeners[REVISION_LISTENERS];	/* process number, or -1 */
} RevisionState;

extern void revision_init(RevisionState *state);

/*
 * The newest revision that is visible to readers of this member's store; 0
 * while there is no store, or an empty one that waits for its contents
 */
extern int64 member_published_revision(void);

/*
 * For the raft worker: make a new revision known, and wake who waits for it.
 * Since the last call, only keys of these groups have changed.
 */
extern void publish_revision(int64 revision, KeyGroups changed);
extern bool revision_is_awaited(void);

/*
 * Wait until the published revision is greater than after, or until timeout_ms
 * has passed (-1: no limit); returns the published revision.  Processes
 * interrupts, and holds no snapshot.
 *
 * This wait and the next one also end within a second if the member is
 * quarantined.  Call member_refuse_quarantined() before waiting again.
 */
extern int64 member_wait_revision(int64 after, int timeout_ms);

/*
 * Wait until a key of these groups may have changed after revision *seen, or
 * until timeout_ms has passed.  Sets *seen to a revision up to which none has.
 * *rest_ms is 0 at first.
 */
extern void member_wait_change(int64 *seen, KeyGroups groups, int timeout_ms,
							   int *rest_ms);

/*
 * The next change of the published revision sets the latch of this process,
 * once. Check the revision after this call, and then wait for the latch.
 */
extern void member_listen(RevisionListener listener);

/*
 * The published revision if no key of these groups has changed since revision
 * seen, and otherwise seen.  Does not read the store.
 */
extern int64 member_skip_unchanged(int64 seen, KeyGroups groups);

#endif							/* PGQ_MEMBER_REVISION_H */
