/*-------------------------------------------------------------------------
 *
 * meta.h
 *	  Revisions, alarms and members, for readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/meta.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_META_H
#define PGQ_STORE_META_H

#include "store/store.h"

/*
 * reader: has store_format() or store_install_finish() completed in this
 * relation?
 */
extern bool store_is_formatted(Relation tree);

/*
 * The published meta: applied index and term, revision, compacted revision and
 * so on.  The result is palloc'd.  Free it with
 * quorum__store_meta__free_unpacked(meta, NULL), or leave it to the memory
 * context.
 */
extern Quorum__StoreMeta *store_read_meta(Relation tree);

/*
 * This number changes when the whole store is replaced by another one or
 * emptied.  A process that reads in several calls must compare it: revisions
 * can then be missing even if they were not compacted.
 */
extern uint32 store_generation(Relation tree);

/* The published revision and the compacted revision (-1: none) */
extern void store_read_revisions(Relation tree, int64 *revision,
								 int64 *compacted);

/*
 * Alarms in a meta; kind is an Etcdserverpb__AlarmType.  While CORRUPT is
 * active, store_range(), store_get() and store_read_txn() return
 * STORE_CORRUPT.
 */
extern bool store_alarm_active(const Quorum__StoreMeta *meta, int kind);
extern bool store_alarm_raised(const Quorum__StoreMeta *meta, uint64 member,
							   int kind);

/* Members and configuration */
extern List *store_read_members(Relation tree); /* of Quorum__Member *, by id */

/* The same, with what is kept of removed members */
extern List *store_read_member_records(Relation tree);

/*
 * The record of a member, also if the member was removed; NULL if there never
 * was one
 */
extern Quorum__Member *store_find_member(Relation tree, uint64 id);

/*
 * The member that this change request removed or last changed; NULL if there
 * is none
 */
extern Quorum__Member *store_find_member_change(Relation tree, uint64 change);

#endif							/* PGQ_STORE_META_H */
