/*-------------------------------------------------------------------------
 *
 * open_store.h
 *	  Opening the store for reading, from any process.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/open_store.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_OPEN_STORE_H
#define PGQ_MEMBER_OPEN_STORE_H

#include "utils/relcache.h"

/* Open quorum.mvcc with AccessShareLock; ERROR if there is no store yet */
extern Relation member_open_store(void);

/*
 * The same, but returns NULL if quorum.mvcc does not exist, and does not check
 * whether it is formatted
 */
extern Relation member_open_store_if_any(void);

/* The cluster that the store belongs to, also if no worker runs; 0: none */
extern uint64 member_stored_cluster_id(void);

/* Does quorum.mvcc contain a store yet?  Cheap enough for every read. */
extern bool member_store_is_formatted(Relation store);

/* False if known damage hides even its meta or its members */
extern bool member_store_is_readable(Relation store);

/*
 * Is this store still without the contents with which its cluster begins?  Then
 * no client may read it.
 */
extern bool member_awaits_contents(Relation store);

/* Does the cluster serve no client, because no second member has joined yet? */
extern bool member_awaits_second(Relation store);

/* Is it the empty store of an instance that joins? */
extern bool member_awaits_copy(Relation store);

#endif							/* PGQ_MEMBER_OPEN_STORE_H */
