/*-------------------------------------------------------------------------
 *
 * supersede.h
 *	  Stopping a member whose cluster was recovered without it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/supersede.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_SUPERSEDE_H
#define PGQ_MEMBER_LINEAGE_SUPERSEDE_H

/* At each tick of a member that takes part.  True: it may campaign. */
extern bool supersede_tick(void);

#endif							/* PGQ_MEMBER_LINEAGE_SUPERSEDE_H */
