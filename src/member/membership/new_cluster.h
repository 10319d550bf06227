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

/*
 * All functions are for the raft worker, in a turn.  A request is stored, and
 * each start then calls new_cluster_finish() until that has succeeded.
 */

/*
 * Request a cluster with new ids, for quorum.new_cluster(), and have the worker
 * start over.  Its revision will be higher by skip_revisions.
 */
extern void new_cluster_request(int64 skip_revisions);

/* Request a cluster that keeps the ids of this member and its cluster */
extern void new_cluster_request_with_same_ids(void);

/* Make the requested cluster.  There must be no consensus core yet. */
extern void new_cluster_finish(void);

#endif							/* PGQ_MEMBER_NEW_CLUSTER_H */
