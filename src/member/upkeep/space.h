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

#endif							/* PGQ_MEMBER_SPACE_H */
