/*-------------------------------------------------------------------------
 *
 * ancestry.h
 *	  The record of the clusters from which this one was recovered.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/ancestry.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_ANCESTRY_H
#define PGQ_MEMBER_LINEAGE_ANCESTRY_H

#include "utils/relcache.h"

#include "member/shmem/status.h"
#include "peer.pb-c.h"

/* The id of the member record that contains the ancestry */
#define LINEAGE_RECORD			PG_UINT64_MAX

#define ANCESTORS_MAX			16

/*
 * All results are in the current memory context.  The functions that take the
 * store raise an error if it is damaged, and may be called by any process.
 */

/* The stored ancestors, the latest first; none if it was never recovered */
extern Quorum__Lineage *ancestry_read(Relation tree);

/*
 * The uid and the key by which descendants will know this cluster.  NULL if it
 * has no secret yet.
 */
extern Quorum__Ancestor *ancestry_own(Relation tree);

/* The id of the member that left this cluster to found the next; 0: none */
extern uint64 ancestry_founder(const Quorum__Ancestor *ancestor);

/* Set the fields voters, recoveries and revision from this cluster's store */
extern void ancestry_describe(Relation tree, Relative *cluster);

/*
 * The record of the ancestors with the present cluster added.  For the raft
 * worker, which stores it when it founds a new cluster from its data.
 */
extern Quorum__Member *ancestry_extend(void);

#endif							/* PGQ_MEMBER_LINEAGE_ANCESTRY_H */
