/*-------------------------------------------------------------------------
 *
 * autocompact.h
 *	  Automatic compaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/autocompact.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_AUTOCOMPACT_H
#define PGQ_MEMBER_AUTOCOMPACT_H

extern void autocompact_tick(void); /* in a turn */

#endif							/* PGQ_MEMBER_AUTOCOMPACT_H */
