/*-------------------------------------------------------------------------
 *
 * standing.h
 *	  How each member does, for the judge.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/standing.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STANDING_H
#define PGQ_MEMBER_STANDING_H

#include "member/links/peers.h"

/* What this member's own links and consensus core show of a peer */
extern Standing standing_seen(Peer *peer);

/* The same, but a slow member is silent whenever its answers are late */
extern Standing standing_by_answers(Peer *peer);

/* The same, unless a leader has told better.  NULL is this member. */
extern Standing standing_of(Peer *peer);

/* All members, in the current memory context.  In a turn. */
extern Roll *standing_roll(void);

/* Add a member to a roll, which then points into both.  In any process. */
extern void standing_enroll(Roll *roll, const Quorum__Member *record,
							const MemberReport *report, Contact contact);

#endif							/* PGQ_MEMBER_STANDING_H */
