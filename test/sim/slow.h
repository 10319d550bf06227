/*-------------------------------------------------------------------------
 *
 * slow.h
 *	  Slow runs: their operator, and its stories.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_SLOW_H
#define PGQ_SIM_SLOW_H

#include "sim.h"

/* ---------- slow.c ---------- */

/* The operator's process; it sets the bool at arg when it is done */
extern void slow_main(void *arg);

/* Wait until these members are connected, and have all that their leader has */
extern void slow_settle(ServerSet set);

/* The same for all, and then demand the usual, with a holder at each */
extern void slow_begin_story(void);

/* Wait for progress_leader(); the demands say how long that may take */
extern SimServer *slow_await_leader(void);

/* One of a set, which must not be empty */
extern SimServer *slow_choose(ServerSet set);

/* A largest minority, from this set */
extern ServerSet slow_choose_minority(ServerSet set);

/* Crash a server if it is up.  It stays down until it is started. */
extern void slow_stop(SimServer *server);

/* To the end of the story, these disks hang and work in turns, all together */
extern void slow_flicker(ServerSet set, ClockTime hang, ClockTime rest);

/* The same for a pause of this server, without a rest */
extern void slow_freeze(SimServer *server);

/* ---------- slow_members.c ---------- */

extern void story_of_minority(void);
extern void story_of_slow_cluster(void);
extern void story_of_stall(void);

/* ---------- slow_followers.c ---------- */

extern void story_of_catching_up(void);
extern void story_of_falling_behind(void);

/* ---------- slow_leaders.c ---------- */

extern void story_of_restless_leaders(void);
extern void story_of_crashes(void);
extern void story_of_firewalls(void);

/* ---------- slow_links.c ---------- */

extern void story_of_proxies(void);
extern void story_of_half_connections(void);

/* ---------- slow_neighbours.c ---------- */

extern void story_of_greed(void);

#endif							/* PGQ_SIM_SLOW_H */
