/*-------------------------------------------------------------------------
 *
 * search.h
 *	  Looking for clusters that share an ancestor with this one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/search.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_SEARCH_H
#define PGQ_MEMBER_LINEAGE_SEARCH_H

#include "member/lineage/targets.h"

/*
 * All functions are for the raft worker, and none waits.
 */

/* At each tick, in a turn: begin the inquiries that are due */
extern void search_tick(void);

/* In each turn: send the inquiries that can be sent, and take their answers */
extern void search_poll(void);

/* Close the connections; the inquiries are repeated later */
extern void search_hang_up(void);

/*
 * Of the relatives that were found, the one that relative_precedes() puts first.
 * Its uid is 0 if there is none.  The relation is CONTACT_CERTIFICATE then if a
 * server may be a relative, but cannot be asked.
 */
extern const Relative *search_best_relative(void);

/* As reach_contact(), but for another cluster it gives the relation if known */
extern Contact search_contact(Peer *peer);

#endif							/* PGQ_MEMBER_LINEAGE_SEARCH_H */
