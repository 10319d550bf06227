/*-------------------------------------------------------------------------
 *
 * priority.h
 *	  Lets the workers go before new sessions within the server's control group.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/priority.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PRIORITY_H
#define PGQ_MEMBER_PRIORITY_H

/* For the watchdog, each time it wakes */
extern void priority_look(void);

#endif							/* PGQ_MEMBER_PRIORITY_H */
