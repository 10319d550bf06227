/*-------------------------------------------------------------------------
 *
 * vacancy.h
 *	  Asking whether a new member is awaited in the place of this one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/vacancy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_VACANCY_H
#define PGQ_MEMBER_VACANCY_H

/*
 * Ask the other members if that is due, and tell the launcher when a leader says
 * yes.  For the raft worker, in each turn.
 */
extern void vacancy_poll(void);

/* Close the connections; vacancy_poll() asks again later */
extern void vacancy_hang_up(void);

#endif							/* PGQ_MEMBER_VACANCY_H */
