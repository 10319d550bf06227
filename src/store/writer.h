/*-------------------------------------------------------------------------
 *
 * writer.h
 *	  The writer of the store: one for each instance, in the raft worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/writer.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_WRITER_H
#define PGQ_STORE_WRITER_H

#include "access/xlogdefs.h"

#include "store/mvcc/key_groups.h"
#include "store/store.h"

typedef struct Store Store;

/*
 * writer: make an empty store at revision 1, with this applied index, term and
 * configuration, and with these members.  origin may be NULL.
 */
extern void store_format(Relation tree, uint64 index, uint64 term,
						 const Quorum__Configuration *configuration,
						 Quorum__Member *const *members, int nmembers,
						 Quorum__Origin *origin);

/*
 * writer: read the state from the meta page and allocate the Store in the
 * current memory context
 */
extern Store *store_open(Relation tree);
extern void store_close(Store *store);
extern const Quorum__StoreMeta *store_meta(Store *store);

/* writer: the groups of all keys that were changed since the last call */
extern KeyGroups store_take_changed_groups(Store *store);

/* How many keys commands have changed since the last call */
typedef struct StoreChanges
{
	uint64		puts;
	uint64		deletions;
} StoreChanges;

extern StoreChanges store_take_changes(Store *store);

/*
 * writer: apply one batch of entries.  Call store_begin() with the relation
 * open, then store_apply() or store_apply_configuration() for each entry in
 * index order, then store_commit().  store_commit() writes all changes with
 * the new meta and returns the LSN of the last WAL record.  Until then readers
 * see nothing of the batch, while later commands of the batch see the effects
 * of earlier ones.
 *
 * If an ERROR is raised before store_commit() returns, the relation is
 * unchanged or contains items above the published revision.  Close the Store,
 * open it again, and apply the same entries again.
 *
 * For an entry that carries no command, such as the empty entry of a new
 * leader, pass NULL or an empty command; it only advances the applied index.
 * A command that cannot be decoded, or whose kind this version does not know,
 * raises an ERROR, because a member must not skip what others apply.
 *
 * store_apply() returns STORE_OK or the reason for a refusal.  A refusal is a
 * normal outcome, the same on every member.  If want_result is set, *result is
 * filled in the current memory context; only the member that must answer the
 * client needs it.  If it would be larger than STORE_MAX_RESULT_BYTES,
 * result->error is STORE_DONE_RESULT_TOO_LARGE.  The command has had its full
 * effect then, and store_apply() returns STORE_OK as on the other members.
 *
 * poll, if not NULL, is called between slices of a long command, every few
 * milliseconds or more often, while no buffer is locked or pinned.  Until it
 * returns, the published state may be read, but of the Store only store_meta().
 */
typedef void (*StorePoll) (void *arg);
extern void store_begin(Store *store, Relation tree, StorePoll poll,
						void *poll_arg);
extern StoreError store_apply(Store *store, uint64 index, uint64 term,
							  const Quorum__Command *command,
							  bool want_result, Quorum__Result **result);

/*
 * writer: apply a configuration entry.  Replaces the configuration, and
 * records or drops the members that the change names.  Counts as the
 * application of that entry.
 */
extern void store_apply_configuration(Store *store, uint64 index, uint64 term,
									  const Quorum__Configuration *configuration,
									  const Quorum__MemberChange *change);

/*
 * writer, in a batch: replace the configuration without a log entry.  The
 * configuration entries up to "until" that are not applied yet become void.
 */
extern void store_force_configuration(Store *store, uint64 until,
									  const Quorum__Configuration *configuration,
									  const Quorum__MemberChange *change);
extern void store_skip_revisions(Store *store, int64 count);
extern void store_poll(Store *store);
extern int	store_pending_changes(Store *store);	/* to limit a batch */
extern XLogRecPtr store_commit(Store *store);

/*
 * writer: register a function that is called for each key that a command
 * deletes.  The call comes when the deletion is added to the batch; readers
 * see the deletion only after store_commit().  create_revision is that of the
 * deleted key, 0 if it is not known.  key is NULL if any keys may be gone, as
 * after an import.  The function must not use the Store.  The registration lasts until
 * store_close().
 */
typedef void (*StoreKeyGone) (const char *key, uint32 key_len,
							  int64 create_revision, void *arg);
extern void store_on_delete(Store *store, StoreKeyGone gone, void *arg);

/*
 * writer: the same for each put and deletion, but not for those of an import.
 * An empty key stands for changes of any keys.
 */
typedef void (*StoreKeyChanged) (const char *key, uint32 key_len,
								 int64 revision);
extern void store_on_change(Store *store, StoreKeyChanged changed);

/* Progress of physical compaction */
typedef enum StoreCompaction
{
	COMPACTION_DONE,			/* nothing to do */
	COMPACTION_GOES_ON,
	COMPACTION_READS,			/* more to do, but pages are being read */
	COMPACTION_BLOCKED			/* more to do, but see store_on_compaction() */
} StoreCompaction;

/*
 * writer: register a function that is called before a physical compaction
 * begins.  It returns the lowest revision whose state somebody still reads, or
 * PG_INT64_MAX.  The compaction then removes only what that does not need, and
 * the rest later.
 */
typedef int64 (*StoreHistoryNeeded) (void);
extern void store_on_compaction(Store *store, StoreHistoryNeeded needed);

/*
 * writer: do a part of the physical compaction.  It takes about the time of
 * looking up max_revisions keys.  Must be called outside a batch.
 */
extern StoreCompaction store_compact_slice(Store *store, Relation tree,
										   int max_revisions);

/*
 * writer: take a short step in the upkeep of the archive and the tallies.
 * Returns true while there may be more to do.  Must be called outside a batch.
 */
extern bool store_index_step(Store *store, Relation tree);

/*
 * writer: from now on, the steps leave the versions up to this revision where
 * they are.  It is the highest store_snapshot_spares() of the snapshots that
 * are being sent, or 0.
 */
extern void store_index_spare(Store *store, int64 revision);

/* writer: do the writes outrun the current compaction? */
extern bool store_compaction_overtaken(const Store *store);

#endif							/* PGQ_STORE_WRITER_H */
