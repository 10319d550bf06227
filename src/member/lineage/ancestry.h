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

/* All results are in the current memory context.  For any process. */

/* It has no ancestors if the cluster was never recovered */
extern Quorum__Lineage *ancestry_read(Relation tree);

/* This cluster's uid and key; NULL if it has no secret yet */
extern Quorum__Ancestor *ancestry_own(Relation tree);

/* The id of the member that left this cluster to found the next; 0: none */
extern uint64 ancestry_founder(const Quorum__Ancestor *ancestor);

/* Set what the store knows of this cluster: voters, recoveries, revision */
extern void ancestry_describe(Relation tree, Relative *cluster);

/* For the raft worker: the record of the cluster that it is founding */
extern Quorum__Member *ancestry_extend(void);

#endif							/* PGQ_MEMBER_LINEAGE_ANCESTRY_H */
