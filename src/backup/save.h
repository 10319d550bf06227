/*-------------------------------------------------------------------------
 *
 * save.h
 *	  Writes the store as a snapshot file of etcd.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/save.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_SAVE_H
#define PGQ_BACKUP_SAVE_H

#include "utils/relcache.h"

/* Receives the bytes of the file, in their order */
typedef void (*SaveOutput) (const void *bytes, size_t len, void *arg);

typedef struct Save Save;

/*
 * Begin a snapshot of the published state, in a memory context of its own below
 * the current one.  It needs all versions of this state until it ends, so the
 * caller must prevent their removal (store_hold_exports() or
 * member_hold_history()).
 */
extern Save *save_begin(Relation tree, bool with_logins, SaveOutput output,
						void *arg);

/*
 * Continue for about usec microseconds.  The relation may be closed and opened
 * again between calls, also in another transaction.  Returns true at the end.
 */
extern bool save_step(Save *save, Relation tree, int64 usec);

/*
 * Size of the file in bytes; 0 if it is not known yet.  It is known before the
 * first byte is output.
 */
extern uint64 save_size(const Save *save);

/* Free everything.  Deleting the parent memory context does the same. */
extern void save_end(Save *save);

#endif							/* PGQ_BACKUP_SAVE_H */
