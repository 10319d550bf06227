/*-------------------------------------------------------------------------
 *
 * relative.h
 *	  A cluster that shares an ancestor with this one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/relative.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_RELATIVE_H
#define PGQ_MEMBER_LINEAGE_RELATIVE_H

#include "judge/judge.h"
#include "member/shmem/status.h"
#include "peer.pb-c.h"

/*
 * Does the cluster with these members have a leader, or is it merely between two?
 * never_led says that no leader was known since the start; then a majority that
 * answers is not enough.
 */
extern bool relative_works(const Roll *roll, bool never_led);

/*
 * Should a go on, and the members of b join it?  The members of both come to
 * the same answer.  A uid of 0 comes last.
 */
extern bool relative_precedes(const Relative *a, const Relative *b);

/* A palloc'd message that points into the struct; NULL if the uid is 0 */
extern Quorum__Relative *relative_encode(Relative *relative);

/* The reverse.  NULL, or an invalid message, gives a struct of zeros. */
extern void relative_decode(const Quorum__Relative *message, Relative *relative);

#endif							/* PGQ_MEMBER_LINEAGE_RELATIVE_H */
