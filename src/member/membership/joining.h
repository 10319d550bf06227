/*-------------------------------------------------------------------------
 *
 * joining.h
 *	  The side of an instance that asks to join a cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/joining.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_JOINING_H
#define PGQ_MEMBER_JOINING_H

#include "nodes/pg_list.h"

#include "peer.pb-c.h"

/*
 * For the raft worker, in a turn.
 */

/*
 * The members in the store, as a list of Quorum__Member *.  NIL if they cannot be
 * read, since quorum.rejoin() is also the cure for a damaged store.
 */
extern List *joining_old_members(void);

/* The instance begins to ask: say so in its status */
extern void joining_start(void);

/* Ask all peers to be taken in; repeated until joining_end() */
extern void joining_ask(void);

/* Become a full member.  The applied configuration must contain this instance. */
extern void joining_end(void);

/* While the old store is kept: whom to ask, as a list of Quorum__Member * */
extern List *joining_members_to_ask(void);

/*
 * While the old store is kept: a member has sent this batch to the new id.  Sets
 * worker->join_has_leader if that is a leader.
 */
extern void joining_take_batch(const Quorum__PeerBatch *batch);

/*
 * The leader has accepted an instance as a member that was added.  If that is
 * this one, store the ids, and have the worker start over with them.
 */
extern void joining_take_welcome(uint64 cluster_id,
								 const Quorum__Welcome *welcome);

/*
 * A member has refused to let this instance join.  It shows that, and goes on
 * asking, because the refusal may not be final.  detail may be NULL.
 */
extern void joining_not_admitted(const char *message, const char *detail);

/*
 * The member that this instance asks to replace is running.  The instance is
 * quarantined, or it would replace that member as soon as that is restarted.
 */
extern void joining_not_replaced(void);

#endif							/* PGQ_MEMBER_JOINING_H */
