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

/*
 * Ask for this member's quarantine if a successor of its cluster has left it
 * behind.  Returns false while it must not campaign.  For the raft worker, at
 * each tick of a member that takes part.
 */
extern bool supersede_tick(void);

#endif							/* PGQ_MEMBER_LINEAGE_SUPERSEDE_H */
