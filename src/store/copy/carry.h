/*-------------------------------------------------------------------------
 *
 * carry.h
 *	  Takes the keys with a lease along when an import replaces the others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/carry.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_CARRY_H
#define PGQ_STORE_CARRY_H

#include "store/store_int.h"

/*
 * The current command has switched to the set of an import, and its next change
 * follows all of the copy's.  Put the keys that have a lease in the former set.
 */
extern void carry_leased_keys(Store *store, KeySet former);

#endif							/* PGQ_STORE_CARRY_H */
