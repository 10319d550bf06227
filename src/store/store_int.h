/*-------------------------------------------------------------------------
 *
 * store_int.h
 *	  Declarations shared by the files of the state machine's writer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/store_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_INT_H
#define PGQ_STORE_INT_H

#include "nodes/pg_list.h"

#include "migration/entry_rules.h"
#include "store/auth/access.h"
#include "store/mvcc/txn.h"

/*
 * Number of changes that are passed to the tree in one call, and bytes of their
 * values after which no other is added.  A call takes a few milliseconds.  The
 * writer's poll function is called between two calls.
 */
#define STORE_WRITE_SLICE	512
#define STORE_WRITE_BYTES	(512 * 1024)

/* A member to record with the batch */
typedef struct MemberEdit
{
	uint64		id;
	char	   *data;
	uint32		len;
	bool		removed;		/* the record says that it was removed */
} MemberEdit;

typedef struct Compaction Compaction;
typedef struct IndexWork IndexWork;
typedef struct LeaseEdits LeaseEdits;
typedef struct Recorder Recorder;
typedef struct Sweep Sweep;
struct AuthState;

struct Store
{
	MemoryContext context;		/* of this struct and what lives as long */
	MemoryContext scratch;		/* reset after each command */
	MemoryContext edit_context; /* member_edits; reset after each batch */

	/*
	 * The state as of the last applied entry.  During a batch it is ahead of
	 * the meta in the relation.
	 */
	Quorum__StoreMeta *meta;

	/* The batch; view.tree is NULL outside of one */
	StoreView	view;
	Quorum__StoreMeta *published;	/* in edit_context; NULL until needed */
	Overlay    *overlay;
	List	   *member_edits;	/* of MemberEdit *, ordered by id */
	List	   *login_edits;	/* policy.c */
	List	   *watch_edits;	/* named_watches.c */
	LeaseEdits *lease_edits;	/* leases.c */
	List	   *import_edits;	/* portions of a copy (portions.c) */
	int64		index_from;		/* older versions get no index item */
	struct AuthState *auth;		/* auth.c */
	int			nchanges;		/* made by the batch, written or not */
	KeyGroups	changed_groups; /* since store_take_changed_groups() */
	StoreChanges changes;		/* since store_take_changes() */
	bool		advanced;		/* the meta has changed */
	int64		sub;			/* changes of the current command so far */
	int64		skipped;		/* revisions that the current command skips */
	ResultSpace result;			/* of the current command */
	TxnWriter	txn_writer;

	/* trial.c: nothing is ever written; permissions of the caller */
	bool		trial;
	StorePermissions *trial_permissions;
	Quorum__StoreMeta *trial_base;	/* the published meta that was read last, */
	XLogRecPtr	trial_base_lsn; /* and the LSN of its page */

	StoreKeyGone key_gone;		/* called for deletions; may be NULL */
	void	   *key_gone_arg;
	StoreKeyChanged key_changed;	/* may be NULL */

	/* upkeep/index.c, and what has happened since its steps were last due */
	IndexWork  *index;
	int64		new_changes;
	int64		new_deletions;

	struct Census *census;		/* upkeep/census.c; NULL in a trial */
	Recorder   *recorder;		/* provenance/recorder.c; NULL in a trial */
	Sweep	   *sweep;			/* provenance/sweep.c; NULL if none is running */
	Compaction *compaction;		/* compact.c; NULL if none is running */
	StoreHistoryNeeded history_needed;	/* may be NULL */
	bool		lease_garbage;	/* there may be leases to clean up after */
	bool		import_garbage; /* imports may have left something */
	int64	   *import_leases;	/* sorted ids of its copy; NULL until needed */
	bool		replaying;		/* see store_apply_next() */
};

/* Maximum length of a key under these rules, in bytes */
static inline size_t
store_key_limit(const EntryRules *rules)
{
	return rules->max_key_bytes != 0 ? rules->max_key_bytes :
		STORE_MAX_KEY_BYTES;
}

/* The revision that the current command gets if it changes anything */
static inline int64
store_next_revision(const Store *store)
{
	return store->meta->revision + 1 + store->skipped;
}

/*
 * apply.c: how many versions a batch keeps in memory before it writes them to
 * the tree, ahead of the meta.  It is a variable so that tests can lower it.
 * It does not affect any result.
 */
extern int	store_spill_versions;

/* open.c: for trial.c */
extern Store *store_open_trial(Relation tree);
extern void store_refresh_trial(Store *store, Relation tree, int64 revision);

