/*-------------------------------------------------------------------------
 *
 * space.h
 *	  Monitoring the size of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/space.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SPACE_H
#define PGQ_MEMBER_SPACE_H

extern struct Space *space_create(void);
extern void space_watch_store(void);	/* in a turn */

/*
 * The size in bytes that the store can reach on this member.  0 if that
 * is not known yet.  in_use and unused are the bytes of the store's file
 * in pages that are in use and in free ones.
 */
extern uint64 space_size_limit(uint64 in_use, uint64 unused);

#endif							/* PGQ_MEMBER_SPACE_H */
