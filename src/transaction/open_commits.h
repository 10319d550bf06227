/*-------------------------------------------------------------------------
 *
 * open_commits.h
 *	  The revisions of transactions whose rows are not visible yet.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/open_commits.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_OPEN_COMMITS_H
#define PGQ_OPEN_COMMITS_H

#include "nodes/pg_list.h"

#include "util/clock.h"

/* Time in ms that most commits need, and that a renewal can spare */
#define OPEN_COMMIT_BRIEF_MS	10

/* A transaction of this server that is committing both rows and keys */
typedef struct OpenCommit
{
	ClockTime	began;

	/* Its keys have a revision above "after", and not above "until" */
	int64		after;
	int64		until;
} OpenCommit;

/* For the shared memory hooks */
extern Size open_commits_shmem_size(void);
extern void open_commits_shmem_init(void);

/* This transaction is about to send its keys.  It is open until it ends. */
extern void open_commit_begin(void);

/*
 * The cluster has executed them, at revisions above "after" and up to "until".
 * Both are 0 if these are not known, or nothing has changed.  Does nothing
 * without open_commit_begin().
 */
extern void open_commit_applied(int64 after, int64 until);

/* A linearizable read that began at this time has returned this revision. */
extern void open_commits_note_read(int64 revision, ClockTime began);

/* Any read has returned this revision; the last one that was noted, or 0 */
extern void open_commits_note_revision(int64 revision);
extern int64 open_commits_last_revision(void);

/*
 * A new list of the OpenCommits of this database, also of those that have
 * ended, whose revisions are known and whose rows the transaction's snapshot
 * does not show.  For a "complete" list it waits for the keys that are on their
 * way, and raises 40001 if the snapshot is older than what is remembered.
 */
extern List *unseen_commits(bool complete);

/* A new list of the OpenCommits that began by this time; usually NIL */
extern List *open_commits(ClockTime began_by);

/* One of such a list that may have a revision from first to last, or NULL */
extern const OpenCommit *open_commit_of(const List *commits, int64 first,
										int64 last);

/* Sleep for the time between two looks at the open commits. */
extern void open_commits_pause(void);

#endif							/* PGQ_OPEN_COMMITS_H */
