/*-------------------------------------------------------------------------
 *
 * repair.h
 *	  Deciding when a damaged member takes a fresh copy.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/repair.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REPAIR_H
#define PGQ_MEMBER_REPAIR_H

/* A number for the damage of all other members; 0 if they are sound */
extern uint64 repair_to_verify(void);

extern void repair_tick(void);

/* Is this member to join its cluster again now? */
extern bool repair_is_due(void);

#endif							/* PGQ_MEMBER_REPAIR_H */
