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
 * Both functions are for the raft worker, in a turn.
 */

/*
 * At the start: make the new cluster if there is a reason to.  had_data: the
 * member is not one that was created empty a moment ago.
 */
extern void new_cluster_start(bool had_data);

/* For quorum.new_cluster(): the worker starts over, and then makes it */
extern void new_cluster_request(int64 skip_revisions);

#endif							/* PGQ_MEMBER_NEW_CLUSTER_H */
