/*-------------------------------------------------------------------------
 *
 * new_cluster.h
 *	  Making a cluster of one member from this member's data.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/new_cluster.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_NEW_CLUSTER_H
#define PGQ_MEMBER_NEW_CLUSTER_H

#include "member/membership/revision_clock.h"

/*
 * A skip_revisions up to this is a count; thousands of them leave the revision
 * far from the greatest number.  A greater one is the revision to go to.
 */
#define MAX_SKIP_REVISIONS		REVISION_CLOCK_BASE

/*
 * All functions are for the raft worker, in a turn.  A request is stored, and
 * each start then calls new_cluster_finish() until that has succeeded.
 */

/*
 * Request a cluster with new ids, for quorum.new_cluster(), and have the worker
 * start over.  Its revision will rise as skip_revisions says.
 */
extern void new_cluster_request(int64 skip_revisions);

/* How many revisions the requested cluster skips, if its store has this one */
extern int64 new_cluster_revisions_to_skip(int64 revision);

/* Request a cluster that keeps the ids of this member and its cluster */
extern void new_cluster_request_with_same_ids(int64 skip_revisions);

/* Make the requested cluster.  There must be no consensus core yet. */
extern void new_cluster_finish(void);

#endif							/* PGQ_MEMBER_NEW_CLUSTER_H */
