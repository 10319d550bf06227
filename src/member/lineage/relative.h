/*-------------------------------------------------------------------------
 *
 * relative.h
 *	  A cluster that shares a past with this one.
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

/* Has the cluster a leader, or is it only between two? */
extern bool relative_works(const Roll *roll, bool never_led);

/* Should b join a, and not a join b?  All members of both say the same. */
extern bool relative_precedes(const Relative *a, const Relative *b);

/* NULL is the message for no relative.  A message points into the struct. */
extern Quorum__Relative *relative_encode(Relative *relative);
extern void relative_decode(const Quorum__Relative *message,
							Relative *relative);

#endif							/* PGQ_MEMBER_LINEAGE_RELATIVE_H */
