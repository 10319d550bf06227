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

/*
 * A number that identifies the present damage of all other members; 0 if they
 * are sound.  A member that has verified all its own pages reports this number,
 * so that its scan counts for no damage that is found later.
 */
extern uint64 repair_peer_damage_id(void);

/*
 * At each tick of the raft worker.  The leader decides which peers may be
 * repaired.  A member whose damage has gone starts over without its handicap.
 */
extern void repair_tick(void);

/*
 * Is this member to give up its id and join its cluster again now?  If so, this
 * is logged, and the caller must do it.
 */
extern bool repair_is_due(void);

#endif							/* PGQ_MEMBER_REPAIR_H */
