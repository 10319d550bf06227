/*-------------------------------------------------------------------------
 *
 * session_places.h
 *	  The sessions' keys in queues, across a snapshot.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_places.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_PLACES_H
#define PGQ_MEMBER_SESSION_PLACES_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

/*
 * For the raft worker: list the places before a snapshot replaces the store,
 * and afterwards tell the sessions of those that it lacks.
 */
extern List *session_places_list(Relation store);
extern void session_places_check(Relation store, const List *places);

#endif							/* PGQ_MEMBER_SESSION_PLACES_H */