/* apply.c: for commands that are implemented in other files */
extern void store_init_txn_writer(Store *store);
extern void store_add_version(Store *store, KeyVersion *version);
extern void store_spill_if_large(Store *store);
extern StoreError store_apply_txn(Store *store,
								  const Etcdserverpb__TxnRequest *request,
								  Quorum__Result *result);
extern void store_next_command(Store *store);
extern StoreError store_apply_next(Store *store,
								   const Quorum__Command *command);

/* validate.c */
extern StoreError validate_entry(Store *store, const Quorum__Command *command);

/* Changes to be written to the tree in slices; see write.c */
typedef struct ChangeSlice
{
	Store	   *store;
	TreeChange *changes;
	int			n;
	Size		bytes;			/* of the values, without the last one */
	XLogRecPtr	lsn;
} ChangeSlice;

/* write.c */
extern TreeChange *next_change(ChangeSlice *slice);
extern XLogRecPtr store_write(Store *store, bool finish);
extern void store_write_upkeep(Store *store, Relation tree,
							   const TreeChange *changes, int n);
extern int	sort_removals(TreeChange *changes, int n);
extern void remove_items(StoreView *view, const TreeChange *changes, int n);
extern bool store_purge_some(StoreView *view, StorePosition from,
							 StorePosition end);
extern void store_purge_unpublished(Store *store, Relation tree);

/* members.c */
extern void store_record_member(Store *store, const Quorum__Member *member);
extern void store_record_instance(Store *store, uint64 id, uint64 instance);
extern void store_drop_member(Store *store, uint64 id, uint64 change);
extern bool store_member_exists(Store *store, uint64 id);

/* named_watches.c */
extern StoreError validate_watch_change(const Quorum__WatchChange *change);
extern StoreError apply_watch_change(Store *store,
									 const Quorum__WatchChange *change);
extern void named_watches_write(Store *store, ChangeSlice *slice);

/* leases.c */
extern LeaseEdits *lease_edits_create(void);
extern int	lease_edits_count(const LeaseEdits *edits);
extern bool lease_find(Store *store, int64 id, LeaseVersion *version);
extern void lease_key_changed(Store *store, const char *key, uint32 key_len,
							  int64 old_lease, int64 new_lease);
extern StoreError apply_lease_grant(Store *store,
									const Etcdserverpb__LeaseGrantRequest *request,
									Quorum__Result *result);
extern void lease_extend(Store *store, int64 id, int64 ttl);
extern StoreError apply_lease_revoke(Store *store,
									 const Etcdserverpb__LeaseRevokeRequest *request,
									 uint64 seen_index);
extern StoreError apply_lease_checkpoint(Store *store,
										 const Etcdserverpb__LeaseCheckpointRequest *request,
										 uint64 seen_index);
extern void lease_write_changes(ChangeSlice *slice);
extern void lease_write_versions(ChangeSlice *slice);
extern void lease_write_attachments(ChangeSlice *slice);
extern void lease_edits_reset(LeaseEdits *edits);

/*
 * lease_keys.c: collect keys attached to a lease, in key order, beginning at
 * start.  They are the keys as of the view, including the changes of the
 * current batch if edits is not NULL.  The keys are allocated in the current
 * memory context.  Returns how many were found; fewer than max means that
 * there are no more.
 */
typedef struct AttachedKey
{
	char	   *key;
	uint32		key_len;
	int64		create_revision;
} AttachedKey;

extern int	lease_collect_keys(StoreView *view, LeaseEdits *edits, int64 id,
							   const char *start, uint32 start_len,
							   AttachedKey *keys, int max);
extern bool lease_has_key(StoreView *view, int64 id, const char *key,
						  uint32 key_len, KeyVersion *version);

/*
 * leases.c: attachments to a lease that the current batch has made, in key
 * order, beginning at start
 */
typedef struct LeaseAttachment
{
	struct LeaseAttachment *next;
	uint32		len;
	/* lease id (big-endian), then the user key */
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} LeaseAttachment;

extern LeaseAttachment **lease_edits_attachments(LeaseEdits *edits, int64 id,
												 const char *start,
												 uint32 start_len, int *n);

/* lease_keys.c; edits as for lease_collect_keys() */
extern bool lease_permitted(StoreView *view, LeaseEdits *edits, int64 id,
							const StorePermissions *permissions,
							StoreAccess access);

/* lease_garbage.c */
extern bool lease_collect_garbage(Store *store, Relation tree, int max_items);
extern void lease_detach_keys(StoreView *view, const LeaseChange *changes,
							  int n);
extern void lease_purge_unpublished(Store *store, Relation tree);

#endif							/* PGQ_STORE_INT_H */
