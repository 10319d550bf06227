/*-------------------------------------------------------------------------
 *
 * outpost.h
 *	  Relays for the watches of other databases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/outpost.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_OUTPOST_H
#define PGQ_NOTIFY_OUTPOST_H

#include "sql/notify/registry.h"

/* Is this a database that the notifier is not connected to? */
extern bool outpost_is_needed(void);

/*
 * Give a new watch of such a database to an outpost, and start that if it is
 * new.  Returns false if no worker is free.  The registry's lock must be held
 * exclusively since the slot was taken.
 */
extern bool outpost_assign(SharedWatch *watch);

/* In an outpost: connect to its database, and return its number */
extern uint64 outpost_connect(void);

/* End the process if the outpost has no watch left */
extern void outpost_end_if_idle(uint64 outpost);

#endif							/* PGQ_NOTIFY_OUTPOST_H */
